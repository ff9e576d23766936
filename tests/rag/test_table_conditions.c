/* An answer from a table is verified only if its query has each condition of the question, and
 * those of the questions that it continues. */
#include "rag/question/conversation.h"
#include "tests/rag/table_cases.h"

#define TURNS_MAX 3

static void check_verdict(const char *text, const char *question, bool is_verified)
{
    const struct table_answer a = answer_of(text, question);
    if ((a.confidence >= calibration.fitted.verified_min) != is_verified) {
        fail_msg("%s: %.2f, %s", question, (double)a.confidence, a.guess == NULL ? "" : a.guess);
    }
}

static void test_a_verb_for_money_may_mean_a_status(void **state)
{
    (void)state;
    check_draft(orders, "How much does Birch Cafe owe?",
                "Sum of Amount where Customer is Birch Cafe: 120 + 30 + 65 = 215\n"
                "(Not verified: the query leaves out \"owe\".)");
    check_verdict(orders, "Which customer owes the most?", false);
    check_verdict(orders, "How much does Mill Bakery owe?", false);
    check_verdict(orders, "What is the total amount for Birch Cafe?", true);
    check_verdict(orders, "How much money is open?", true);
    check_verdict(orders, "How much money came from Birch Cafe?", false);
}

static void test_a_superlative_without_its_measure_may_mean_a_time(void **state)
{
    (void)state;
    static const char rows[] = "Name: Ann | Team: Sales | Start: 2019-02-01 | Salary: 33000\n"
                               "Name: Bo | Team: Sales | Start: 2022-09-08 | Salary: 92000\n"
                               "Name: Cy | Team: Legal | Start: 2016-05-04 | Salary: 41000";
    check_verdict(rows, "Who has been in Sales the longest?", false);
    check_verdict(rows, "Who has the highest salary in Sales?", true);
}

static void test_a_verb_for_money_may_mean_a_sign_or_a_filled_cell(void **state)
{
    (void)state;
    static const char question[] = "How much did Ann spend?";
    check_verdict("Name: Ann | Amount: 5\nName: Ann | Amount: 9\nName: Bo | Amount: 4", question,
                  true);
    check_verdict("Name: Ann | Amount: -5\nName: Ann | Amount: 9\nName: Bo | Amount: 4", question,
                  false);
    check_verdict("Name: Ann | Amount: 5 | Settled: 2025-01-09\nName: Ann | Amount: 9\n"
                  "Name: Bo | Amount: 4 | Settled: 2025-02-11",
                  "How much does Ann owe?", false);
}

static void test_a_small_word_may_be_a_value(void **state)
{
    (void)state;
    static const char rows[] = "Order: 1001 | Country: US | Amount: 120\n"
                               "Order: 1002 | Country: IT | Amount: 340\n"
                               "Order: 1003 | Country: US | Amount: 30";
    static const struct table_case cases[] = {
        { "What is the total amount of orders from the us?",
          "Sum of Amount where Country is US: 120 + 30 = 150" },
    };
    CHECK(rows, cases);
    check_verdict(rows, "What is the total amount of orders from it?", false);
}

static void test_a_currency_must_be_that_of_the_table(void **state)
{
    (void)state;
    static const char *const in_euros[] = {
        "Shop: Quay | Amount: €5\nShop: Mill | Amount: €9",
        "Shop: Quay | Amount (EUR): 5\nShop: Mill | Amount (EUR): 9",
    };
    for (size_t i = 0; i < sizeof(in_euros) / sizeof(*in_euros); i++) {
        check_verdict(in_euros[i], "What is the total amount in euros?", true);
        check_verdict(in_euros[i], "What is the total amount in dollars?", false);
    }
    check_verdict("Shop: Quay | Amount: 5\nShop: Mill | Amount: 9",
                  "What is the total amount in euros?", false);
}

static void test_the_first_may_be_that_of_the_list(void **state)
{
    (void)state;
    static const char mixed[] = "Runner: Ann | Date: 2025-05-03\nRunner: Bo | Date: 2025-01-09\n"
                                "Runner: Cy | Date: 2025-03-14";
    check_verdict(mixed, "Who is the first runner listed?", false);
    check_verdict(mixed, "Who is the last runner?", false);
    check_verdict(mixed, "Who is the earliest runner?", true);
    check_verdict("Runner: Bo | Date: 2025-01-09\nRunner: Cy | Date: 2025-03-14",
                  "Who is the first runner listed?", true);
}

