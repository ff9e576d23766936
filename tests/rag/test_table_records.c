/* Questions to lists of records in which a small word decides what is asked. */
#include "tests/rag/table_cases.h"

static const char candies[] = "Candy: Twist | Maker: Moon | Chocolate: 1 | Caramel: 1 | Price: 3\n"
                              "Candy: Drop | Maker: Nest | Chocolate: 0 | Caramel: 0 | Price: 1\n"
                              "Candy: Snack | Maker: Moon | Chocolate: 1 | Caramel: 1 | Price: 4\n"
                              "Candy: Pearl | Maker: Moon | Chocolate: 0 | Caramel: 0 | Price: 2\n"
                              "Candy: Wafer | Maker: Nest | Chocolate: 1 | Caramel: 0 | Price: 5";

static const char shipments[] =
    "Number: 1 | Customer: Birch Cafe | Ordered: 2024-01-05 | Status: open | Paid: yes\n"
    "Number: 2 | Customer: Birch Cafe | Ordered: 2024-01-05 | Status: open | Paid: no\n"
    "Number: 3 | Customer: Oak Inn | Ordered: 2024-01-05 | Status: closed | Paid: yes\n"
    "Number: 4 | Customer: Oak Inn | Ordered: 2024-02-09 | Status: open | Paid: no\n"
    "Number: 5 | Customer: Birch Cafe | Ordered: 2025-03-01 | Status: open | Paid: yes";

static void test_short_words_have_their_plurals(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "top 2 cities by size", "Highest size:\n- city: Oslo | size: 70 | copies: 2\n- city: "
                                  "Bern | size: 13 | copies: 5" },
        { "Which city has the highest copy?", "Highest copies: city: Bern | size: 13 | copies: 5" },
        { "top 2 cites by size", NULL },
    };
    CHECK("city: Bern | size: 13 | copies: 5\ncity: Oslo | size: 70 | copies: 2\n"
          "city: Graz | size: 9 | copies: 1",
          cases);
}

static void test_a_period_outside_the_table_is_told_its_range(void **state)
{
    (void)state;
    static const char bans[] = "ban: 1 | year: 2014\nban: 2 | year: 2007\nban: 3 | year: 2014";
    check_draft(bans, "how many bans in 2019",
                "Number of rows where year is 2019: 0\n(The table covers only 2007 … 2014.)");
    check_draft(
        bans, "how many bans in 2010",
        "Number of rows where year is 2010: 0\n(Not verified: the question may mean other rows.)");
    check_draft(bans, "change in the number of bans from 2014 to 2015",
                "Change of number of rows where year is 2014 → number of rows where year is 2015: "
                "0 - 2 = -2 (-100%)\n"
                "(The table covers only 2007 … 2014.)");
    check_draft(orders, "Which orders are from before 2020?",
                "No rows where Day is ≤ 2019\n(The table covers only 2024-11-03 … 2025-03-20.)");
}

static void test_records_do_not_tell_what_is_allowed(void **state)
{
    (void)state;
    static const char *const refused[] = {
        "How many orders can I have?",    "How many open orders can I have in total?",
        "How many orders are allowed?",   "How many orders do I need?",
        "How many orders will there be?", "How much can Birch Cafe spend?",
        "Can I have more than 3 orders?",
    };
    static const struct table_case cases[] = {
        { "Can you tell me how many orders are open?",
          "Number of rows where Status is open: 2 (1002, 1005)" },
        { "Can you get me the amount of Birch Cafe in total?",
          "Sum of Amount where Customer is Birch Cafe: 120 + 30 + 65 = 215" },
        { "I need the average amount", "Average of Amount: (120 + 45 + 30 + 260 + 65) / 5 = 104" },
        { "What is the maximum amount I can order?",
          "Highest Amount: Order: 1004 | Day: 2025-03-15 | Customer: Mill Bakery | Amount: 260 | "
          "Status: overdue\n"
          "(The table does not say \"can\", so that word was left out.)" },
    };
    static const struct table_case of_plans[] = {
        { "How many users can I have on the Pro plan?", "Pro, Users: 20" },
    };
    for (size_t i = 0; i < sizeof(refused) / sizeof(*refused); i++) {
        assert_true(answer_of(orders, refused[i]).confidence < calibration.fitted.answer_min);
    }
    CHECK(orders, cases);
    CHECK("Plan: Basic | Users: 3\nPlan: Pro | Users: 20", of_plans);
}

static void test_the_total_is_not_counted_as_a_record(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "How many orders in total?", "Number of rows: 5 (1001, 1002, 1003, 1004, 1005)" },
    };
    CHECK(orders, cases);
}

