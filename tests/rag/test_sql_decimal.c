/* Exact sums, through the functions that SQL has for them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "rag/tables/sql_decimal.h"

#include <sqlite3.h>
#include <stdbool.h>
#include <stdio.h>

/* Returns whether the test is true in each row of its result. The values are the column x. */
static bool holds(const char *values, const char *test)
{
    sqlite3 *db = NULL;
    sqlite3_stmt *s = NULL;
    char sql[400];
    (void)snprintf(sql, sizeof(sql),
                   "WITH t(x) AS (VALUES %s) SELECT min(y IS 1) FROM (SELECT %s AS y FROM t)",
                   values, test);
    assert_int_equal(sqlite3_open(":memory:", &db), SQLITE_OK);
    assert_int_equal(sql_decimal_register(db), SQLITE_OK);
    assert_int_equal(sqlite3_prepare_v2(db, sql, -1, &s, NULL), SQLITE_OK);
    const bool is_true = sqlite3_step(s) == SQLITE_ROW && sqlite3_column_int(s, 0) == 1;
    (void)sqlite3_finalize(s);
    assert_int_equal(sqlite3_close(db), SQLITE_OK);
    return is_true;
}

static void test_sums_are_decimal(void **state)
{
    (void)state;
    assert_true(holds("(10.10), (20.20), (NULL)", "sum(x) = 30.30 AND avg(x) = 15.15"));
    assert_true(holds("('12345678901234567.89'), ('-12345678901234567.88')", "sum(x) = 0.01"));
    assert_true(holds("(9007199254740993), (2)", "sum(x) = 9007199254740995"));
    assert_true(holds("(0.1), (0.2), (0.4)", "sum(x) OVER (ROWS 1 PRECEDING) IN (0.1, 0.3, 0.6)"));
}

static void test_what_does_not_fit_is_not_lost(void **state)
{
    (void)state;
    assert_true(holds("(1e-30), (1e-30)", "sum(x) = 2 * 1e-30"));
    assert_true(holds("('90000000000000000000'), ('90000000000000000000')", "sum(x) = 18e19"));
    assert_true(holds("(NULL)", "sum(x) IS NULL AND avg(x) IS NULL AND total(x) = 0"));
    assert_false(holds("(1), ('about 5')", "sum(x) NOT NULL"));
}

static void test_medians(void **state)
{
    (void)state;
    assert_true(holds("(9), (NULL), (1), (100), (-3), (4)", "median(x) = 4"));
    assert_true(holds("(0.2), (7), (0), (0.1)", "median(x) = 0.15"));
    assert_true(holds("(NULL)", "median(x) IS NULL"));
    assert_false(holds("(1), ('about 5')", "median(x) NOT NULL"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sums_are_decimal),
        cmocka_unit_test(test_what_does_not_fit_is_not_lost),
        cmocka_unit_test(test_medians),
    };
    return cmocka_run_group_tests_name("sql_decimal", tests, NULL, NULL);
}
