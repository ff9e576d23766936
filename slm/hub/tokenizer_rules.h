/* Tokenizer rules: what a tokenizer.json does with a text before and after it looks up tokens,
 * in the terms of libllama's tokenizers. A step that libllama does not have is refused.
 *
 * Private to the directory. Threads: pure functions. */
#ifndef SHOAL_SLM_HUB_TOKENIZER_RULES_H
#define SHOAL_SLM_HUB_TOKENIZER_RULES_H

#include "base/err.h"
#include "base/json/json.h"

#include <stdbool.h>

/* Finds libllama's name of the rule by which byte-level BPE splits a text. SHOAL_EUNSUPPORTED. */
SHOAL_MUST_CHECK enum shoal_err tokenizer_rules_of_bpe(struct json_value tokenizer,
                                                       const char **name, struct errbuf *why);
/* Finds the table, in base64, by which Unigram makes one character of several that look alike. It
 * is empty if there is none. SHOAL_EUNSUPPORTED. */
SHOAL_MUST_CHECK enum shoal_err tokenizer_rules_of_unigram(struct json_value tokenizer,
                                                           struct slice *charsmap,
                                                           struct errbuf *why);
/* SHOAL_EUNSUPPORTED unless WordPiece treats text as BERT does. */
SHOAL_MUST_CHECK enum shoal_err tokenizer_rules_of_word_piece(struct json_value tokenizer,
                                                              struct errbuf *why);

/* Returns whether a special token is put before each text. */
bool tokenizer_rules_add_first(struct json_value tokenizer);

#endif
