/* Planner: makes a typed query from the words of a question and their links to a table.
 *
 * A question can be read in several ways. "Total" may name a row or ask for a sum, and "change" may
 * name a column or ask for a difference. The planner makes the query for one reading, and tells
 * which words it has used and what it had to guess. The caller tries all readings.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_COMPUTE_PLANNER_H
#define SHOAL_RAG_COMPUTE_PLANNER_H

#include "rag/compute/doubts.h"
#include "rag/compute/linking.h"
#include "rag/compute/table_query.h"

struct planner_input {
    const struct table *table;
    const struct question_terms *question;
    const struct table_links *links;
    struct slice caption; /* all that introduces the table */
    struct slice prose;   /* the other text around it */
    bool takes_stated;    /* A total or a percentage is taken from a cell, and not calculated. */
};

struct planned_query {
    struct table_query query;
    term_set used;
    term_set labels; /* those of them that name its rows and columns */
    term_set verbs;  /* unused participles that lead to a value, as in "done by Nina" */
    size_t subject;  /* the link to the column that "which" or "how many" asks about, or SIZE_MAX */
    struct doubts doubts;
    size_t rows_named, columns_named; /* so many of each are asked for; 0: any number */
    size_t operand_rows[2];           /* that are named for each operand of arithmetic */
    bool names_row;                   /* A value that only one row has is named. */
    bool has_row_noun; /* A word that the table lacks was taken for the name of its rows. */
    bool asks_total;
    bool wants_percent; /* The cells must be percentages. */
};

/* Returns false if this reading gives no query. */
bool planner_make(const struct planner_input *in, struct planned_query *out);

#endif
