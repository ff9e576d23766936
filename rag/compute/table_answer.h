/* Table answer: what one table says to a question, and how far that can be trusted.
 *
 * Each reading of the question is planned and run. The result with the fewest doubts wins. The
 * doubts also decide whether it is given at all, but only verification.h whether it is verified.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_COMPUTE_TABLE_ANSWER_H
#define SHOAL_RAG_COMPUTE_TABLE_ANSWER_H

#include "rag/compute/doubts.h"
#include "rag/compute/table_query.h"
#include "rag/compute/terms.h"

#define RESULT_DIGITS_MAX 15 /* that are shown of a result, as in a spreadsheet */

/* The text around a table. Each part may be empty. */
struct table_context {
    struct slice place; /* the document's name and title, and the table's headings */
    struct slice prose; /* passages of the same document, without their rows */
};

struct table_answer {
    struct table_query query;
    struct table_result result;
    struct doubts doubts;
    term_set left_over; /* words that neither the query nor the table's title accounts for */
    term_set left_out;  /* verbs that the table lacks, and that the answer must say it ignores */
    term_set mended;    /* words that were taken for mistyped values, which it must say too */
    struct slice meant[TERMS_MAX]; /* for each of those, the value */
    float confidence;              /* 0: the table has no answer */
    const char *guess;      /* what keeps it from being verified, as a clause; NULL: nothing */
    bool needs_calculation; /* The question names a label, and an operation that no label has. */
    bool names_rows;        /* The question names each row that the result rests on. */
    bool is_linked;         /* The question names a column or a value of the table. */
};

/* SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err table_answer_find(const struct table *t,
                                                  const struct question_terms *question,
                                                  const struct table_context *context,
                                                  struct table_answer *out, struct errbuf *why);

/* Returns whether two answers name the same rows or groups, or else come to the same number. */
bool table_answer_is_equal(const struct table *t, const struct table_answer *a,
                           const struct table_answer *b);
/* Returns whether a result is one that may be shown: its calculation has the numbers that it needs,
 * and they are of one unit. */
bool table_answer_is_sound(const struct table_query *q, const struct table_result *r);

#endif
