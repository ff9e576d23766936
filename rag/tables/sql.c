#include "rag/tables/sql.h"

#include "base/scan.h"
#include "base/scope.h"
#include "base/utf8.h"
#include "rag/tables/sql_units.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#define RESULT_BYTES_MAX ((size_t)SQL_RESULT_MIB_MAX << 20)
#define EXAMPLE_BYTES_MAX 40

/* --- warnings --------------------------------------------------------------------------------- */

/* Adds a sentence to the open array of warnings. */
SHOAL_PRINTF(2, 3) static void sql_warn(struct json_writer *w, const char *format, ...)
{
    char text[2048];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    json_put_str(w, text);
}

enum shoal_err sql_warn_of_unlisted(const struct table_scope *scope, const struct table_list *list,
                                    struct json_writer *w, struct errbuf *why)
{
    uint64_t earlier = 0;
    const enum shoal_err rc = table_list_count_earlier(scope, &earlier, why);
    if (earlier > 0) {
        sql_warn(w,
                 "the tables of documents that an earlier release has stored (%" PRIu64
                 ") are left out until those are ingested again",
                 earlier);
    }
    if (list->oversized > 0) {
        sql_warn(w,
                 "documents with too many tables or too much text in one part (%" PRIu64
                 ") are left out; send them in parts",
                 list->oversized);
    }
    return rc;
}

static void warn_of_column(const struct sql_table *s, size_t column, struct json_writer *w)
{
    const struct typed_column *c = &s->loaded->table.columns[column];
    const char *name = s->names[column];
    const bool is_written = s->forms[column] == FORM_WRITTEN;
    for (size_t i = 0; c->unread > 0 && i < c->values_len; i++) {
        const struct slice text = c->values[i].text;
        if (c->values[i].is_unread && !sql_is_written(s->forms[column], &c->values[i])) {
            sql_warn(w, "%s.%s: %s (%zu), such as \"%.*s\", are NULL; %s__text has them",
                     s->series.name, name,
                     c->values[i].is_guessed ? "unread cells and the further rows of merged ones"
                                             : "unread cells",
                     c->unread, (int)utf8_cut(text, EXAMPLE_BYTES_MAX), text.data, name);
            break;
        }
    }
    if (c->is_blank != NULL && s->fills_down) {
        sql_warn(w, "%s.%s: an empty cell was read as the value above it, as in %s__filled",
                 s->series.name, name, name);
    } else if (c->is_blank != NULL) {
        sql_warn(w,
                 "%s.%s: empty cells are NULL, but the value above them may be meant; %s__filled "
                 "has it",
                 s->series.name, name, name);
    }
    if (c->guessed > 0 && !is_written) {
        sql_warn(w, "%s.%s: ambiguous cells (%zu) were guessed; %s__text has them as written",
                 s->series.name, name, c->guessed, name);
    }
    /* A number is in a unit that its cell may not show. */
    const bool is_plain = c->unit.len == 0 || number_find_currency(c->unit).len == c->unit.len;
    if (s->units[column].is_converted ||
        ((c->is_converted || (c->is_lossy && c->type == CELL_NUMBER)) && !is_plain &&
         !is_written)) {
        sql_warn(w, "%s.%s: the %s are in \"%.*s\"", s->series.name, name,
                 c->type == CELL_DATE            ? "times"
                 : s->units[column].is_converted ? "numbers in calculations"
                                                 : "numbers",
                 (int)c->unit.len, c->unit.data);
    } else if (c->is_converted && c->has_mixed_units && !is_written) {
        sql_warn(w, "%s.%s: the values are in the units that %s__unit has", s->series.name, name,
                 name);
    }
}

/* Returns whether the query may add up amounts whose units may stand in another column. */
static bool warn_of_units(const struct sql_query *q, const struct sql_table *s,
                          struct json_writer *w)
{
    const struct table *t = &s->loaded->table;
    bool is_mixed = false;
    for (size_t c = 0; c < t->columns_len; c++) {
        const char *units = t->columns[c].unit_column == 0 || t->columns[c].has_sure_units
                                ? NULL
                                : s->names[t->columns[c].unit_column];
        if (s->is_read[c] && units != NULL && !sql_query_separates(q, units)) {
            sql_warn(w, "%s.%s: the rows may have different units; group or convert by %s",
                     s->series.name, s->names[c], units);
            is_mixed = true;
        }
    }
    return is_mixed;
}

