/* The operations that list the tables of a collection's documents, and run SQL on them. */
#include "base/scope.h"
#include "base/utf8.h"
#include "query/own.h"
#include "rag/parts.h"
#include "rag/service/documents/known_fields.h"
#include "rag/tables/sql.h"
#include "rag/tables/sql_name.h"
#include "rag/tables/table_cache.h"
#include "server/gateway/gateway_config.h"
#include "server/service/reply.h"
#include "server/service/request.h"

#include <stdlib.h>

#define LIMIT_DEFAULT 100
#define PAGE_TABLES_MAX 1000
#define SOURCES_MAX 100
#define EXAMPLES_MAX 3
#define EXAMPLE_BYTES_MAX 80

struct tables_request {
    struct slice query, offset;
    uint32_t limit;
    const struct filter *filter;
};
static const struct tables_request defaults = { .limit = LIMIT_DEFAULT };

static enum shoal_err open_scope(struct call *call, const struct tables_request *r,
                                 struct table_scope *out)
{
    const struct strict_read read = { .limit = r->limit, .filter = r->filter, .cost = 1 };
    *out = (struct table_scope){ call->part, &call->ctx, r->filter,
                                 rag_parts(call->gateway)->tables };
    TRY(strict_hold_read(call_strict(call), &read));
    return known_fields_check(call, r->filter);
}

/* --- the list --------------------------------------------------------------------------------- */

static const struct json_key list_keys[] = {
    { JSON_FIELD_OPT("limit", struct tables_request, limit), .min = 1, .max = PAGE_TABLES_MAX,
      .description = "The maximum number of tables of a page; 100 by default." },
    { JSON_FIELD_OPT("offset", struct tables_request, offset),
      .description = "The `next_offset` of the previous page, or the name to begin with." },
    { REQUEST_FILTER("filter", struct tables_request, filter),
      .description = "Only the rows whose chunk matches, in documents whose first chunk does." },
    { REQUEST_SHARD_KEY },
};
static const struct json_type list_type = { JSON_OBJECT_TYPE(struct tables_request, list_keys),
                                            .defaults = &defaults };

struct listed_column {
    const char *name, *role;
    struct slice label, unit;
    enum cell_type type;
    struct slice examples[EXAMPLES_MAX];
    size_t examples_len;
};

static const char *const type_words[] = { "text", "number", "date", "duration", "boolean", NULL };
static const struct json_type type_type = { JSON_WORD_TYPE(type_words) };
static const struct json_key column_keys[] = {
    { JSON_FIELD("name", struct listed_column, name), .description = "Its name in SQL." },
    { JSON_FIELD("label", struct listed_column, label),
      .description = "Its name in the document." },
    { JSON_FIELD_AS("type", struct listed_column, type, type_type),
      .description = "In SQL a date is ISO 8601 text, a duration is hours, and a boolean is 1 or "
                     "0. Cells that would lose information in that conversion stay as written, "
                     "unless the query calculates with them." },
    { JSON_FIELD("role", struct listed_column, role), .if_empty = JSON_LEFT_OUT,
      .description = "The meaning of its numbers: `amount`, `identifier`, `rate` or `period`." },
    { JSON_FIELD("unit", struct listed_column, unit), .if_empty = JSON_LEFT_OUT,
      .description = "The currency or unit that its first rows share." },
    { JSON_FIELD_ARRAY("examples", struct listed_column, examples, examples_len, json_slice_type),
      .description = "Its first three values as SQL has them, each truncated to 80 bytes." },
};
static const struct json_type column_type = { JSON_OBJECT_TYPE(struct listed_column, column_keys) };

static const struct json_key source_keys[] = {
    { JSON_FIELD("table", struct stored_table, name),
      .description = "The name in SQL of these rows alone." },
    { JSON_FIELD("document", struct stored_table, document), .description = "The document's id." },
    { JSON_FIELD("sheet", struct stored_table, whole.title), .if_empty = JSON_LEFT_OUT,
      .description = "The name of the sheet, or the heading above the table." },
    { JSON_FIELD("page", struct stored_table, whole.page), .if_empty = JSON_LEFT_OUT,
      .description = "The page of the first row, if the file has pages." },
    { JSON_FIELD("line", struct stored_table, whole.line), .if_empty = JSON_LEFT_OUT,
      .description = "The line of the first row, if the file has lines." },
    { JSON_FIELD("rows", struct stored_table, whole.rows), .description = "Its rows of data." },
};
static const struct json_type source_type = { JSON_OBJECT_TYPE(struct stored_table, source_keys) };

