/* Model router: a gateway's model workers and providers, and the inference calls that it sends to
 * them.
 *
 *     model_router_place.c     decides between workers and providers
 *     circuit_breaker.h        remembers which of them fail
 *     model_router_withheld.c  tells when a pin or a signature leaves a call without a worker
 *     provider_registry.h      keeps the list of providers; provider.h calls one
 *     model_router_registry.c  keeps the list of workers
 *     model_router_route.c     routes a call to one
 *     scheduler.h              chooses that worker, and places copies of models
 *     model_fleet.h            gives workers their orders, and lists them for operators
 *     model_discovery.h        adds the workers of other gateways to the list
 *     model_worker.h           is the process at the other end; users know it as a "generator"
 *     model_cache.h            loads and frees the models of that process
 *
 * A worker registers every second (worker_facts.h). One that has been silent for
 * MODEL_ROUTER_STALE_MS is not used. Another gateway counts as one remote worker, which forwards
 * calls to its own workers (model_router_forward.c).
 *
 * When a worker is lost during a call, the call fails over to another worker that has the model. A
 * text that was being generated goes on where it was.
 *
 * A worker that this process starts itself is expected. Until it has registered, requests wait for
 * it, for MODEL_ROUTER_START_MS at most.
 *
 * Threads: any. */
#ifndef SHOAL_MODELS_ROUTING_MODEL_ROUTER_H
#define SHOAL_MODELS_ROUTING_MODEL_ROUTER_H

#include "models/model_call.h"
#include "wire/rpc.h"

struct collection;
struct cost_tally;
struct directory;
struct metrics;
struct model_router;
struct provider_registry;
struct placement_policy;
struct query_context;
struct trusted_keys;

/* The peers and the clock outlive the router. All deadlines are times of this clock. */
SHOAL_MUST_CHECK enum shoal_err model_router_new(struct peers *peers, const struct clock *clock,
                                                 struct model_router **out);
/* No call may be under way. NULL is fine. */
void model_router_free(struct model_router *router);

/* The router itself uses only workers, and knows no zones, so it must not get users' texts. These
 * return other views of it. A view that is made for a context lives in its arena, keeps to its
 * zones and writes its trail. Without memory it reaches no place.
 *
 * The first is for the texts of a collection, or with NULL for texts that belong to none. It keeps
 * to the collection's zones too. It also uses providers, unless the collection is local_only. */
struct model_router *model_router_for(struct model_router *router, const struct query_context *ctx,
                                      const struct collection *c);
/* These views are for calls of other processes. They leave out remote workers, and use a provider
 * only for a name of the form MODEL@PROVIDER. */
struct model_router *model_router_local(struct model_router *router);
struct model_router *model_router_forwarded(struct model_router *router,
                                            const struct query_context *ctx);
struct provider_registry *model_router_providers(struct model_router *router);

/* Later requests are placed by this policy, which outlives the router. */
void model_router_set_policy(struct model_router *router, const struct placement_policy *policy);

struct model_scheduling {
    const char *policy; /* one of PLACEMENT_POLICY_NAMES */
    const char *pins;   /* as scheduler_set_pins takes them */
    uint64_t wait_ms;   /* how long a request waits for a worker when none has its model */
    const struct trusted_keys
        *keys; /* Workers' models need a signature of one. NULL: they do not */
};

/* Call this before the first registration. The pins and the keys outlive the router. SHOAL_EINVAL
 * names the option that is wrong. */
SHOAL_MUST_CHECK enum shoal_err model_router_schedule(struct model_router *router,
                                                      const struct model_scheduling *config,
                                                      struct errbuf *why);

struct model_load {
    uint32_t workers; /* that could run the model; another gateway counts as one */
    uint32_t waiting;
    uint64_t wait_ns; /* until the first of them would read a further request */
};

/* Tells how busy the view's workers are with a model. Never waits. */
void model_router_load(struct model_router *router, enum model_kind kind, struct slice name,
                       struct model_load *out);

/* Has calls counted there (model_meter.h), except those that other gateways forward and count. The
 * metrics outlive all calls. Call this before the first request. */
void model_router_set_metrics(struct model_router *router, struct metrics *metrics);

/* Has aliases and prices read from there. Call this before the first request. */
void model_router_set_directory(struct model_router *router, struct directory *directory);

/* Has the costs that no request pays added there, under no tenant. NULL ends that, at any time. */
void model_router_set_costs(struct model_router *router, struct cost_tally *costs);

/* From now on requests wait for the worker of this name while it is missing. */
void model_router_expect(struct model_router *router, const char *name);
/* Has the worker started only when a request needs a model. Every request calls `start`, from any
 * thread, and fails if that fails. `start` starts the worker once and expects it. Call this before
 * the first request. */
void model_router_on_need(struct model_router *router,
                          enum shoal_err (*start)(void *arg, struct errbuf *why), void *arg);
/* Ends all waiting for the expected worker, and all calls to providers. */
void model_router_stop(struct model_router *router);

/* Takes the argument of "generator.register". SHOAL_EPROTO, SHOAL_EFULL. */
SHOAL_MUST_CHECK enum shoal_err model_router_register(struct model_router *router,
                                                      struct json_value arg, struct errbuf *why);
