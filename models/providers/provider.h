/* Provider: the client of one server with OpenAI's API, such as Ollama, llama-server, vLLM or a
 * cloud. It has the same inference calls as a worker, and the router chooses between the two.
 *
 *     provider_spec.h        says what the user has named
 *     provider_http.c        sends a request, repeats it, and keeps the key out of errors
 *     provider_models.c      finds out which models there are, and of which kind
 *     provider_encode.c      embeds and reranks
 *     provider_parts.h       has all of a long text read for that
 *     provider_chat.c        prints a request to generate
 *     provider_members.h     tells which member of ours a provider has refused
 *     provider_generate.c    sends it, and learns what the model refuses
 *     provider_responses.h   translates it for /responses
 *     provider_stream.h      reads the stream that answers it
 *     thought_filter.h       takes the reasoning out of its text
 *     provider_turn.h        keeps its reasoning for the next round of tools
 *     provider_logprobs.c    reads its logprobs
 *     provider_check.h       tries all of this for a user
 *     provider_registry.h    knows all providers of the cluster, and chooses among them
 *
 * Every call blocks, and its error text names the provider. SHOAL_EUNAVAILABLE: the provider cannot
 * be reached, has failed, refuses the key, or has sent what is not understood. SHOAL_ELIMITED: it
 * answers 429 for longer than the call can wait. SHOAL_EINVAL, SHOAL_ETOOBIG, SHOAL_EUNSUPPORTED:
 * it refuses the request. SHOAL_ETIMEOUT; SHOAL_ECANCELED after provider_stop.
 *
 * Threads: any. */
#ifndef SHOAL_MODELS_PROVIDERS_PROVIDER_H
#define SHOAL_MODELS_PROVIDERS_PROVIDER_H

#include "base/scope.h"
#include "models/model_call.h"
#include "models/providers/provider_spec.h"
#include "slm/generator.h"

#define PROVIDER_MODELS_MAX 1024

struct provider;

/* These servers have members of their own beside OpenAI's. */
enum provider_dialect {
    DIALECT_OPENAI,
    DIALECT_OLLAMA,
    DIALECT_LLAMA_CPP,
    DIALECT_VLLM,
    DIALECT_INFINITY
};

enum provider_scores { SCORES_UNKNOWN, SCORES_LOGITS, SCORES_PROBABILITIES };

/* What an embedder or a reranker does with a text that is too long. */
enum provider_cuts {
    CUTS_UNKNOWN,
    CUTS_TOLD, /* It refuses the text, or marks it. */
    CUTS_SILENT
};

/* What a language model's text begins with. A later value overrules an earlier one. */
enum provider_opening {
    OPENING_UNKNOWN,
    OPENING_PLAIN,   /* It is the answer, or a mark that opens the reasoning. */
    OPENING_THOUGHTS /* The template has opened the reasoning, so only its end is marked. */
};

/* A model of a provider. A call notes in it what it has learned: the dimension, the scale of
 * scores, or the members that the provider refuses. */
struct provider_model {
    struct served_model served; /* An embedder's dimension is 0 until it is known. */
    uint64_t created;           /* Ollama changes it when a model is replaced. */
    enum provider_dialect dialect;
    bool thinks;     /* Ollama says so, or it has thought before an answer to an own request. */
    bool is_assumed; /* Only the spec names it, and no list. */
    enum provider_scores scores;
    enum provider_cuts cuts;
    uint32_t tokens_read; /* It has been seen to read a text of so many to its end. */
    /* The second is for a client that asks for reasoning, which may change the template. */
    enum provider_opening openings[2];
    unsigned refused_members; /* bits of provider_members.h */
};

struct provider_models {
    struct provider_model *list; /* owned (mem_free) */
    size_t len;
    char remark[256]; /* what the operator should know about the list; may be empty */
};

/* Reads the key, and contacts nobody. The clock outlives the provider. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err provider_new(const struct provider_spec *spec,
                                             const struct clock *clock, struct provider **out,
                                             struct errbuf *why);
/* Ends the calls under way within a second, and refuses later ones. */
void provider_stop(struct provider *p);
/* No call may be under way. NULL is fine. */
void provider_free(struct provider *p);
SCOPE_POINTER(struct provider, provider_free);

/* Lists the models that the spec names. They count whether the provider lists them or not, so that
 * a request for a default gets the provider's own error and never another model. */
SHOAL_MUST_CHECK enum shoal_err provider_assume_models(const struct provider *p,
                                                       struct provider_models *out);
/* Reads a key file again, and asks for the models. Only those that are not in `known` are examined;
 * for that the provider may get a fixed sentence to embed or to rank. */
SHOAL_MUST_CHECK enum shoal_err provider_list_models(struct provider *p,
                                                     const struct provider_models *known,
                                                     struct provider_models *out,
                                                     struct errbuf *why);
/* Returns whether the name means the model: in any case, and with or without Ollama's ":latest"
 * and Gemini's "models/". */
bool provider_model_is_named(const char *model, struct slice name);

struct provider_call {
    struct provider *provider;
    struct provider_model *model;
    uint64_t deadline_ns;
    bool is_tried_once;    /* The caller has somewhere else to go after 429 or 5xx. */
    uint64_t probe_tokens; /* A call adds those of fixed texts of its own. */
    /* A call adds the tokens that the provider has read, also when it fails. They are estimated if
     * the provider tells none. */
    uint64_t tokens;
};

/* Sets the vectors, their dimension and `truncated` in *out. They are in the arena, and each vector
 * has unit length. A long text is read as provider_parts.h describes.
 * SHOAL_EINVAL also stands for a failure that these texts cause, and others do not. */
SHOAL_MUST_CHECK enum shoal_err provider_embed(struct provider_call *call,
                                               const struct embed_request *request,
                                               struct arena *arena, struct embed_result *out,
                                               struct errbuf *why);
/* Sends the request's body with this model's name, and sets the reply in *out. The reply cannot be
 * made of parts, so a text that would be cut unasked is SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err provider_embed_verbatim(struct provider_call *call,
                                                        const struct embed_request *request,
                                                        struct arena *arena,
                                                        struct embed_result *out,
                                                        struct errbuf *why);
/* Gives a logit for each text, also where the provider tells probabilities. It reads the request's
 * question, texts and bounds, and sets the flags of the texts that were cut. */
SHOAL_MUST_CHECK enum shoal_err provider_rank(struct provider_call *call,
                                              const struct rank_request *request, float *scores,
                                              struct errbuf *why);
/* Hands the answer to the listener, and sets the tokens and the finish in *stats. The request's
 * callbacks, deadline and `begun` are not read, and nor are the stops of an own request: thoughts
 * would end at them. */
SHOAL_MUST_CHECK enum shoal_err provider_generate(struct provider_call *call,
                                                  const struct generator_request *request,
                                                  const struct generate_listener *listener,
                                                  struct generate_stats *stats, struct errbuf *why);

#endif
