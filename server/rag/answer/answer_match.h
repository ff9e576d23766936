/* Answer match: how well an answer agrees with one that is known to be right, by their words
 * (words.h), as question answering is measured.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_RAG_ANSWER_ANSWER_MATCH_H
#define SHOAL_SERVER_RAG_ANSWER_ANSWER_MATCH_H

#include "base/arena.h"
#include "base/err.h"
#include "base/slice.h"

#include <stdbool.h>

struct answer_match {
    bool contains; /* every word of the right answer is in it */
};

/* SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err answer_match(struct slice given, struct slice right,
                                             struct arena *scratch, struct answer_match *out);

#endif
