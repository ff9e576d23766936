/* Embeddings: texts become vectors, either for the client or in the place of the vectors of a write
 * or a search. The tokens are charged to the call's budget.
 *
 * Threads: as call.h. Embedding blocks. */
#ifndef SHOAL_RAG_SERVICE_INFERENCE_EMBEDDINGS_H
#define SHOAL_RAG_SERVICE_INFERENCE_EMBEDDINGS_H

#include "rag/service/inference/models.h"
#include "server/service/points/point_models.h"

/* This is OpenAI's limit for the texts of one request. */
#define EMBEDDINGS_INPUTS_MAX 2048

struct embeddings_request {
    struct slice model; /* as models_choose takes it */
    const struct slice *inputs;
    size_t inputs_len;    /* 1..EMBEDDINGS_INPUTS_MAX */
    uint64_t dimensions;  /* 0: the model's own */
    bool as_base64;       /* It is passed on to each embedding, for whoever encodes the reply. */
    bool truncates;       /* A text that is longer than the model reads is not read in parts. */
    bool refuses_cuts;    /* Such a text fails the request. */
    struct slice ignored; /* an argument without effect, which the reply names; no data: none */
    /* A body in OpenAI's API that has more than texts, a model and an encoding, or NULL. A provider
     * gets it as it is. */
    const struct json_value *sent;
    const struct errbuf *worker_refusal; /* why only a provider can take it; may be NULL */
};

struct text_embedding {
    uint32_t index; /* of its input */
    uint32_t dim;
    const float *vector;
    bool as_base64;
    bool truncated; /* The model has not read the end of the text. */
};

struct embeddings_reply {
    struct text_embedding *list;
    size_t len;
    struct served_model model;
    uint64_t tokens;
    uint64_t cost;      /* limit/money.h */
    uint64_t truncated; /* how many of the texts */
    struct slice ignored;
    struct slice relayed; /* The provider's reply to `sent` stands for the rest; may be empty. */
};

/* Errors are those of models_choose and metered_embed. SHOAL_EINVAL: there is no input.
 * SHOAL_EUNSUPPORTED: a worker's model has another dimension. With refuses_cuts, SHOAL_EINVAL: a
 * text is too long; SHOAL_EUNSUPPORTED: the model does not tell. */
SHOAL_MUST_CHECK enum shoal_err embeddings_create(struct call *call,
                                                  const struct embeddings_request *request,
                                                  struct embeddings_reply *out);

/* The module's hook `embed`. Errors are those of metered_embed. SHOAL_EINVAL: no embedder has that
 * name, or its vectors do not fit the space. */
SHOAL_MUST_CHECK enum shoal_err embeddings_fill(struct call *call, const struct text_vector *list);

#endif
