/* A clock for tests, which moves only when it is told to. Both times start at the value given to
 * init. Waiting takes no real time: it moves the clock to the end of the wait. Any thread may read
 * the clock, one at a time may move it. */
#ifndef SHOAL_TESTS_SUPPORT_CLOCK_MANUAL_H
#define SHOAL_TESTS_SUPPORT_CLOCK_MANUAL_H

#include "base/clock.h"

struct clock_manual {
    struct clock clock; /* pass &m.clock */
    _Atomic uint64_t now_ns;
    /* Plays the other threads while one waits; may be NULL. Called without the waiter's mutex, and
     * may move the clock up to `until_ns`. True: the waiter was woken, so the wait ends at once. */
    bool (*meanwhile)(void *arg, uint64_t until_ns);
    void *arg; /* of meanwhile */
};
void clock_manual_init(struct clock_manual *m, uint64_t start_ns);
void clock_manual_advance_ns(struct clock_manual *m, uint64_t by_ns);

#endif
