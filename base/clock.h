/* Clock: where all time comes from, so that tests can set it. Deadlines, intervals and rates use
 * monotonic time; wall time is only for people to read.
 *
 * A process takes clock_real() where it starts and hands it down.
 *
 * Threads: calls from any thread, provided the implementation says so; clock_real() does. */
#ifndef SHOAL_BASE_CLOCK_H
#define SHOAL_BASE_CLOCK_H

#include <stdbool.h>
#include <stdint.h>

#define NS_PER_MS UINT64_C(1000000)
#define NS_PER_S UINT64_C(1000000000)

struct cond;
struct mutex;

struct clock {
    uint64_t (*mono_ns)(void *arg); /* never goes back; origin unspecified */
    uint64_t (*wall_ns)(void *arg); /* since 1970-01-01 UTC; may jump */
    bool (*wait_until)(void *arg, struct cond *c, struct mutex *m, uint64_t until_ns);
    void *arg;
};

/* The machine's clock. Static, thread-safe. */
const struct clock *clock_real(void);

static inline uint64_t clock_mono_ns(const struct clock *c)
{
    return c->mono_ns(c->arg);
}

static inline uint64_t clock_mono_ms(const struct clock *c)
{
    return c->mono_ns(c->arg) / 1000000u;
}

static inline uint64_t clock_wall_ns(const struct clock *c)
{
    return c->wall_ns(c->arg);
}

/* Waits for the condition, at most until the monotonic time `until_ns` of this clock. The caller
 * holds the mutex, and looks again at what it waits for. False when the time has passed. */
static inline bool clock_wait_until(const struct clock *c, struct cond *cond, struct mutex *m,
                                    uint64_t until_ns)
{
    return c->wait_until(c->arg, cond, m, until_ns);
}

/* Blocks until that time, where there is nothing else to wait for. */
void clock_pause_until(const struct clock *c, uint64_t until_ns);

/* CPU time used by the calling thread, in ns; for traces and benchmarks only. */
uint64_t clock_thread_cpu_ns(void);

#endif