static void warn_of_query(const struct sql_query *q, bool has_facets, struct json_writer *w)
{
    const char *name = q->written != NULL && !has_facets ? q->written : q->joined;
    if (name != NULL) {
        sql_warn(w,
                 "%s: the query needs its values, so those are compared too; %s__text has the "
                 "cells as written",
                 name, name);
    }
}

/* `other` is a table that the series leaves out, or NULL. */
static void warn_of_table(const struct sql_table *s, const struct stored_table *other,
                          struct json_writer *w)
{
    const struct table *t = &s->loaded->table;
    const char *name = s->series.name;
    size_t totals = 0;
    bool is_guessed = false;
    for (size_t row = 0; row < t->rows_len; row++) {
        totals += t->is_total[row];
        is_guessed |= t->sources[row].is_guessed;
    }
    if (s->loaded->is_partial) {
        sql_warn(w,
                 "%s: only %zu rows could be read; others may be hidden by the filter, deleted, or "
                 "not stored yet",
                 name, t->rows_len);
    }
    if (s->series.succession != SUCCESSION_SURE) {
        sql_warn(w,
                 "%s: it unites %zu tables that may repeat each other's rows; _document and _sheet "
                 "tell them apart",
                 name, s->series.len);
    }
    if (other != NULL) {
        sql_warn(w, "%s: it does not include %s, whose name or columns differ", name, other->name);
    }
    if (totals > 0 && s->hides_totals) {
        sql_warn(w, "%s: total rows (%zu) are left out; WHERE _total selects them", name, totals);
    }
    if (is_guessed) {
        sql_warn(w, "%s: it is not certain which of its rows are records, and which sum up others",
                 name);
    }
    if (t->is_guessed) {
        sql_warn(w, "%s: " TABLE_GUESS, name);
    }
    if (t->is_unconfirmed) {
        sql_warn(w, "%s: " TABLE_UNCONFIRMED_TEXT "; `read` shows it as on the page", name);
    }
    if (t->mismatch.len > 0) {
        sql_warn(w, "%s: %.*s", name, (int)t->mismatch.len, t->mismatch.data);
    }
    if (t->is_ocr) {
        sql_warn(w, "%s: OCR has read it, so digits may be wrong", name);
    }
    for (size_t c = 0; c < t->columns_len; c++) {
        if (s->is_read[c]) {
            warn_of_column(s, c, w);
        }
    }
}

/* --- the query -------------------------------------------------------------------------------- */

/* An unknown name is answered with those that there are, as far as the text has room. */
static enum shoal_err explain(const struct sql_tables *all, int code)
{
    if (all->failed != SHOAL_OK) {
        return all->failed;
    }
    const struct slice said = slice_from_str(sqlite3_errmsg(all->sandbox.db));
    const enum shoal_err rc = sql_sandbox_error(&all->sandbox, code, all->why);
    if (line_begins(said, "no such table")) {
        return err_set(all->why, rc, "%s; `shoal tables` and the tool `tables` name them",
                       err_why(all->why, rc));
    }
    for (const struct sql_table *s = all->used; s != NULL && line_begins(said, "no such column");
         s = s->next) {
        (void)err_set(all->why, rc, "%s; %s has", err_why(all->why, rc), s->series.name);
        for (size_t c = 0; c < TABLE_COLUMNS_MAX; c++) {
            if (s->names[c] != NULL) {
                (void)err_set(all->why, rc, "%s %s", err_why(all->why, rc), s->names[c]);
            }
        }
    }
    return rc;
}

static int prepare(struct sql_tables *all, struct slice query, sqlite3_stmt **out)
{
    const char *rest = NULL;
    sqlite3_stmt *second = NULL;
    if (sql_sandbox_open(&all->sandbox) != SQLITE_OK || sql_tables_offer(all) != SQLITE_OK ||
        sql_units_register(all->sandbox.db) != SQLITE_OK) {
        return SQLITE_NOMEM;
    }
    const int rc = sqlite3_prepare_v2(all->sandbox.db, query.data, (int)query.len, out, &rest);
    if (rc != SQLITE_OK) {
        return rc;
    }
    const int rest_len = (int)(query.data + query.len - rest);
    const bool is_one = sqlite3_prepare_v2(all->sandbox.db, rest, rest_len, &second, NULL) ==
                            SQLITE_OK &&
                        second == NULL;
    (void)sqlite3_finalize(second);
    all->sandbox.is_denied = !is_one || sqlite3_column_count(*out) == 0 ||
                             !sqlite3_stmt_readonly(*out) || sqlite3_stmt_isexplain(*out) != 0;
    return all->sandbox.is_denied ? SQLITE_AUTH : SQLITE_OK;
}

