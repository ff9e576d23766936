/* An answer from a table is verified if nothing in it was guessed, and only then. */
#include "tests/rag/table_cases.h"

static void check_guess(const char *text, const char *question, const char *guess)
{
    const struct table_answer a = answer_of(text, question);
    assert_string_equal(a.guess == NULL ? question : a.guess, guess);
    assert_true(a.confidence < calibration.fitted.verified_min);
}

static void test_money_is_decimal(void **state)
{
    (void)state;
    static const char rows[] = "Customer: Alder | Amount: 10.10\n"
                               "Customer: Birch | Amount: 30.30\n"
                               "Customer: Alder | Amount: 20.20\n"
                               "Customer: Cedar | Amount: 1.00\n"
                               "Customer: Cedar | Amount: 1.01";
    static const struct table_case cases[] = {
        { "Which customer has the highest total amount?",
          "Highest sum of Amount by Customer:\n- Alder: 30.30\n- Birch: 30.30" },
        { "Average amount for Cedar",
          "Average of Amount where Customer is Cedar: (1.00 + 1.01) / 2 = 1.01" },
    };
    CHECK(rows, cases);
}

static void test_long_numbers_are_read_and_rounding_is_told(void **state)
{
    (void)state;
    static const char rows[] =
        "Shop: Quay | Revenue: 413.24000000000007 | Debt: 1234567890123456.5\n"
        "Shop: Mill | Revenue: 19.799999999999997 | Debt: 1.25";
    static const struct table_case cases[] = {
        { "Total revenue", "Sum of Revenue: 413.24 + 19.8 = 433.04" },
    };
    CHECK(rows, cases);
    check_guess(rows, "Total debt", "numbers of this size are rounded");
}

static void test_a_number_of_years_is_not_passed_over(void **state)
{
    (void)state;
    static const char rows[] = "Leases | Total: $19 | 2020: $4 | 2021: $7 | 2022: $8\n"
                               "Loans | Total: 65 | 2020: 27 | 2021: 30 | 2022: 8";
    check_guess(rows, "What is the value of leases in 3 years?",
                "the query leaves out a word of the question");
}

static void test_an_empty_cell_meets_a_negation(void **state)
{
    (void)state;
    static const char rows[] = "Invoice: 1 | Client: Elm | Paid on: 2026-03-02 | Fee: 9\n"
                               "Invoice: 2 | Client: Fir\n"
                               "Invoice: 3 | Client: Oak | Paid on: 2026-04-02 | Fee: 2";
    static const struct table_case cases[] = {
        { "How many invoices were not paid in March?",
          "Number of rows where Paid on is not in month 3: 2 (2, 3)" },
        { "How many invoices were not paid in March 2026?",
          "Number of rows where Paid on is not 2026-03: 2 (2, 3)" },
        { "How many invoices were paid in Q1?",
          "Number of rows where Paid on is in month 1 or 2 or 3: 1 (1)" },
        { "How many invoices have a fee not over 5?",
          "Number of rows where Fee is not > 5: 2 (2, 3)" },
    };
    CHECK(rows, cases);
}

static void test_an_unread_cell_matters_only_where_it_is_needed(void **state)
{
    (void)state;
    static const char rows[] = "Shop: Quay | Town: Oslo | Sales: 15\n"
                               "Shop: Mill | Town: Oslo | Sales: 7\n"
                               "Shop: Dock | Town: Bern | Sales: 20 or 30";
    static const struct table_case cases[] = {
        { "Total sales in Oslo", "Sum of Sales where Town is Oslo: 15 + 7 = 22" },
    };
    CHECK(rows, cases);
    check_draft(rows, "How many shops have sales over 10?",
                "Number of rows where Sales is > 10: 1 (Quay)\n(Not verified: the cell \"20 or "
                "30\" could not be read.)");
    check_guess(rows, "Which shop has the highest sales?", "a cell could not be read");
}

static void test_a_date_must_be_sure_and_as_fine_as_the_period(void **state)
{
    (void)state;
    static const char rows[] = "Item: Saw | Bought: 03/04/2025 | Made: 2021 | Price: 15\n"
                               "Item: Axe | Bought: 05/06/2025 | Made: 2023 | Price: 7";
    check_guess(rows, "How many items were bought in April 2025?", "a cell could not be read");
    check_guess(rows, "How many items were made before March 2021?", "a cell could not be read");
}

static void test_rates_are_not_added(void **state)
{
    (void)state;
    static const char rows[] = "Team: Red | Department: Sales | Attrition (%): 12\n"
                               "Team: Blue | Department: Sales | Attrition (%): 14\n"
                               "Team: Green | Department: Legal | Attrition (%): 25";
    static const struct table_case cases[] = {
        { "Which department has the highest attrition?",
          "Highest Attrition (%): Team: Green | Department: Legal | Attrition (%): 25" },
        { "How many teams have an attrition above 20%?",
          "Number of rows where Attrition (%) is > 20: 1 (Green)" },
    };
    CHECK(rows, cases);
    check_guess(rows, "Total attrition", "it adds rates or other numbers that are no amounts");
}

