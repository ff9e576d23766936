/* What the files of a provider's client share. Private to provider_*.c and their tests. */
#ifndef SHOAL_MODELS_PROVIDERS_PROVIDER_PRIVATE_H
#define SHOAL_MODELS_PROVIDERS_PROVIDER_PRIVATE_H

#include "base/json/json_literal.h"
#include "base/scope.h"
#include "models/providers/provider.h"
#include "models/providers/provider_members.h"

#define PROVIDER_REQUEST_BYTES_MAX (64u << 20)
#define PROVIDER_REPLY_BYTES_MAX (32u << 20)

const struct provider_spec *provider__spec(const struct provider *p);
const struct clock *provider__clock(const struct provider *p);
/* Reads the key from its variable or file. If that fails, the former key stays. */
SHOAL_MUST_CHECK enum shoal_err provider__load_key(struct provider *p, struct errbuf *why);

struct provider_exchange {
    const char *route; /* "/embeddings" */
    bool is_at_root;   /* The route does not lie below /v1. */
    struct slice body; /* empty: GET */
    uint64_t deadline_ns;
    bool is_tried_once;  /* Otherwise it is repeated after 429 and 5xx. */
    bool is_impatient;   /* It is not repeated if the provider asks for a long pause. */
    bool ends_at_500;    /* The caller finds out whether its request is the cause. */
    bool is_silent_long; /* Nothing comes until a whole answer is written. */
    bool is_anthropic;   /* The key is sent as Anthropic's own API wants it. */
    struct buf
        *refusal; /* gets the body of a reply that is no success, secrets and all; may be NULL */
    /* Takes the body of a successful reply as it comes. An error ends the exchange with it. */
    enum shoal_err (*take)(void *arg, struct slice bytes, struct errbuf *why);
    /* Runs about once a second; true ends the exchange with SHOAL_ECANCELED. May be NULL. */
    bool (*is_gone)(void *arg);
    void *arg;
    long status; /* of the last reply; 0: there was none */
};

SHOAL_MUST_CHECK enum shoal_err provider__exchange(struct provider *p, struct provider_exchange *x,
                                                   struct errbuf *why);
/* Makes an exchange without `take`, and parses its reply. The caller frees *reply, which is NULL
 * after a failure. */
SHOAL_MUST_CHECK enum shoal_err provider__exchange_json(struct provider *p,
                                                        struct provider_exchange *x,
                                                        struct json_doc **reply,
                                                        struct errbuf *why);
/* Returns SHOAL_EUNAVAILABLE with the text "provider NAME has sent <what>". */
enum shoal_err provider__broken(const struct provider *p, const char *what, struct errbuf *why);
/* Returns SHOAL_EUNAVAILABLE if a reply with a good status is an error, else SHOAL_OK. */
SHOAL_MUST_CHECK enum shoal_err provider__check_reply(struct provider *p, struct json_value reply,
                                                      struct errbuf *why);

/* These send fixed texts, once, and note in the model what the reply shows. *status is as in struct
 * provider_exchange. */
SHOAL_MUST_CHECK enum shoal_err provider__probe_embedder(struct provider_call *call, long *status,
                                                         struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err provider__probe_reranker(struct provider_call *call, long *status,
                                                         struct errbuf *why);

struct provider_printing {
    const struct provider_model *model;
    const struct generator_request *request;
    struct provider_terms terms;
    unsigned left_out; /* bits of provider_members.h */
    /* provider__print_request sets these. */
    unsigned added;
    bool streams;
    bool uses_responses; /* The body is for /responses. */
};

/* Prints the body for /chat/completions, /completions or /responses. SHOAL_EPARSE: a verbatim body
 * or the parts of a message are no JSON. Otherwise it returns out->failed. */
SHOAL_MUST_CHECK enum shoal_err provider__print_request(struct provider_printing *p,
                                                        struct buf *out);

/* Hands each token of a choice's "logprobs" to the listener, with up to `wanted` alternatives.
 * Returns false if the listener cancels. */
bool provider__hand_on_logprobs(const struct generate_listener *to, size_t wanted,
                                struct json_value logprobs);

/* This is the usual size of a token of English. */
#define PROVIDER_TOKEN_BYTES 4

static inline uint64_t provider__estimate_tokens(uint64_t bytes)
{
    return (bytes + PROVIDER_TOKEN_BYTES - 1) / PROVIDER_TOKEN_BYTES;
}

/* Prints a member that was read from another object. */
static inline void provider__copy_member(struct json_writer *w, struct slice key,
                                         struct json_value v)
{
    json_key_slice(w, key);
    json_put_value(w, v);
}

#endif