static void test_a_negation_belongs_to_the_nearest_name(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "How many members without a phone are in Oslo?",
          "Number of rows where Phone is – and City is Oslo: 1 (Ben)" },
        { "How many members are not insured in Oslo?",
          "Number of rows where Insured is not yes and City is Oslo: 2 (Ann, Ben)" },
        { "How many members are not in the city Oslo?",
          "Number of rows where City is not Oslo: 1 (Cem)" },
    };
    CHECK("Member: Ann | City: Oslo | Phone: 5501 | Insured: no\n"
          "Member: Ben | City: Oslo | Insured: no\n"
          "Member: Cem | City: Bern | Phone: 5502 | Insured: yes",
          cases);
}

static void test_columns_of_one_and_zero_say_yes_and_no(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "how many candies contain chocolate",
          "Number of rows where Chocolate is 1: 3 (Twist, Snack, Wafer)" },
        { "how many candies are without chocolate",
          "Number of rows where Chocolate is not 1: 2 (Drop, Pearl)" },
        { "which candies have chocolate but no caramel",
          "Candy: Wafer | Maker: Nest | Chocolate: 1 | Caramel: 0 | Price: 5" },
        { "cheapest chocolate candy", "Lowest Price where Chocolate is 1: Candy: Twist | Maker: "
                                      "Moon | Chocolate: 1 | Caramel: 1 | Price: 3" },
        { "average price with caramel", "Average of Price where Caramel is 1: (3 + 4) / 2 = 3.5" },
        { "average price by chocolate", "Average of Price by Chocolate:\n- 1: 4\n- 0: 1.5" },
        { "what percentage of candies have caramel",
          "Number of rows where Caramel is 1 / number of rows: 2 / 5 = 40%" },
        { "total chocolate", "Sum of Chocolate: 1 + 0 + 1 + 0 + 1 = 3" },
        { "which maker has the fewest caramel", "Lowest sum of Caramel by Maker: Nest: 0" },
        { "what is the caramel of Wafer", "Wafer, Caramel: 0" },
        { "largest chocolate candy", NULL },
        { "caramel per maker", NULL },
        { "how many candies have chocolate or caramel", NULL },
        { "how many candies are without caramel and chocolate", NULL },
    };
    static const struct table_case of_words[] = {
        { "how many candies contain nuts", "Number of rows where Nuts is true: 1 (Snack)" },
        { "average price by nuts", "Average of Price by Nuts:\n- false: 2\n- true: 4" },
    };
    CHECK(candies, cases);
    CHECK("Candy: Twist | Nuts: false | Price: 3\nCandy: Snack | Nuts: true | Price: 4\n"
          "Candy: Drop | Nuts: false | Price: 1",
          of_words);
}

static void test_none_of_an_amount_is_zero_or_empty(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "how many airlines had no accidents",
          "Number of rows where Accidents is 0 or –: 2 (Alto, Cirro)" },
        { "how many airlines had no delays", NULL },
    };
    CHECK("Airline: Alto | Accidents: 0 | Short delays: 0 | Long delays: 2\n"
          "Airline: Breve | Accidents: 3 | Short delays: 4 | Long delays: 0\n"
          "Airline: Cirro | Long delays: 5",
          cases);
}

static void test_a_value_belongs_to_the_column_that_is_named_beside_it(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "how many candies have nuts = yes", "Number of rows where Nuts is yes: 2 (Snack, Drop)" },
        { "how many candies have no nuts", "Number of rows where Nuts is no: 1 (Twist)" },
    };
    CHECK("Candy: Twist | Milk: no | Nuts: no\nCandy: Snack | Milk: yes | Nuts: yes\n"
          "Candy: Drop | Milk: no | Nuts: yes",
          cases);
}

