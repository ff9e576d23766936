#include "server/rag/tables/sql_decimal.h"

#include "text/decimal.h"

#include <sqlite3.h>

struct running_sum {
    struct decimal sum;
    int64_t count, reals;
};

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
    if (type == SQLITE_NULL) {
        return;
    }
    if (type != SQLITE_INTEGER && type != SQLITE_FLOAT) {
        sqlite3_result_error(ctx, "a sum or an average has met a text that is no number", -1);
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
    (void)len;
    accumulate(ctx, args[0], 1);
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

int sql_decimal_register(struct sqlite3 *db)
{
    static const struct {
        const char *name;
        void (*put)(sqlite3_context *);
    } functions[] = { { "sum", put_sum }, { "total", put_total }, { "avg", put_average } };
    int rc = SQLITE_OK;
    for (size_t i = 0; i < sizeof(functions) / sizeof(*functions) && rc == SQLITE_OK; i++) {
        rc = sqlite3_create_window_function(
            db, functions[i].name, 1, SQLITE_UTF8 | SQLITE_DETERMINISTIC | SQLITE_INNOCUOUS, NULL,
            step, functions[i].put, functions[i].put, inverse, NULL);
    }
    return rc;
}
