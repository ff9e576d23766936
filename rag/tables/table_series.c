/* Sorts stored tables into series, and names them (table_list.h). */
#include "base/scan.h"
#include "base/scope.h"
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

/* Gives each table the name that it would like, and what it shares with its series. */
static enum shoal_err describe_tables(struct stored_table *tables, size_t len, struct arena *arena)
{
    for (struct stored_table *t = tables; t < tables + len; t++) {
        struct version_number version;
        t->name = name_of(t, document_file(t->document), NAME_WHOLE, arena);
        t->stem = sql_name(without_ending(t->document), t->whole.title, NAME_WITHOUT_PERIODS,
                           arena);
        t->path_stem = sql_name(without_ending(t->document), SLICE_LIT(""), NAME_WITHOUT_PERIODS,
                                arena);
        if (t->name == NULL || t->stem == NULL || t->path_stem == NULL) {
            return SHOAL_ENOMEM;
        }
        if (t->whole.columns == 0 || version_find(document_file(t->document), &version) ||
            version_find(t->whole.title, &version)) {
            t->stem = NULL;
        }
        t->place = t->original = (size_t)(t - tables);
        find_period(t->document, &t->period);
        find_period(t->whole.title, &t->period);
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
            b->original = a->place;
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

/* --- names ------------------------------------------------------------------------------------ */

/* Names are given out as the documents have arrived, so a later one changes none. Those of one
 * arrival choose in this order. A series of one table has a name too, so that a query outlasts the
 * next month's file. */
enum claim_kind { CLAIM_TABLE, CLAIM_SERIES, CLAIM_LONE_SERIES, CLAIM_PATH };

struct name_claim {
    int64_t arrival;
    enum claim_kind kind;
    struct stored_table *table;
    struct table_series *series;
};

static int compare_claims(const void *x, const void *y)
{
    const struct name_claim *a = x;
    const struct name_claim *b = y;
    const int orders[] = { ORDER(a->arrival, b->arrival), ORDER(a->kind, b->kind),
                           a->kind == CLAIM_TABLE ? strcmp(a->table->name, b->table->name)
                                                  : ORDER(a->series, b->series),
                           compare_places(a->table, b->table) };
    return first_order(orders, sizeof(orders) / sizeof(*orders));
}

/* Writes at most three claims for each table of the series, and returns their end. */
static struct name_claim *put_claims(struct table_series *s, struct name_claim *out)
{
    struct stored_table *first = s->tables;
    int64_t second = INT64_MAX;
    for (struct stored_table *t = s->tables; t < s->tables + s->len; t++) {
        *out++ = (struct name_claim){ t->arrival, CLAIM_TABLE, t, s };
        *out++ = (struct name_claim){ t->arrival, CLAIM_PATH, t, s };
        first = t->arrival < first->arrival ? t : first;
    }
    for (const struct stored_table *t = s->tables; t < s->tables + s->len; t++) {
        second = t != first && t->arrival < second ? t->arrival : second;
    }
    *out++ = (struct name_claim){ first->arrival, CLAIM_LONE_SERIES, first, s };
    if (s->len > 1) {
        *out++ = (struct name_claim){ second, CLAIM_SERIES, first, s };
    }
    return out;
}

/* A table is named after its file, and after its whole path if another has or wants that name.
 * Returns the end of the claims that want the same name as the first, or NULL without memory. */
static struct name_claim *name_tables(struct name_claim *first, const struct name_claim *all_end,
                                      struct sql_names *names)
{
    struct name_claim *end = first;
    while (end < all_end && end->arrival == first->arrival && end->kind == CLAIM_TABLE &&
           strcmp(end->table->name, first->table->name) == 0) {
        end++;
    }
    const bool is_shared = sql_names_has(names, first->table->name) ||
                           !slice_equal(first->table->document, end[-1].table->document);
    for (struct name_claim *c = first; c < end; c++) {
        struct stored_table *t = c->table;
        t->lost_name = is_shared ? t->name : NULL;
        t->name = sql_names_take(
            names, is_shared ? name_of(t, t->document, NAME_WHOLE, names->arena) : t->name);
        if (t->name == NULL) {
            return NULL;
        }
    }
    return end;
}

/* Handles any claim but CLAIM_TABLE. Returns false without memory. */
static bool name_further(const struct name_claim *c, struct sql_names *names)
{
    struct stored_table *t = c->table;
    const char **out = c->kind == CLAIM_PATH ? &t->path_name : &c->series->name;
    const char *name = c->kind == CLAIM_PATH ? name_of(t, t->document, NAME_WHOLE, names->arena)
                                             : name_of(t, document_file(t->document),
                                                       NAME_WITHOUT_PERIODS, names->arena);
    if (name == NULL) {
        return false;
    }
    const bool is_taken = sql_names_has(names, name);
    if (*out != NULL || (is_taken && c->kind != CLAIM_SERIES) ||
        (c->kind == CLAIM_LONE_SERIES && t->stem == NULL)) {
        return true;
    }
    *out = sql_names_take(
        names, is_taken ? name_of(t, t->document, NAME_WITHOUT_PERIODS, names->arena) : name);
    return *out != NULL;
}

static enum shoal_err name_all(struct table_list *list, struct arena *arena)
{
    struct sql_names names;
    struct name_claim *claims = arena_array(arena, 3 * list->tables_len, sizeof(*claims));
    const char **by_place = arena_array(arena, list->tables_len, sizeof(*by_place));
    if (claims == NULL || by_place == NULL ||
        !sql_names_init(&names, 3 * list->tables_len, arena)) {
        return SHOAL_ENOMEM;
    }
    struct name_claim *end = claims;
    for (size_t i = 0; i < list->len; i++) {
        end = put_claims(&list->series[i], end);
    }
    qsort(claims, (size_t)(end - claims), sizeof(*claims), compare_claims);
    for (struct name_claim *c = claims; c < end;) {
        c = c->kind == CLAIM_TABLE    ? name_tables(c, end, &names)
            : name_further(c, &names) ? c + 1
                                      : NULL;
        TRY_ALLOC(c);
    }
    for (struct table_series *s = list->series; s < list->series + list->len; s++) {
        s->name = s->name != NULL ? s->name : s->tables->name;
    }
    for (size_t i = 0; i < list->tables_len; i++) {
        by_place[list->tables[i].place] = list->tables[i].name;
    }
    for (struct stored_table *t = list->tables; t < list->tables + list->tables_len; t++) {
        t->copy_of = t->original != t->place ? by_place[t->original] : NULL;
    }
    return SHOAL_OK;
}

enum shoal_err table_list__unite(struct stored_table *tables, size_t len, struct arena *arena,
                                 struct table_list *out)
{
    out->series = arena_array(arena, len, sizeof(*out->series));
    TRY_ALLOC(out->series);
    TRY(describe_tables(tables, len, arena));
    out->tables = tables;
    out->tables_len = len;
    set_copies_apart(tables, len);
    for (size_t i = 0; i < len; i++) {
        if (i == 0 || !extend(&out->series[out->len - 1])) {
            out->series[out->len++] = (struct table_series){ .tables = &tables[i], .len = 1 };
        }
    }
    return name_all(out, arena);
}

const struct stored_table *table_list_namesake(const struct table_list *list,
                                               const struct table_series *series)
{
    for (const struct stored_table *t = list->tables; t < list->tables + list->tables_len; t++) {
        bool is_namesake = t->lost_name != NULL && strcmp(t->lost_name, series->name) == 0;
        for (size_t i = 0; i < series->len && is_namesake; i++) {
            is_namesake = !slice_equal(series->tables[i].document, t->document);
        }
        if (is_namesake) {
            return t;
        }
    }
    return NULL;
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
