/* Statement: what an English question says if its answer is yes, or is some words.
 *
 * An entailment model judges statements, not questions. So the verb that a question begins with is
 * moved behind its subject: "Is the harbour open?" says "the harbour is open." Where the subject
 * ends is guessed from the small words, and the model forgives a wrong guess.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_QUESTION_STATEMENT_H
#define SHOAL_RAG_QUESTION_STATEMENT_H

#include "base/arena.h"
#include "base/err.h"
#include "base/slice.h"

/* The question begins with its verb. *out lies in the arena, or is the question. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err statement_of(struct slice question, struct arena *arena,
                                             struct slice *out);

/* The same for any other question and the words that answer it: "Who built it?" and "Burgi" say
 * "Burgi built it." *out is empty if the question has no question word. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err statement_with(struct slice question, struct slice answer,
                                               struct arena *arena, struct slice *out);

#endif
