/* Token: the words of a question or a cell, in a form in which they can be compared.
 *
 * A token is a run of letters, a number, an ideograph, or one of the signs that carry meaning in a
 * question. Letters are in lower case and without accents. Unlike text/words.h it allocates nothing
 * and assumes no language, because every value of a large table is compared with the question.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_COMPUTE_TOKEN_H
#define SHOAL_RAG_COMPUTE_TOKEN_H

#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>

#define TOKEN_BYTES_MAX 39 /* A longer word is compared by its beginning. */

struct word_token {
    char text[TOKEN_BYTES_MAX + 1]; /* "%" is "percent", and "&" is "and" */
    size_t len;
    size_t begin, end; /* in the source */
    bool is_number;
    bool is_sign;     /* one of , < > = */
    bool has_capital; /* It begins with one. */
    bool is_upper;    /* It has only capitals. */
    bool is_aside;    /* It stands in brackets, or is the mark of a footnote. */
};

/* Begin with { .text = text }. */
struct tokenizer {
    struct slice text;
    bool splits_case; /* "UnitPrice" is two words. */
    size_t at;
    unsigned brackets;
    size_t word_len; /* of the token that ends at `at`, if it is a word */
};

bool token_next(struct tokenizer *it, struct word_token *out);

/* Returns whether two tokens are forms of one word, or names of one month. */
bool token_is_alike(const struct word_token *a, const struct word_token *b);
/* Returns whether two long words differ by one slip of the fingers. */
bool token_is_typo(const struct word_token *a, const struct word_token *b);
/* Returns whether a token of the text is alike. */
bool token_is_in(const struct word_token *token, struct slice text);
/* Does as token_is_in, but also finds "euros" in "€5" and in "5 EUR". */
bool token_is_said(const struct word_token *token, struct slice text);

static inline struct slice token_slice(const struct word_token *t)
{
    return slice_make(t->text, t->len);
}

#endif
