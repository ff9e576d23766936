/* SQL token: questions about a token of struct sql_query and its neighbours.
 *
 * Private to the files that read a query's text. Pure. Threads: any. */
#ifndef SHOAL_RAG_TABLES_SQL_TOKEN_H
#define SHOAL_RAG_TABLES_SQL_TOKEN_H

#include "base/scan.h"
#include "rag/tables/sql_query.h"

#include <ctype.h>

/* `words` is in lower case, with a blank between two. */
static inline bool is(const struct sql_token *t, const char *words)
{
    char word[16];
    for (size_t i = 0; i < t->source.len && i < sizeof(word); i++) {
        word[i] = (char)tolower((unsigned char)t->source.data[i]);
    }
    return t->source.len <= sizeof(word) && line_is_one_of(slice_make(word, t->source.len), words);
}

static inline bool begins_with(const struct sql_token *t, struct slice name)
{
    return t->kind == TOKEN_NAME && name.data != nullptr && t->text.len >= name.len &&
           strncasecmp(t->text.data, name.data, name.len) == 0;
}

static inline bool is_use(const struct sql_token *t, struct slice name)
{
    return begins_with(t, name) && t->text.len == name.len && !is(t - 1, "from join as") &&
           !is(t + 1, ". (");
}

/* Returns the first token of "t.column". */
static inline const struct sql_token *qualified(const struct sql_token *t)
{
    return is(t - 1, ".") ? t - 2 : t;
}

#endif