static void test_a_cell_may_list_several_values(void **state)
{
    (void)state;
    static const char question[] = "How many different nominees are there?";
    check_verdict("Prize: Gold | Nominee: Ann\nPrize: Tin | Nominee: Bo\n"
                  "Prize: Lead | Nominee: Ann",
                  question, true);
    check_verdict("Prize: Gold | Nominee: Ann\nPrize: Tin | Nominee: Bo, Cy\n"
                  "Prize: Lead | Nominee: Ann",
                  question, false);
}

static void test_the_top_may_be_the_first_place(void **state)
{
    (void)state;
    static const char rows[] =
        "Song: Rain | Chart: 14 | Sales: 900\nSong: Sun | Chart: 2 | Sales: 70\n"
        "Song: Fog | Chart: 37 | Sales: 55";
    check_verdict(rows, "Which song has the top chart?", false);
    check_verdict(rows, "Which song has the top sales?", true);
}

static void test_a_number_counts_as_a_whole(void **state)
{
    (void)state;
    static const char rows[] = "Shop: Quay | Opened: 1990 | Rating: 0.5\n"
                               "Shop: Mill | Opened: 1994 | Rating: 2.5";
    check_verdict(rows, "How many shops have a rating under 0.9?", true);
    check_verdict(rows, "How many shops have a rating under .9?", false);
    check_verdict(rows, "Which shop opened in 1990?", true);
    check_verdict(rows, "Which shop opened in the 1990s?", false);
}

static void test_a_column_may_be_called_a_column(void **state)
{
    (void)state;
    static const char sum[] = "Sum of Amount: 120 + 45 + 30 + 260 + 65 = 520";
    static const struct table_case cases[] = {
        { "What is the sum of the Amount column?", sum },
        { "What is the sum of the column Amount?", sum },
    };
    static const struct table_case in_german[] = {
        { "Was ist die Summe der Spalte Betrag?", "Summe von Betrag: 5 + 9 = 14" },
    };
    CHECK(orders, cases);
    CHECK("Kunde: Adler | Betrag: 5\nKunde: Linde | Betrag: 9", in_german);
    check_verdict(orders, "Which column has the highest amount?", false);
}

static void test_a_noun_for_the_rows_may_pick_some(void **state)
{
    (void)state;
    static const char rows[] = "Employee: Ann | Team: Sales | Age: 61\n"
                               "Employee: Bo | Team: Sales | Age: 25\n"
                               "Employee: Cy | Team: Legal | Age: 40";
    check_verdict(rows, "Which employees are in Sales?", true);
    check_verdict(rows, "Which veterans are in Sales?", false);
    check_verdict(rows, "Which employee has the highest age?", true);
    check_verdict(rows, "Which trainee has the highest age?", false);
}

static void test_any_named_column_may_be_what_is_counted(void **state)
{
    (void)state;
    static const char rows[] = "Film: Rain | Language: Tamil | Prize: Gold\n"
                               "Film: Sun | Language: Hindi\n"
                               "Film: Fog | Language: Tamil | Prize: Tin";
    check_verdict(rows, "How many total films are there?", true);
    check_verdict(rows, "How many total languages are there?", false);
    check_verdict(rows, "How many films have a prize?", false);
}

static void test_the_most_may_be_a_sum_or_an_average(void **state)
{
    (void)state;
    static const char rows[] = "Team: Red | Laps: 50\nTeam: Red | Laps: 40\nTeam: Blue | Laps: 70\n"
                               "Team: Green | Laps: 9";
    check_verdict(rows, "Which team has the most laps?", false);
    check_verdict(rows, "Which team has the most laps in total?", true);
    check_verdict(rows, "Which team has the fewest laps?", true);
}

static void test_a_label_may_have_a_condition_that_the_question_lacks(void **state)
{
    (void)state;
    static const char rows[] = "Train: Swift | Max speed: 160 | Delay %: 4 | Fare: under review\n"
                               "Train: Owl | Max speed: 90 | Delay %: 7 | Fare: fixed";
    check_verdict(rows, "What is the max speed of Owl?", true);
    check_verdict(rows, "What is the speed of Owl?", false);
    check_verdict(rows, "What is the delay of Owl?", true);
    check_verdict(rows, "Which train is under review?", true);
    check_verdict(rows, "Which train has a review?", false);
}

