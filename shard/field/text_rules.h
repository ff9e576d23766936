/* Text rules: how a text index divides texts into tokens. Documents and queries use the same rules,
 * so that a query finds what was indexed.
 *
 *     word          runs of letters and digits with their marks
 *     whitespace    whatever stands between blanks
 *     prefix        words; of a document also every beginning of a word
 *     multilingual  words; in scripts without blanks between words every character (Han, Hiragana,
 *                   Katakana, Thai, Lao, Khmer, Burmese)
 *     code          words, with identifiers cut into their parts (base/identifier.h)
 *
 * Then, as the index asks for it: letters are folded (ascii_folding: "é" becomes "e"; always with
 * multilingual), made lower case, stop words dropped, words stemmed (Snowball), and tokens dropped
 * that are too short or too long. A single character of a script without blanks is never too short.
 *
 * Variants are further tokens by which texts are ranked, and which no filter asks for. Each begins
 * with a blank, as no word does. An index with "variants" has the stems (stems.h) of each word and
 * of its parts, and one for code has each identifier with its parts joined.
 *
 * An index keeps the rules with which it was created, since its tokens are stored.
 *
 * Threads: rules are immutable. */
#ifndef SHOAL_SHARD_TEXT_RULES_H
#define SHOAL_SHARD_TEXT_RULES_H

#include "base/arena.h"
#include "base/err.h"
#include "base/json/json.h"
#include "base/slice.h"
#include "shard/field/stop_words.h"

#include <stdbool.h>
#include <stdint.h>

/* Longer tokens are cut. */
#define TEXT_TOKEN_MAX 1024

enum text_tokenizer { TEXT_WORD, TEXT_WHITESPACE, TEXT_PREFIX, TEXT_MULTILINGUAL, TEXT_CODE };

/* By which rules an index was made. */
enum text_age {
    TEXT_NEW,
    /* English has fewer stop words; folding drops the marks of every script and keeps special
     * letters ("ß"); multilingual words are folded only if asked for. */
    TEXT_OLD,
    /* Also: of multilingual words only Han, Hiragana and Katakana characters are on their own, and
     * they may be too short. */
    TEXT_OLDEST
};

struct text_rules {
    enum text_tokenizer tokenizer;
    enum text_age age;
    bool keeps_case, folds, has_variants;
    uint32_t characters_min, characters_max; /* of a token; 0: no bound */
    stop_languages stop_languages;
    const struct slice *stop_words; /* beside those; sorted by text_compare */
    size_t stop_words_len;
    const char *stemmer; /* a language of Snowball's; NULL: none */
};

/* Takes one parameter of a text index ("lowercase", "stemmer", ...); false when it is none. What is
 * kept lives in the arena. *rc: SHOAL_EPARSE, SHOAL_EVALIDATION, SHOAL_ENOMEM. */
bool text_rules_take(struct text_rules *r, struct slice key, struct json_value v,
                     struct arena *arena, enum shoal_err *rc, struct errbuf *why);

/* The stems and stop words of a language, as far as there are any, or of none: "none".
 * SHOAL_EVALIDATION when neither are known. */
SHOAL_MUST_CHECK enum shoal_err text_rules_language(struct text_rules *r, struct slice language,
                                                    struct errbuf *why);
/* Whether texts were cut otherwise by these rules in an older index. */
bool text_rules_have_aged(const struct text_rules *r);

/* Whether a query is one word that these rules take apart: who looks for it wants its characters in
 * a row. Most words of Chinese and Japanese have two characters. What is longer there may be
 * several words, which nothing here tells apart; letters say too little to be looked for one by
 * one. */
bool text_is_cut_word(const struct text_rules *r, struct slice query);

/* Calls `each` with every token, in order, while it returns true. `query`: there are no variants,
 * and no beginnings of words. The text is UTF-8. SHOAL_ENOMEM. */
typedef bool text_token_fn(void *arg, struct slice token);
enum shoal_err text_tokens(const struct text_rules *r, struct slice text, bool query,
                           text_token_fn *each, void *arg);
/* Does the same for a query that ranks texts. It has its variants, unless the tokens would then be
 * more than SHARD_WORDS_MAX. A token may come several times. */
enum shoal_err text_ranking_tokens(const struct text_rules *r, struct slice query,
                                   text_token_fn *each, void *arg);

/* The order of lists of texts (struct slice), for qsort and bsearch: by length, then by bytes. */
int text_compare(const void *a, const void *b);

#endif