struct listed_table {
    const char *name, *copy_of;
    struct slice tenant;
    uint64_t rows, totals, source_count;
    bool may_overlap, is_unconfirmed;
    struct listed_column *columns;
    const struct stored_table *sources;
    size_t columns_len, sources_len;
};

static const struct json_key table_keys[] = {
    { JSON_FIELD("name", struct listed_table, name), .description = "Its name in SQL." },
    { JSON_FIELD("tenant", struct listed_table, tenant), .if_empty = JSON_LEFT_OUT,
      .description = "The tenant whose documents have it." },
    { JSON_FIELD("rows", struct listed_table, rows),
      .description = "Its rows of data, without those that a filter hides." },
    { JSON_FIELD("total_rows", struct listed_table, totals),
      .description =
          "The number of its total and subtotal rows. Only a query that uses `_total` sees them." },
    { JSON_FIELD("may_overlap", struct listed_table, may_overlap), .if_empty = JSON_LEFT_OUT,
      .description =
          "No dates show that its sources continue each other, so they may repeat rows." },
    { JSON_FIELD("unconfirmed", struct listed_table, is_unconfirmed), .if_empty = JSON_LEFT_OUT,
      .description = "A source was inferred from positions, and nothing in its file confirms it." },
    { JSON_FIELD("copy_of", struct listed_table, copy_of), .if_empty = JSON_LEFT_OUT,
      .description =
          "The table with the same rows, because of which this one is not combined with others." },
    { JSON_FIELD_LIST("columns", struct listed_table, columns, columns_len, column_type),
      .description = "Its columns, as its first source has them." },
    { JSON_FIELD("source_count", struct listed_table, source_count),
      .description = "How many sheets, files or tables it combines." },
    { JSON_FIELD_LIST("sources", struct listed_table, sources, sources_len, source_type),
      .description = "The first 100 of those." },
};
static const struct json_type table_type = { JSON_OBJECT_TYPE(struct listed_table, table_keys) };

struct tables_page {
    struct listed_table *tables;
    size_t len;
    struct slice warnings;
    const char *next;
};

static const struct json_key page_keys[] = {
    { JSON_FIELD_LIST("tables", struct tables_page, tables, len, table_type),
      .description = "The tables, in the order of their names." },
    { JSON_FIELD_AS("warnings", struct tables_page, warnings, reply_texts_type),
      .description = "What is not listed, and why." },
    { JSON_FIELD("next_offset", struct tables_page, next), .if_empty = JSON_AS_NULL,
      .description = "The `offset` of the next page; null after the last." },
};
static const struct json_type page_type = { JSON_OBJECT_TYPE(struct tables_page, page_keys) };

static struct listed_column describe_column(const struct table *t, size_t column, const char *name)
{
    const struct typed_column *c = &t->columns[column];
    static const char *const roles[COLUMN_ROLES] = { "amount", "identifier", "rate", "period" };
    struct listed_column out = { .name = name, .label = c->name, .type = c->type };
    if (c->type == CELL_NUMBER) {
        out.role = roles[c->role];
        out.unit = c->unit;
    }
    /* Values are numbered in the order of their first rows. */
    for (size_t row = 0, last = 0; row < t->rows_len && out.examples_len < EXAMPLES_MAX; row++) {
        if (t->is_total[row] || c->cells[row] <= last) {
            continue;
        }
        last = c->cells[row];
        const struct slice text = sql_text(sql_full_form(c), &c->values[last]);
        out.examples[out.examples_len] = slice_make(text.data, utf8_cut(text, EXAMPLE_BYTES_MAX));
        out.examples_len += text.len > 0;
    }
    return out;
}

static void release_table(void *table)
{
    table_unref(table);
}

