/* Provider terms: what a request to generate means at a provider, beside the members that a worker
 * reads. There are three kinds of requests:
 *
 *     own          Shoal asks for itself. `max_tokens` bounds the text, and thoughts get further
 *                  room. Any member that the provider refuses is left out.
 *     verbatim     A client has spoken OpenAI's API. Body and reply pass unchanged.
 *     translated   A client has spoken another API. Only what it has given is sent.
 *
 * A request without terms is an own one.
 *
 * Threads: pure functions. */
#ifndef SHOAL_MODELS_PROVIDER_TERMS_H
#define SHOAL_MODELS_PROVIDER_TERMS_H

#include "base/json/json_type.h"
#include "slm/generator.h"

/* A provider's model has this version (served_model.h). */
#define PROVIDER_TERMS_VERSION 3
#define PROVIDER_MESSAGES_MAX 16384
/* An own request leaves so much room for thoughts. */
#define PROVIDER_THOUGHT_TOKENS 8192U
/* A client's answer without a bound is priced as if it had so many tokens. */
#define PROVIDER_OPEN_TOKENS 32768U

struct provider_terms {
    bool is_clients;
    /* The client has given these members. Otherwise their values are defaults for workers. */
    bool has_max_tokens, has_top_p, has_seed;
    uint32_t answers;      /* that the one request asks for; 0 counts as 1 */
    uint32_t tokens_max;   /* of all answers with their thoughts, by the budgets; 0: no bound */
    uint64_t prompt_bytes; /* stands for the prompt in estimates; 0: the messages do */
    /* Why no worker can answer, such as a picture among the messages; NULL: one can. It does not
     * travel between processes. */
    const struct errbuf *worker_refusal;

    struct slice body;  /* of a verbatim request; empty otherwise */
    bool is_completion; /* The body is for /completions. */
    bool needs_stream;  /* Its first piece is waited for, so a stream is asked for in any case. */
    bool drops_empty;   /* A reply without a word is not handed back, as another model steps in. */

    /* These are of a translated request. */
    bool is_strict;      /* The client has called its schema strict. */
    bool shows_thoughts; /* The listener is given them. */
    struct slice effort; /* of reasoning, in the provider's word; may be empty */
};

/* Returns the request's terms, or those of an own request. */
struct provider_terms provider_terms_of(const struct generator_request *request);
/* Returns how many tokens a provider may write for the request, unless the budgets forbid it. */
uint32_t provider_terms_tokens_wanted(const struct generator_request *request);
/* Returns the bytes of English text that cost about as many tokens as a client's request does. */
uint64_t provider_terms_prompt_bytes(struct json_value request);

/* Terms travel as the member "provider" of generate_json.h. */
extern const struct json_type provider_terms_type;

#endif
