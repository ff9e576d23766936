/* Write gate: lets one write look at the state and reach the log with no other write in between.
 *
 * Most writes pass the gate together. A write whose entry depends on the state that the leader has
 * seen passes alone. Writes pass in the order in which they came, so neither kind starves.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_WRITE_GATE_H
#define SHOAL_SHARD_WRITE_GATE_H

#include "base/clock.h"
#include "base/thread.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>

/* A write that waits at the gate or is inside. The caller sets is_exclusive. */
struct write_ticket {
    bool is_exclusive;
    struct write_ticket *older, *newer;
};

struct write_gate {
    struct mutex mutex; /* guards the tickets */
    struct cond left;
    struct write_ticket *newest;
    size_t exclusive_len;
    /* A write has left the gate without an answer of the log, so its entry may still come. The
     * writes set and clear this themselves. */
    atomic_bool in_doubt;
};

void write_gate_init(struct write_gate *g);
void write_gate_release(struct write_gate *g);

/* Blocks until the write is inside. False: the deadline (0: none) has passed, and it is not. */
bool write_gate_enter(struct write_gate *g, struct write_ticket *t, const struct clock *clock,
                      uint64_t deadline_ns);
void write_gate_leave(struct write_gate *g, struct write_ticket *t);

#endif
