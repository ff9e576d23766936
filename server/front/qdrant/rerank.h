/* Rest rerank: the points that a query found, in the order in which their texts answer a question.
 *
 *     {"query": [0.1, ..], "limit": 3, "rerank": {"question": "..", "field": "text"}}
 *
 * Clients of Qdrant's API do not send the field, and find what they know in the answer: a score for
 * each point, the greatest first.
 *
 * Threads: a call belongs to the thread that runs its handler. */
#ifndef SHOAL_SERVER_FRONT_QDRANT_RERANK_H
#define SHOAL_SERVER_FRONT_QDRANT_RERANK_H

#include "query/query.h"
#include "server/front/http/call.h"
#include "server/front/qdrant/parse.h"

/* The score of a point becomes how likely its text answers the question, 0 when it has none. Errors
 * as ranking_read's. */
SHOAL_MUST_CHECK enum shoal_err rest_rerank(struct rest_call *call, const struct query_context *ctx,
                                            const struct rest_rerank *by,
                                            struct query_answer *found);

#endif
