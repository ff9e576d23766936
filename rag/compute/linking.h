/* Linking: which words of a question name which columns and values of a table. The field calls it
 * schema linking.
 *
 * Each name and each value that shares a word with the question is a candidate. Candidates are then
 * chosen greedily, by how many words they explain and how little of them is missing.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_COMPUTE_LINKING_H
#define SHOAL_RAG_COMPUTE_LINKING_H

#include "rag/compute/terms.h"
#include "rag/tables/table.h"

#define LINK_CANDIDATES_MAX 192 /* The best ones are kept. */
#define LINKS_MAX 12
#define LINK_MEMBERS_MAX 32

struct link_candidate {
    uint32_t column;
    uint32_t value; /* 0: the name of the column */
    term_set terms;
    term_set negated;  /* terms that match without their prefix, as "unpaid" matches "paid" */
    term_set typos;    /* terms that match only with a typing error */
    float missing;     /* the share of its words that the question lacks */
    float disorder;    /* words that stand in between, or have a typing error */
    bool is_free_text; /* It is a value of a record that reads like a sentence, and is no name. */
};

/* A few words of a note may well be in the question by chance. */
static inline bool link_is_fragment(const struct link_candidate *c)
{
    return c->is_free_text && c->missing > 0;
}

struct link_candidates {
    struct link_candidate list[LINK_CANDIDATES_MAX];
    size_t len;
    term_set in_names;   /* terms that the name of any column has */
    term_set in_values;  /* terms that any value has */
    term_set are_values; /* joining words that are also all of a value, as "in" is of "IN" */
};

/* Words of the question, and the values of one column or the columns that they name alike. */
struct table_link {
    bool names_columns;
    size_t column; /* of the values, or the first of the columns */
    struct link_candidate members[LINK_MEMBERS_MAX]; /* best first */
    size_t members_len;
    term_set terms;
    term_set own;      /* those that no better link has */
    bool is_ambiguous; /* A value of another column fits as well, and neither column is named. */
};

struct table_links {
    struct table_link list[LINKS_MAX]; /* in the order of the question */
    size_t len;
};

struct link_reading {
    /* "Total", "change" and "average" are operators, and no words of a label. */
    bool frees_operators;
    /* Names of groups, and the words of `topic`, only say what the table is about. */
    bool ignores_topic;
    term_set topic;
};

/* Takes time in proportion to the text of the table's values. */
void linking_find(const struct table *t, const struct question_terms *q,
                  struct link_candidates *out);
void linking_choose(const struct table *t, const struct question_terms *q,
                    const struct link_candidates *candidates, struct link_reading reading,
                    struct table_links *out);

/* Returns whether a column's name has a word that tells it from the other columns of numbers, its
 * date aside. "2019" has none, and neither has "Year ended 2019" beside its like. */
bool linking_name_differs(const struct table *t, const struct question_terms *q, size_t column);

#endif
