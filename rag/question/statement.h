/* Statement: what an English question says if some words are its answer. An entailment model judges
 * statements, not questions.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_QUESTION_STATEMENT_H
#define SHOAL_RAG_QUESTION_STATEMENT_H

#include "base/arena.h"
#include "base/err.h"
#include "base/slice.h"

/* "Who built it?" and "Burgi" say "Burgi built it." *out lies in the arena, and is empty if the
 * question has no question word. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err statement_with(struct slice question, struct slice answer,
                                               struct arena *arena, struct slice *out);

#endif
