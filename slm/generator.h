/* Generator: a language model that answers many requests at once by continuous batching.
 *
 * One thread owns the model's context, and between two decode steps requests join and leave. A
 * request is admitted when a slot is free and the context has room for its prompt; until then it
 * waits in a queue with a bound. What the model has read is kept for the same tenant's next request
 * (prefix.h).
 *
 * Messages are laid out by the chat template of the model's own file. Their contents are tokenized
 * as plain text: what looks like a control token in them ("<|im_end|>") does not become one.
 *
 * Threads: all calls from any thread; callbacks run in the generator's thread and must not block or
 * call back into it. */
#ifndef SHOAL_SLM_GENERATOR_H
#define SHOAL_SLM_GENERATOR_H

#include "base/clock.h"
#include "base/err.h"
#include "base/slice.h"
#include "slm/chat_types.h"
#include "slm/inference.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GENERATOR_SEQUENCES_MAX 64
#define GENERATOR_SEQUENCES_DEFAULT 8
#define GENERATOR_QUEUE_DEFAULT 160
#define GENERATOR_CONTEXT_MIN 256
#define GENERATOR_CONTEXT_DEFAULT 8192 /* unless the model was trained on more */
#define GENERATOR_DRAFT_MAX 31
#define GENERATOR_TENANT_MAX 64
#define GENERATOR_TOKENS_DEFAULT 512
#define GENERATOR_STOPS_MAX 8
#define GENERATOR_STOP_BYTES_MAX 64
#define GENERATOR_MESSAGES_MAX 256
#define GENERATOR_PROMPT_BYTES_MAX (4 << 20)

struct generator;
struct layer_split;
struct provider_terms;

struct generator_config {
    struct model_file model;
    struct layer_split *split; /* It outlives the generator. NULL: the model is whole. */
    const struct clock *clock; /* of all deadlines */
    uint32_t threads;          /* 1..MODEL_THREADS_MAX; 0: as many as the machine has cores */
    uint32_t sequences_max;    /* requests generating at once; 0: the default */
    uint32_t queue_len_max;    /* requests waiting beside them; 0: the default */
    uint32_t context_tokens;   /* of all requests together; 0: the default */
    uint32_t draft_tokens;     /* how many it guesses ahead at most (draft.h); 0: none */
    uint64_t cache_bytes;      /* the bound of the prefix cache; 0: nothing is kept */
};

enum finish {
    FINISH_STOP,       /* the model ended, or a stop string came */
    FINISH_LENGTH,     /* max_tokens, or the context is full */
    FINISH_CANCELED,   /* on_piece or is_unwanted said so, or the generator closes */
    FINISH_DEADLINE,   /* deadline_ns passed */
    FINISH_FAILED,     /* `rc` and `why` say how */
    FINISH_TOOL_CALLS, /* the model ended after calls of tools */
};

/* How a request ended. Times are from generator_submit on. */
struct generation_end {
    enum finish finish;
    enum shoal_err rc; /* SHOAL_OK for stop and length, else SHOAL_ECANCELED, SHOAL_ETIMEOUT, ... */
    const char *why;   /* text to a failure; never NULL; valid during the callback */
    uint32_t prompt_tokens;
    uint32_t cached_tokens; /* of the prompt, taken from a kept prefix */
    uint32_t generated_tokens;
    uint32_t drafted_tokens;  /* guesses that the model has checked */
    uint32_t accepted_tokens; /* those of them that were right */
    uint64_t queued_ns;       /* until it was admitted; 0 when it never was */
    uint64_t first_token_ns;  /* until its first token; 0 when there was none */
    uint64_t total_ns;
};

