/* A generated sentence must have the words that the reader found. */
#include "server/rag/answer/citation.h"
#include "tests/support/heap.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void check(const char *given, const char *right, bool contains)
{
    struct arena arena;
    bool m = false;
    arena_init(&arena, 1u << 20);
    assert_int_equal(citation_has_words(slice_from_str(given), slice_from_str(right), &arena, &m),
                     SHOAL_OK);
    arena_release(&arena);
    if (m != contains) {
        fail_msg("\"%s\" for \"%s\": contains %d", given, right, m);
    }
}

static void test_answers_are_compared_by_their_words(void **state)
{
    (void)state;
    check("Paris", "paris", true);
    check("The towers of Paris.", "a tower", false);
    check("It was built in Paris, in the Paris of Eiffel.", "Paris", true);
    check("Berlin", "Paris", false);
    check("", "Paris", false);
    check("Paris", "", false);
}

static void test_a_lack_of_memory_is_told(void **state)
{
    (void)state;
    struct arena arena;
    bool m = false;
    arena_init(&arena, 1u << 20);
    test_heap_fail_at(0);
    const enum shoal_err rc = citation_has_words(slice_from_str("Paris"), slice_from_str("Paris"),
                                                 &arena, &m);
    test_heap_fail_never();
    assert_int_equal(rc, SHOAL_ENOMEM);
    arena_release(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_answers_are_compared_by_their_words),
        cmocka_unit_test(test_a_lack_of_memory_is_told),
    };
    return cmocka_run_group_tests_name("answer match", tests, NULL, NULL);
}
