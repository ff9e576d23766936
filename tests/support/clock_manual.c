#include "tests/support/clock_manual.h"

#include "base/thread.h"

#include <assert.h>

static uint64_t manual_ns(void *arg)
{
    const struct clock_manual *m = arg;
    return m->now_ns;
}

static bool manual_wait_until(void *arg, struct cond *c, struct mutex *mutex, uint64_t until_ns)
{
    struct clock_manual *m = arg;
    (void)c;
    if (m->meanwhile != NULL) {
        mutex_unlock(mutex);
        const bool woken = m->meanwhile(m->arg, until_ns);
        mutex_lock(mutex);
        assert(!woken || m->now_ns <= until_ns);
        if (woken) {
            return true;
        }
    }
    m->now_ns = until_ns > m->now_ns ? until_ns : m->now_ns;
    return false;
}

void clock_manual_init(struct clock_manual *m, uint64_t start_ns)
{
    *m = (struct clock_manual){ .clock = { .mono_ns = manual_ns,
                                           .wall_ns = manual_ns,
                                           .wait_until = manual_wait_until,
                                           .arg = m },
                                .now_ns = start_ns };
}

void clock_manual_advance_ns(struct clock_manual *m, uint64_t by_ns)
{
    m->now_ns += by_ns;
}