/* Registers another gateway as a remote worker, by what its model_router_print has printed. */
enum shoal_err model_router_register_remote(struct model_router *router, struct json_value arg,
                                            struct errbuf *why);
/* Prints a registration with this gateway's name, address and zone, and the models of its local
 * view. */
void model_router_print(struct model_router *local, const char *name, const char *url,
                        const char *zone, struct json_writer *w);

/* Finds the model that a call would use now. An empty name means the default of the kind. A name
 * matches in any case, with or without its owner ("sentence-transformers/.."). Like the calls
 * below, this may wait for an expected worker or for a provider. SHOAL_EUNAVAILABLE says how to get
 * a model. SHOAL_EDENIED: the view is local_only, and only a provider has the embedder. */
SHOAL_MUST_CHECK enum shoal_err model_router_find(struct model_router *router, enum model_kind kind,
                                                  struct slice name, struct served_model *out,
                                                  struct errbuf *why);
/* Lists up to `max` models of live workers, each name once, and those of the view's providers. A
 * model counts as asleep if no worker has it in memory. A provider's model whose name another has
 * too is listed as MODEL@PROVIDER. */
size_t model_router_list(struct model_router *router, struct served_model *out, size_t max);
/* Returns how much room that list needs now. */
size_t model_router_list_max(struct model_router *router);
/* Returns whether a pin or a signature keeps the view from a model that it has not found, and says
 * so in `why`. Never waits. */
bool model_router_withholds(struct model_router *router, enum model_kind kind, struct slice name,
                            struct errbuf *why);
/* Returns whether a provider has the model, or is down and might have it. Never waits. */
bool model_router_provider_may_have(struct model_router *router, enum model_kind kind,
                                    struct slice name);

/* SHOAL_ECONFLICT: the embedder has another fingerprint. */
SHOAL_MUST_CHECK enum shoal_err model_router_embed(struct model_router *router,
                                                   const struct embed_request *request,
                                                   struct arena *arena, struct embed_result *out,
                                                   struct errbuf *why);
/* Finds an embedder as model_router_find does, and takes its fingerprint. If only the second step
 * fails, *model is set all the same; otherwise its name is empty after a failure. */
SHOAL_MUST_CHECK enum shoal_err model_router_fingerprint(struct model_router *router,
                                                         struct slice name, struct model_wait wait,
                                                         struct served_model *model,
                                                         struct embedder_fingerprint *out,
                                                         struct errbuf *why);

/* Finds the words of the text that answer the question best, and their score (slm/reader.h). */
SHOAL_MUST_CHECK enum shoal_err model_router_read(struct model_router *router,
                                                  struct slice question, struct slice text,
                                                  struct model_wait wait, struct slice *answer,
                                                  float *score, struct errbuf *why);

/* Scores how well each text answers the question, as a logit (slm/reranker.h).
 * SHOAL_EUNSUPPORTED: the request is paid, and the worker is too old to count its tokens. */
SHOAL_MUST_CHECK enum shoal_err model_router_rank(struct model_router *router,
                                                  const struct rank_request *request,
                                                  struct model_wait wait, float *scores,
                                                  struct rank_stats *stats, struct errbuf *why);

struct worker_texts {
    struct slice model; /* empty: the default */
    struct slice first; /* the premise or the question */
    const struct slice *list;
    size_t len; /* at most WORKER_TEXTS_MAX */
    struct model_wait wait;
};

/* Judges whether each text follows from the premise (slm/entailment.h). The verdicts tell no
 * tokens.
 */
SHOAL_MUST_CHECK enum shoal_err model_router_entail(struct model_router *router,
                                                    const struct worker_texts *texts,
                                                    struct entailment_verdict *out,
                                                    struct errbuf *why);
/* Has a reranker score the lines of each text (slm/reranker.h). Each `tokens` is left 0.
 * SHOAL_EUNSUPPORTED: the model has no probe, or its worker or provider lacks the call. */
SHOAL_MUST_CHECK enum shoal_err model_router_locate(struct model_router *router,
                                                    const struct worker_texts *texts,
                                                    struct answer_location *out,
                                                    struct errbuf *why);
/* Counts the tokens that each text has for an embedder, which reads *tokens_max of them.
 * SHOAL_EUNSUPPORTED: its provider or worker lacks the call. */
SHOAL_MUST_CHECK enum shoal_err model_router_count(struct model_router *router,
                                                   const struct worker_texts *texts,
                                                   uint32_t *tokens, uint32_t *tokens_max,
                                                   struct errbuf *why);

/* Only another gateway's provider takes these requests to embed. */
extern const struct rpc embed_images_rpc;
extern const struct rpc embed_verbatim_rpc;
/* Forwards another gateway's call: one of these two, or one of model_worker_calls.h. */
SHOAL_MUST_CHECK enum shoal_err model_router_forward(struct model_router *router,
                                                     struct rpc_call *call, struct errbuf *why);

/* Generates a text and hands out each piece as it comes. Returns when the text has ended or was
 * cancelled; stats->finish tells which. */
SHOAL_MUST_CHECK enum shoal_err model_router_generate(struct model_router *router,
                                                      const struct generate_request *request,
                                                      const struct generate_listener *listener,
                                                      struct generate_stats *stats,
                                                      struct errbuf *why);

#endif
