/* A title that only repeats the name of its file tells answers nothing. */
#include "rag/retrieve/passages.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static bool is_own(const char *title, const char *document)
{
    return passage_own_title(slice_from_str(title), slice_from_str(document)).len > 0;
}

static void test_only_the_name_of_a_file_is_no_title(void **state)
{
    (void)state;
    assert_false(is_own("plan.md", "plan.md"));
    assert_false(is_own("Makefile", "shop/Makefile"));
    assert_true(is_own("Plan", "notes/plan.md"));
    assert_true(is_own("St. Ives harbour", "St. Ives harbour"));
}

static void test_a_made_up_id_is_no_place(void **state)
{
    struct arena arena = arena_make(1U << 20);
    struct passage made_up = { .document = SLICE_LIT("3f2b8c1e-5d47-4a09-9c6e-0b1d2e3f4a5b"),
                               .title = SLICE_LIT("") };
    struct passage named = { .document = SLICE_LIT("refunds"), .title = SLICE_LIT("") };
    (void)state;
    assert_int_equal(passage_set_place(&made_up, &arena), SHOAL_OK);
    assert_int_equal(made_up.place.len, 0);
    assert_int_equal(passage_set_place(&named, &arena), SHOAL_OK);
    assert_true(slice_is(named.place, "refunds"));
    arena_release(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_name_of_a_file_is_no_title),
        cmocka_unit_test(test_a_made_up_id_is_no_place),
    };
    return cmocka_run_group_tests_name("own_title", tests, NULL, NULL);
}
