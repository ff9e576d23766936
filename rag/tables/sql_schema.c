#include "rag/tables/sql_schema.h"

#include "base/scope.h"
#include "base/utf8.h"
#include "rag/tables/sql_name.h"
#include "text/clean.h"
#include "text/words.h"

#define LISTED_MAX 8 /* A column of texts with no more values shows them all. */
#define EXAMPLES_MAX 2
#define ASKED_MAX 4
#define SEARCHED_MAX 20000 /* values of a column that are compared with the question */
#define VALUE_BYTES_MAX 60
#define SCRATCH_BYTES_MAX (1U << 20)

static struct slice value_of(const struct typed_column *c, size_t i)
{
    const struct slice text = sql_text(sql_full_form(c), &c->values[i]);
    return slice_make(text.data, utf8_cut(text, VALUE_BYTES_MAX));
}

static enum shoal_err is_asked_for(struct slice value, const struct words *asked,
                                   struct arena *scratch, bool *out)
{
    struct words own;
    arena_reset(scratch);
    TRY(words_of(value, scratch, &own));
    *out = false;
    for (const struct word *w = own.list; w < own.list + own.len; w++) {
        *out |= w->content && words_has(asked, w->stem);
    }
    return SHOAL_OK;
}

static enum shoal_err put_values(const struct typed_column *c, const struct words *asked,
                                 struct buf *out)
{
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    const bool is_text = c->type == CELL_TEXT;
    const bool lists_all = is_text && c->values_len <= 1 + LISTED_MAX;
    const char *quote = sql_is_numeric(c) ? "" : "'";
    size_t asked_len = 0;
    for (size_t i = 1; i < c->values_len && i <= SEARCHED_MAX; i++) { /* The first is empty. */
        bool is_shown = lists_all || i <= EXAMPLES_MAX;
        if (!is_shown && is_text && asked_len < ASKED_MAX) {
            TRY(is_asked_for(value_of(c, i), asked, &scratch, &is_shown));
            asked_len += is_shown;
        }
        if (is_shown) {
            const char *opening = lists_all ? " -- one of " : " -- such as ";
            (void)buf_printf(out, "%s%s", i == 1 ? opening : ", ", quote);
            clean_line(value_of(c, i), out);
            (void)buf_append_str(out, quote);
        }
    }
    return SHOAL_OK;
}

enum shoal_err sql_schema_of(const char *name, const struct table *t, struct slice question,
                             struct arena *arena, struct slice *out)
{
    SCOPED(buf_release) struct buf text = buf_make(arena->max);
    const char *names[TABLE_COLUMNS_MAX];
    struct words asked;
    TRY(sql_name_columns(t, arena, names));
    TRY(words_of(question, arena, &asked));
    (void)buf_printf(&text, "CREATE TABLE %s (", name);
    for (size_t i = 0; i < t->columns_len; i++) {
        if (names[i] != NULL) {
            const struct typed_column *c = &t->columns[i];
            (void)buf_printf(&text, "\n  %s %s%s", names[i], sql_is_numeric(c) ? "REAL" : "TEXT",
                             i + 1 < t->columns_len ? "," : "");
            TRY(put_values(c, &asked, &text));
        }
    }
    (void)buf_append_str(&text, "\n);");
    return buf_keep(&text, arena, out);
}
