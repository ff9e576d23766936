/* Control tokens: lets a template write them, and keeps users' text from becoming one. Private to
 * the room.
 *
 * Before the template sees a user's text, the characters with which a control token begins or ends
 * are hidden: a private code point stands in for each of their bytes. So whatever the template does
 * with the text, each control token in the result is its own. The text between them gets its
 * characters back and is tokenized as plain text.
 *
 * Tokens that a vocabulary defines as whole words count as control tokens if the template has them,
 * as many have "<tool_response>".
 *
 * Threads: any, once it is made. */
#ifndef SHOAL_SLM_CHAT_CONTROL_TOKENS_H
#define SHOAL_SLM_CHAT_CONTROL_TOKENS_H

#include "base/buf.h"
#include "slm/model.h"

/* This stands before each text that is not constant. No hidden text has it. */
#define VARYING_MARK "\xF4\x8F\xBC\x80"

struct control_token {
    struct slice text; /* borrowed from the vocabulary */
    llama_token token;
    enum llama_token_attr attributes;
};

struct control_tokens {
    const struct model *model;
    struct control_token *list; /* the whole words first */
    size_t len;
    size_t words_len;
    uint64_t *names; /* sorted hashes of their texts without the punctuation around them */
    bool begins[256];
    bool is_hidden[256]; /* A character with this first byte is hidden. */
};

struct chat_tokens {
    llama_token *tokens; /* mem_free */
    size_t len;
    size_t constant_len; /* tokens before the first content that is not constant */
    size_t begun_len;    /* tokens at the end that belong to the answer */
};

/* The model outlives *out. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err control_tokens__init(struct control_tokens *out,
                                                     const struct model *model,
                                                     struct slice template_source);
void control_tokens__release(struct control_tokens *c); /* A zeroed one is fine. */

/* Appends a user's text with its characters hidden. Check out->failed. */
void control_tokens__hide(const struct control_tokens *c, struct slice text, struct buf *out);
/* Appends the tokens of a text whose users' parts are hidden. The caller frees them, also after a
 * failure. SHOAL_ETOOBIG, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err control_tokens__tokenize(const struct control_tokens *c,
                                                         struct slice text, struct chat_tokens *to);
/* Puts the model's mark of a beginning first, if it wants one and has none. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err control_tokens__begin(const struct control_tokens *c,
                                                      struct chat_tokens *to);

#endif
