/* Chat relay: hands a provider's reply to a client of OpenAI's API as it came. Shoal sets "model"
 * and "place", adds the cost to the usage, and fills in the members that every reply must have.
 *
 * The client gets the form that it has asked for: a stream is merged into one reply, and a whole
 * reply becomes one chunk.
 *
 * Threads: that of the call. */
#ifndef SHOAL_RAG_SERVICE_INFERENCE_CHAT_RELAY_H
#define SHOAL_RAG_SERVICE_INFERENCE_CHAT_RELAY_H

#include "rag/service/inference/chat.h"

struct chat_relay {
    const struct chat_completion *completion; /* Its usage is read only by chat_relay_end. */
    bool is_completion;                       /* It is of /completions. */
    bool streams;
    /* The rest begins as zeros. */
    bool has_begun;
    bool has_told_usage;
    bool has_calls;       /* The first answer has called a tool. */
    struct slice ignored; /* the members that chat_relay_amend has taken out, with commas */
    struct buf held;      /* all chunks as a list, or in a stream the one that has only the usage */
    struct buf printed;
};

void chat_relay_init(struct chat_relay *relay);
void chat_relay_release(struct chat_relay *relay);
/* Takes a chunk or a whole reply. *out is the chunk to send now, which is valid until the next
 * call, or is empty. SHOAL_EPARSE, SHOAL_ETOOBIG, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err chat_relay_take(struct chat_relay *relay, struct slice json,
                                                struct slice *out);
/* Gives the whole reply, or in a stream the chunk with the usage, in the arena. That chunk is empty
 * if an earlier one has told all. The errors are the same. */
SHOAL_MUST_CHECK enum shoal_err chat_relay_end(struct chat_relay *relay, struct arena *arena,
                                               struct slice *out);

/* Takes out of *body a member that the provider's refusal names, and that a chat can do without.
 * Clients send such members for other servers. SHOAL_ENOTFOUND: there is none. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err chat_relay_amend(struct chat_relay *relay,
                                                 const struct errbuf *refusal, struct arena *arena,
                                                 struct slice *body);

/* Puts the member "usage" of a provider's reply, with the numbers that it lacks and Shoal's cost.
 * `told` may be NULL. */
void chat_relay_put_usage(struct json_writer *w, const struct json_value *told,
                          const struct chat_usage *charged);
/* Puts "model", and the provider's own name for it as "provider_model" if that is another. */
void chat_relay_put_model(struct json_writer *w, struct json_value reply, const char *model);

#endif
