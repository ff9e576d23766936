/* Rerank: a model orders the points that a query found by how well their texts answer a question.
 * A front calls rerank_plan before points_query, and rerank_hits after it.
 *
 * Threads: as call.h. Reranking blocks. It allocates only in call->ctx.arena, so the threads of a
 * batch may call it. */
#ifndef SHOAL_RAG_SERVICE_INFERENCE_RERANK_H
#define SHOAL_RAG_SERVICE_INFERENCE_RERANK_H

#include "server/service/call.h"

struct rerank {
    struct slice question; /* If it is empty, both functions do nothing. */
    struct slice field;    /* the path of the text in a payload */
    uint32_t candidates;   /* 1..RANKING_TEXTS_MAX; 0: the default */
    uint32_t limit;        /* rerank_plan sets it to the limit that the plan had. */
};

/* Widens the plan, so that it finds the candidates with their payloads. SHOAL_EVALIDATION. */
SHOAL_MUST_CHECK enum shoal_err rerank_plan(struct rerank *by, struct query_plan *plan,
                                            struct errbuf *why);
/* Keeps the best hits. A hit's score becomes the probability that its text answers the question, or
 * 0 if it has no text. Errors are those of ranking_read. */
SHOAL_MUST_CHECK enum shoal_err rerank_hits(struct call *call, const struct rerank *by,
                                            struct query_answer *found);

#endif
