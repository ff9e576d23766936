/* Sorts stored tables into series, and names them (table_list.h). */
#include "base/scan.h"
#include "rag/ingest/documents_named.h"
#include "rag/tables/sql_name.h"
#include "rag/tables/table_list.h"

#include <ctype.h>
#include <stdlib.h>

#define ORDER(a, b) (((a) > (b)) - ((a) < (b)))

static struct slice without_ending(struct slice path)
{
    const struct slice file = document_file(path);
    const char *dot = file.len < 2 ? NULL : memrchr(file.data, '.', file.len - 1);
    const bool has_ending = dot != NULL && dot > file.data && isalpha((unsigned char)dot[1]);
    return has_ending ? slice_make(path.data, (size_t)(dot - path.data)) : path;
}

/* A sheet may name the month, and its file the year. */
static void find_period(struct slice text, struct date *period)
{
    struct date found;
    if (date_find(text, &found) && (found.month != 0 || period->month == 0)) {
        *period = found;
    }
    for (size_t begin = 0, at = 0; at <= text.len; at++) {
        if (at == text.len || ((unsigned char)text.data[at] < 0x80 && !isalpha(text.data[at]))) {
            const unsigned month = at == begin
                                       ? 0
                                       : date_month(slice_make(text.data + begin, at - begin));
            period->month = month != 0 ? month : period->month;
            begin = at + 1;
        }
    }
}

static int first_order(const int *orders, size_t len)
{
    size_t i = 0;
    while (i + 1 < len && orders[i] == 0) {
        i++;
    }
    return orders[i];
}

static int compare_series(const struct stored_table *a, const struct stored_table *b)
{
    const int orders[] = { ORDER(a->stem == NULL, b->stem == NULL),
                           slice_compare(slice_from_str(a->stem), slice_from_str(b->stem)),
                           slice_compare(a->tenant, b->tenant),
                           slice_compare(a->shard_key, b->shard_key),
                           ORDER(a->whole.columns, b->whole.columns) };
    return first_order(orders, sizeof(orders) / sizeof(*orders));
}

static int compare_places(const void *x, const void *y)
{
    const struct stored_table *a = x;
    const struct stored_table *b = y;
    const int orders[] = { ORDER(a->document.len, b->document.len),
                           slice_compare(a->document, b->document),
                           slice_compare(a->tenant, b->tenant),
                           slice_compare(a->shard_key, b->shard_key),
                           ORDER(a->whole.begin, b->whole.begin) };
    return first_order(orders, sizeof(orders) / sizeof(*orders));
}

static int compare_names(const void *a, const void *b)
{
    const int order = strcmp(((const struct stored_table *)a)->name,
                             ((const struct stored_table *)b)->name);
    return order != 0 ? order : compare_places(a, b);
}

static uint64_t time_of(const struct stored_table *t)
{
    return t->whole.first_date != 0 ? t->whole.first_date : date_key(&t->period);
}

/* A copy comes right behind its original, whose path is the shorter. */
static int compare_tables(const void *x, const void *y)
{
    const struct stored_table *a = x;
    const struct stored_table *b = y;
    const int orders[] = { compare_series(a, b), ORDER(time_of(a), time_of(b)),
                           time_of(a) == 0 ? 0 : ORDER(a->whole.digest, b->whole.digest),
                           compare_places(a, b) };
    return first_order(orders, sizeof(orders) / sizeof(*orders));
}

static const char *name_of(const struct stored_table *t, struct slice path, enum name_words words,
                           struct arena *arena)
{
    const char *name = sql_name(without_ending(path),
                                t->has_siblings ? t->whole.title : SLICE_LIT(""), words, arena);
    return name != NULL && *name == '\0' ? "data" : name;
}

/* A table is named after its file, and after its whole path if another file would give that name.
 */
static enum shoal_err name_tables(struct stored_table *tables, size_t len, struct sql_names *names)
{
    for (struct stored_table *t = tables; t < tables + len; t++) {
        struct version_number version;
        t->name = name_of(t, document_file(t->document), NAME_WHOLE, names->arena);
        t->stem = sql_name(without_ending(t->document), t->whole.title, NAME_WITHOUT_PERIODS,
                           names->arena);
        t->path_stem = sql_name(without_ending(t->document), SLICE_LIT(""), NAME_WITHOUT_PERIODS,
                                names->arena);
        if (t->name == NULL || t->stem == NULL || t->path_stem == NULL) {
            return SHOAL_ENOMEM;
        }
        if (t->whole.columns == 0 || version_find(document_file(t->document), &version) ||
            version_find(t->whole.title, &version)) {
            t->stem = NULL;
        }
        find_period(t->document, &t->period);
        find_period(t->whole.title, &t->period);
    }
    qsort(tables, len, sizeof(*tables), compare_names);
    for (size_t i = 0, end = 0; i < len;) {
        while (end < len && strcmp(tables[end].name, tables[i].name) == 0) {
            end++;
        }
        const bool is_shared = !slice_equal(tables[i].document, tables[end - 1].document);
        for (; i < end; i++) {
            struct stored_table *t = &tables[i];
            t->name = sql_names_take(
                names, is_shared ? name_of(t, t->document, NAME_WHOLE, names->arena) : t->name);
            if (t->name == NULL) {
                return SHOAL_ENOMEM;
            }
        }
    }
    return SHOAL_OK;
}