/* Makes the statement again as sql_units.h has planned it, with texts where they are looked for.
 * *out stays NULL if nothing changes. */
static int prepare_changed(struct sql_tables *all, bool has_facets, sqlite3_stmt **out)
{
    SCOPED(buf_release) struct buf text = buf_make(INT32_MAX);
    all->failed = sql_units_plan(all, has_facets);
    sql_query_put(&all->query, &text);
    return all->failed != SHOAL_OK || text.failed != SHOAL_OK ? SQLITE_NOMEM
           : slice_equal(buf_slice(&text), all->query.text)
               ? SQLITE_OK
               : sqlite3_prepare_v2(all->sandbox.db, text.data, (int)text.len, out, NULL);
}

static void put_row(sqlite3_stmt *statement, struct json_writer *w)
{
    json_begin_array(w);
    for (int i = 0; i < sqlite3_column_count(statement); i++) {
        const int type = sqlite3_column_type(statement, i);
        if (type == SQLITE_NULL) {
            json_put_null(w);
        } else if (type == SQLITE_INTEGER) {
            json_put_i64(w, sqlite3_column_int64(statement, i));
        } else if (type == SQLITE_FLOAT) {
            json_put_f64(w, sqlite3_column_double(statement, i));
        } else {
            const void *text = sqlite3_column_blob(statement, i);
            json_put_string(
                w, slice_make(text, text == NULL ? 0 : (size_t)sqlite3_column_bytes(statement, i)));
        }
    }
    json_end_array(w);
}

/* The columns have the names that they have in `asked`. */
static enum shoal_err put_result(struct sql_tables *all, sqlite3_stmt *asked,
                                 sqlite3_stmt *statement, uint32_t limit, struct sql_result *out)
{
    struct buf text;
    struct json_writer w;
    struct slice kept;
    struct provenance read = { .len = 0 };
    bool is_unconfirmed = false;
    bool has_mixed_units = false;
    struct arena *arena = all->scope->ctx->arena;
    buf_init(&text, RESULT_BYTES_MAX);
    json_writer_init(&w, &text);
    json_begin_array(&w);
    for (int i = 0; i < sqlite3_column_count(statement); i++) {
        json_put_str(&w, sqlite3_column_name(asked, i));
    }
    json_end_array(&w);
    const size_t rows_at = text.len;
    json_writer_init(&w, &text);
    json_begin_array(&w);
    int code = sqlite3_step(statement);
    for (uint32_t len = 0; code == SQLITE_ROW && len < limit && text.failed == SHOAL_OK; len++) {
        put_row(statement, &w);
        code = sqlite3_step(statement);
    }
    json_end_array(&w);
    all->failed = all->failed != SHOAL_OK ? all->failed : sql_units_check(all);
    code = all->failed != SHOAL_OK ? SQLITE_ERROR : code;
    const size_t warnings_at = text.len;
    json_writer_init(&w, &text);
    json_begin_array(&w);
    warn_of_query(&all->query, all->has_facets, &w);
    if (all->converted_to.len > 0) {
        sql_warn(&w,
                 "terms in different units were converted to that of the first, such as \"%.*s\"",
                 (int)all->converted_to.len, all->converted_to.data);
    }
    for (const struct sql_table *s = all->used; s != NULL; s = s->next) {
        const struct stored_table *other = table_list_left_out(&all->list, &s->series);
        const struct stored_table *namesake = table_list_namesake(&all->list, &s->series);
        if (namesake != NULL) {
            sql_warn(&w, "%s: it is the table of %.*s; that of %.*s is %s", s->series.name,
                     (int)s->series.tables->document.len, s->series.tables->document.data,
                     (int)namesake->document.len, namesake->document.data, namesake->name);
            table_list_add_provenance(namesake, 1, arena, &read);
        }
        warn_of_table(s, other, &w);
        has_mixed_units |= warn_of_units(&all->query, s, &w);
        is_unconfirmed |= s->loaded->table.is_unconfirmed;
        table_list_add_provenance(s->series.tables, s->series.len, arena, &read);
        table_list_add_provenance(other, other != NULL, arena, &read);
    }
    const enum shoal_err rc = code == SQLITE_ROW || code == SQLITE_DONE
                                  ? sql_warn_of_unlisted(all->scope, &all->list, &w, all->why)
                                  : explain(all, code);
    json_end_array(&w);
    const enum shoal_err written = buf_keep(&text, arena, &kept);
    if (written == SHOAL_ETOOBIG) {
        return err_set(all->why, written,
                       "the result has more than %d MiB; select fewer rows or columns",
                       SQL_RESULT_MIB_MAX);
    }
    if (written != SHOAL_OK) {
        return written;
    }
    *out = (struct sql_result){ .columns = slice_make(kept.data, rows_at),
                                .rows = slice_make(kept.data + rows_at, warnings_at - rows_at),
                                .warnings = line_from(kept, warnings_at),
                                .is_truncated = code == SQLITE_ROW,
                                .is_unconfirmed = is_unconfirmed,
                                .has_mixed_units = has_mixed_units,
                                .provenance = read };
    if (all->used != NULL) {
        out->is_join = all->used->next != NULL;
        out->source = all->used->series;
        out->listed = all->scope->filter == NULL ? all->list : (struct table_list){};
    }
    return rc;
}

