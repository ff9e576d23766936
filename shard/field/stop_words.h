/* Stop words: the words of a language that say nothing about what a text is about. The languages
 * are those of Qdrant's API.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_STOP_WORDS_H
#define SHOAL_SHARD_STOP_WORDS_H

#include "base/slice.h"

#include <stdbool.h>
#include <stdint.h>

/* A set of languages: a bit for each. */
typedef uint32_t stop_languages;

/* Adds a language by its English name in lower case; false when there is no list for it. */
bool stop_languages_add(stop_languages *set, struct slice name);
/* Returns the languages in which a token is a stop word. */
stop_languages stop_languages_of(struct slice token);
/* Whether a token is a stop word in one of the languages. `before`: as indexes had them that were
 * made when only English was known, with fewer words. */
bool stop_languages_have(stop_languages set, bool before, struct slice token);

#endif
