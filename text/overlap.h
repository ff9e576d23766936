/* Overlap: how much of what a question names is found in each of several texts.
 *
 * A word counts by how few of the texts have it, so that the small words of any language count
 * little where the texts have them too. Words need not be equal. They are held against each other
 * by their pairs of letters, so that "harbour" is found by "harbours" and by "habrour"; but what
 * has a digit in it is a name or a number, and has to be the same.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_OVERLAP_H
#define SHOAL_TEXT_OVERLAP_H

#include "base/arena.h"
#include "base/err.h"
#include "base/slice.h"

#include <stddef.h>

#define OVERLAP_PARTS 3

/* The parts are read as one text. */
struct overlap_text {
    struct slice parts[OVERLAP_PARTS];
};

/* A question's words, and how much each counts. */
struct overlap_question;

/* out[i] is from 0 (no word of the question is in text i) to 1 (all are). *asked (NULL: not wanted)
 * lives in the arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err overlap_measure(struct slice question,
                                                const struct overlap_text *texts, size_t len,
                                                struct arena *arena, float *out,
                                                const struct overlap_question **asked);

/* An index of the texts' words, which spares reading them. */
struct overlap_index {
    /* Raises found[i], which is 0, to how far text i has a word of the question; 1 is the most.
     * Unless it sets *is_known, the word is looked for in the texts as well. */
    enum shoal_err (*look_up)(void *arg, struct slice word, float *found, bool *is_known);
    void *arg;
};
/* Does the same, but reads the texts only if the index lacks a word, or is NULL. Errors are the
 * index's, and SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err overlap_measure_indexed(struct slice question,
                                                        const struct overlap_index *index,
                                                        const struct overlap_text *texts,
                                                        size_t len, struct arena *arena,
                                                        float *out);

/* The overlap of one more text. Words count as they did among the texts that were measured.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err overlap_of(const struct overlap_question *asked,
                                           const struct overlap_text *text, struct arena *arena,
                                           float *out);

#endif
