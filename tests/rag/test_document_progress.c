/* Whether files are on their way into a collection. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "rag/ingest/document_progress.h"

#include <stdio.h>

#define SECOND UINT64_C(1000000000)
#define NOW (1000 * SECOND)

static struct document_progress progress;

static int setup(void **state)
{
    (void)state;
    document_progress_init(&progress);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    document_progress_release(&progress);
    return 0;
}

/* "done/total", or "" when nothing is known. */
static const char *told(const char *collection, uint64_t now_ns)
{
    static char text[48];
    uint64_t done;
    uint64_t total;
    const bool known = document_progress_get(&progress, slice_from_str(collection), now_ns, &done,
                                             &total);
    (void)snprintf(text, sizeof(text), known ? "%llu/%llu" : "", (unsigned long long)done,
                   (unsigned long long)total);
    return text;
}

static void store(const char *collection, uint64_t done, uint64_t total, uint64_t now_ns)
{
    document_progress_begin(&progress, slice_from_str(collection), total, now_ns);
    document_progress_end(&progress, slice_from_str(collection), &done, now_ns);
}

static void test_it_is_known_until_all_is_done(void **state)
{
    (void)state;
    assert_string_equal(told("a", NOW), "");
    document_progress_begin(&progress, SLICE_LIT("a"), 4, NOW);
    assert_string_equal(told("a", NOW), "0/4");
    assert_string_equal(told("b", NOW), "");
    document_progress_end(&progress, SLICE_LIT("a"), &(uint64_t){ 3 }, NOW);
    assert_string_equal(told("a", NOW), "3/4");
    document_progress_begin(&progress, SLICE_LIT("a"), 4, NOW);
    document_progress_end(&progress, SLICE_LIT("a"), NULL, NOW); /* it failed */
    assert_string_equal(told("a", NOW), "3/4");
    store("a", 4, 4, NOW);
    assert_string_equal(told("a", NOW), "");
}

static void test_it_is_forgotten_after_a_minute_of_silence(void **state)
{
    (void)state;
    store("a", 1, 4, NOW);
    assert_string_equal(told("a", NOW + 59 * SECOND), "1/4");
    assert_string_equal(told("a", NOW + 60 * SECOND), "");
    document_progress_begin(&progress, SLICE_LIT("a"), 4,
                            NOW); /* one that takes long is no silence */
    assert_string_equal(told("a", NOW + 600 * SECOND), "1/4");
    document_progress_end(&progress, SLICE_LIT("a"), &(uint64_t){ 2 }, NOW + 600 * SECOND);
    assert_string_equal(told("a", NOW + 601 * SECOND), "2/4");
}

static void test_of_too_many_collections_the_latest_are_known(void **state)
{
    (void)state;
    char name[16];
    for (unsigned i = 0; i <= DOCUMENT_PROGRESS_MAX; i++) {
        (void)snprintf(name, sizeof(name), "c%u", i);
        store(name, 1, 2, NOW + i);
    }
    assert_string_equal(told("c0", NOW + SECOND), "");
    assert_string_equal(told("c1", NOW + SECOND), "1/2");
    assert_string_equal(told(name, NOW + SECOND), "1/2");
}

#define WITH(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH(test_it_is_known_until_all_is_done),
        WITH(test_it_is_forgotten_after_a_minute_of_silence),
        WITH(test_of_too_many_collections_the_latest_are_known),
    };
    return cmocka_run_group_tests_name("document_progress", tests, NULL, NULL);
}
