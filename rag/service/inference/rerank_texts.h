/* Rerank texts: a reranking model orders texts that the client brings by how well they answer a
 * question. The tokens that it reads are charged to the call's budget like embedded ones.
 *
 * Threads: as call.h. Reranking blocks. */
#ifndef SHOAL_RAG_SERVICE_INFERENCE_RERANK_TEXTS_H
#define SHOAL_RAG_SERVICE_INFERENCE_RERANK_TEXTS_H

#include "rag/service/inference/models.h"
#include "slm/reranker.h"

/* Cohere advises against more texts than this in one request. */
#define RERANK_TEXTS_MAX 1000

struct rerank_texts_request {
    struct slice model; /* as models_choose takes it */
    struct slice question;
    const struct slice *texts;
    size_t len;     /* up to RERANK_TEXTS_MAX */
    uint32_t limit; /* 0: all of them */
    struct text_bounds bounds;
};

struct ranked_text {
    uint32_t index;    /* in the request */
    float logit;       /* It keeps the order where probabilities are too close to 0 or 1. */
    float probability; /* that it answers the question */
    bool is_truncated; /* The model has read only its beginning. */
};

struct rerank_texts_reply {
    struct ranked_text *list; /* the best first */
    size_t len;
    struct served_model model;
    char place[MODEL_ROUTER_NAME_MAX + 1];
    uint64_t tokens;
    uint64_t truncated; /* how many texts were, also beyond the limit */
};

/* Errors are those of models_choose and metered_rank. SHOAL_ETIMEOUT: not all texts were read. */
SHOAL_MUST_CHECK enum shoal_err rerank_texts(struct call *call,
                                             const struct rerank_texts_request *request,
                                             struct rerank_texts_reply *out);

#endif
