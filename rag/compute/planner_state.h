/* Planner state: a query while it is planned. planner.c chooses the operation, and the other
 * planner_*.c files its conditions, periods, columns and operands.
 *
 * Private to these files. Threads: one. */
#ifndef SHOAL_RAG_COMPUTE_PLANNER_STATE_H
#define SHOAL_RAG_COMPUTE_PLANNER_STATE_H

#include "rag/compute/planner.h"

#define LINK_NONE SIZE_MAX

enum link_use {
    LINK_OPEN,      /* Its values are a condition, or its columns are read. */
    LINK_QUALIFIES, /* It only says which column a condition or a grouping is about. */
    LINK_DROPPED,
};

struct asked_period {
    uint32_t low, high; /* as date_key() */
    term_set terms;
    size_t column; /* whose cells have it; TABLE_NONE: the names of columns have it */
    bool is_range, is_negated;
};

/* What one operand of a calculation leaves to the other: links and periods, a bit for each. */
struct left_out {
    unsigned links, periods;
};

#define NOTHING_LEFT_OUT ((struct left_out){ 0, 0 })

struct query_planner {
    const struct planner_input *in;
    const struct table *table;
    const struct question_terms *question;
    const struct table_link *links;
    size_t links_len;
    enum link_use uses[LINKS_MAX];
    bool is_negated[LINKS_MAX];
    term_set linked;
    struct table_selection shared;       /* conditions that do not come from links or periods */
    size_t shared_terms[CONDITIONS_MAX]; /* for each of them, a term that states it */
    struct asked_period periods[TERMS_DATES_MAX];
    size_t periods_len;
    bool spans_periods; /* It is about each period of a row, and not about their total. */
    bool counts_things; /* "How many" asks for the column of quantities. */
    struct planned_query *out;
};

/* Returns the first term of this role that is neither linked nor used, or TERM_NONE. */
size_t planner__find(const struct query_planner *p, enum word_role role);
/* Uses all such terms, and returns whether there was one. */
bool planner__take(struct query_planner *p, enum word_role role);
/* Returns the link that follows the term with only joining or light words between, or LINK_NONE. */
size_t planner__link_after(const struct query_planner *p, size_t term);

/* Returns the first term behind a phrase that says something, or TERM_NONE. */
size_t planner__word_after(const struct query_planner *p, size_t term);
/* Uses the noun behind the term as the name of the rows, and adds a doubt for it. */
void planner__take_row_noun(struct query_planner *p, size_t term);
enum table_aggregate planner__take_aggregate(struct query_planner *p);
/* Returns whether a column of numbers is named for its values, and not only in a condition. */
bool planner__has_measure(const struct query_planner *p);
void planner__doubt_unlike_rows(struct query_planner *p, float amount);
/* Selects both the rows and the columns of numbers. */
bool planner__select_numbers(struct query_planner *p, struct left_out without,
                             struct table_selection *out);

static inline bool planner__has(const struct query_planner *p, enum word_role role)
{
    return planner__find(p, role) != TERM_NONE;
}

static inline void planner__doubt(struct query_planner *p, enum doubt doubt, float amount)
{
    float *d = &p->out->doubts.of[doubt];
    *d = amount > *d ? amount : *d;
}

/* Notes which term states a condition of `shared`. `c` may be NULL. */
static inline void planner__mark_shared(struct query_planner *p, const struct table_condition *c,
                                        size_t term)
{
    if (c != NULL) {
        p->shared_terms[c - p->shared.conditions] = term;
    }
}

static inline bool planner__names(const struct query_planner *p, size_t link, enum column_kind kind)
{
    return link != LINK_NONE && p->links[link].names_columns && p->uses[link] != LINK_DROPPED &&
           p->table->columns[p->links[link].column].kind == kind;
}

static inline bool planner__names_flag(const struct query_planner *p, size_t link)
{
    return (planner__names(p, link, COLUMN_TEXT) || planner__names(p, link, COLUMN_NUMBER)) &&
           p->table->columns[p->links[link].column].yes != 0;
}