static void test_currencies_are_kept_apart(void **state)
{
    (void)state;
    static const char rows[] = "Vendor: Quay | Fee: 100 | Currency: EUR\n"
                               "Vendor: Mill | Fee: 2500 | Currency: JPY\n"
                               "Vendor: Dock | Fee: 30 | Currency: EUR";
    static const struct table_case cases[] = {
        { "Total fee", NULL },
        { "Difference in fee between Quay and Mill", NULL },
        { "Total fee per currency", "Sum of Fee by Currency:\n- EUR: 130 EUR\n- JPY: 2500 JPY" },
    };
    CHECK(rows, cases);
}

static void test_a_month_and_a_year_make_one_date(void **state)
{
    (void)state;
    static const char rows[] = "Month: July | Year: 2024 | Revenue: 11\n"
                               "Month: July | Year: 2024 | Revenue: 26\n"
                               "Month: March | Year: 2024 | Revenue: 30\n"
                               "Month: July | Year: 2025 | Revenue: 40\n"
                               "Month: January | Year: 2025 | Revenue: 5";
    static const struct table_case cases[] = {
        { "Total revenue in July 2024", "Sum of Revenue where Year is 2024-07: 11 + 26 = 37" },
        { "Total revenue between January and March",
          "Sum of Revenue where Month is in month 1 or 2 or 3: 30 + 5 = 35" },
        { "Total revenue in Q1",
          "Sum of Revenue where Month is in month 1 or 2 or 3: 30 + 5 = 35" },
    };
    CHECK(rows, cases);
}

static void test_a_quarter_picks_columns_of_months(void **state)
{
    (void)state;
    static const char rows[] = "Item: Rent | Jan: 90 | Feb: 91 | Mar: 95 | Apr: 80\n"
                               "Item: Power | Jan: 12 | Feb: 14 | Mar: 9 | Apr: 7";
    static const struct table_case cases[] = {
        { "Total rent in the first quarter",
          "Sum of Jan, Feb, Mar where the row is Rent: 90 + 91 + 95 = 276" },
    };
    CHECK(rows, cases);
}

static void test_a_number_beside_a_name_is_no_id(void **state)
{
    (void)state;
    static const char rows[] = "Guest: 1 | Children: 3 | RoomPrice: 50\n"
                               "Guest: 2 | Children: 3 | RoomPrice: 70\n"
                               "Guest: 3 | Children: 0 | RoomPrice: 45";
    static const struct table_case cases[] = {
        { "How many guests have 3 children?", "Number of rows where Children is 3: 2 (1, 2)" },
        { "Total room price", "Sum of RoomPrice: 50 + 70 + 45 = 165" },
    };
    CHECK(rows, cases);
}

static void test_how_many_never_adds_ids(void **state)
{
    (void)state;
    static const char rows[] =
        "Shop: Quay | Ticket: 5731 | Goals: 3\nShop: Mill | Ticket: 118 | Goals: 8\n"
        "Shop: Quay | Ticket: 90442 | Goals: 1\nShop: Mill | Ticket: 77 | Goals: 5\n"
        "Shop: Mill | Ticket: 402 | Goals: 2";
    static const struct table_case cases[] = {
        { "How many tickets are there?", "Number of rows: 5 (Quay, Mill, Quay, Mill, Mill)" },
        { "Which shop has the most tickets?", "Highest number of rows by Shop: Mill: 3" },
        { "How many goals are there?", "Sum of Goals: 3 + 8 + 1 + 5 + 2 = 19" },
    };
    CHECK(rows, cases);
    const struct table_answer a = answer_of(
        "Part: Saw | Order: 5731\nPart: Axe | Order: 5731\nPart: Saw | Order: 118",
        "How many orders?");
    assert_true(a.query.counts_groups && a.result.first.count == 2 && a.guess != NULL);
}

static void test_how_many_never_adds_money(void **state)
{
    (void)state;
    static const char rows[] =
        "Shop: Quay | Debit: 12.50 | Hours: 1.5\nShop: Mill | Credits: 900.25 | Hours: 2\n"
        "Shop: Quay | Debit: 40.10 | Hours: 2\nShop: Mill | Credits: 5.75 | Hours: 1\n"
        "Shop: Mill | Debit: 99.00 | Hours: 4";
    static const struct {
        const char *question;
        double value;
        enum table_aggregate aggregate;
        bool is_verified;
    } cases[] = {
        { "How many debits are there?", 3, AGGREGATE_COUNT, true },
        { "What is the number of debits for Quay?", 2, AGGREGATE_COUNT, true },
        { "Which shop has the highest number of debits?", 3, AGGREGATE_COUNT, true },
        { "What is the number of credits?", 2, AGGREGATE_COUNT, false },
        { "How many hours are there?", 10.5, AGGREGATE_SUM, false },
        { "What is the total of the debits for Quay?", 52.6, AGGREGATE_SUM, true },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct table_answer a = answer_of(rows, cases[i].question);
        if (a.query.aggregate != cases[i].aggregate || a.result.first.value != cases[i].value ||
            (a.guess == NULL) != cases[i].is_verified) {
            fail_msg("%s: %g, %s", cases[i].question, a.result.first.value,
                     a.guess == NULL ? "verified" : a.guess);
        }
    }
    check_guess("Shop: Quay | Debit: 12.50\nShop: Mill | Debit: 0.00\nShop: Mill | Debit: 3.10",
                "How many debits are there?", "the question may ask for another operation");
}

