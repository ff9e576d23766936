/* The rules by which `shoal eval` judges an answer. */
#include "text/answer_match.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* `other` is a second accepted text, or NULL. */
static bool is_right(enum match_rule rule, const char *one, const char *other, const char *answer)
{
    const struct slice accepted[] = { slice_from_str(one), slice_from_str(other) };
    const struct answer_key key = { rule, accepted, other == NULL ? 1 : 2,
                                    SLICE_LIT("How do I renew a fishing permit?") };
    bool right = false;
    assert_int_equal(answer_key_check(&key, NULL), SHOAL_OK);
    assert_int_equal(answer_match(&key, slice_from_str(answer), &right), SHOAL_OK);
    return right;
}

static void test_texts_match_as_whole_words_in_any_spelling(void **state)
{
    (void)state;
    assert_true(is_right(MATCH_ANY, "l'École normale", NULL, "A l’ECOLE-normale."));
    assert_true(is_right(MATCH_ANY, "the Frick", NULL, "It is a Frick painting"));
    assert_true(is_right(MATCH_ANY, "The", NULL, "the"));
    assert_true(is_right(MATCH_ANY, "$251,379", NULL, "251379 units"));
    assert_true(is_right(MATCH_ANY, "30厘米", NULL, "肩高只有３０厘米。"));
    assert_true(is_right(MATCH_ANY, "six", "6", "At 6.\xff"));
    assert_false(is_right(MATCH_ANY, "six", "6", "At sixteen or 6.5 or 16."));
    assert_false(is_right(MATCH_ANY, "2", NULL, "There are three [2]."));
    assert_false(is_right(MATCH_ANY, "six", NULL, ""));
    assert_true(is_right(MATCH_ALL, "65.8", "62.8", "$62.8 and $65.8"));
    assert_false(is_right(MATCH_ALL, "65.8", "62.8", "$65.8"));
}

static void test_a_list_needs_half_of_its_items(void **state)
{
    (void)state;
    const struct slice items[] = { SLICE_LIT("oak"), SLICE_LIT("elm"), SLICE_LIT("ash") };
    const struct answer_key key = { .rule = MATCH_MOST, .accepted = items, .accepted_len = 3 };
    bool right = false;
    assert_int_equal(answer_match(&key, SLICE_LIT("Oak, fir and ash."), &right), SHOAL_OK);
    assert_true(right);
    assert_int_equal(answer_match(&key, SLICE_LIT("Oak and fir."), &right), SHOAL_OK);
    assert_false(right);
}

static void test_a_quote_does_not_mend_a_wrong_number(void **state)
{
    (void)state;
    assert_false(is_right(MATCH_ANY, "592", NULL, "519. The documents say: \"519, then 592\""));
    assert_true(is_right(MATCH_ANY, "592", NULL, "592. The documents say: \"519, then 592\""));
    assert_true(is_right(MATCH_ANY, "592", NULL, "The documents say: \"519, then 592\""));
}

static void test_numbers_may_be_rounded_or_in_per_cent(void **state)
{
    (void)state;
    assert_true(is_right(MATCH_NUMBER, "36.01", NULL, "It rose by 36.0127."));
    assert_true(is_right(MATCH_NUMBER, "-2849050", NULL, "It fell by 2,849,050"));
    assert_true(is_right(MATCH_NUMBER, "0.31", NULL, "31.2 %"));
    assert_false(is_right(MATCH_NUMBER, "36.01", NULL, "36.02 or 136.01 or 3601"));
    assert_false(is_right(MATCH_NUMBER, "0.001", NULL, "0.004"));
}

static void test_yes_or_no_must_come_first_and_alone(void **state)
{
    (void)state;
    assert_true(is_right(MATCH_YES_NO, "no", NULL, "**No**, it is not."));
    assert_true(is_right(MATCH_YES_NO, "Yes", NULL, "- yes [1]"));
    assert_false(is_right(MATCH_YES_NO, "no", NULL, "No one knows."));
    assert_false(is_right(MATCH_YES_NO, "no", NULL, "Yes. No."));
}

static void test_long_answers_match_by_their_share_of_words(void **state)
{
    (void)state;
    const char *marked = "The act imposed a tax on imports of molasses.";
    assert_true(is_right(MATCH_EVIDENCE, marked, NULL, "It imposes taxes on imported molasses."));
    assert_false(is_right(MATCH_EVIDENCE, marked, NULL, "The act, the act, was about molasses."));
    const char *model = "To renew a fishing permit, send the form, a photo and the fee by mail.";
    assert_true(is_right(MATCH_REFERENCE, model, NULL, "Mail the form with your photo."));
    assert_false(is_right(MATCH_REFERENCE, model, NULL, "Renew a fishing permit by mail."));
}

static void test_a_key_that_nothing_can_match_is_refused(void **state)
{
    (void)state;
    const struct answer_key keys[] = {
        { .rule = MATCH_ANY, .accepted = &SLICE_LIT("%"), .accepted_len = 1 },
        { .rule = MATCH_NUMBER, .accepted = &SLICE_LIT("many"), .accepted_len = 1 },
        { .rule = MATCH_YES_NO, .accepted = &SLICE_LIT("maybe"), .accepted_len = 1 },
    };
    for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++) {
        assert_int_equal(answer_key_check(&keys[i], NULL), SHOAL_EINVAL);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_texts_match_as_whole_words_in_any_spelling),
        cmocka_unit_test(test_a_list_needs_half_of_its_items),
        cmocka_unit_test(test_a_quote_does_not_mend_a_wrong_number),
        cmocka_unit_test(test_numbers_may_be_rounded_or_in_per_cent),
        cmocka_unit_test(test_yes_or_no_must_come_first_and_alone),
        cmocka_unit_test(test_long_answers_match_by_their_share_of_words),
        cmocka_unit_test(test_a_key_that_nothing_can_match_is_refused),
    };
    return cmocka_run_group_tests_name("answer_match", tests, NULL, NULL);
}
