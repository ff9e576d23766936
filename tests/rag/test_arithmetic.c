/* Recalculating the numbers of a reply, and choosing its premise. */
#include "base/scan.h"
#include "rag/answer/premise.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

static const char report[] = "Revenue was $2,400 million in 2023 and $3,000 million in 2024. "
                             "Operating income was $450 million in 2024. Debt was $1.2 billion. "
                             "The tax rate was 21.5%, after 24.0%.";
static const char table[] = "Amounts are in thousands.\n"
                            "Assets | 2024: 3,142,308 | 2023: 2,871,004\n"
                            "Fuel | 2024: 517 | 2023: 433 | 2022: 391\n"
                            "Result | 2024: (81) | 2023: 203";

static struct arena arena;
static struct premise premise;

static int setup(void **state)
{
    (void)state;
    arena_init(&arena, 1u << 28);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    arena_release(&arena);
    return 0;
}

/* Each line cites the text. Returns the worst origin in the last, or that it has calculated. */
static enum amount_origin check(const char *text, const char *reply)
{
    const struct passage passages[] = { { .text = slice_from_str(text) },
                                        { .text = SLICE_LIT("The rent was 777.") } };
    struct premise_index index = { .len = 0 };
    struct arithmetic known = { .stated_len = 0 };
    arena_reset(&arena);
    assert_int_equal(premise_index_extend(&index, passages, 2, &arena), SHOAL_OK);
    for (struct text_lines l = lines_of(slice_from_str(reply)); lines_next(&l);) {
        assert_int_equal(premise_choose(&index, l.line, SLICE_LIT("?"), 1, &arena, &premise),
                         SHOAL_OK);
        assert_int_equal(arithmetic_check(&known, l.line, premise.said, premise.near, &arena),
                         SHOAL_OK);
    }
    enum amount_origin worst = ORIGIN_PREMISE;
    bool is_calculated = false;
    for (size_t i = 0; i < premise.said.len; i++) {
        const enum amount_origin origin = premise.said.list[i].origin;
        worst = origin < worst ? origin : worst;
        is_calculated |= origin == ORIGIN_CALCULATED;
    }
    return is_calculated && worst == ORIGIN_PREMISE ? ORIGIN_CALCULATED : worst;
}

static void test_numbers_are_recalculated(void **state)
{
    (void)state;
    static const struct {
        const char *text, *reply;
        enum amount_origin origin;
    } rows[] = {
        { report, "Revenue was $3000.00 million.", ORIGIN_PREMISE },
        { report, "Revenue was $2.4 billion.", ORIGIN_CALCULATED },
        { report, "Revenue was $2,400 billion.", ORIGIN_NONE },
        { table, "Assets were $3.14 billion.", ORIGIN_CALCULATED },
        { table, "Assets were $3.15 billion.", ORIGIN_NONE },
        { table, "Assets were $3.14 million.", ORIGIN_NONE },
        { table, "Fuel was $517 million.", ORIGIN_NONE },
        { report, "The margin was 15%, with $450 million of $3,000 million.", ORIGIN_CALCULATED },
        { report, "The margin was 16%, with $450 million of $3,000 million.", ORIGIN_NONE },
        { report, "Revenue grew by 25%, from 2,400 to 3,000.", ORIGIN_CALCULATED },
        { report, "Revenue grew by $600 million.", ORIGIN_CALCULATED },
        { report, "The rate fell by 2.5 points, from 24.0% to 21.5%.", ORIGIN_CALCULATED },
        { table, "Fuel was 1,341 in all.", ORIGIN_CALCULATED },
        { table, "Fuel was 447 on average.", ORIGIN_CALCULATED },
        { table, "The result fell by 122.", ORIGIN_NONE },
        { table, "It is -81 - 203 = -284 thousand.", ORIGIN_CALCULATED },
        { table, "It is (517 + 433 + 391) / 3 = 447.", ORIGIN_CALCULATED },
        { table, "It is (517 / 391)^(1/2) - 1 = 15.0%.", ORIGIN_CALCULATED },
        { table, "It is 365 x 433 / 517 = 305.7 days.", ORIGIN_CALCULATED },
        { table, "It is 3,142,308 / 1,000 = 3,142 million.", ORIGIN_CALCULATED },
        { table, "It is 3,142,308 / 1,000 = 3,142 billion.", ORIGIN_MISCALCULATED },
        { report, "It is (450 ÷ 3,000) × 100 ≈ 15%.", ORIGIN_CALCULATED },
        { report, "It is 100 * 450 / 3,000 = 15%.", ORIGIN_CALCULATED },
        { report, "It is 450 / 3,000 = 0.15 = 15%.", ORIGIN_CALCULATED },
        { report, "It is 450 / 3,000 = 0.15%.", ORIGIN_MISCALCULATED },
        { report, "It is 450 / 3,000 = 21.5%.", ORIGIN_MISCALCULATED },
        { report, "It is 450 / 3,000 = 1.", ORIGIN_DOUBTFUL },
        { report, "Its rank is (1).", ORIGIN_NONE },
        { report, "It is 2,400 - 3,000 = 600.", ORIGIN_DOUBTFUL },
        { report, "It is 450 * 21.5% = $96.75 million.", ORIGIN_CALCULATED },
        { report, "It is $1.2 billion - $450 million = $750 million.", ORIGIN_CALCULATED },
        { report, "It is 3,000 (2024) - 2,400 (2023) = 600.", ORIGIN_CALCULATED },
        { report, "It is (3,000 - 2,400) / 2,400 = 600 / 2,400 = 25%.", ORIGIN_CALCULATED },
        { report, "x = (3,000 + 2,400) / 2\ny = 450 / 2,700\nSo it is 16.7%.", ORIGIN_CALCULATED },
        { report, "It is 480 / 3,000 = 16%.", ORIGIN_NONE },
        { report, "It is 450 + 12 = 462.", ORIGIN_NONE },
        { report, "With the rent it is 450 + 777 = 1,227.", ORIGIN_NONE },
        { report, "It is ((450 / (3,000 - 3,000) = 5 -", ORIGIN_NONE },
        { "It has 0 faults and 450 parts.", "It is 1.05^0 * 450 = 450.", ORIGIN_NONE },
        { "It was built in 1998 and sold in 2011.", "It served 2011 - 1998 = 13 years.",
          ORIGIN_CALCULATED },
        { "Die Miete ist 1.200 Euro, und der Strom kostet 80,50 Euro.",
          "Das sind für die Wohnung 1.200 + 80,50 = 1.280,50 Euro.", ORIGIN_CALCULATED },
    };
    size_t wrong = 0;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        const enum amount_origin origin = check(rows[i].text, rows[i].reply);
        if (origin != rows[i].origin) {
            print_error("%s: %d\n", rows[i].reply, origin);
            wrong++;
        }
    }
    assert_int_equal(wrong, 0);
}

