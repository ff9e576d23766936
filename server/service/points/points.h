/* Points: the one way in which every front writes and searches them.
 *
 * A front that has built ops or plans itself, as Qdrant's does, checks them with strict_hold.h and
 * then calls points_write or points_query. The binary fronts have only names and vectors, and call
 * point_blocks.h, which ends here.
 *
 * Errors are those of query/query.h, with their text in call->why. */
#ifndef SHOAL_SERVER_SERVICE_POINTS_POINTS_H
#define SHOAL_SERVER_SERVICE_POINTS_POINTS_H

#include "server/service/call.h"

/* Writes the op to `c`, which is the call's collection or a part of it. `nth` tells the ops of one
 * call apart, so that each is applied once when the request is repeated. Points keep the readers
 * that the op does not name. */
SHOAL_MUST_CHECK enum shoal_err points_write(struct call *call, const struct collection *c,
                                             struct op *op, uint64_t nth,
                                             struct query_written *out);
/* Runs the plan. call->coverage becomes that of the call's least covered query. */
SHOAL_MUST_CHECK enum shoal_err points_query(struct call *call, const struct collection *c,
                                             const struct query_plan *plan,
                                             struct query_answer *out);
/* As points_query for each plan, as a batch (point_batch.h) whose answers the call keeps. */
SHOAL_MUST_CHECK enum shoal_err points_query_all(struct call *call, const struct collection *c,
                                                 const struct query_plan *plans, size_t len,
                                                 struct query_answer *answers);

/* Refuses vectors of another embedder, and warns of odd readers. Call it for all ops of a request
 * before the first is written. */
SHOAL_MUST_CHECK enum shoal_err points_prepare_op(struct call *call, struct op *op);

#endif