/* Reads only the first rows of the table, and keeps them out of the cache. */
static enum shoal_err describe_columns(struct call *call, struct table_scope scope,
                                       struct listed_table *out)
{
    struct stored_table first = out->sources[0];
    struct stored_piece piece = *first.pieces;
    const struct table_series sample = { .name = out->name, .tables = &first, .len = 1 };
    const char *names[TABLE_COLUMNS_MAX];
    struct loaded_table *loaded = NULL;
    if (!first.has_hidden_rows) { /* Else the first that are shown may stand anywhere. */
        piece.piece.chunks = 1;
        piece.next = NULL;
        first.pieces = &piece;
        scope.cache = NULL;
    }
    TRY(table_load(&scope, &sample, &loaded, &call->why));
    TRY(call_defer(call, release_table, loaded));
    const struct table *t = &loaded->table;
    out->columns = arena_array(call->arena, t->columns_len, sizeof(*out->columns));
    TRY_ALLOC(out->columns);
    TRY(sql_name_columns(t, call->arena, names));
    for (size_t c = 0; c < t->columns_len; c++) {
        if (names[c] != NULL) {
            out->columns[out->columns_len++] = describe_column(t, c, names[c]);
        }
    }
    return SHOAL_OK;
}

/* The heads have counted all rows. If the scope hides a chunk, the others are read and counted. */
static enum shoal_err count_shown(const struct table_scope *scope, struct stored_table *t,
                                  struct errbuf *why)
{
    const struct open_document d = { t->collection, scope->ctx, .filter = scope->filter };
    const struct table_series alone = { .name = t->name, .tables = t, .len = 1 };
    struct loaded_table *loaded = NULL;
    for (const struct stored_piece *s = t->pieces; s != NULL && !t->has_hidden_rows; s = s->next) {
        struct query_records found = { .len = 0 };
        TRY(documents_fetch(&d, s->chunks + s->piece.chunk, s->piece.chunks,
                            (struct shard_fetch){ 0 }, &found, why));
        t->has_hidden_rows = found.len < s->piece.chunks;
    }
    if (!t->has_hidden_rows) {
        return SHOAL_OK;
    }
    TRY(table_load(scope, &alone, &loaded, why));
    t->whole.rows = t->whole.totals = 0;
    for (size_t row = loaded->table.rows_len; row-- > 0;) {
        t->whole.totals += loaded->table.is_total[row];
        t->whole.rows += !loaded->table.is_total[row];
        t->whole.page = loaded->table.sources[row].page;
        t->whole.line = loaded->table.sources[row].line;
    }
    table_unref(loaded);
    return SHOAL_OK;
}

/* Keeps the sources of which the scope shows a row. The series may become empty. */
static enum shoal_err drop_hidden(const struct table_scope *scope, struct table_series *s,
                                  struct errbuf *why)
{
    struct stored_table *end = s->tables + s->len;
    if (scope->filter == NULL && !collection_is_confined(scope->collection)) {
        return SHOAL_OK;
    }
    s->len = 0;
    for (struct stored_table *t = s->tables; t < end; t++) {
        TRY(count_shown(scope, t, why));
        s->tables[s->len] = *t;
        s->len += t->whole.rows + t->whole.totals > 0;
    }
    return SHOAL_OK;
}

static const char *shown_name(const struct table_series *s)
{
    return s->len > 1 ? s->name : s->tables->name;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(shown_name(a), shown_name(b));
}

static struct listed_table describe_series(const struct table_series *s, const char *name)
{
    struct listed_table t = { .name = name,
                              .copy_of = s->tables->copy_of,
                              .tenant = s->tables->tenant,
                              .source_count = s->len,
                              .may_overlap = s->succession != SUCCESSION_SURE,
                              .sources = s->tables,
                              .sources_len = s->len < SOURCES_MAX ? s->len : SOURCES_MAX };
    for (size_t i = 0; i < s->len; i++) {
        t.rows += s->tables[i].whole.rows;
        t.totals += s->tables[i].whole.totals;
        t.is_unconfirmed |= (s->tables[i].whole.number & TABLE_UNCONFIRMED) != 0;
    }
    return t;
}

static enum shoal_err add_series(struct call *call, const struct table_scope *scope,
                                 struct table_series s, uint32_t limit, struct tables_page *page)
{
    const char *name = shown_name(&s);
    const enum shoal_err rc = drop_hidden(scope, &s, &call->why);
    if (rc != SHOAL_OK || s.len == 0) {
        return rc;
    }
    if (page->len == limit) {
        page->next = name;
        return SHOAL_OK;
    }
    page->tables[page->len] = describe_series(&s, name);
    return describe_columns(call, *scope, &page->tables[page->len++]);
}

