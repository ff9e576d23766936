/* Model worker calls: the inference calls that have one reply in JSON. They share one struct for
 * their requests and one for their replies, and each row's tables name the members that it uses.
 *
 * The rows' handlers run the models of a worker. A gateway forwards the same calls for another
 * gateway (model_router_forward).
 *
 * Threads: any. A call blocks until its model is done. */
#ifndef SHOAL_MODELS_WORKERS_MODEL_WORKER_CALLS_H
#define SHOAL_MODELS_WORKERS_MODEL_WORKER_CALLS_H

#include "models/workers/model_cache.h"
#include "slm/entailment.h"
#include "slm/reranker.h"
#include "wire/rpc.h"

struct inference_request {
    struct slice model; /* empty: the default */
    struct slice first; /* the question or the premise */
    struct slice text;  /* that is read, or a client's request in JSON */
    const struct slice *texts;
    size_t len;
    uint32_t within_ms;        /* A text that was not read within this time scores NaN. */
    bool has_fallback;         /* A gateway that forwards the call tries its provider only once. */
    struct text_bounds bounds; /* An embedder may cut its texts if `parts_max` is 1. */
};

struct inference_reply {
    uint64_t begin, end; /* of the answer in the text that was read */
    float score;         /* of that answer */
    /* A call has one of these lists. */
    const float *floats; /* scores, or all vectors one after the other */
    struct answer_location *locations;
    struct entailment_verdict *verdicts;
    uint32_t *tokens_each;
    size_t len;

    uint64_t *truncated; /* the places of the texts that were cut */
    size_t truncated_len;
    uint64_t tokens;     /* that the model has read */
    uint32_t tokens_max; /* that an embedder reads of a text */
    struct slice json;   /* a provider's reply */
};

/* The owner of the handlers. */
struct worker_models {
    struct model_cache *cache;
    const struct clock *clock;
};

/* Errors are those of model_cache_acquire and of the model. */
extern const struct rpc worker_read_rpc, worker_rank_rpc, worker_locate_rpc, worker_entail_rpc,
    worker_count_rpc;

#endif