static inline bool planner__names_amounts(const struct query_planner *p, size_t link)
{
    return planner__names(p, link, COLUMN_NUMBER) && !planner__names_flag(p, link);
}

static inline bool planner__has_values(const struct query_planner *p, size_t link)
{
    return link != LINK_NONE && !p->links[link].names_columns && p->uses[link] == LINK_OPEN;
}

/* --- planner_rows.c; each returns false if the question cannot be planned ------------------- */

/* Of values in one column, keeps those that the question joins, or else the best. With
 * `keeps_pair`, two stay in any case. */
void planner__drop_rivals(struct query_planner *p, bool keeps_pair);
/* Returns whether an "and" or a comma stands between two links. */
bool planner__are_joined(const struct query_planner *p, size_t first, size_t second);
bool planner__read_comparisons(struct query_planner *p);

/* Sets the query's `verbs`. */
void planner__find_verbs(struct query_planner *p);
bool planner__read_negations(struct query_planner *p, size_t subject);
bool planner__select_rows(struct query_planner *p, struct left_out without,
                          struct table_selection *out);
/* Returns whether a value of a column without repeats is named, so that it picks one row. */
bool planner__names_row(const struct query_planner *p);

/* Returns the condition of this kind that the selection has, or a new one; NULL if it is full. */
struct table_condition *planner__condition_for(struct table_selection *s, size_t column,
                                               enum table_test test, bool is_negated);
/* `c` may be NULL. */
bool planner__add_value(struct table_condition *c, uint32_t value);
/* Uses a "not" before the term that begins a condition on the column, if only small words, the
 * query's `verbs` and names that lead to the condition stand between. */
bool planner__take_negation(struct query_planner *p, size_t term, size_t column);

/* --- planner_names.c ------------------------------------------------------------------------ */

/* Adds the condition that the name of a column states by itself, if it does. The values have taken
 * their negations. Returns false if it is not plain what is meant. */
bool planner__read_name(struct query_planner *p, size_t link, size_t subject);

/* --- planner_compare.c ---------------------------------------------------------------------- */

/* The periods have been read. Returns false if it is not plain which columns are compared. */
bool planner__compare_columns(struct query_planner *p);

/* --- planner_periods.c ---------------------------------------------------------------------- */

/* Returns false if the table lacks a period. With `joins_ranges`, "2017 to 2019" is one. */
bool planner__read_periods(struct query_planner *p, bool joins_ranges);

/* --- planner_columns.c ---------------------------------------------------------------------- */

bool planner__is_in_period(const struct typed_column *column, const struct asked_period *period);
bool planner__has_quantities(const struct query_planner *p);
/* Returns whether the "how many" at the term asks for the quantity of a thing, as "how many bolts"
 * does. "How many bolt orders" asks for rows. */
bool planner__counts_things(const struct query_planner *p, size_t term);
/* Uses the link if it names numbers that are counted and not added. A column of amounts is
 * called "Orders", and one that is called "Order" has the number of each. For amounts, as in
 * "Debit", the link qualifies, and *s gets the rows that have one. */
bool planner__take_counted(struct query_planner *p, size_t link, struct table_selection *s);
bool planner__asks_money(const struct query_planner *p);
/* Returns the column of numbers that a question means which names none, or TABLE_NONE. */
size_t planner__implied_measure(struct query_planner *p);
/* Returns the one column of numbers that the link and the periods name, or TABLE_NONE. */
size_t planner__named_measure(struct query_planner *p, size_t link);
/* Returns the column of dates that the question names, or else the first one, or TABLE_NONE. */
size_t planner__date_column(struct query_planner *p, bool with_text);
/* Adds the column of dates that the question names, or else all. The selection has none so far. */
void planner__add_date_columns(struct query_planner *p, struct table_selection *s);
/* Adds the columns of numbers that are meant. Returns false if there are none. */
bool planner__select_measures(struct query_planner *p, struct left_out without,
                              struct table_selection *out);

/* --- planner_arithmetic.c ------------------------------------------------------------------- */

enum table_arithmetic planner__take_arithmetic(struct query_planner *p);
bool planner__plan_arithmetic(struct query_planner *p);

#endif
