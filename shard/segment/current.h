/* Current generation: the one that every new read works on.
 *
 *     reader   current_enter -> reads its generation for as long as it likes -> current_leave
 *     writer   copies the current generation, changes the copy, current_replace
 *
 * Replacing swaps a pointer, so readers and writers never wait for each other. The old generation
 * is freed when its last reader has left.
 *
 * Threads: any. The lock is held for a few instructions, and nothing is called under it. Writers
 * take turns by a lock of their own: of two that replace at once, one would lose its changes. */
#ifndef SHOAL_SHARD_CURRENT_H
#define SHOAL_SHARD_CURRENT_H

#include "base/clock.h"
#include "base/thread.h"
#include "shard/segment/generation.h"

/* Embedded in its shard. Guarded by `lock`. */
struct current {
    struct mutex lock;
    struct generation *generation; /* one reference is ours; NULL until the first one is there */
    struct cond replaced;
    uint32_t readers; /* between current_enter and current_leave */
    struct cond readers_left;
    bool closed;
};

void current_init(struct current *c);
/* After current_close. */
void current_release(struct current *c);

/* Makes `g` the current generation and takes over the caller's reference. */
void current_replace(struct current *c, struct generation *g);

/* The current generation, with a reference for the caller (generation_unref). */
struct generation *current_pin(struct current *c);
/* The same for a call from outside, which current_close waits for. Not after current_close. */
struct generation *current_enter(struct current *c);
/* Gives back the reference as well. NULL: the caller has given it back already. */
void current_leave(struct current *c, struct generation *g);

/* Waits until the log entry `index` is applied in the current generation, at most until the clock
 * shows `until_ns`. */
void current_wait_applied(struct current *c, uint64_t index, const struct clock *clock,
                          uint64_t until_ns);
/* Waits until every call that entered has left. Others may still enter. */
void current_wait_readers(struct current *c);
/* Waits as well, and no call may enter any more. Twice is fine. */
void current_close(struct current *c);

#endif
