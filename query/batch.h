/* Batch: lets the exact searches of one request share their scans (shard/shared_scan.h). Shards of
 * other processes scan for each search.
 *
 * Threads: one thread begins and ends it, and any run its plans in between. */
#ifndef SHOAL_QUERY_BATCH_H
#define SHOAL_QUERY_BATCH_H

#include "query/plan/plan.h"

struct query_batch {
    struct shared_scan *scans; /* in the arena */
    size_t len;
};

/* Gives a shared scan to the exact searches that have the space and the filter of the first. The
 * plans will be run in their order by so many threads. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err query_batch_begin(struct query_batch *b, const struct collection *c,
                                                  struct query_plan *const *plans, size_t len,
                                                  size_t threads, struct arena *arena);
void query_batch_end(struct query_batch *b); /* a zeroed one is fine */
SCOPE_VALUE(struct query_batch, query_batch_end);

#endif
