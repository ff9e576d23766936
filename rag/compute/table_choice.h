/* Table choice: which tables a question is put to, and what each of them answers.
 *
 * A passage stands for the whole table that it shows a part of, and that for its series
 * (tables/table_list.h), unless the question names one of the series' files or months.
 *
 * Private to compute.c. Threads: any; blocks. Errors are those of query_scroll(). */
#ifndef SHOAL_RAG_COMPUTE_TABLE_CHOICE_H
#define SHOAL_RAG_COMPUTE_TABLE_CHOICE_H

#include "rag/compute/compute.h"
#include "rag/compute/table_answer.h"
#include "rag/tables/table_cache.h"

#define CANDIDATES_MAX 12

enum source_state {
    SOURCE_WHOLE,
    SOURCE_PARTIAL,   /* The document is being written, or the request's filter hides chunks. */
    SOURCE_TOO_LARGE, /* It has the passage alone. */
    SOURCE_MAY_OVERLAP,
    SOURCE_ONE_OF_SEVERAL /* Its series gave no answer as a whole. */
};

struct table_candidate {
    struct passage passage;      /* that has led to it */
    struct table_series series;  /* of its rows; empty: they are those of the passage */
    struct table_series covered; /* the tables that need not be asked besides */
    struct table_list listed;    /* as table_basis_make() takes it */
    struct loaded_table *loaded; /* a reference; NULL without a series */
    bool is_first;               /* The first passage's document has led to it. */
    enum source_state state;
    struct table table;
    struct table_answer answer;
    float confidence; /* that of the answer, by the rank of its document */
};

struct table_search {
    const struct compute_request *request;
    struct arena *arena;
    struct passages *found;
    struct question_terms terms;
    struct errbuf *why;
    /* table_choice_ask() sets these. */
    struct table_scope scope;
    struct document *blocks;                            /* of the passages */
    struct table_candidate *candidates[CANDIDATES_MAX]; /* in the order of the passages */
    size_t len;
};

/* The search must be released, also after an error. */
SHOAL_MUST_CHECK enum shoal_err table_choice_ask(struct table_search *s);
void table_choice_release(struct table_search *s);
/* Gives what the candidate's answer depends on beside its cited passages. */
SHOAL_MUST_CHECK enum shoal_err table_choice_basis(const struct table_search *s,
                                                   const struct table_candidate *c,
                                                   struct table_basis *out);
/* Gives the passage in which a row begins, or the candidate's own if that is gone by now. */
SHOAL_MUST_CHECK enum shoal_err table_choice_passage(const struct table_search *s,
                                                     const struct table_candidate *c, size_t row,
                                                     struct passage *out);

#endif
