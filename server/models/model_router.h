/* Model router: a gateway's list of model workers, and the inference calls that it sends to them.
 *
 *     model_router.c           keeps the list, and routes each call to a worker
 *     scheduler_placement.h    has the policy that chooses that worker
 *     model_discovery.h        adds the workers of other gateways to the list
 *     model_worker.h           is the process at the other end; users know it as a "generator"
 *     model_cache.h            loads and frees the models of that process
 *
 * A worker registers by the call "generator.register" {"name", "url", "models", "more_models"} and
 * repeats it every second. Both lists hold served models (served_model.h); the router skips those
 * of the second that it does not understand. A worker that has been silent for
 * MODEL_ROUTER_STALE_MS is not used. Another gateway counts as one remote worker, which forwards
 * calls to its own workers.
 *
 * When a worker is lost during a call, the call fails over to another worker that has the model. A
 * text that was being generated goes on where it was.
 *
 * A worker that this process starts itself is expected. Until it has registered, requests wait for
 * it, for MODEL_ROUTER_START_MS at most.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_MODELS_MODEL_ROUTER_H
#define SHOAL_SERVER_MODELS_MODEL_ROUTER_H

#include "base/arena.h"
#include "base/clock.h"
#include "server/gateway/peers.h"
#include "server/models/served_model.h"
#include "slm/chat_types.h"

#define MODEL_ROUTER_STALE_MS 5000
#define MODEL_ROUTER_START_MS 30000
#define MODEL_ROUTER_WORKERS_MAX 64
#define MODEL_ROUTER_NAME_MAX 127 /* bytes of a worker's name */
#define MODEL_WORKER_MODELS_MAX 32

struct model_router;
struct placement_policy;

/* The peers and the clock outlive the router. All deadlines are times of this clock. */
SHOAL_MUST_CHECK enum shoal_err model_router_new(struct peers *peers, const struct clock *clock,
                                                 struct model_router **out);
/* No call may be under way. NULL is fine. */
void model_router_free(struct model_router *router);

/* Returns a view of the router that leaves out remote workers. It lives as long as the router. */
struct model_router *model_router_local(struct model_router *router);

/* Later requests are placed by this policy, which outlives the router. */
void model_router_set_policy(struct model_router *router, const struct placement_policy *policy);

/* From now on requests wait for the worker of this name while it is missing. */
void model_router_expect(struct model_router *router, const char *name);
/* Has the worker started only when a request needs a model. Every request calls `start`, from any
 * thread, and fails if that fails. `start` starts the worker once and expects it. Call this before
 * the first request. */
void model_router_on_need(struct model_router *router,
                          enum shoal_err (*start)(void *arg, struct errbuf *why), void *arg);
/* Ends all waiting for the expected worker. */
void model_router_stop(struct model_router *router);

/* Takes the argument of "generator.register". SHOAL_EPROTO, SHOAL_EFULL. */
SHOAL_MUST_CHECK enum shoal_err model_router_register(struct model_router *router,
                                                      struct json_value arg, struct errbuf *why);
/* Registers another gateway as a remote worker, by what its model_router_print has printed. */
enum shoal_err model_router_register_remote(struct model_router *router, struct json_value arg,
                                            struct errbuf *why);
/* Prints a registration with this gateway's name and address, and the models of its local view. */
void model_router_print(struct model_router *local, const char *name, const char *url,
                        struct json_writer *w);

/* Finds the model that a call would use now. An empty name means the default of the kind. A name
 * matches in any case, with or without its owner ("sentence-transformers/.."). Like the calls
 * below, this may wait for an expected worker. SHOAL_EUNAVAILABLE says how to get a model. */
SHOAL_MUST_CHECK enum shoal_err model_router_find(struct model_router *router, enum model_kind kind,
                                                  struct slice name, struct served_model *out,
                                                  struct errbuf *why);
/* Lists up to `max` models of live workers, each name once. A model counts as asleep if no worker
 * has it in memory. */
