/* Pacer: slows writes down while the builder is behind.
 *
 * A search compares every growing row and searches every segment. If rows came faster than they are
 * sealed, or segments faster than they are merged, searches would become slower and slower. So
 * writes are slowed instead, and refused only far beyond that:
 *
 *     growing rows   0 ........ begin ........ hard ........................ most ........
 *     rows a second    any       | 2r -> r -> 0 |  a batch waits two seconds  |  until sealed
 *
 * r is the rate at which rows were sealed lately. Below the first line writes run at full speed.
 * When writers are faster than the builder, growing rows settle halfway between the first two
 * lines, where as many rows come as are sealed. Small segments that wait to be merged lower the
 * rate in the same way, but never to zero, since a merge may take long. A writer that waits goes
 * on sooner when the load falls.
 *
 * While lists are searched, searches come first: the second line lies just beyond the first, and
 * in a small shard already a second small segment lowers the rate. So writes keep step with
 * merging.
 *
 * No batch waits longer than two seconds for its turn. Clients give up after some seconds, and a
 * failed import is worse than slower searches. So if the builder gets almost no CPU, rows keep
 * coming slowly until they endanger the memory, at the last line. There a batch waits for room as
 * long as its request may take, and is refused at once only when sealing fails.
 *
 * Only writes that add rows are paced; deletes, changes of payloads and searches are not. Rows that
 * are logged and not applied yet are not counted; the queue of writes bounds them. A batch larger
 * than the distance between the lines passes as a whole, and those behind it wait.
 *
 * The pacer calls nobody: its shard tells it all it needs.
 *
 * Threads: any. A writer waits on its own thread. The servers have separate threads for writes, so
 * searches do not wait for them. Lock order: the caller's, then the pacer's. */
#ifndef SHOAL_SHARD_PACER_H
#define SHOAL_SHARD_PACER_H

#include "base/clock.h"
#include "base/err.h"
#include "base/thread.h"

#include <stdbool.h>
#include <stdint.h>

struct generation;

/* The work that lies before the builder. */
struct pacer_load {
    uint64_t growing_rows;
    uint64_t begin_rows;     /* the first line: growing rows from which on writes are slowed; 1.. */
    uint32_t small_segments; /* with few rows compared to begin_rows */
    uint32_t last_lists;     /* those of them that have lists, and no large segment behind them; 0
                                in a shard that is too large to be kept tidy */
    bool is_searched;        /* lists of the shard, lately */
};

/* Embedded in its shard. Guarded by `lock`, but for the clock. */
struct pacer {
    const struct clock *clock;
    struct mutex lock;
    struct cond relieved; /* rows were sealed, turns come sooner, or the pacer stops */
    struct pacer_load load;
    double rows_per_s;    /* sealed lately; 0: not measured yet */
    uint64_t next_ns;     /* the next batch has to wait until then */
    uint64_t held_ns;     /* how long writes have waited in all */
    enum shoal_err fails; /* the result of the last sealing */
    struct errbuf why;
    bool stopping;
};

/* The clock outlives the pacer. Nothing is slowed until pacer_set_load. */
void pacer_init(struct pacer *p, const struct clock *clock);
/* After the last wait has ended. */
void pacer_release(struct pacer *p);

/* The load that a generation means. */
struct pacer_load pacer_load_of(const struct generation *g, uint32_t begin_rows, bool is_searched);
void pacer_set_load(struct pacer *p, const struct pacer_load *load);
/* Reports how many rows were sealed, and how long that took. Call pacer_set_load first. */
void pacer_sealed(struct pacer *p, uint64_t rows, uint64_t took_ns);
/* Reports the result of a sealing. */
void pacer_set_failure(struct pacer *p, enum shoal_err rc, const struct errbuf *why);

/* Waits until a batch of new rows (1..) may be written, at most until the deadline (0: none).
 * *held_ns is how long it waited, also on failure. SHOAL_EBUSY (no room, and sealing fails),
 * SHOAL_ETIMEOUT, SHOAL_ECANCELED. */
SHOAL_MUST_CHECK enum shoal_err pacer_wait(struct pacer *p, uint32_t rows, uint64_t deadline_ns,
                                           uint64_t *held_ns, struct errbuf *why);
/* How long writes have waited since the pacer was made. */
uint64_t pacer_held_ns(struct pacer *p);
/* Ends all waits with SHOAL_ECANCELED, now and later. */
void pacer_stop(struct pacer *p);

#endif
