/* Which texts say what a thing is. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "rag/retrieve/definition.h"

static bool defines(const char *term, const char *text)
{
    struct arena arena;
    struct words words;
    bool found = false;
    arena_init(&arena, 1u << 20);
    assert_int_equal(words_of(slice_from_str(term), &arena, &words), SHOAL_OK);
    assert_int_equal(definition_is_in(&words, slice_from_str(text), &arena, &found), SHOAL_OK);
    arena_release(&arena);
    return found;
}

static void test_a_definition_has_its_term_as_the_subject_or_as_a_name(void **state)
{
    (void)state;
    assert_true(defines("spool", "Lines wait. A spool is a file for them."));
    assert_true(defines("spool", "This file is called a spool."));
    assert_false(defines("spool", "The size of the spool is a setting."));
}

static void test_words_that_overlap_begin_no_sentence(void **state)
{
    (void)state;
    assert_false(defines("物馆", "博物馆 is a museum.\n"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_definition_has_its_term_as_the_subject_or_as_a_name),
        cmocka_unit_test(test_words_that_overlap_begin_no_sentence),
    };
    return cmocka_run_group_tests_name("definition", tests, NULL, NULL);
}
