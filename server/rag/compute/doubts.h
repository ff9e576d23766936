/* Doubts: the reasons to distrust a query, and the confidence that follows from them.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_COMPUTE_DOUBTS_H
#define SHOAL_SERVER_RAG_COMPUTE_DOUBTS_H

#include "base/buf.h"

enum doubt {
    /* Words of the question that the query does not use. They are counted. */
    DOUBT_UNKNOWN_WORD,   /* Neither the table nor the text around it has the word. */
    DOUBT_PROSE_WORD,     /* Only the prose beside the table has it. */
    DOUBT_CAPTION_WORD,   /* The caption, the title or the head has it. */
    DOUBT_OTHER_CELL,     /* Other rows or columns have it. */
    DOUBT_MODIFIER,       /* It stands right before a label, and may name another thing. */
    DOUBT_STRAY_OPERATOR, /* It is an operator. */

    /* How the rows and columns were chosen. */
    DOUBT_MISSING_WORDS, /* the largest share of a label that the question lacks */
    DOUBT_DISORDER,      /* The words of a label are apart or mistyped. */
    DOUBT_RIVAL_LABEL,   /* The question names a further row, which the query leaves out. */
    DOUBT_GUESSED_ROW,
    DOUBT_GUESSED_COLUMN,
    DOUBT_GUESSED_PERIOD,
    DOUBT_GUESSED_OPERATION,
    DOUBT_NO_AMOUNT_ASKED, /* The question names a row, and may ask what it means. */
    DOUBT_UNUSED_PERIOD,   /* Only the text around the table has it. */
    DOUBT_LOST_FILTER,     /* Rows are summed or counted, and an unused word may restrict them. */
    DOUBT_UNLIKE_ROWS,     /* Rows of a report are summed, counted or ranked. */

    /* What came out. */
    DOUBT_MORE_ROWS, /* than the question names */
    DOUBT_MORE_COLUMNS,
    DOUBT_NO_ROWS,
    DOUBT_SENTENCE, /* A sentence beside the table has all words of the question. */
    DOUBTS
};

struct doubts {
    float of[DOUBTS];
};

/* Returns the probability that the answer is right. */
float doubts_confidence(const struct doubts *d);
const char *doubt_name(enum doubt doubt);
/* Appends the names of the doubts that there are, with commas between them. */
void doubts_put(const struct doubts *d, struct buf *out);

#endif
