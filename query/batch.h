/* Batch: how the plans of one request are cut into rounds (plan/plan_round.h).
 *
 * A round is bounded in its plans and in the memory that their answers are expected to take. Shards
 * of other nodes get rounds as long as that allows, since each costs every node a message. Where
 * the work is this process's, it is dealt among the idle cores.
 *
 * Threads: any. */
#ifndef SHOAL_QUERY_BATCH_H
#define SHOAL_QUERY_BATCH_H

#include "query/plan/plan_round.h"

#define QUERY_ROUND_MAX 32U

struct batch_query {
    const struct collection *collection; /* the request's, or a part of it */
    const struct query_plan *plan;       /* NULL: it is not run */
    bool has_sequel; /* Its thread has much to do with the answer, such as to rerank it. */
};

/* Cuts the list for at most so many threads, and returns the number of rounds. Round r has the
 * queries from first[r] to first[r + 1], so `first` has room for len + 1. */
size_t query_batch_cut(const struct batch_query *list, size_t len, unsigned threads, size_t *first);

/* Gives the exact searches of a round that have the space and the filter of the first one a scan
 * to share (shard/shared_scan.h). Shards of other processes scan for each search. */
void query_batch_share(const struct collection *c, struct query_plan *plans, size_t len,
                       struct shared_scan *scan);

/* Copies an answer out of the memory of its round, so that the next one can use that. SHOAL_ENOMEM.
 */
SHOAL_MUST_CHECK enum shoal_err query_batch_keep(const struct collection *c,
                                                 const struct query_answer *from,
                                                 struct arena *arena, struct query_answer *to);

#endif