/* Equal rows without a date may be two invoices for the same goods, and so are no copy. */
static void set_copies_apart(struct stored_table *tables, size_t len)
{
    qsort(tables, len, sizeof(*tables), compare_tables);
    for (size_t i = 1, last = 0; i < len; i++) {
        const struct stored_table *a = &tables[last];
        struct stored_table *b = &tables[i];
        if (b->stem != NULL && compare_series(a, b) == 0 && a->whole.digest == b->whole.digest &&
            time_of(a) == time_of(b) && time_of(a) % 10000 != 0) {
            b->copy_of = a->name;
            b->stem = NULL;
        } else {
            last = i;
        }
    }
    qsort(tables, len, sizeof(*tables), compare_tables);
}

static enum succession succession_of(const struct stored_table *a, const struct stored_table *b)
{
    const struct table_piece *x = &a->whole;
    const struct table_piece *y = &b->whole;
    if (x->first_date == 0 || y->first_date == 0) {
        const bool is_monthly = a->period.month != 0 && b->period.month != 0;
        return is_monthly && time_of(a) < time_of(b) ? SUCCESSION_LIKELY : SUCCESSION_UNKNOWN;
    }
    /* Tables of one date each may be the states of one list, such as a stock. */
    if (x->last_date < y->first_date &&
        (x->first_date < x->last_date || y->first_date < y->last_date)) {
        return SUCCESSION_SURE;
    }
    return x->first_date < y->first_date && x->last_date < y->last_date ? SUCCESSION_LIKELY
                                                                        : SUCCESSION_UNKNOWN;
}

/* Adds the next table to the series if it belongs there. */
static bool extend(struct table_series *s)
{
    const struct stored_table *a = &s->tables[s->len - 1];
    const struct stored_table *b = a + 1;
    const enum succession next = succession_of(a, b);
    /* Tables with prose between them and no name to tell them apart are about different things. */
    if (a->stem == NULL || compare_series(a, b) != 0 ||
        (next != SUCCESSION_SURE && slice_equal(a->document, b->document) &&
         slice_equal(a->whole.title, b->whole.title))) {
        return false;
    }
    s->succession = next > s->succession ? next : s->succession;
    s->len++;
    return true;
}

enum shoal_err table_list__unite(struct stored_table *tables, size_t len, struct arena *arena,
                                 struct table_list *out)
{
    struct sql_names names;
    out->series = arena_array(arena, len, sizeof(*out->series));
    if (out->series == NULL || !sql_names_init(&names, 2 * len, arena) ||
        name_tables(tables, len, &names) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    out->tables = tables;
    out->tables_len = len;
    set_copies_apart(tables, len);
    for (size_t i = 0; i < len; i++) {
        if (i == 0 || !extend(&out->series[out->len - 1])) {
            out->series[out->len++] = (struct table_series){ .tables = &tables[i], .len = 1 };
        }
    }
    /* A series of one table has a name too, so that a query outlasts the next month's file. */
    for (size_t i = 0; i < 2 * out->len; i++) {
        struct table_series *s = &out->series[i < out->len ? i : i - out->len];
        const struct stored_table *t = s->tables;
        if ((s->len > 1) != (i < out->len)) { /* Longer ones choose first. */
            continue;
        }
        const char *name = name_of(t, document_file(t->document), NAME_WITHOUT_PERIODS, arena);
        const bool is_own = name != NULL && s->len == 1 &&
                            (t->stem == NULL || sql_names_has(&names, name));
        if (name != NULL && s->len > 1 && sql_names_has(&names, name)) {
            name = name_of(t, t->document, NAME_WITHOUT_PERIODS, arena);
        }
        s->name = is_own ? t->name : sql_names_take(&names, name);
        if (s->name == NULL) {
            return SHOAL_ENOMEM;
        }
    }
    return SHOAL_OK;
}

const struct stored_table *table_list_left_out(const struct table_list *list,
                                               const struct table_series *series)
{
    const struct stored_table *first = series->tables;
    const size_t len = strlen(first->path_stem);
    for (size_t i = 0; series->len > 1 && i < list->tables_len; i++) {
        const struct stored_table *t = &list->tables[i];
        if (!slice_equal(t->tenant, first->tenant) ||
            !slice_equal(t->shard_key, first->shard_key) ||
            strncmp(t->path_stem, first->path_stem, len) != 0) {
            continue;
        }
        bool is_left_out = t->whole.columns == first->whole.columns
                               ? t->stem == NULL || t->path_stem[len] != '\0'
                               : t->stem != NULL && strcmp(t->stem, first->stem) == 0;
        /* Neither a copy nor a second table of a united sheet is missing. */
        for (const struct stored_table *own = first; is_left_out && own < first + series->len;
             own++) {
            is_left_out = own->whole.digest != t->whole.digest &&
                          !(slice_equal(own->document, t->document) &&
                            slice_equal(own->whole.title, t->whole.title));
        }
        if (is_left_out) {
            return t;
        }
    }
    return NULL;
}