static void test_chance_among_many_numbers_explains_nothing(void **state)
{
    (void)state;
    static const char row[] = "Sales | 517 | 433 | 391 | 288 | 641 | 702 | 159 | 864 | 975 | 236";
    for (int percent = 2; percent < 100; percent++) {
        char reply[64];
        (void)snprintf(reply, sizeof(reply), "Sales grew by %d%%.", percent);
        assert_int_equal(check(row, reply), ORIGIN_NONE);
    }
}

static void test_a_number_of_another_row_is_noticed(void **state)
{
    (void)state;
    assert_int_equal(check(table, "The result was 203."), ORIGIN_PREMISE);
    assert_false(premise.has_wrong_row);
    assert_int_equal(check(table, "Assets were 203."), ORIGIN_PREMISE);
    assert_true(premise.has_wrong_row);
    assert_int_equal(check(table, "Fuel rose by 517 - 433 = 84."), ORIGIN_CALCULATED);
    assert_false(premise.has_unnamed_row);
    assert_int_equal(check(table, "Fuel rose by 517 - 203 = 314."), ORIGIN_CALCULATED);
    assert_true(premise.has_unnamed_row);
    assert_int_equal(check("Change: 17 - 8 = 9", "The change was 8."), ORIGIN_PREMISE);
    assert_true(premise.has_wrong_row);
    assert_int_equal(check(table, "The result was 203%."), ORIGIN_ELSEWHERE);
}

static void test_the_premise_is_short_wherever_it_lies(void **state)
{
    (void)state;
    struct buf text;
    buf_init(&text, 1u << 20);
    for (int i = 0; i < 2000; i++) {
        (void)buf_printf(&text, "Boat: %d | Weight: %d\n", i, 5000 + i);
    }
    assert_int_equal(check(buf_cstr(&text), "Boat 1777 has a weight of 6,777."), ORIGIN_PREMISE);
    assert_true(slice_is(premise.text, "Boat: 1777 | Weight: 6777. "));
    buf_release(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_numbers_are_recalculated),
        cmocka_unit_test(test_chance_among_many_numbers_explains_nothing),
        cmocka_unit_test(test_a_number_of_another_row_is_noticed),
        cmocka_unit_test(test_the_premise_is_short_wherever_it_lies),
    };
    return cmocka_run_group_tests_name("arithmetic", tests, setup, teardown);
}
