/* Point calls: queries, writes, retrieval and scrolling as typed calls, which REST and gRPC share.
 * Each holds its request to the collection's strict mode, turns its texts into vectors, and gives a
 * typed result. `c` is the call's collection, or a part of it.
 *
 * Results are in call->ctx.arena. Errors are those of strict_hold.h, text_vectors_fill and
 * query/query.h, with their text in call->why.
 *
 * Threads: as call.h. The threads of a batch may call points_rerank. */
#ifndef SHOAL_SERVER_SERVICE_POINTS_POINT_CALLS_H
#define SHOAL_SERVER_SERVICE_POINTS_POINT_CALLS_H

#include "query/plan/plan_report.h"
#include "server/service/points/point_models.h"

/* Admits the queries of one request together. They are then run by points_find, or as a batch
 * (point_batch.h). */
SHOAL_MUST_CHECK enum shoal_err points_admit_queries(struct call *call,
                                                     struct query_node *const *roots, size_t len,
                                                     const struct text_vector *texts);

struct points_found {
    struct query_answer answer;
    struct query_report report; /* It is valid after a failure, too. */
};
SHOAL_MUST_CHECK enum shoal_err points_find(struct call *call, const struct collection *c,
                                            const struct query_plan *plan,
                                            const struct rerank *rerank, struct points_found *out);
/* The second half of that: reranks the answer, if there is a question. */
SHOAL_MUST_CHECK enum shoal_err points_rerank(struct call *call, const struct rerank *rerank,
                                              struct query_answer *answer);

/* Admits the ops of one request together. Each is then written by points_write. */
SHOAL_MUST_CHECK enum shoal_err points_admit_ops(struct call *call, struct op *ops, size_t len,
                                                 const struct text_vector *texts);
/* Admits and writes one op. */
SHOAL_MUST_CHECK enum shoal_err points_update(struct call *call, const struct collection *c,
                                              struct op *op, const struct text_vector *texts,
                                              struct query_written *out);

/* Returns the spaces that a request for all vectors means: all but that of a standby embedder. */
uint32_t points_all_spaces(const struct schema *schema);

struct points_page {
    struct query_records list;
    const struct order_value
        *orders; /* one for each record; NULL: they are not ordered by a field */
};
/* The records are in the order of the ids. Those that do not exist are left out. */
SHOAL_MUST_CHECK enum shoal_err points_retrieve(struct call *call, const struct collection *c,
                                                const struct point_id *ids, size_t len,
                                                struct shard_fetch what, struct points_page *out);
/* With `order`, its key, direction and start take the place of the scroll's offset. */
SHOAL_MUST_CHECK enum shoal_err points_scroll(struct call *call, const struct collection *c,
                                              const struct shard_scroll *scroll,
                                              const struct shard_order *order,
                                              struct points_page *out);

#endif
