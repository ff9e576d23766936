#include "base/clock.h"

#include "base/thread.h"

#include <stddef.h>
#include <time.h>

static uint64_t read_ns(clockid_t id)
{
    struct timespec t;
    (void)clock_gettime(id, &t); /* cannot fail for these clocks */
    return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

static uint64_t real_mono_ns(void *arg)
{
    (void)arg;
    return read_ns(CLOCK_MONOTONIC);
}

static uint64_t real_wall_ns(void *arg)
{
    (void)arg;
    return read_ns(CLOCK_REALTIME);
}

static bool real_wait_until(void *arg, struct cond *c, struct mutex *m, uint64_t until_ns)
{
    (void)arg;
    return cond_wait_until(c, m, until_ns);
}

const struct clock *clock_real(void)
{
    static const struct clock real = { .mono_ns = real_mono_ns,
                                       .wall_ns = real_wall_ns,
                                       .wait_until = real_wait_until };
    return &real;
}

void clock_pause_until(const struct clock *c, uint64_t until_ns)
{
    struct mutex mutex;
    struct cond never;
    mutex_init(&mutex);
    cond_init(&never);
    mutex_lock(&mutex);
    while (clock_wait_until(c, &never, &mutex, until_ns)) {
    }
    mutex_unlock(&mutex);
    cond_release(&never);
    mutex_release(&mutex);
}

uint64_t clock_thread_cpu_ns(void)
{
    return read_ns(CLOCK_THREAD_CPUTIME_ID);
}
