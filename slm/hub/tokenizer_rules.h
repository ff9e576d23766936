/* Tokenizer rules: what a tokenizer.json does with a text before and after it looks up tokens,
 * in the terms of libllama's tokenizers. A step that libllama does not have is refused.
 *
 * Private to the directory. Threads: pure functions. */
#ifndef SHOAL_SLM_HUB_TOKENIZER_RULES_H
#define SHOAL_SLM_HUB_TOKENIZER_RULES_H

#include "base/err.h"
#include "base/json/json.h"

#include <stdbool.h>

/* This rule merges characters instead of bytes, and falls back on tokens like "<0x0A>". */
#define TOKENIZER_RULE_GEMMA "granite-embed-multi-311m"

/* Finds libllama's name of the rule by which BPE splits a text. Sets *is_nfc if texts are put into
 * that form first. Only a ModernBERT may have that, Gemma's rule, or the rule of o200k.h.
 * SHOAL_EUNSUPPORTED. */
SHOAL_MUST_CHECK enum shoal_err tokenizer_rules_of_bpe(struct json_value tokenizer,
                                                       bool is_modernbert, const char **name,
                                                       bool *is_nfc, struct errbuf *why);
/* Finds the table, in base64, by which Unigram makes one character of several that look alike. It
 * is empty if there is none. SHOAL_EUNSUPPORTED. */
SHOAL_MUST_CHECK enum shoal_err tokenizer_rules_of_unigram(struct json_value tokenizer,
                                                           struct slice *charsmap,
                                                           struct errbuf *why);
/* SHOAL_EUNSUPPORTED unless WordPiece treats text as BERT does. */
SHOAL_MUST_CHECK enum shoal_err tokenizer_rules_of_word_piece(struct json_value tokenizer,
                                                              struct errbuf *why);

#define TOKENIZER_MARKS_MAX 5

/* Returns how many parts the template "single" or "pair" has, and writes the first of them: a
 * special token, or an empty slice in the place of a text. */
size_t tokenizer_rules_marks(struct json_value tokenizer, const char *form,
                             struct slice marks[TOKENIZER_MARKS_MAX]);

#endif
