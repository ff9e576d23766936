/* SQL name: the names of files, sheets and columns in a form that needs no quotation marks.
 *
 *     "Net amount (€)"  net_amount        "2025"  _2025        "Order"  order_
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_TABLES_SQL_NAME_H
#define SHOAL_RAG_TABLES_SQL_NAME_H

#include "base/hash_map.h"
#include "rag/tables/table.h"

enum name_words { NAME_WHOLE, NAME_WITHOUT_PERIODS /* Digits and months are left out. */ };

/* Returns the words of both texts as one name. It may be empty, and is NULL without memory. */
const char *sql_name(struct slice first, struct slice second, enum name_words words,
                     struct arena *arena);

/* The names that are taken. */
struct sql_names {
    struct arena *arena;
    struct taken_name *list;
    struct hash_map places; /* in the list */
};

/* Makes room for so many names. Returns false without memory. */
bool sql_names_init(struct sql_names *n, size_t len, struct arena *arena);
bool sql_names_has(const struct sql_names *n, const char *name);
/* Takes the name, with a number behind it if need be. NULL, also as the name, means no memory. */
const char *sql_names_take(struct sql_names *n, const char *name);

/* Names the table's columns. A group or a label that it lacks gets NULL. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err sql_name_columns(const struct table *t, struct arena *arena,
                                                 const char *out[TABLE_COLUMNS_MAX]);

/* Identifiers are numbers only if none would lose a character by that. */
static inline bool sql_is_numeric(const struct typed_column *c)
{
    return c->type != CELL_TEXT && c->type != CELL_DATE &&
           (c->role != COLUMN_IDENTIFIER || c->has_only_integers);
}

/* SQL has the amounts beside a column of units as they are written, even if those convert. */
static inline bool sql_has_mixed_units(const struct typed_column *c)
{
    return c->type != CELL_TEXT && (c->has_mixed_units || c->has_sure_units);
}

/* The form in which a query gets a column's cells. */
enum sql_form {
    FORM_VALUES,  /* A cell that has no value is NULL. */
    FORM_MIXED,   /* Such a cell is its text. */
    FORM_WRITTEN, /* All are their texts. */
};

/* Returns the form that loses nothing. */
static inline enum sql_form sql_full_form(const struct typed_column *c)
{
    return c->is_lossy || (!sql_is_numeric(c) && c->type != CELL_DATE) ? FORM_WRITTEN : FORM_MIXED;
}

/* The further rows of a merged amount are guessed and unread, and have none. */
static inline bool sql_is_written(enum sql_form form, const struct table_value *v)
{
    return v->is_unread ? form != FORM_VALUES && !v->is_guessed : form == FORM_WRITTEN;
}

/* Returns a value as SQL has it. An empty text is NULL. */
static inline struct slice sql_text(enum sql_form form, const struct table_value *v)
{
    return sql_is_written(form, v) ? v->text : v->is_unread ? SLICE_LIT("") : table_exact(v);
}

#endif
