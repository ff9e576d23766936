/* Generators: the gateway's list of generator processes, and the calls it makes to them.
 *
 * A generator registers by the call "generator.register" {"name", "url", "models": [{"name",
 * "kind", "dim", "context", "parameters", "read_tokens_per_s", "asleep"}], "more_models"} and
 * repeats it every second; one that has been silent for MODEL_ROUTER_STALE_MS is not used.
 * "more_models" holds kinds that gateways may not know; those are passed over. A request goes to
 * the generator with the model and the fewest requests under way, and of several such to one that
 * has the model in memory.
 *
 * Gateways tell each other of their generators (model_discovery.h), so that every one of a cluster
 * uses all models. What is asked of those of another gateway goes through that one.
 *
 * A call whose generator is lost is made again by another that has the model. An answer that was
 * begun goes on where it was.
 *
 * A generator that this process starts itself is expected: until it registers, requests wait for it
 * as long as MODEL_ROUTER_START_MS.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_MODELS_MODEL_ROUTER_H
#define SHOAL_SERVER_MODELS_MODEL_ROUTER_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json/json.h"
#include "base/slice.h"
#include "server/gateway/peers.h"
#include "slm/engine.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define MODEL_ROUTER_STALE_MS 5000
#define MODEL_ROUTER_START_MS 30000
#define MODEL_ROUTER_WORKERS_MAX 64
#define MODEL_WORKER_MODELS_MAX 32
#define MODEL_ROUTER_NAME_MAX 127

struct model_router;

/* Both outlive it. Deadlines are times of this clock. */
SHOAL_MUST_CHECK enum shoal_err model_router_new(struct peers *peers, const struct clock *clock,
                                                 struct model_router **out);
void model_router_free(struct model_router *g); /* no call under way; NULL is fine */

/* The same generators without those of other gateways. Lives as long as `g`. */
struct model_router *model_router_local(struct model_router *g);

/* From now on requests wait for the generator of this name while it is not there. */
void model_router_expect(struct model_router *g, const char *name);
/* For a generator that is started when the first request needs a model: `start` is then called,
 * from any thread, and several times; it starts the generator once and expects it. If it fails, so
 * does the request. To be set before there are requests. */
void model_router_on_need(struct model_router *g,
                          enum shoal_err (*start)(void *arg, struct errbuf *why), void *arg);
/* Ends these waits for good. */
void model_router_stop(struct model_router *g);

/* The argument of "generator.register". SHOAL_EPROTO, SHOAL_EFULL. */
SHOAL_MUST_CHECK enum shoal_err model_router_register(struct model_router *g, struct json_value arg,
                                                      struct errbuf *why);

/* The same for those of another gateway, whose registration has that one's address. */
SHOAL_MUST_CHECK enum shoal_err model_router_register_remote(struct model_router *g,
                                                             struct json_value arg,
                                                             struct errbuf *why);
/* Prints such a registration: all models of model_router_local(). */
void model_router_print(struct model_router *own, const char *name, const char *url,
                        struct json_writer *w);

struct served_model {
    char name[MODEL_ROUTER_NAME_MAX + 1];
    enum model_kind kind;
    uint32_t dim;        /* of an embedder */
    uint32_t context;    /* tokens */
    uint64_t parameters; /* 0: not told */
    /* Tokens of prompts that a language model reads in a second on its machine; 0: not known. */
    uint32_t read_tokens_per_s;
    bool asleep;     /* not in memory: the next request waits until it is */
    char fetch[128]; /* how far its download is, or "failed"; "": it is on its machine */
};

/* The first live model of the kind; with a name, that one, in any case and with or without its
 * owner ("sentence-transformers/..") before it. May wait for an expected generator, as the calls
 * below. SHOAL_EUNAVAILABLE says how to get one. */
SHOAL_MUST_CHECK enum shoal_err model_router_find(struct model_router *g, enum model_kind kind,
                                                  struct slice name, struct served_model *out,
                                                  struct errbuf *why);
/* Every live model, each name once, asleep if it is nowhere in memory; out has room for max. */
size_t model_router_list(struct model_router *g, struct served_model *out, size_t max);

/* How a call waits for its model. */
struct model_wait {
    uint64_t deadline_ns;
    uint64_t flow; /* whom it takes turns with (base/flows.h); 0: nobody in particular */
};

/* Vectors of the texts, len x dim floats in the arena, each of unit length. */
SHOAL_MUST_CHECK enum shoal_err model_router_embed(struct model_router *g, struct slice model,
                                                   const struct slice *texts, size_t len,
                                                   struct model_wait wait, struct arena *arena,
                                                   const float **vectors, uint32_t *dim,
                                                   uint64_t *tokens, struct errbuf *why);

/* The words of the text that answer the question best, and how well (slm/reader.h). */
SHOAL_MUST_CHECK enum shoal_err model_router_read(struct model_router *g, struct slice question,
                                                  struct slice text, struct model_wait wait,
                                                  struct slice *answer, float *score,
                                                  struct errbuf *why);

/* How well each text answers the question, as logits (slm/reranker.h). After within_ms none is
 * begun any more; those that were not read have NaN. */
SHOAL_MUST_CHECK enum shoal_err model_router_rank(struct model_router *g, struct slice question,
                                                  const struct slice *texts, size_t len,
                                                  uint32_t within_ms, struct model_wait wait,
                                                  float *scores, struct errbuf *why);

/* Passes on a call by its name ("read", "rank") for another gateway; appends the answer.
 * SHOAL_EPROTO: there is none of that name. */
bool model_router_can_forward(struct slice op);
SHOAL_MUST_CHECK enum shoal_err model_router_forward(struct model_router *g, struct slice op,
                                                     struct slice json, struct model_wait wait,
                                                     struct buf *out, struct errbuf *why);

struct generate_request {
    struct slice model; /* empty: the default */
    struct slice json;  /* {"messages": [{"role", "content"}], "max_tokens", "temperature",
                           "seed", "stop": [..]} */
    uint64_t deadline_ns;
    uint64_t flow; /* whom it takes turns with (base/flows.h); 0: nobody in particular */
};

struct generate_stats {
    uint64_t prompt_tokens;
    uint64_t generated_tokens;
    uint64_t first_token_ns; /* as seen from here */
    uint64_t total_ns;
    char finish[16]; /* "stop", "length", "canceled" */
};

/* Who gets the text. Both are called on the thread that model_router_generate() is called on. */
struct generate_listener {
    bool (*piece)(void *arg, struct slice text); /* false cancels the generation */
    /* Asked every second or more often, also while no piece comes; true cancels it. */
    bool (*is_gone)(void *arg);
    void *arg;
};

/* Generates, handing out each piece of text as it comes. Returns when it has ended or was cancelled
 * (stats->finish). */
SHOAL_MUST_CHECK enum shoal_err model_router_generate(struct model_router *g,
                                                      const struct generate_request *request,
                                                      const struct generate_listener *listener,
                                                      struct generate_stats *stats,
                                                      struct errbuf *why);

#endif
