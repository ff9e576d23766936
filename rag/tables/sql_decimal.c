#include "rag/tables/sql_decimal.h"

#include "base/order.h"
#include "text/decimal.h"

#include <sqlite3.h>
#include <stdlib.h>

/* Each aggregate begins with the unit of its numbers so far. */
struct first_unit {
    char name[40];
    bool is_known;
};

struct running_sum {
    struct first_unit unit;
    struct decimal sum;
    int64_t count, reals;
};

struct sql_numbers {
    struct first_unit unit;
    double *list;
    size_t len;
};

/* Returns whether the value is a number. Anything else but NULL fails the query. */
static bool takes(sqlite3_context *ctx, sqlite3_value *value)
{
    const int type = sqlite3_value_numeric_type(value);
    if (type == SQLITE_TEXT || type == SQLITE_BLOB) {
        char message[256];
        sqlite3_snprintf(
            sizeof(message), message,
            "cannot calculate with \"%!.40s\", which is no number; use WHERE or replace()",
            type == SQLITE_TEXT ? (const char *)sqlite3_value_text(value) : "BLOB");
        sqlite3_result_error(ctx, message, -1);
    }
    return type == SQLITE_INTEGER || type == SQLITE_FLOAT;
}

/* Fails the query if the second argument differs between two rows. Zero is the same in any unit. */
static void check_unit(sqlite3_context *ctx, int len, sqlite3_value **args,
                       struct first_unit *first)
{
    char name[sizeof(first->name)];
    char message[256];
    if (len < 2 || first == NULL || sqlite3_value_double(args[0]) == 0) {
        return;
    }
    sqlite3_snprintf(sizeof(name), name, "%s", (const char *)sqlite3_value_text(args[1]));
    if (first->is_known && strcmp(name, first->name) != 0) {
        sqlite3_snprintf(sizeof(message), message,
                         "cannot add numbers in different units, \"%s\" and \"%s\"; group or "
                         "convert them by the hidden column that ends in __unit",
                         first->name, name);
        sqlite3_result_error(ctx, message, -1);
    }
    memcpy(first->name, name, strlen(name) + 1);
    first->is_known = true;
}

/* The sign is -1 for a value that leaves a window. */
static void accumulate(sqlite3_context *ctx, sqlite3_value *value, int sign)
{
    struct running_sum *s = sqlite3_aggregate_context(ctx, sizeof(*s));
    const char *text = sqlite3_value_type(value) == SQLITE_TEXT
                           ? (const char *)sqlite3_value_text(value)
                           : "";
    if (s == NULL || text == NULL) {
        sqlite3_result_error_nomem(ctx);
        return;
    }
    struct decimal term;
    const bool is_parsed = decimal_parse(slice_from_str(text), &term);
    const int type = sqlite3_value_numeric_type(value);
    if (!takes(ctx, value)) {
        return;
    }
    if (!is_parsed) {
        term = type == SQLITE_INTEGER ? decimal_from_integer(sqlite3_value_int64(value))
                                      : decimal_from_double(sqlite3_value_double(value));
    }
    s->sum = sign > 0 ? decimal_add(s->sum, term) : decimal_subtract(s->sum, term);
    s->count += sign;
    s->reals += type == SQLITE_FLOAT ? sign : 0;
}

static void step(sqlite3_context *ctx, int len, sqlite3_value **args)
{
    accumulate(ctx, args[0], 1);
    check_unit(ctx, len, args, sqlite3_aggregate_context(ctx, sizeof(struct running_sum)));
}

static void inverse(sqlite3_context *ctx, int len, sqlite3_value **args)
{
    (void)len;
    accumulate(ctx, args[0], -1);
}

static void put_total(sqlite3_context *ctx)
{
    const struct running_sum *s = sqlite3_aggregate_context(ctx, 0);
    sqlite3_result_double(ctx, s == NULL ? 0 : decimal_to_double(s->sum));
}

static void put_sum(sqlite3_context *ctx)
{
    const struct running_sum *s = sqlite3_aggregate_context(ctx, 0);
    int64_t whole = 0;
    if (s == NULL || s->count == 0) {
        sqlite3_result_null(ctx);
    } else if (s->reals == 0 && decimal_to_integer(s->sum, &whole)) {
        sqlite3_result_int64(ctx, whole);
    } else {
        put_total(ctx);
    }
}

static void put_average(sqlite3_context *ctx)
{
    const struct running_sum *s = sqlite3_aggregate_context(ctx, 0);
    if (s == NULL || s->count == 0) {
        sqlite3_result_null(ctx);
    } else {
        sqlite3_result_double(ctx, decimal_to_double(decimal_divide(s->sum, s->count)));
    }
}

/* The list doubles at each power of two, in memory that counts as the query's. */
static void gather(sqlite3_context *ctx, int len, sqlite3_value **args)
{
    if (!takes(ctx, args[0])) {
        return;
    }
    struct sql_numbers *n = sqlite3_aggregate_context(ctx, sizeof(*n));
    double *list = n == NULL ? NULL : n->list;
    if (n != NULL && (n->len & (n->len - 1)) == 0) {
        list = sqlite3_realloc64(list, (2 * n->len + 1) * sizeof(*list));
    }
    if (list == NULL) {
        sqlite3_result_error_nomem(ctx);
        return;
    }
    n->list = list;
    n->list[n->len++] = sqlite3_value_double(args[0]);
    check_unit(ctx, len, args, &n->unit);
}

static void put_median(sqlite3_context *ctx)
{
    const struct sql_numbers *n = sqlite3_aggregate_context(ctx, 0);
    if (n == NULL || n->len == 0) {
        sqlite3_result_null(ctx);
        return;
    }
    qsort(n->list, n->len, sizeof(*n->list), order_f64);
    const struct decimal sum = decimal_add(decimal_from_double(n->list[(n->len - 1) / 2]),
                                           decimal_from_double(n->list[n->len / 2]));
    sqlite3_result_double(ctx, decimal_to_double(decimal_divide(sum, 2)));
    sqlite3_free(n->list);
}

int sql_decimal_register(struct sqlite3 *db)
{
    static const struct {
        const char *name;
        void (*put)(sqlite3_context *);
    } functions[] = { { "sum", put_sum }, { "total", put_total }, { "avg", put_average } };
    const int flags = SQLITE_UTF8 | SQLITE_DETERMINISTIC | SQLITE_INNOCUOUS;
    int rc = SQLITE_OK;
    for (int args = 1; args <= 2 && rc == SQLITE_OK; args++) {
        rc = sqlite3_create_function(db, "median", args, flags, NULL, NULL, gather, put_median);
        for (size_t i = 0; i < sizeof(functions) / sizeof(*functions) && rc == SQLITE_OK; i++) {
            rc = sqlite3_create_window_function(db, functions[i].name, args, flags, NULL, step,
                                                functions[i].put, functions[i].put, inverse, NULL);
        }
    }
    return rc;
}
