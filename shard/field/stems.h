/* Stems: the stems of a text's words in the text's own language, by Snowball.
 *
 * A word in a script with one stemmer, such as Greek, is stemmed by that one. Among the languages
 * with Latin letters the text's stop words vote, and English is the default. A query is mostly too
 * short to tell, so it is stemmed in every language that its votes leave possible. Stop words have
 * no stem, and so weigh less than others in a ranking.
 *
 * Threads: a struct belongs to one thread. */
#ifndef SHOAL_SHARD_STEMS_H
#define SHOAL_SHARD_STEMS_H

#include "shard/field/text_rules.h"

#define STEM_LANGUAGES 23

/* Zeroed, it is ready for the votes. */
struct stems {
    uint32_t votes[STEM_LANGUAGES];
    uint32_t words;  /* that were asked for their vote */
    uint32_t chosen; /* a bit for each language in which Latin words are stemmed */
    struct sb_stemmer *stemmers[STEM_LANGUAGES]; /* NULL until one is needed */
};

/* A text_token_fn for the words in lower case. It stops when it has seen enough. */
bool stems_vote(void *stems, struct slice word);
void stems_choose(struct stems *s, bool is_query);
/* Calls `each` with the stems of a word in lower case, which is not empty and has its accents.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err stems_each(struct stems *s, struct slice word, text_token_fn *each,
                                           void *arg);
void stems_release(struct stems *s);

#endif
