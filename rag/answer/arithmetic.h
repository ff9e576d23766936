/* Arithmetic: whether the new numbers of a reply follow from those that its passages have.
 *
 * A formula that is written out is evaluated. For another number the usual formulas are tried, but
 * one counts only if few others come near, since among many some would fit by chance.
 *
 * Private to the directory. Pure. Threads: any. */
#ifndef SHOAL_RAG_ANSWER_ARITHMETIC_H
#define SHOAL_RAG_ANSWER_ARITHMETIC_H

#include "rag/answer/amount.h"

#define ARITHMETIC_AMOUNTS_MAX 64 /* of a sentence */
#define ARITHMETIC_STATED_MAX 16

/* What a reply has established so far. It begins zeroed, and borrows the sentences. */
struct arithmetic {
    struct arithmetic_result *results;           /* of its formulas, the latest first */
    struct amount stated[ARITHMETIC_STATED_MAX]; /* a ring of its latest numbers */
    size_t stated_len;
};

/* Sets the origin and the formula of the sentence's amounts that are calculated or miscalculated.
 * The caller has set the origins of those that are copied. `near` are the amounts of the rows and
 * sentences that it speaks of. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err arithmetic_check(struct arithmetic *known, struct slice sentence,
                                                 struct amounts said, struct amounts near,
                                                 struct arena *arena);

#endif