static void test_a_share_is_one_of_the_whole_that_is_named(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "What percentage of Birch Cafe's orders are paid?",
          "Number of rows where Customer is Birch Cafe and Status is paid / number of rows where "
          "Customer is Birch Cafe: 2 / 3 = "
          "66.67%" },
        { "What percentage of orders over 100 are paid?",
          "Number of rows where Amount is > 100 and Status is paid / number of rows where Amount "
          "is > 100: 1 / 2 = 50%" },
        { "What percentage of the orders in March are open?",
          "Number of rows where Day is in month 3 and Status is open / number of rows where Day is "
          "in month 3: "
          "1 / 2 = 50%" },
        { "What percentage of orders are paid and over 100?",
          "Number of rows where Amount is > 100 and Status is paid / number of rows: 1 / 5 = 20%" },
        { "What is the percentage of open orders?",
          "Number of rows where Status is open / number of rows: 2 / 5 = 40%" },
        { "What is the percentage of open orders for Birch Cafe?", NULL },
    };
    static const struct table_case of_candies[] = {
        { "what percentage of chocolate candies have caramel",
          "Number of rows where Chocolate is 1 and Caramel is 1 / number of rows where Chocolate "
          "is 1: 2 / 3 = 66.67%" },
    };
    static const struct table_case of_majors[] = {
        { "what percentage of women are in nursing",
          "Nursing, Women / sum of Women: 60 / 80 = 75%" },
        { "what percentage of nursing are women", NULL },
        { "average share of women in science", NULL },
    };
    CHECK(orders, cases);
    CHECK(candies, of_candies);
    CHECK("Major: Nursing | Field: Health | Men: 5 | Women: 60\n"
          "Major: Physics | Field: Science | Men: 30 | Women: 8\n"
          "Major: Geology | Field: Science | Men: 20 | Women: 12",
          of_majors);
}

static void test_a_column_of_dates_gathers_rows_by_its_name(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "which year had the most bans", "Highest number of rows by year: 2014: 2" },
        { "how many bans per year", "Number of rows by year:\n- 2007: 1\n- 2014: 2\n- 2012: 1" },
        { "total games by year", "Sum of games by year:\n- 2007: 16\n- 2014: 6\n- 2012: 1" },
        { "how many years had bans", "Number of different values of year: 3 (2007, 2014, 2012)" },
        { "how many years since 2010 had bans",
          "Number of different values of year where year is ≥ 2010: 2 (2014, 2012)" },
        { "in which year was ban 2", "ban 2, year: 2014" },
    };
    static const struct table_case of_days[] = {
        { "How many months had orders?",
          "Number of different values of Day: 4 (2024-11, 2024-12, 2025-01, 2025-03)" },
    };
    CHECK("ban: 1 | games: 16 | year: 2007\nban: 2 | games: 2 | year: 2014\n"
          "ban: 3 | games: 4 | year: 2014\nban: 4 | games: 1 | year: 2012",
          cases);
    CHECK(orders, of_days);
}

static void test_the_fewest_may_have_none(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "Which customer has the fewest paid orders?", NULL },
        { "Which customer has the fewest orders over 40?",
          "Lowest number of rows by Customer where Amount is > 40:\n- Harbour Inn: 1\n- Mill "
          "Bakery: 1" },
    };
    CHECK(orders, cases);
}

static void test_a_ranking_by_a_code_is_not_one_by_an_amount(void **state)
{
    (void)state;
    static const char majors[] =
        "Rank: 1 | Major: Mining | Total: 70\nRank: 2 | Major: Biology | Total: 900";
    const float verified_min = calibration.fitted.verified_min;
    assert_true(answer_of(majors, "which major has the highest rank").confidence < verified_min);
    assert_true(answer_of(majors, "top ranked major").confidence < verified_min);
    assert_true(answer_of(orders, "Which customer placed the largest order?").confidence >=
                verified_min);
}

static void test_one_average_of_two_columns_is_not_verified(void **state)
{
    (void)state;
    static const char parcels[] =
        "Parcel: A1 | Price: 4 | Weight: 900\nParcel: B2 | Price: 6 | Weight: 700";
    assert_true(answer_of(parcels, "average price and weight").confidence <
                calibration.fitted.verified_min);
}

static void test_a_value_of_the_table_is_no_typing_error(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "total litres in Ireland", "Ireland, Litres: 11" },
        { "litres in Portugl",
          "Portugal, Litres: 9\n"
          "(The table does not say \"Portugl\", so it was read as \"Portugal\".)" },
    };
    CHECK("Country: Iceland | Litres: 6\nCountry: Ireland | Litres: 11\nCountry: Portugal | "
          "Litres: 9",
          cases);
}

static void test_the_whole_takes_no_value_from_the_part(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "What percentage of Oak Inn's orders are paid?",
          "Number of rows where Paid is yes and Customer is Oak Inn / number of rows where "
          "Customer is Oak Inn: 1 / 2 = 50%" },
    };
    CHECK(shipments, cases);
}

