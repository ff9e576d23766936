/* Code: what a question calls by a number has to be that. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "text/code.h"

static bool is_in(const char *question, const char *text)
{
    return code_is_in(slice_from_str(question), slice_from_str(text));
}

static void test_a_version_is_another_than_the_next(void **state)
{
    (void)state;
    assert_true(is_in("When was 1.1.1 released?", "[1.1.1] - 2019-03-02"));
    assert_false(is_in("When was 1.1.1 released?", "[1.1.0] - 2019-02-15"));
    assert_true(is_in("What is X.25?", "X.25 is a protocol."));
    assert_false(is_in("Is X.25 older than RFC-2616?", "X.25 is a protocol."));
}

static void test_a_part_of_a_longer_code_is_another_one(void **state)
{
    (void)state;
    assert_false(is_in("What does B12 weigh?", "B120 weighs 4 kg, and AB12 too."));
    assert_true(is_in("What does B12 weigh?", "B120 weighs more than B12"));
    assert_false(is_in("What is new in 2.4?", "12.4, 2.41 and 1.2.4"));
    assert_true(is_in("What is new in 2.4?", "v2.4.1"));
}

static void test_words_and_numbers_are_no_codes(void **state)
{
    (void)state;
    assert_false(is_in("When was it released?", "When was it released?"));
    assert_false(is_in("What happened in 1901?", "It was built in 1901."));
    assert_false(is_in("", ""));
}

static void test_identifiers_are_told_from_headings_in_words(void **state)
{
    (void)state;
    static const char *const are[] = { "pool.close([callback, x])", "maxSize", "NO_PROXY",
                                       "-f, --force" };
    static const char *const are_not[] = { "", "Options", "Fees (2024)", "- a", "About maxSize" };
    for (size_t i = 0; i < sizeof(are) / sizeof(are[0]); i++) {
        assert_true(code_is_identifier(slice_from_str(are[i])));
    }
    for (size_t i = 0; i < sizeof(are_not) / sizeof(are_not[0]); i++) {
        assert_false(code_is_identifier(slice_from_str(are_not[i])));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_version_is_another_than_the_next),
        cmocka_unit_test(test_a_part_of_a_longer_code_is_another_one),
        cmocka_unit_test(test_words_and_numbers_are_no_codes),
        cmocka_unit_test(test_identifiers_are_told_from_headings_in_words),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