static enum shoal_err list_tables(struct call *call, const void *request, void *reply)
{
    const struct tables_request *r = request;
    struct tables_page *page = reply;
    struct table_scope scope;
    struct table_list list;
    page->tables = arena_array(call->arena, r->limit, sizeof(*page->tables));
    TRY_ALLOC(page->tables);
    TRY(open_scope(call, r, &scope));
    TRY(table_list_read(&scope, 0, &list, &call->why));
    qsort(list.series, list.len, sizeof(*list.series), compare_names);
    SCOPED(buf_release) struct buf warnings = buf_make(call->arena->max);
    struct json_writer w;
    json_writer_init(&w, &warnings);
    json_begin_array(&w);
    TRY(sql_warn_of_unlisted(&scope, &list, &w, &call->why));
    for (size_t i = 0; i < list.len && page->next == NULL; i++) {
        if (slice_compare(slice_from_str(shown_name(&list.series[i])), r->offset) < 0) {
            continue;
        }
        const enum shoal_err rc = add_series(call, &scope, list.series[i], r->limit, page);
        if (rc == SHOAL_ETOOBIG) {
            json_put_str(&w, call->why.text);
            err_clear(&call->why);
        } else if (rc != SHOAL_OK) {
            return rc;
        }
    }
    json_end_array(&w);
    return buf_keep(&warnings, call->arena, &page->warnings);
}

const struct handler list_tables_handler = {
    .summary = "Lists the tables of the documents, with their names in SQL, columns and sources.",
    .request = &list_type,
    .reply = &page_type,
    .body_is_optional = true,
    .in_collection = true,
    .run = list_tables,
    .example = "{\"limit\": 10}",
};

/* --- SQL -------------------------------------------------------------------------------------- */

static const struct json_key sql_keys[] = {
    { JSON_FIELD("query", struct tables_request, query), .required = true,
      .description =
          "One SELECT in SQLite's dialect. The hidden columns `_document`, `_sheet`, `_page` and "
          "`_line` give a row's source. Total rows are left out unless it uses `_total`." },
    { JSON_FIELD_OPT("limit", struct tables_request, limit), .min = 1, .max = SQL_ROWS_MAX,
      .description = "The maximum number of rows of the result; 100 by default." },
    { REQUEST_FILTER("filter", struct tables_request, filter),
      .description = "Only the rows whose chunk matches, in documents whose first chunk does." },
    { REQUEST_SHARD_KEY },
};
static const struct json_type sql_type = { JSON_OBJECT_TYPE(struct tables_request, sql_keys),
                                           .defaults = &defaults };

static const struct json_type rows_type = {
    REPLY_RAW("{\"type\":\"array\",\"items\":{\"type\":\"array\",\"items\":{}}}"),
};
static const struct json_key result_keys[] = {
    { JSON_FIELD_AS("columns", struct sql_result, columns, reply_texts_type),
      .description = "The names of the result's columns." },
    { JSON_FIELD_AS("rows", struct sql_result, rows, rows_type),
      .description = "Each row is an array of numbers, texts and nulls." },
    { JSON_FIELD("truncated", struct sql_result, is_truncated),
      .description = "The query has more rows than `limit`." },
    { JSON_FIELD_AS("warnings", struct sql_result, warnings, reply_texts_type),
      .description = "What may make the result wrong, such as unread cells and missing rows." },
};
static const struct json_type result_type = { JSON_OBJECT_TYPE(struct sql_result, result_keys) };

static enum shoal_err run_sql(struct call *call, const void *request, void *reply)
{
    const struct tables_request *r = request;
    struct table_scope scope;
    const enum shoal_err rc = open_scope(call, r, &scope);
    return rc != SHOAL_OK ? rc : sql_run(&scope, r->query, r->limit, reply, &call->why);
}

const struct handler sql_handler = {
    .summary = "Runs a read-only SQL query on the tables of the documents.",
    .request = &sql_type,
    .reply = &result_type,
    .in_collection = true,
    .run = run_sql,
    .example = "{\"query\": \"SELECT 1 + 1\"}",
};