static void test_a_year_in_its_name_does_not_choose_a_column(void **state)
{
    (void)state;
    static const char rows[] = "Club: Elm | Town: Oslo | Points in 2024: 31 | Seats: 900\n"
                               "Club: Fir | Town: Oslo | Points in 2024: 12 | Seats: 400\n"
                               "Club: Oak | Town: Bern | Points in 2024: 20 | Seats: 750";
    check_verdict(rows, "What are the total points in Oslo?", true);
    check_verdict(rows, "What is the total amount in Oslo?", false);
}

static enum shoal_err find_nothing_alike(void *arg, const struct slice *texts, size_t len,
                                         float *cosines)
{
    (void)arg;
    (void)texts;
    memset(cosines, 0, len * sizeof(*cosines));
    return SHOAL_OK;
}

/* Answers the last of the turns from the orders. */
static struct table_answer answer_turns(const char *const turns[TURNS_MAX])
{
    const struct likeness likeness = { find_nothing_alike, NULL };
    const struct table_context context = { .prose = SLICE_LIT("") };
    struct chat_message history[TURNS_MAX];
    struct arena arena;
    struct table table;
    struct follow_up whole;
    struct question_terms terms;
    struct table_answer a;
    size_t len = 0;
    for (; len < TURNS_MAX && turns[len] != NULL; len++) {
        history[len] = (struct chat_message){ .role = SLICE_LIT("user"),
                                              .content = slice_from_str(turns[len]) };
    }
    read_table(SLICE_LIT(orders), &arena, &table);
    assert_int_equal(
        conversation_resolve(history, len - 1, history[len - 1].content, &likeness, &arena, &whole),
        SHOAL_OK);
    assert_true(terms_read(whole.question, &terms));
    terms.earlier = whole.earlier;
    assert_int_equal(table_answer_find(&table, &terms, &context, &a, NULL), SHOAL_OK);
    arena_release(&arena);
    return a;
}

static void test_a_follow_up_keeps_the_conditions(void **state)
{
    (void)state;
    static const char birch[] = "What is the total amount for Birch Cafe?";
    static const struct {
        const char *turns[TURNS_MAX];
        double value;
        bool is_verified;
    } cases[] = {
        { { birch, "How much of that is paid?" }, 150, true },
        { { birch, "And how much is still open?" }, 65, true },
        { { birch, "How much of that is paid?", "And how much is still open?" }, 65, true },
        { { birch, "What is the total amount for Harbour Inn?" }, 45, true },
        /* This may be about all customers, or not. */
        { { birch, "What is the total amount of open orders?" }, 110, false },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        const struct table_answer a = answer_turns(cases[i].turns);
        if (a.result.first.value != cases[i].value ||
            (a.confidence >= calibration.fitted.verified_min) != cases[i].is_verified) {
            fail_msg("case %zu: %g, %s", i, a.result.first.value, a.guess == NULL ? "" : a.guess);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_verb_for_money_may_mean_a_status),
        cmocka_unit_test(test_a_superlative_without_its_measure_may_mean_a_time),
        cmocka_unit_test(test_a_verb_for_money_may_mean_a_sign_or_a_filled_cell),
        cmocka_unit_test(test_a_small_word_may_be_a_value),
        cmocka_unit_test(test_a_currency_must_be_that_of_the_table),
        cmocka_unit_test(test_the_first_may_be_that_of_the_list),
        cmocka_unit_test(test_a_cell_may_list_several_values),
        cmocka_unit_test(test_the_top_may_be_the_first_place),
        cmocka_unit_test(test_a_number_counts_as_a_whole),
        cmocka_unit_test(test_a_column_may_be_called_a_column),
        cmocka_unit_test(test_a_noun_for_the_rows_may_pick_some),
        cmocka_unit_test(test_any_named_column_may_be_what_is_counted),
        cmocka_unit_test(test_the_most_may_be_a_sum_or_an_average),
        cmocka_unit_test(test_a_label_may_have_a_condition_that_the_question_lacks),
        cmocka_unit_test(test_a_year_in_its_name_does_not_choose_a_column),
        cmocka_unit_test(test_a_follow_up_keeps_the_conditions),
    };
    return cmocka_run_group_tests_name("table_conditions", tests, NULL, NULL);
}