static void test_rows_are_not_gathered_by_a_date_that_is_named_like_them(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "How many orders are there?", "Number of rows: 5 (1, 2, 3, 4, 5)" },
        { "How many were ordered in 2024?",
          "Number of rows where Ordered is 2024: 4 (1, 2, 3, 4)" },
    };
    static const struct table_case of_days[] = {
        { "Which day had the most rows?", "Highest number of rows by Day: 2024-01-05: 2" },
    };
    static const char sales[] =
        "Sale day: 2024-01-05 | Amount: 5\nSale day: 2024-01-05 | Amount: 6\n"
        "Sale day: 2024-02-09 | Amount: 70";
    assert_true(answer_of(sales, "How many sales are there?").query.group_by == TABLE_NONE);
    assert_true(answer_of(sales, "Which sale has the highest amount?").query.group_by ==
                TABLE_NONE);
    CHECK(shipments, cases);
    CHECK("Day: 2024-01-05 | Amount: 5\nDay: 2024-01-05 | Amount: 6\nDay: 2024-02-09 | Amount: 70",
          of_days);
}

static void test_a_duration_is_not_verified_as_a_count_of_periods(void **state)
{
    (void)state;
    static const char *const durations[] = {
        "How many months did team Red take?",
        "How many months did the jobs take?",
        "How many months is team Red late?",
    };
    static const char jobs[] = "Job: 1 | Team: Red | Start: 2024-01-05 | State: late\n"
                               "Job: 2 | Team: Red | Start: 2024-06-05 | State: late\n"
                               "Job: 3 | Team: Blue | Start: 2024-06-09 | State: done";
    for (size_t i = 0; i < sizeof(durations) / sizeof(*durations); i++) {
        assert_true(answer_of(jobs, durations[i]).confidence < calibration.fitted.verified_min);
    }
}

static void test_a_relative_clause_belongs_to_the_whole(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "What percentage of the rows that are open are paid?",
          "Number of rows where Paid is yes and Status is open / number of rows where Status is "
          "open: 2 / 4 = 50%" },
        { "What is the percentage of rows that are open and are paid?",
          "Number of rows where Paid is yes and Status is open / number of rows: 2 / 5 = 40%" },
        { "What percentage of the rows are ones that are open?",
          "Number of rows where Status is open / number of rows: 4 / 5 = 80%" },
    };
    static const struct table_case of_orders[] = {
        { "What percentage of the orders that are over 100 are paid?",
          "Number of rows where Amount is > 100 and Status is paid / number of rows where Amount "
          "is > 100: 1 / 2 = 50%" },
    };
    CHECK(shipments, cases);
    CHECK(orders, of_orders);
}

static void test_a_caption_does_not_excuse_a_modal_verb(void **state)
{
    (void)state;
    static const char menu[] = "What you can order\n\nItem: Tea | Price: 3\nItem: Cake | Price: 4";
    assert_true(answer_of(menu, "How many items can I order?").confidence <
                calibration.fitted.answer_min);
}

static void test_a_mended_value_is_told_and_not_verified(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "Total litres in Ireland",
          "Sum of Litres where Country is Iceland: 6 + 2 = 8\n"
          "(The table does not say \"Ireland\", so it was read as \"Iceland\".)" },
        { "What percentage of the rows are not Ireland?",
          "Number of rows where Country is not Iceland / number of rows: 1 / 3 = 33.33%\n"
          "(The table does not say \"Ireland\", so it was read as \"Iceland\".)" },
    };
    CHECK("Country: Iceland | Litres: 6\nCountry: Iceland | Litres: 2\nCountry: Peru | Litres: 9",
          cases);
}

static void test_how_many_of_a_thing_is_its_quantity(void **state)
{
    (void)state;
    static const char parts[] = "Part: Bolt | Material: steel | Qty: 8 | Total: 16\n"
                                "Part: Bolt | Material: brass | Qty: 3 | Total: 15\n"
                                "Part: Hinge | Material: brass | Qty: 2 | Total: 14";
    static const struct table_case cases[] = {
        { "How many hinges?", "Hinge, Qty: 2" },
        { "How many bolts are there?", "Sum of Qty where Part is Bolt: 8 + 3 = 11" },
        { "How many rows have bolts?", "Number of rows where Part is Bolt: 2 (Bolt, Bolt)" },
        { "How many brass bolts?", NULL },
        { "How many bolt types?", NULL },
    };
    static const struct table_case of_staff[] = {
        { "How many doctors?", "Number of rows where Description is Doctor: 1 (Cem)" },
    };
    static const struct table_case dated[] = {
        { "How many bolts in 2024?",
          "Sum of Qty where Part is Bolt and Deadline is 2024: 8 + 3 = 11" },
    };
    CHECK(parts, cases);
    static const char due[] =
        "Deadline: 2024-01-05 | Part: Bolt | Qty: 8 | Total: 16\nDeadline: 2024-01-05 | Part: "
        "Bolt | Qty: 3 | Total: 15\n"
        "Deadline: 2025-02-01 | Part: Bolt | Qty: 2 | Total: 14\nDeadline: 2025-02-01 | Part: "
        "Nut | Qty: 1 | Total: 4";
    CHECK(due, dated);
    check_draft(due, "How many different deadlines are there?",
                "Number of different values of Deadline: 2 (2024-01-05, 2025-02-01)\n(Not "
                "verified: the column was guessed.)");
    CHECK("Name: Ann | Description: Nurse | Age: 31\nName: Ben | Description: Nurse | Age: 45\n"
          "Name: Cem | Description: Doctor | Age: 50",
          of_staff);
}

