/* Table answer: what one table says to a question, and how far that can be trusted.
 *
 * Each reading of the question is planned and run. The result with the fewest doubts wins.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_COMPUTE_TABLE_ANSWER_H
#define SHOAL_SERVER_RAG_COMPUTE_TABLE_ANSWER_H

#include "server/rag/compute/doubts.h"
#include "server/rag/compute/table_query.h"
#include "server/rag/compute/terms.h"

/* The text around a table. Each part may be empty. */
struct table_context {
    struct slice place; /* the document's name and title, and the table's headings */
    struct slice prose; /* passages of the same document; the rows in them are passed over */
};

struct table_answer {
    struct table_query query;
    struct table_result result;
    struct doubts doubts;
    term_set left_out; /* verbs that the table lacks, and that the answer must say it ignores */
    term_set mended;   /* words that were taken for mistyped values, which it must say too */
    float confidence;  /* 0: the table has no answer */
    /* It leaves out or mends a word, or rests on a part of free text, and is never verified. */
    bool is_guess;
    bool names_rows; /* The question names each row that the result rests on. */
    bool is_linked;  /* The question names a column or a value of the table. */
};

/* SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err table_answer_find(const struct table *t,
                                                  const struct question_terms *question,
                                                  const struct table_context *context,
                                                  struct table_answer *out, struct errbuf *why);

/* Returns whether a result is one that may be shown: its calculation has the numbers that it needs,
 * and they are of one unit. */
bool table_answer_is_sound(const struct table_query *q, const struct table_result *r);

#endif
