/* The bounds on memory of the table cache, and of SQL in a process that shares SQLite. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "rag/tables/sql_sandbox.h"
#include "rag/tables/table_cache.h"
#include "tests/support/clock_manual.h"

static bool is_kept(size_t bytes_max)
{
    const size_t live = mem_live();
    struct table_cache cache;
    const struct query_context ctx = { .clock = clock_real() };
    const struct table_scope scope = { .ctx = &ctx, .cache = &cache };
    const struct table_series empty = { .name = "empty" };
    struct loaded_table *first = NULL;
    struct loaded_table *second = NULL;
    table_cache_init(&cache, bytes_max, NULL);
    assert_int_equal(table_load(&scope, &empty, &first, NULL), SHOAL_OK);
    assert_int_equal(table_load(&scope, &empty, &second, NULL), SHOAL_OK);
    const bool is_same = first == second;
    table_cache_release(&cache);
    table_unref(first);
    table_unref(second);
    assert_int_equal(mem_live(), live);
    return is_same;
}

static void test_the_last_table_is_kept_even_if_it_does_not_fit(void **state)
{
    (void)state;
    assert_true(is_kept(1U << 20));
    assert_true(is_kept(100));
}

static void test_a_query_is_bounded_without_the_counting_allocator(void **state)
{
    (void)state;
    struct clock_manual stopped; /* The bound on time must not come first. */
    clock_manual_init(&stopped, 0);
    struct sql_sandbox s = { .clock = &stopped.clock, .deadline_ns = UINT64_MAX };
    assert_int_equal(sql_sandbox_open(&s), SQLITE_OK);
    const int code = sqlite3_exec(
        s.db,
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 2000) "
        "SELECT zeroblob(200000 + i) FROM n ORDER BY -i",
        NULL, NULL, NULL);
    assert_int_equal(sql_sandbox_error(&s, code, NULL), SHOAL_ETOOBIG);
    sql_sandbox_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_last_table_is_kept_even_if_it_does_not_fit),
        cmocka_unit_test(test_a_query_is_bounded_without_the_counting_allocator),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
