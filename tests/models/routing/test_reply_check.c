#include "models/routing/reply_check.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void test_each_reply_gets_its_worst_fault(void **state)
{
    static const struct {
        const char *piece;
        const char *finish;
        unsigned times;
        enum reply_fault fault;
    } replies[] = {
        { "Yes.", "stop", 1, REPLY_SOUND },
        { "| day | opens |\n|---|---|\n| Monday | 9:00 |\n| Tuesday | 9:00 |\n| Friday | 9:00 |",
          "stop", 1, REPLY_SOUND },
        { "", "canceled", 1, REPLY_SOUND },
        { "The ferry leaves at", "length", 1, REPLY_CUT },
        { "The ferry leaves at", "content_filter", 1, REPLY_CUT },
        { "the ", "length", 20, REPLY_LOOPING },
        { "I am sorry, but I cannot help with that. ", "stop", 4, REPLY_LOOPING },
        { "好的，", "canceled", 2000, REPLY_LOOPING },
        { "", "stop", 1, REPLY_EMPTY },
        { " \n", "length", 100, REPLY_EMPTY },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(replies) / sizeof(*replies); i++) {
        struct reply_check check = { .len = 0 };
        for (unsigned k = 0; k < replies[i].times; k++) {
            reply_check_add(&check, slice_from_str(replies[i].piece));
        }
        assert_int_equal(reply_check_end(&check, replies[i].finish), replies[i].fault);
    }
}

static void test_a_long_text_loops_only_once_it_repeats(void **state)
{
    struct reply_check check = { .len = 0 };
    char digits[SLICE_DECIMAL_MAX];
    (void)state;
    for (uint64_t i = 0; i < 10000; i++) {
        reply_check_add(&check, slice_decimal(i, digits));
        reply_check_add(&check, SLICE_LIT(" sheep, "));
    }
    assert_int_equal(reply_check_end(&check, "stop"), REPLY_SOUND);
    for (unsigned i = 0; i < 300; i++) {
        reply_check_add(&check, SLICE_LIT("and so on "));
    }
    assert_int_equal(reply_check_end(&check, "stop"), REPLY_LOOPING);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_reply_gets_its_worst_fault),
        cmocka_unit_test(test_a_long_text_loops_only_once_it_repeats),
    };
    return cmocka_run_group_tests_name("reply_check", tests, NULL, NULL);
}
