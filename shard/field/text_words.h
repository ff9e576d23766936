/* Text words: cuts a text for an index that remembers the tokens of words (text_rules.h). Most
 * words come again, and folding, splitting and stemming them is most of the work.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_FIELD_TEXT_WORDS_H
#define SHOAL_SHARD_FIELD_TEXT_WORDS_H

#include "shard/field/text_rules.h"

/* Comes before the tokens of each word, which true skips. Under the same rules and `query`, the
 * tokens depend only on the word and the context. */
typedef bool text_word_fn(void *arg, struct slice word, uint32_t context);
/* Is text_tokens with `skips`, which may be NULL. */
enum shoal_err text_words_cut(const struct text_rules *r, struct slice text, bool query,
                              text_word_fn *skips, text_token_fn *each, void *arg);

#endif