static void test_another_reading_must_agree(void **state)
{
    (void)state;
    static const char rows[] =
        "Player: Ann | Club: Reds | Role: Guard | Age: 30 | Coach: Lee\n"
        "Player: Ann | Club: Reds | Role: Point Guard | Age: 31 | Coach: Kim\n"
        "Player: Eva | Club: Reds | Role: Guard | Age: 22 | Coach: Kim\n"
        "Player: Lee | Club: Blues | Role: Did not start | Age: 40 | Coach: Kim";
    static const struct table_case cases[] = {
        { "How many different players are there?",
          "Number of different values of Player: 3 (Ann, Eva, Lee)" },
    };
    CHECK(rows, cases);
    check_guess(rows, "Which club has the highest age?",
                "another reading of the question has another result");
    check_guess(rows, "How many players are in the Reds?",
                "the question may ask for rows or for different values");
    check_guess("Invoices\n\nInvoice No.: 7 | Part: Saw\nInvoice No.: 7 | Part: Axe",
                "How many invoices are there?",
                "the question may ask for rows or for different values");
    check_guess(rows, "Average age of a guard", "further values have the same words");
    check_guess(rows, "How many rows have Lee?", "a word fits several columns");
    check_guess(rows, "How many rows start?", "a value is named only in part");
    check_guess(rows, "How many veterans are in the Reds?",
                "the table does not say what its rows are");
    check_guess(rows, "Which club has an age over 20?",
                "the question may ask for only one of these");
}

static void test_small_words_are_accounted_for_too(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "Total amount this year", NULL },
        { "Total amount in thousands", NULL },
        { "Which customer has a higher amount than Birch Cafe?", NULL },
        { "How many days between 2024-11-03 and 2025-01-09?", NULL },
    };
    CHECK("Order: 1 | Date: 2024-11-03 | Customer: Birch Cafe | Amount: 12\n"
          "Order: 2 | Date: 2025-01-09 | Customer: Birch Cafe | Amount: 45",
          cases);
    check_guess(orders, "How many customers have only one order?",
                "the query leaves out a word of the question");
}

static void test_a_subtotal_is_not_added_to_its_rows(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "Sum of sales in North", "Sum of Sales where Region is North: 10 + 25 = 35" },
    };
    CHECK("Region: North | Shop: Quay | Sales: 10\nRegion: North | Shop: Mill | Sales: 25\n"
          "Region: North | Shop: Total | Sales: 35\nRegion: South | Shop: Hill | Sales: 40",
          cases);
}

static void test_what_the_reader_has_guessed_is_not_verified(void **state)
{
    (void)state;
    struct arena arena;
    struct table t;
    struct question_terms terms;
    struct table_answer a;
    read_table(SLICE_LIT(orders), &arena, &t);
    assert_true(terms_read(SLICE_LIT("Average amount"), &terms));
    bool *const flags[] = { &t.is_guessed, &t.is_ocr, &t.sources[1].is_guessed };
    for (size_t i = 0; i < 2 * sizeof(flags) / sizeof(*flags); i++) {
        *flags[i / 2] = i % 2 == 0;
        assert_int_equal(table_answer_find(&t, &terms,
                                           &(struct table_context){ .prose = SLICE_LIT("") }, &a,
                                           NULL),
                         SHOAL_OK);
        assert_true((a.confidence < calibration.fitted.verified_min) == *flags[i / 2]);
    }
    arena_release(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_money_is_decimal),
        cmocka_unit_test(test_long_numbers_are_read_and_rounding_is_told),
        cmocka_unit_test(test_a_number_of_years_is_not_passed_over),
        cmocka_unit_test(test_an_empty_cell_meets_a_negation),
        cmocka_unit_test(test_an_unread_cell_matters_only_where_it_is_needed),
        cmocka_unit_test(test_a_date_must_be_sure_and_as_fine_as_the_period),
        cmocka_unit_test(test_rates_are_not_added),
        cmocka_unit_test(test_currencies_are_kept_apart),
        cmocka_unit_test(test_a_month_and_a_year_make_one_date),
        cmocka_unit_test(test_a_quarter_picks_columns_of_months),
        cmocka_unit_test(test_a_number_beside_a_name_is_no_id),
        cmocka_unit_test(test_how_many_never_adds_ids),
        cmocka_unit_test(test_how_many_never_adds_money),
        cmocka_unit_test(test_another_reading_must_agree),
        cmocka_unit_test(test_small_words_are_accounted_for_too),
        cmocka_unit_test(test_a_subtotal_is_not_added_to_its_rows),
        cmocka_unit_test(test_what_the_reader_has_guessed_is_not_verified),
    };
    return cmocka_run_group_tests_name("table_verification", tests, NULL, NULL);
}
