/* Generators: the gateway's list of generator processes, and the calls it makes to them.
 *
 * A generator registers by the call "generator.register" {"name", "url", "models": [{"name",
 * "kind", "dim", "context", "parameters", "read_tokens_per_s", "asleep"}], "more_models"} and
 * repeats it every second; one that has been silent for GENERATORS_STALE_MS is not used.
 * "more_models" holds kinds that gateways may not know; those are passed over. A request goes to
 * the generator with the model and the fewest requests under way, and of several such to one that
 * has the model in memory.
 *
 * Gateways tell each other of their generators (model_finder.h), so that every one of a cluster
 * uses all models. What is asked of those of another gateway goes through that one.
 *
 * A call whose generator is lost is made again by another that has the model. An answer that was
 * begun goes on where it was.
 *
 * A generator that this process starts itself is expected: until it registers, requests wait for it
 * as long as GENERATORS_START_MS.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_MODELS_GENERATORS_H
#define SHOAL_SERVER_MODELS_GENERATORS_H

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

#define GENERATORS_STALE_MS 5000
#define GENERATORS_START_MS 30000
#define GENERATORS_MAX 64
#define GENERATOR_MODELS_MAX 32
#define GENERATOR_NAME_MAX 127

struct generators;

/* Both outlive it. Deadlines are times of this clock. */
SHOAL_MUST_CHECK enum shoal_err generators_new(struct peers *peers, const struct clock *clock,
                                               struct generators **out);
void generators_free(struct generators *g); /* no call under way; NULL is fine */

/* The same generators without those of other gateways. Lives as long as `g`. */
struct generators *generators_own(struct generators *g);

/* From now on requests wait for the generator of this name while it is not there. */
void generators_expect(struct generators *g, const char *name);
/* For a generator that is started when the first request needs a model: `start` is then called,
 * from any thread, and several times; it starts the generator once and expects it. If it fails, so
 * does the request. To be set before there are requests. */
void generators_on_need(struct generators *g,
                        enum shoal_err (*start)(void *arg, struct errbuf *why), void *arg);
/* Ends these waits for good. */
void generators_stop(struct generators *g);

/* The argument of "generator.register". SHOAL_EPROTO, SHOAL_EFULL. */
SHOAL_MUST_CHECK enum shoal_err generators_register(struct generators *g, struct json_value arg,
                                                    struct errbuf *why);

/* The same for those of another gateway, whose registration has that one's address. */
SHOAL_MUST_CHECK enum shoal_err generators_register_elsewhere(struct generators *g,
                                                              struct json_value arg,
                                                              struct errbuf *why);
/* Prints such a registration: all models of generators_own(). */
void generators_print(struct generators *own, const char *name, const char *url,
                      struct json_writer *w);

struct generator_model {
    char name[GENERATOR_NAME_MAX + 1];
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
SHOAL_MUST_CHECK enum shoal_err generators_model(struct generators *g, enum model_kind kind,
                                                 struct slice name, struct generator_model *out,
                                                 struct errbuf *why);
/* Every live model, each name once, asleep if it is nowhere in memory; out has room for max. */
size_t generators_models(struct generators *g, struct generator_model *out, size_t max);

/* How a call waits for its model. */
struct generator_wait {
    uint64_t deadline_ns;
    uint64_t flow; /* whom it takes turns with (base/flows.h); 0: nobody in particular */
};

/* Vectors of the texts, len x dim floats in the arena, each of unit length. */
SHOAL_MUST_CHECK enum shoal_err generators_embed(struct generators *g, struct slice model,
                                                 const struct slice *texts, size_t len,
                                                 struct generator_wait wait, struct arena *arena,
                                                 const float **vectors, uint32_t *dim,
                                                 uint64_t *tokens, struct errbuf *why);

/* The words of the text that answer the question best, and how well (slm/reader.h). */
SHOAL_MUST_CHECK enum shoal_err generators_read(struct generators *g, struct slice question,
                                                struct slice text, struct generator_wait wait,
                                                struct slice *answer, float *score,
                                                struct errbuf *why);

/* How well each text answers the question, as logits (slm/reranker.h). After within_ms none is
 * begun any more; those that were not read have NaN. */
SHOAL_MUST_CHECK enum shoal_err generators_rank(struct generators *g, struct slice question,
                                                const struct slice *texts, size_t len,
                                                uint32_t within_ms, struct generator_wait wait,
                                                float *scores, struct errbuf *why);

/* Passes on a call by its name ("read", "rank") for another gateway; appends the answer.
 * SHOAL_EPROTO: there is none of that name. */
bool generators_takes_call(struct slice op);
SHOAL_MUST_CHECK enum shoal_err generators_pass_on(struct generators *g, struct slice op,
                                                   struct slice json, struct generator_wait wait,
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

/* Who gets the text. Both are called on the thread that generators_generate() is called on. */
struct generate_listener {
    bool (*piece)(void *arg, struct slice text); /* false cancels the generation */
    /* Asked every second or more often, also while no piece comes; true cancels it. */
    bool (*is_gone)(void *arg);
    void *arg;
};

/* Generates, handing out each piece of text as it comes. Returns when it has ended or was cancelled
 * (stats->finish). */
SHOAL_MUST_CHECK enum shoal_err generators_generate(struct generators *g,
                                                    const struct generate_request *request,
                                                    const struct generate_listener *listener,
                                                    struct generate_stats *stats,
                                                    struct errbuf *why);

#endif
