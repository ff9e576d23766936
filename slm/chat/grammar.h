/* Grammar: which tokens may come next. Private to the room.
 *
 * libllama follows the rules. It takes control tokens for their text and is lax about UTF-8, and it
 * fails if a token goes on behind a trigger in a way that the rules forbid. Such tokens are ruled
 * out here.
 *
 * Threads: a grammar belongs to one at a time; the table is immutable. */
#ifndef SHOAL_SLM_CHAT_GRAMMAR_H
#define SHOAL_SLM_CHAT_GRAMMAR_H

#include "slm/chat/llama_common.h"

#define TOKEN_BYTES_MAX 1024 /* The longest token of known vocabularies has a few hundred. */

/* With this table, one look at a character rules out all tokens that begin with it. */
struct token_table {
    const struct llama_vocab *vocab;
    uint8_t *first_bytes;   /* of each token */
    llama_token ascii[128]; /* the token that is this character, or LLAMA_TOKEN_NULL */
};

SHOAL_MUST_CHECK enum shoal_err token_table__init(struct token_table *out,
                                                  const struct llama_vocab *vocab);
void token_table__release(struct token_table *table); /* A zeroed one is fine. */

/* Finds the text of a token, in `room`. A control token has none, unless the layout (which may be
 * NULL) has it among its marks. Returns false if the text is too long. */
bool token_text(const struct llama_vocab *vocab, const struct chat_layout *layout,
                llama_token token, char room[TOKEN_BYTES_MAX], struct slice *out);

struct grammar;

enum grammar_kind {
    GRAMMAR_JSON,       /* The answer is JSON, or calls if there is a layout. */
    GRAMMAR_CALLS,      /* It is nothing but calls. */
    GRAMMAR_LAZY_CALLS, /* The rules hold from one of the layout's triggers on. */
};

/* The table and the layout, which may be NULL, outlive the grammar. Errors as
 * llama_common__grammar's. */
SHOAL_MUST_CHECK enum shoal_err grammar__new(const struct token_table *table, const char *rules,
                                             const struct chat_layout *layout,
                                             enum grammar_kind kind, struct grammar **out,
                                             struct errbuf *why);
void grammar__free(struct grammar *g); /* NULL is fine */

/* These set the logits of tokens that may not come to -INFINITY. The first is quick and finds most
 * of them. The second finds all, and takes a while for each token. They return false, as the third
 * does, if libllama fails. */
bool grammar__sift(struct grammar *g, llama_token_data *candidates, size_t len);
bool grammar__filter(struct grammar *g, llama_token_data *candidates, size_t len);
bool grammar__accept(struct grammar *g, llama_token token);

#endif
