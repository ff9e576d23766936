/* Subquestions: the questions of a message that has several.
 *
 *     "When does it open? Who has the key?"
 *     "When does it open, and how much is a ticket?"
 *
 * Lines that each begin as a question need no question marks. Sentences that ask nothing belong to
 * the question behind them, or to the last one. "And" is known in English, German, French and
 * Spanish.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_QUESTION_SUBQUESTIONS_H
#define SHOAL_RAG_QUESTION_SUBQUESTIONS_H

#include "base/arena.h"
#include "base/err.h"
#include "base/slice.h"

#define SUBQUESTIONS_MAX 4

struct subquestions {
    struct slice list[SUBQUESTIONS_MAX]; /* in the arena, or parts of the message */
    size_t len;                          /* 1: the message is one question, and is in the list */
    size_t left_out;                     /* There was no room for so many more. */
};

/* SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err subquestions_of(struct slice message, struct arena *arena,
                                                struct subquestions *out);

#endif
