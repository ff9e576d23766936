/* Phrase: a pattern for a person's words.
 *
 * A pattern is read word by word:
 *     summary       this word, whatever its case and accents
 *     file|files    one of these
 *     short?        this word, or none
 *     ,             a comma
 *     _             a subject: one word or more, as few as fit
 *     +             a word that compares: "faster"
 *     @             a genitive: "Ben's"
 *     .             any word
 *     *             any words, one or more
 *     ?             any word, and it does not matter which
 * "l'accord" is two words, "what's" is one. Blanks and quotation marks belong to no word.
 *
 * Private to the room. Pure. Threads: any. */
#ifndef SHOAL_RAG_QUESTION_PHRASE_H
#define SHOAL_RAG_QUESTION_PHRASE_H

#include "base/arena.h"
#include "base/err.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>

/* Longer questions tell a story, and want what it asks for at its end. */
#define PHRASE_WORDS_MAX 40
#define PHRASE_WORD_BYTES_MAX 24
#define PHRASE_SUBJECTS_MAX 4

struct phrase_word {
    struct slice text;
    char folded[PHRASE_WORD_BYTES_MAX + 1]; /* without case and accents; a longer one is cut */
};

struct phrase_words {
    struct phrase_word list[PHRASE_WORDS_MAX];
    size_t len;
};

/* Words [begin, end). */
struct phrase_range {
    size_t begin;
    size_t end;
};

struct phrase_match {
    struct phrase_range subjects[PHRASE_SUBJECTS_MAX]; /* what "_" stands for */
    size_t subjects_len;
    struct phrase_range rest; /* from the first to the last of "+", "@", "." and "*"; empty: none */
};

/* False when the text has more than PHRASE_WORDS_MAX words. */
bool phrase__split(struct slice text, struct phrase_words *out);

/* Do the words of the range fit the whole pattern? *out is set if they do. */
bool phrase__fits(const char *pattern, const struct phrase_words *words, struct phrase_range range,
                  struct phrase_match *out);

/* Is the word one of "a|b|c"? */
bool phrase__has(const char *list, const struct phrase_word *word);

/* Tells whether there is a word i, and it is one of "a|b|c". */
static inline bool phrase__has_at(const char *list, const struct phrase_words *words, size_t i)
{
    return i < words->len && phrase__has(list, &words->list[i]);
}

/* As it stands in the question. The range is not empty. */
struct slice phrase__text(const struct phrase_words *words, struct phrase_range range);
/* Puts the three pieces in the place of `old`, which is a part of the text. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err phrase__replace(struct slice text, struct slice old,
                                                const char *before, struct slice with,
                                                const char *behind, struct arena *arena,
                                                struct slice *out);

/* Tells whether the text's first word is one of the list. The text may have any length. */
bool phrase__opens(const char *list, struct slice text);

#endif
