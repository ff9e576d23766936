/* Rerank: a model orders the points that a query found by how well their texts answer a question.
 * It is the module's hook `rerank`.
 *
 * Threads: as call.h. Reranking blocks. It allocates only in call->ctx.arena, so the threads of a
 * batch may call it. */
#ifndef SHOAL_RAG_SERVICE_INFERENCE_RERANK_H
#define SHOAL_RAG_SERVICE_INFERENCE_RERANK_H

#include "server/service/points/point_models.h"

/* Keeps the best hits. A hit's score becomes the probability that its text answers the question, or
 * 0 if it has no text. Errors are those of ranking_read. */
SHOAL_MUST_CHECK enum shoal_err rerank_hits(struct call *call, const struct rerank *by,
                                            struct query_answer *found);

#endif
