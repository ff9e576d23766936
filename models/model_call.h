/* Model call: the requests and results of inference. The router, providers and workers share them.
 *
 * Threads: plain data. */
#ifndef SHOAL_MODELS_MODEL_CALL_H
#define SHOAL_MODELS_MODEL_CALL_H

#include "base/arena.h"
#include "base/clock.h"
#include "models/embedder_fingerprint.h"
#include "models/provider_terms.h"
#include "models/served_model.h"
#include "server/gateway/peers.h"
#include "slm/chat_types.h"
#include "slm/entailment.h"
#include "slm/reranker.h"

#define MODEL_ROUTER_STALE_MS 5000
#define MODEL_ROUTER_START_MS 30000
#define MODEL_ROUTER_WORKERS_MAX 64
#define MODEL_ROUTER_NAME_MAX 127 /* bytes of a worker's name */
#define MODEL_WORKER_MODELS_MAX 32
#define MODEL_ROUTER_LISTED_MAX 64 /* models of workers in a list for clients */

/* How a call waits for its model. */
struct model_wait {
    uint64_t deadline_ns;
    uint64_t flow; /* its fair queue (base/flows.h); 0: the common one */
};

/* The flow of texts whose vectors nobody waits for. A worker embeds them at a low priority. */
#define EMBED_FLOW_BACKGROUND UINT64_MAX
/* An image counts as so many bytes of text until its provider has told the tokens. The size of its
 * file says nothing about them. */
#define EMBED_IMAGE_BYTES 4096u

/* What becomes of a text that is longer than its embedder reads. The numbers are on the wire. */
enum long_texts {
    LONG_TEXTS_IN_PARTS = 0, /* Its vector is the mean of its parts'. */
    LONG_TEXTS_CUT = 1,      /* A client has asked for that. The result marks the text. */
    /* It is read in parts too, but a provider's refusal is returned: the caller can make better
     * parts, which repeat a title. */
    LONG_TEXTS_MAY_BE_REFUSED = 2
};

/* Returns whether a model's error may be about its texts, or about how many they are. */
static inline bool model_is_refusal(enum shoal_err rc)
{
    return rc == SHOAL_EINVAL || rc == SHOAL_ETOOBIG;
}

struct embed_request {
    struct slice model; /* empty: the default */
    const struct slice *texts;
    size_t len;
    struct model_wait wait;
    const char *fingerprint; /* which the embedder must have; NULL or empty: any */
    bool is_stored;  /* The vectors will be kept, so the fingerprint is checked more often. */
    bool are_images; /* The texts are the URLs of images, which only a provider can embed. */
    /* A client's request in OpenAI's API, which a provider gets in the place of the texts. The
     * result then has only `reply` and `tokens`. May be empty. */
    struct slice body;
    enum long_texts long_texts;
    uint32_t prefix_len; /* Each part of a long text repeats so many of its first bytes. */
};

struct embed_result {
    const float *vectors; /* len x dim floats in the arena; each vector has unit length */
    uint32_t dim;
    uint64_t tokens; /* that were read, also after a failure */
    /* A byte for each text, which is 1 if its end was cut off. It is empty if that is not known.
     */
    struct slice truncated;
    struct slice reply; /* the provider's JSON for a request with a body, in the arena */
};

/* Returns whether text i is known to have been cut. */
static inline bool embed_result_is_truncated(const struct embed_result *r, size_t i)
{
    return i < r->truncated.len && r->truncated.data[i] != 0;
}

struct rank_request {
    struct slice model; /* empty: the default */
    struct slice question;
    const struct slice *texts;
    size_t len;
    uint32_t within_ms; /* A text that a worker has not read after so long gets NaN. */
    bool is_paid;       /* metered_rank charges the tokens of a worker too. */
    /* If it is not NULL, this has `len` flags. Those of the texts that were cut are set. */
    bool *truncated;
    struct text_bounds bounds;
};

struct rank_stats {
    uint64_t tokens; /* that were read, also after a failure; 0 if a worker does not tell */
    char model[MODEL_NAME_MAX + 1];
    char place[MODEL_ROUTER_NAME_MAX + 1]; /* the name of its worker or provider */
    bool is_at_provider;
};

struct generator_request;

struct generate_request {
    struct slice model;                   /* empty: the default */
    const struct generator_request *chat; /* Its callbacks, flow and deadline are not read. */
    bool has_fallback; /* The gateway that forwards it has another model to ask. */
    uint64_t deadline_ns;
    uint64_t flow;                       /* its fair queue (base/flows.h); 0: the common one */
    const struct errbuf *worker_refusal; /* as in provider_terms.h */
};

struct generate_stats {
    uint64_t prompt_tokens;
    uint64_t cached_tokens; /* those of the prompt that the worker had kept */
    uint64_t generated_tokens;
    uint64_t accepted_tokens; /* those of them that a draft had guessed */
    uint64_t queued_ns;       /* how long it waited for a slot; 0: not told */
    uint64_t first_token_ns;  /* measured at the gateway */
    uint64_t total_ns;
    char finish[16]; /* "stop", "length", "tool_calls", "canceled", "content_filter" */
    /* The model that has written the text, or its end, and the name of its worker or provider. They
     * are set before the listener is called for the first time. */
    char model[MODEL_NAME_MAX + 1];
    char place[MODEL_ROUTER_NAME_MAX + 1];
    bool is_at_provider;
};

/* What only a provider tells, and only if the request's terms ask for it (provider_terms.h). */
enum generate_extra {
    GENERATE_REPLY,   /* a chunk or the whole reply to a verbatim request, before its text */
    GENERATE_THOUGHT, /* a piece of the model's thoughts */
};

/* The receiver of the text. Its functions run on the thread that calls model_router_generate. */
struct generate_listener {
    bool (*piece)(void *arg, struct slice text); /* Returning false cancels the generation. */
    /* Runs at least once a second, also while no piece comes. Returning true cancels it, too.
     * Only a direct call of provider_generate may leave it NULL. */
    bool (*is_gone)(void *arg);
    void *arg;
    /* These are like `piece`, and may be NULL unless the request has tools or asks for logprobs.
     * The logprobs of a token come before the piece that has its text. */
    bool (*call)(void *arg, const struct tool_call_delta *delta);
    bool (*logprobs)(void *arg, const struct token_logprobs *token);
    bool (*extra)(void *arg, enum generate_extra kind, struct slice text); /* may be NULL */
};

#endif
