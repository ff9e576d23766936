/* Chat: a conversation is continued by a language model, or from the documents of a collection
 * whose name stands in the place of the model's.
 *
 * Threads: as call.h; chat_complete blocks until the answer has ended. */
#ifndef SHOAL_SERVER_SERVICE_CHAT_H
#define SHOAL_SERVER_SERVICE_CHAT_H

#include "server/rag/retrieve/passages.h"
#include "server/service/call.h"
#include "slm/generator.h"

/* A member that is zero is not given. Without temperature, top_p and top_k, the model's own advice
 * holds. */
struct chat_request {
    struct slice model; /* as models_choose takes it, or a collection's name */
    const struct chat_message *messages;
    size_t messages_len; /* 1..GENERATOR_MESSAGES_MAX */
    const struct slice *stops;
    size_t stops_len;
    uint32_t max_tokens;
    bool has_temperature;
    float temperature; /* 0..2 */
    float top_p;       /* 0..1 */
    uint32_t top_k;
    bool has_seed;
    uint32_t seed;
    bool stream;
    bool include_usage;   /* A stream ends with an event that counts the tokens. */
    struct slice ignored; /* an argument without effect, which the reply names; no data: none */
};

struct chat_choice {
    const char *role;   /* NULL in all events but the first */
    struct slice text;  /* has no data in the event that tells the finish */
    const char *finish; /* "stop", or "length" if the answer was cut; NULL while it goes on */
};

struct chat_usage {
    uint64_t prompt_tokens, completion_tokens, total_tokens;
};

/* This is the whole reply, and also an event, which has the members up to `choice` and a part of
 * the others. The first event has the role and `ignored`, each of the next a piece of the text, and
 * one the finish and the citations. With include_usage a last one has the usage and no choice. */
struct chat_completion {
    char id[32];
    uint64_t created_s; /* since 1970 */
    const char *model;  /* or the collection */
    bool include_usage;
    size_t choices_len; /* 0 or 1 */
    struct chat_choice choice;
    const struct chat_usage *usage;
    const struct passage *citations;
    size_t citations_len;
    struct slice ignored;
};

/* Fills *out, or sends events by call_emit if the request or the call asks for a stream. Nothing is
 * sent before the first piece of text, so a failure until then is an ordinary refusal. Errors are
 * those of models_choose, metered_chat and service_ask. SHOAL_EINVAL: there is no message. */
SHOAL_MUST_CHECK enum shoal_err chat_complete(struct call *call, const struct chat_request *request,
                                              struct chat_completion *out);

#endif