struct generator_request {
    /* Either messages, or a prompt that is tokenized as it stands (control tokens included, unless
     * it is plain). */
    const struct chat_message *messages;
    size_t messages_len;
    struct slice prompt;
    bool prompt_is_plain;
    struct grounded_chat grounded; /* only beside messages */
    struct chat_tools tools;       /* only with messages */
    enum output_format format;     /* of the text; the model may still call tools instead */
    struct slice schema;           /* the text of the JSON schema, for OUTPUT_JSON_SCHEMA */
    /* What the answer has said already, by whichever model; it goes on behind it. */
    struct slice begun;

    /* The first so many messages are the program's own constant text. Only their state is shared
     * between tenants. */
    size_t messages_constant;
    /* Whose kept state the request may use and add to: any name of at most GENERATOR_TENANT_MAX
     * bytes. If it is empty, all but the constant text is forgotten when the request ends. */
    struct slice tenant;

    uint64_t flow;       /* whom it takes turns with while it waits; 0: nobody special */
    uint32_t max_tokens; /* 0: GENERATOR_TOKENS_DEFAULT; never more than has room */
    float temperature;   /* 0: always the likeliest token; negative: as the model advises */
    uint32_t top_k;      /* 0: as the model advises */
    float top_p;         /* in (0, 1]; 0: as the model advises */
    uint32_t seed;       /* of the draw at temperature > 0: same seed, same text */
    struct sampling_options sampling;
    bool wants_logprobs;
    uint32_t top_logprobs;     /* 0..CHAT_TOP_LOGPROBS_MAX */
    const struct slice *stops; /* the text ends before the first of these that appears */
    size_t stops_len;
    uint64_t deadline_ns; /* 0: none */
    /* For a request that may go to another server instead. No generator reads it. May be NULL. */
    const struct provider_terms *terms;

    /* A piece of text: whole UTF-8 characters, never empty, borrowed during the call. What could
     * be the beginning of a stop string is held back until it is known. False cancels. */
    bool (*on_piece)(void *arg, struct slice text);
    /* The same for a part of a tool call, which has no id yet. Needed with tools. */
    bool (*on_call)(void *arg, const struct tool_call_delta *delta);
    /* The same for each generated token, before the piece that has its text. Needed with
     * wants_logprobs. */
    bool (*on_logprobs)(void *arg, const struct token_logprobs *token);
    /* Asked in every step, also while the prompt is read or waits; true cancels. May be NULL. */
    bool (*is_unwanted)(void *arg);
    /* Once for every request that was taken, after its last piece. */
    void (*on_end)(void *arg, const struct generation_end *end);
    void *arg;
};

/* Loads the model (blocks) and starts the thread. On failure *out is NULL. Errors as
 * embedder_open's. */
SHOAL_MUST_CHECK enum shoal_err generator_open(const struct generator_config *config,
                                               struct generator **out, struct errbuf *why);
/* Ends what is under way (FINISH_CANCELED, within a decode step), waits for its callbacks, frees.
 * No other call may be under way or follow. NULL is fine. */
void generator_close(struct generator *g);

const struct model_info *generator_info(const struct generator *g);
/* Returns how many tokens one request may have, with a model that was trained on so many. */
uint32_t generator_context_tokens(const struct generator_config *config, uint32_t trained);

/* Takes a request, copying all it needs. On failure no callback is ever called. May call back
 * before it returns.
 * SHOAL_EINVAL the request; SHOAL_EUNSUPPORTED messages for a model without a chat template;
 * SHOAL_ETOOBIG the prompt has no room in the context; SHOAL_EBUSY queue full; SHOAL_ECANCELED
 * closing; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err generator_submit(struct generator *g,
                                                 const struct generator_request *request,
                                                 struct errbuf *why);

/* Tokens of prompts that the model reads in a second here, measured at the start and then from the
 * requests; 0 until then. Takes no time. */
uint32_t generator_read_tokens_per_s(const struct generator *g);
/* The same for the tokens of an answer that is written alone, without drafts. */
uint32_t generator_write_tokens_per_s(const struct generator *g);
/* Returns about how many tokens the prefix cache holds when it is full. */
uint64_t generator_cache_tokens(const struct generator *g);

#endif