/* A `list` is that of sql_run_on(). Without one, the query sees all tables of the scope. */
static enum shoal_err run(const struct table_scope *scope, const struct table_list *list,
                          struct slice query, uint32_t limit, struct sql_result *out,
                          struct errbuf *why)
{
    const struct query_context *ctx = scope->ctx;
    struct sql_tables all = { .sandbox = { .clock = ctx->clock, .deadline_ns = ctx->deadline_ns },
                              .scope = scope,
                              .fills_down = list != NULL,
                              .why = why };
    sqlite3_stmt *statement = NULL;
    sqlite3_stmt *checked = NULL;
    if (query.len == 0 || query.len > SQL_QUERY_BYTES_MAX ||
        memchr(query.data, 0, query.len) != NULL) {
        return err_set(why, SHOAL_EINVAL, "query: must be a text of 1 to %d bytes",
                       SQL_QUERY_BYTES_MAX);
    }
    if (!sql_query_read(query, ctx->arena, &all.query)) {
        return SHOAL_ENOMEM;
    }
    if (list != NULL) {
        all.list = *list;
    } else {
        TRY(table_list_read(scope, 0, &all.list, why));
    }
    int code = prepare(&all, query, &statement);
    if (code == SQLITE_OK) {
        code = prepare_changed(&all, true, &checked);
        /* A subquery does not hand the hidden columns on. */
        code = code == SQLITE_ERROR ? prepare_changed(&all, false, &checked) : code;
    }
    const enum shoal_err rc = code == SQLITE_OK
                                  ? put_result(&all, statement,
                                               checked != NULL ? checked : statement, limit, out)
                                  : explain(&all, code);
    (void)sqlite3_finalize(checked);
    (void)sqlite3_finalize(statement);
    sql_sandbox_close(&all.sandbox);
    for (const struct sql_table *s = all.used; s != NULL; s = s->next) {
        table_unref(s->loaded);
    }
    if (ctx->stats != NULL) { /* A step of work is about a nanosecond. */
        atomic_fetch_add(&ctx->stats->work, clock_mono_ns(ctx->clock) - all.sandbox.start_ns);
    }
    return rc;
}

enum shoal_err sql_run(const struct table_scope *scope, struct slice query, uint32_t limit,
                       struct sql_result *out, struct errbuf *why)
{
    return run(scope, NULL, query, limit, out, why);
}

enum shoal_err sql_run_on(const struct table_scope *scope, struct table_series series,
                          struct slice query, uint32_t limit, struct sql_result *out,
                          struct errbuf *why)
{
    const struct table_list list = {
        .series = &series, .tables = series.tables, .len = 1, .tables_len = series.len
    };
    return run(scope, &list, query, limit, out, why);
}
