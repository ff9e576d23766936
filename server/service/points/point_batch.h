/* Point batch: the one way in which every front runs the searches of a batch.
 *
 * The batch is cut into rounds (query/batch.h), which run side by side on as many threads as there
 * are cores, as far as other requests leave them. A thread hands over the answers of a round before
 * it begins the next in the same memory, so a long batch needs no more than a short one.
 *
 * Threads: as call.h. The threads share the batch's outcome under a mutex, and nothing else that
 * they change. */
#ifndef SHOAL_SERVER_SERVICE_POINTS_POINT_BATCH_H
#define SHOAL_SERVER_SERVICE_POINTS_POINT_BATCH_H

#include "query/batch.h"
#include "query/plan/plan_report.h"
#include "server/service/call.h"

/* What came of one search. */
struct batch_result {
    size_t index;        /* in the batch */
    unsigned worker;     /* 0 is the caller's thread; less than the batch's `threads` */
    struct arena *arena; /* has the answer, until `take` returns */
    enum shoal_err rc;
    struct errbuf why;
    struct query_answer answer;
    struct query_report report; /* It is valid after a failure, too. */
    /* `take` may add to these two, which the call gets. */
    uint64_t truncated;
    uint64_t stage_ns[STAGES_LEN];
};

struct points_batch {
    const struct batch_query *queries; /* admitted by points_admit_queries */
    size_t len;
    struct pool *pool; /* whose idle threads help; may be NULL */
    unsigned threads;  /* at most, 1..; with 1 the results come in their order */
    /* Gets each result, also of a search that has failed or has no plan. An error, with its text in
     * result->why, fails the batch, and no further round begins. The call must not be changed. */
    enum shoal_err (*take)(void *arg, struct batch_result *result);
    void *arg;
};

/* The first failure in the order of the searches is the batch's, and names its search.
 * call->coverage becomes that of the least covered search. */
SHOAL_MUST_CHECK enum shoal_err points_run_batch(struct call *call, const struct points_batch *b);

#endif
