/* Filling: gives the rows that were there before a payload index their postings, beside the writes.
 *
 * The log entry that creates an index defines it, and fills it for its first piece of rows. That is
 * all of a small shard. A job does the rest, in transactions that end when a batch waits to be
 * applied. Each replica fills at its own pace, and goes on after a restart (state/field_index.h).
 *
 * Meanwhile filters read payloads, by the index's rules. These requests wait for the postings:
 * a write that asks to wait, order_by, facets, BM25, and snapshots, whose format is thus unchanged.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_SHARD_FILL_H
#define SHOAL_SHARD_SHARD_FILL_H

#include "shard/shard.h"

/* Starts the job, which each batch wakes that leaves an index unfilled. Errors as job_start. */
SHOAL_MUST_CHECK enum shoal_err shard_fill_start(struct shard *s, struct errbuf *why);
/* Waits until all indexes are filled. The caller has no transaction open. `cancel` may be NULL.
 * SHOAL_ETIMEOUT, SHOAL_ECANCELED, and what the filling fails with. */
SHOAL_MUST_CHECK enum shoal_err shard_fill_wait(struct shard *s, uint64_t deadline_ns,
                                                const atomic_bool *cancel, struct errbuf *why);

#endif
