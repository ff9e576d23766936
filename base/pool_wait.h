/* Lending a pool's slot: a job that waits needs no core, so the next job of the pool may run
 * meanwhile. Waits for a condition (base/thread.h) or an HTTP reply lend the slot by themselves.
 *
 * A pool has `waiting_max` places for waits that occupy something at a peer, which POOL_WAITING
 * encloses, and eight times as many for all others. The outermost scope decides. The job keeps its
 * slot if those places are taken, or if its flow has as many of them as are left. base/turnstile.h
 * keeps the waiters for one thing from taking all.
 *
 * At the end of the scope the job continues at once, even if all slots are taken: it may hold a
 * lock that others need. No further job begins until a slot is free again.
 *
 * Threads: any; without a slot nothing happens. The outermost scope begins under any lock but a
 * pool's own and that of base/job.c. */
#ifndef SHOAL_BASE_POOL_WAIT_H
#define SHOAL_BASE_POOL_WAIT_H

#include <stdbool.h>
#include <stdint.h>

enum pool_wait_kind { POOL_WAIT_PEER, POOL_WAIT_IDLE, POOL_WAIT_KINDS_LEN };

/* Returns whether this is the outermost scope of a thread that has a slot to lend. */
bool pool_wait_begin(enum pool_wait_kind kind);
void pool_wait_end(const bool *has_begun);
/* Gives the flow of this thread's job. False: it is none of a pool that lends slots. */
bool pool_wait_flow(uint64_t *flow);

#define POOL_WAIT_SCOPE(kind) \
    __attribute__((cleanup(pool_wait_end), unused)) const bool pool_waits = pool_wait_begin(kind)
#define POOL_WAITING() POOL_WAIT_SCOPE(POOL_WAIT_PEER)
#define POOL_IDLING() POOL_WAIT_SCOPE(POOL_WAIT_IDLE)

#endif
