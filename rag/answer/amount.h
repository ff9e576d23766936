/* Amounts: the numbers of a running text, with their signs, scales and precision.
 *
 * Private to the directory. Pure. Threads: any. */
#ifndef SHOAL_RAG_ANSWER_AMOUNT_H
#define SHOAL_RAG_ANSWER_AMOUNT_H

#include "text/words.h"

/* Where a number of a reply comes from. */
enum amount_origin {
    ORIGIN_MISCALCULATED = -2, /* Its own formula gives another number. */
    ORIGIN_DOUBTFUL,           /* It seems so, but a unit or a sign may explain it. */
    ORIGIN_NONE,
    ORIGIN_ELSEWHERE, /* A passage has it, but not in the premise. */
    ORIGIN_PREMISE,   /* The premise or the question has it. */
    ORIGIN_CONSTANT,  /* It is one of a formula, as the 100 of a percentage is. */
    ORIGIN_CALCULATED,
};

struct amount {
    struct slice text; /* as in "-$1.20 million" */
    double value;      /* -1.2 */
    double step;       /* 0.01, to which it may be rounded */
    double scale;      /* 1e6; 0: not known */
    bool is_percent;
    bool is_label;     /* It looks like a year or a day, or is part of a name such as "Q2". */
    bool is_bracketed; /* So it may be negative. */
    bool is_cited;     /* The question or a cited passage has it, so it may be an operand. */
    bool is_guessed;   /* The reply does not give the formula that it was held against. */
    enum amount_origin origin;
    struct slice formula; /* that it was held against; may be empty */
};

struct amounts {
    struct amount *list;
    size_t len;
};

/* Lists the amounts among the text's words. Those without a scale get *declared, which words like
 * "in thousands" set; it may be NULL. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err amounts_of(struct slice text, struct words words, double *declared,
                                           struct arena *arena, struct amounts *out);
/* Tells whether both have the same digits, and no scales that differ. */
bool amount_copies(const struct amount *a, const struct amount *b);
/* Tells whether the value is rounded to the amount's. The amount may lack the minus. */
bool amount_rounds(const struct amount *a, double value);

#endif
