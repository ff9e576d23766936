/* Citation: does what is cited support what is said?
 *
 * Each sentence of an answer is held against the passage it cites - by a number in brackets, or the
 * passage that supports it best. What counts is what the sentence says beyond the question and the
 * passage's title: a sentence that repeats these answers nothing. These words must stand together
 * in the passage, and near them the words of the question that the passage has. In a list or a
 * table that means the same item or row. A number or a name of the sentence that the passage has
 * not is a contradiction and makes the sentence unsupported whatever the score.
 *
 * It is a check of words, not of logic: "A beat B" is supported by "B beat A".
 *
 * Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_ANSWER_CITATION_H
#define SHOAL_SERVER_RAG_ANSWER_CITATION_H

#include "base/arena.h"
#include "base/err.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CITATION_SOURCES_MAX 64
#define CITATION_SENTENCES_MAX 256
#define CITATION_NONE UINT32_MAX

struct citation_source {
    struct slice title; /* its words need no support, and answer nothing */
    struct slice text;
};

struct citation_config {
    struct slice answer;
    struct slice question; /* its words and names need no support: "Paris is the capital of France"
                              answers "What is the capital of France?"; may be empty */
    const struct citation_source *sources;
    size_t sources_len;
};

struct cited_sentence {
    size_t begin; /* in the answer; marks like [2] included */
    size_t end;
    uint32_t source; /* which passage, or CITATION_NONE when none has anything of it */
    bool cited;      /* the answer names that passage itself */
    bool supported;
    float support;     /* 0..1 */
    size_t span_begin; /* the sentence of the passage that supports it best */
    size_t span_end;
};

/* Sentences of the answer in order, in the arena. A bare "Yes." or "No." is supported where the
 * question's own words stand together without or with a "not". SHOAL_ETOOBIG too many sentences or
 * sources; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err citation_check(const struct citation_config *config,
                                               struct arena *arena, struct cited_sentence **out,
                                               size_t *out_len, struct errbuf *why);

/* Tells whether a sentence has every word of `wanted`, which must have some. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err citation_has_words(struct slice sentence, struct slice wanted,
                                                   struct arena *arena, bool *out);

#endif