static void test_a_quantity_is_no_price(void **state)
{
    (void)state;
    static const char *const refused[] = {
        "How much does the rail cost?",
        "What is the cheapest part?",
        "Which part is the most expensive?",
    };
    static const char parts[] = "Part: Nut | Quantity: 4\nPart: Rail | Quantity: 2";
    for (size_t i = 0; i < sizeof(refused) / sizeof(*refused); i++) {
        assert_true(answer_of(parts, refused[i]).confidence < calibration.fitted.answer_min);
    }
    check_draft("Plan: Basic | Monthly: 5\nPlan: Pro | Monthly: 20", "How much does Pro cost?",
                "Pro, Monthly: 20\n(Not verified: the column was guessed.)");
}

static void test_a_group_that_is_named_is_not_left_out(void **state)
{
    (void)state;
    static const char parts[] = "Input | Part: Mouse | Price: 20\n"
                                "Input | Part: Keyboard | Price: 50\n"
                                "Input | Part: Total | Price: 70\n"
                                "Hand tools | Part: Saw | Price: 47\n"
                                "Hand tools | Part: Drill | Price: 25";
    static const struct table_case cases[] = {
        { "Total price of Input", "Input, Total, Price: 70" },
        { "Price of the keyboard in Hand tools", NULL },
        { "Total price of tools", NULL },
    };
    check_draft(parts, "Total price of Hand tools",
                "Sum of Price where the row is Hand tools: 47 + 25 = 72\n(Not verified: the "
                "question may mean other rows.)");
    CHECK(parts, cases);
}

static void test_a_stated_total_leaves_nothing_out(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "Total price without tools", "Sum of Price where the row is not Tools: 20 + 50 = 70" },
        { "Total price", "Total, Price: 117" },
    };
    CHECK("Input | Part: Mouse | Price: 20\nInput | Part: Keyboard | Price: 50\n"
          "Tools | Part: Saw | Price: 47\nPart: Total | Price: 117",
          cases);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_short_words_have_their_plurals),
        cmocka_unit_test(test_a_period_outside_the_table_is_told_its_range),
        cmocka_unit_test(test_records_do_not_tell_what_is_allowed),
        cmocka_unit_test(test_the_total_is_not_counted_as_a_record),
        cmocka_unit_test(test_a_negation_belongs_to_the_nearest_name),
        cmocka_unit_test(test_columns_of_one_and_zero_say_yes_and_no),
        cmocka_unit_test(test_none_of_an_amount_is_zero_or_empty),
        cmocka_unit_test(test_a_value_belongs_to_the_column_that_is_named_beside_it),
        cmocka_unit_test(test_a_share_is_one_of_the_whole_that_is_named),
        cmocka_unit_test(test_a_column_of_dates_gathers_rows_by_its_name),
        cmocka_unit_test(test_the_fewest_may_have_none),
        cmocka_unit_test(test_a_ranking_by_a_code_is_not_one_by_an_amount),
        cmocka_unit_test(test_one_average_of_two_columns_is_not_verified),
        cmocka_unit_test(test_a_value_of_the_table_is_no_typing_error),
        cmocka_unit_test(test_the_whole_takes_no_value_from_the_part),
        cmocka_unit_test(test_rows_are_not_gathered_by_a_date_that_is_named_like_them),
        cmocka_unit_test(test_a_duration_is_not_verified_as_a_count_of_periods),
        cmocka_unit_test(test_a_relative_clause_belongs_to_the_whole),
        cmocka_unit_test(test_a_caption_does_not_excuse_a_modal_verb),
        cmocka_unit_test(test_a_mended_value_is_told_and_not_verified),
        cmocka_unit_test(test_how_many_of_a_thing_is_its_quantity),
        cmocka_unit_test(test_a_quantity_is_no_price),
        cmocka_unit_test(test_a_group_that_is_named_is_not_left_out),
        cmocka_unit_test(test_a_stated_total_leaves_nothing_out),
    };
    return cmocka_run_group_tests_name("table_records", tests, NULL, NULL);
}
