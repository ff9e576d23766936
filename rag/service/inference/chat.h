/* Chat: a language model continues a conversation or a bare prompt. A collection whose name stands
 * in the place of the model's answers from its documents. Every dialect of server/front/ that has a
 * text generated decodes a chat_request, and encodes a chat_completion or its events.
 *
 * A request in OpenAI's own API reaches a provider as it was sent, and chat_relay.h hands the reply
 * back. The typed members then serve only workers, aliases and budgets.
 *
 * Threads: as call.h; chat_complete blocks until the answer has ended. */
#ifndef SHOAL_RAG_SERVICE_INFERENCE_CHAT_H
#define SHOAL_RAG_SERVICE_INFERENCE_CHAT_H

#include "models/provider_terms.h"
#include "rag/answer/annotation.h"
#include "server/service/call.h"
#include "slm/generator.h"

/* A request has at most so many answers, for all its prompts together. It is OpenAI's bound. */
#define CHAT_CHOICES_MAX 128
#define CHAT_TOKENS_MAX 1000000U

/* A member that is zero is not given. Without temperature, top_p and top_k, the model's own advice
 * holds. */
struct chat_request {
    struct slice model; /* as models_choose takes it, or a collection's name */
    const struct chat_message *messages;
    size_t messages_len; /* A worker takes up to GENERATOR_MESSAGES_MAX. */
    /* These stand in the place of messages. Each is continued by itself, without a template, and
     * the control tokens that it spells are read as such. */
    const struct slice *prompts;
    size_t prompts_len;
    uint32_t n; /* answers to the messages, or to each prompt */
    struct chat_tools tools;
    enum output_format format;
    struct slice schema; /* for OUTPUT_JSON_SCHEMA */
    const struct slice *stops;
    size_t stops_len;
    uint32_t max_tokens; /* of each answer, up to CHAT_TOKENS_MAX */
    bool has_temperature;
    float temperature; /* 0..2 */
    float top_p;       /* 0..1 */
    uint32_t top_k;
    bool has_seed;
    uint32_t seed; /* of the first answer; each further one takes the next number */
    struct sampling_options sampling;
    bool wants_logprobs;
    uint32_t top_logprobs;
    struct slice ignored; /* an argument without effect, which the reply names; no data: none */
    struct slice unknown; /* an argument that its API does not have; empty: none */
    /* The body as it was sent, or NULL. It is passed on if `is_verbatim`. The members that only
     * a collection reads are taken from it, since a provider may have its own of these names. */
    const struct json_value *sent;
    bool is_verbatim;
    bool is_local_only; /* The messages have text that must not go to a provider. */
    bool takes_default; /* The default model stands in for a name that nobody serves. */
    /* The documents have no answer, so this stands in the place of the model's text. The model is
     * asked only if it has tools to call. Empty: it writes. */
    struct slice abstention;
    /* A front sets the worker's refusal, `is_completion` and the members for a translated request.
     */
    struct provider_terms terms;
};

enum chat_finish {
    CHAT_UNFINISHED,
    CHAT_STOPPED,
    CHAT_CUT, /* by max_tokens, the budget or the model's context */
    CHAT_CALLED_TOOLS,
    CHAT_FILTERED, /* by a provider's content filter */
};

/* One answer. */
struct chat_choice {
    uint32_t index;
    enum chat_finish finish;
    struct slice text;
    bool is_refusal;               /* The text abstains, where JSON or a call was demanded. */
    struct slice thought;          /* only if the terms ask for it */
    const struct tool_call *calls; /* The arguments of the last one may be cut. */
    size_t calls_len;
    bool has_logprobs;
    const struct token_logprobs *logprobs;
    size_t logprobs_len;
    struct slice prompt; /* the one that it continues; empty in a conversation */
};

/* These are the tokens that were charged. The prompt counts once for each answer. */
struct chat_usage {
    uint64_t prompt_tokens, completion_tokens, total_tokens;
    uint64_t cached_tokens; /* those of the prompt that did not have to be read again */
    uint64_t cost;          /* limit/money.h */
};

/* Adds the tokens, and not their cost. */
void chat_usage_add(struct chat_usage *usage, const struct generate_stats *stats);

struct chat_completion {
    uint64_t id;           /* random */
    uint64_t created_s;    /* since 1970 */
    const char *model;     /* or the collection */
    const char *generator; /* the model that has written for a collection; NULL or empty: none */
    const char *place;     /* where the model ran; NULL or empty: none did */
    struct chat_choice *choices;
    size_t choices_len;
    struct chat_usage usage;
    uint64_t prompt_ns;     /* until the first token, with the time of waiting and loading */
    uint64_t generation_ns; /* after it */
    const struct passage *citations;
    size_t citations_len;
    const struct passage *sources;
    size_t sources_len;
    const struct annotation *annotations;
    size_t annotations_len;
    const struct slice *notes;
    size_t notes_len;
    const char *cause;                   /* of a note, for the application; may be NULL */
    const struct provenance *provenance; /* of a collection's answer; NULL: a model was asked */
    struct slice ignored; /* the request's, or else one that a collection has no use for */
    struct slice relayed; /* A provider's whole reply stands for the rest; empty: there is none. */
};

/* The answers come one after the other. Each begins, has any number of texts and calls, and ends.
 * A provider's reply to a verbatim request has only CHAT_RELAYED and perhaps CHAT_ENDS.
 */
enum chat_event_kind {
    CHAT_CHOICE_BEGINS,
    CHAT_TEXT,
    CHAT_CALL,
    CHAT_CHOICE_ENDS,
    CHAT_ENDS,
    CHAT_THOUGHT,
    CHAT_RELAYED,
};

/* All of it is borrowed for the time of the callback. */
struct chat_event {
    enum chat_event_kind kind;
    const struct chat_completion *completion; /* as far as it is known */
    const struct chat_choice *choice;         /* with all that has come so far */
    struct slice text;                        /* of CHAT_TEXT */
    struct slice thought;                     /* of CHAT_THOUGHT */
    struct slice relayed; /* a chunk in JSON, which at CHAT_ENDS has the usage; may be empty */
    const struct tool_call_delta *call;    /* of CHAT_CALL */
    const struct token_logprobs *logprobs; /* of the tokens since the event before */
    size_t logprobs_len;
};

/* An error ends the chat. */
typedef enum shoal_err chat_event_fn(struct call *call, const struct chat_event *event, void *arg);

/* Fills *out, which lives as long as the call, and tells `on_event` of each part unless that is
 * NULL. There is no event before the model's first piece, so a failure until then is an ordinary
 * refusal. A client that stops listening to a stream is no failure.
 *
 * Errors are those of models_choose, metered_chat, service_ask and `on_event`. SHOAL_EINVAL: there
 * is no message, or the arguments contradict each other. SHOAL_EUNSUPPORTED: a collection cannot
 * answer in the form that is asked for. */
SHOAL_MUST_CHECK enum shoal_err chat_complete(struct call *call, const struct chat_request *request,
                                              chat_event_fn *on_event, void *arg,
                                              struct chat_completion *out);

/* Refuses an unknown argument of a request that documents answer, since it may be meant to select
 * among them. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err chat_refuse_unknown(const struct chat_request *r,
                                                    struct errbuf *why);

#endif