size_t model_router_list(struct model_router *router, struct served_model *out, size_t max);

/* How a call waits for its model. */
struct model_wait {
    uint64_t deadline_ns;
    uint64_t flow; /* its fair queue (base/flows.h); 0: the common one */
};

/* Embeds the texts. *vectors gets len x dim floats in the arena; each vector has unit length. */
SHOAL_MUST_CHECK enum shoal_err model_router_embed(struct model_router *router, struct slice model,
                                                   const struct slice *texts, size_t len,
                                                   struct model_wait wait, struct arena *arena,
                                                   const float **vectors, uint32_t *dim,
                                                   uint64_t *tokens, struct errbuf *why);

/* Finds the words of the text that answer the question best, and their score (slm/reader.h). */
SHOAL_MUST_CHECK enum shoal_err model_router_read(struct model_router *router,
                                                  struct slice question, struct slice text,
                                                  struct model_wait wait, struct slice *answer,
                                                  float *score, struct errbuf *why);

/* Scores how well each text answers the question, as a logit (slm/reranker.h). A text that was not
 * begun after within_ms gets NaN. */
SHOAL_MUST_CHECK enum shoal_err model_router_rank(struct model_router *router,
                                                  struct slice question, const struct slice *texts,
                                                  size_t len, uint32_t within_ms,
                                                  struct model_wait wait, float *scores,
                                                  struct errbuf *why);

/* These forward another gateway's call "read" or "rank" and append the reply to `out`.
 * SHOAL_EPROTO: the call has another name. */
bool model_router_can_forward(struct slice op);
SHOAL_MUST_CHECK enum shoal_err model_router_forward(struct model_router *router, struct slice op,
                                                     struct slice json, struct model_wait wait,
                                                     struct buf *out, struct errbuf *why);

struct generate_request {
    struct slice model; /* empty: the default */
    struct slice json;  /* an object with the members that generate_json.h lists */
    uint32_t version;   /* as in `json`; workers that know only earlier ones are passed over */
    /* As in `json`, for the rest of a text that fails over; 0: none is given. */
    uint64_t max_tokens;
    uint64_t deadline_ns;
    uint64_t flow; /* its fair queue (base/flows.h); 0: the common one */
};

struct generate_stats {
    uint64_t prompt_tokens;
    uint64_t cached_tokens; /* those of the prompt that the worker had kept */
    uint64_t generated_tokens;
    uint64_t first_token_ns; /* measured at the gateway */
    uint64_t total_ns;
    char finish[16]; /* "stop", "length", "tool_calls", "canceled" */
    /* The model that has written the text, or its end, and the name of its worker. Both are set
     * before the listener is called for the first time. */
    char model[MODEL_NAME_MAX + 1];
    char place[MODEL_ROUTER_NAME_MAX + 1];
};

/* The receiver of the text. Its functions run on the thread that calls model_router_generate. */
struct generate_listener {
    bool (*piece)(void *arg, struct slice text); /* Returning false cancels the generation. */
    /* Runs at least once a second, also while no piece comes. Returning true cancels it, too. */
    bool (*is_gone)(void *arg);
    void *arg;
    /* These are like `piece`, and may be NULL unless the request has tools or asks for logprobs.
     * The logprobs of a token come before the piece that has its text. */
    bool (*call)(void *arg, const struct tool_call_delta *delta);
    bool (*logprobs)(void *arg, const struct token_logprobs *token);
};

/* Generates a text and hands out each piece as it comes. Returns when the text has ended or was
 * cancelled; stats->finish tells which. SHOAL_EUNSUPPORTED: every worker with the model is of an
 * earlier release than the request needs. */
SHOAL_MUST_CHECK enum shoal_err model_router_generate(struct model_router *router,
                                                      const struct generate_request *request,
                                                      const struct generate_listener *listener,
                                                      struct generate_stats *stats,
                                                      struct errbuf *why);

#endif
