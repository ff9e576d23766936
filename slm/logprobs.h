/* Logprobs: how likely the model found each token that it wrote, and the likeliest others. They
 * wait here until it is known that the token is a part of the answer's text. Private to the room.
 *
 * Threads: one at a time. */
#ifndef SHOAL_SLM_LOGPROBS_H
#define SHOAL_SLM_LOGPROBS_H

#include "base/buf.h"
#include "slm/chat_types.h"

#include <llama.h>

struct logprobs {
    const struct llama_vocab *vocab;
    uint32_t top_len;
    struct buf waiting;
    bool (*on_token)(void *arg, const struct token_logprobs *token); /* NULL: none are wanted */
    void *arg;
};

/* The caller sets the other members. */
void logprobs__init(struct logprobs *l);
void logprobs__release(struct logprobs *l);
/* Takes a token whose text has so many bytes, and the logits that it was chosen by. SHOAL_ENOMEM,
 * SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err logprobs__add(struct logprobs *l, const float *logits,
                                              llama_token token, size_t bytes);
/* Hands out the last waiting tokens, as few as have so many bytes, and forgets all. Returns false
 * if on_token did. */
bool logprobs__flush(struct logprobs *l, size_t bytes);

#endif
