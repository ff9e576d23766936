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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_name_of_a_file_is_no_title),
    };
    return cmocka_run_group_tests_name("own_title", tests, NULL, NULL);
}
