/* Questions to tables, from the text of their rows to the words of the answer. */
#include "tests/rag/table_cases.h"

static const char report[] = "Our costs were as follows, in thousands of euros:\n\n"
                             "Year ended 31 March\n\n"
                             "Home | Rent of premises | 2026: 1,418 | 2025: 1,395\n"
                             "Home | Insurance | 2026: 64 | 2025: 58\n"
                             "Abroad | Insurance | 2026: 12 | 2025: —\n"
                             "Less: refunds | 2026: (94) | 2025: (53)\n"
                             "Total | 2026: 1,400 | 2025: 1,400";

static void test_records_are_filtered_counted_and_summed(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "What is the amount of order 1004?", "Order 1004, Amount: 260" },
        { "What is the total amount for Birch Cafe?",
          "Sum of Amount where Customer is Birch Cafe: 120 + 30 + 65 = 215" },
        { "What is the average amount?",
          "Average of Amount: (120 + 45 + 30 + 260 + 65) / 5 = 104" },
        { "How many orders are there?", "Number of rows: 5 (1001, 1002, 1003, 1004, 1005)" },
        { "How many orders are not paid?",
          "Number of rows where Status is not paid: 3 (1002, 1004, 1005)" },
        { "How many unpaid orders are over 50?",
          "Number of rows where Amount is > 50 and Status is not paid: 2 (1004, 1005)" },
        { "How many customers are there?",
          "Number of different values of Customer: 3 (Birch Cafe, Harbour Inn, Mill Bakery)" },
        { "How many orders were there in March 2025?",
          "Number of rows where Day is 2025-03: 2 (1004, 1005)" },
        { "How many orders were there before 2025?",
          "Number of rows where Day is ≤ 2024: 2 (1001, 1002)" },
        { "How many orders were there in the first quarter of 2025?",
          "Number of rows where Day is 2025-01 … 2025-03: 3 (1003, 1004, 1005)" },
        { "How many orders are not paid and not overdue?",
          "Number of rows where Status is not paid or overdue: 2 (1002, 1005)" },
        { "Which orders are over 900?", NULL },
        { "Which order has the highest amount?",
          "Highest Amount: Order: 1004 | Day: 2025-03-15 | Customer: Mill Bakery | Amount: 260 | "
          "Status: overdue" },
        { "Which customer has the most orders?",
          "Highest number of rows by Customer: Birch Cafe: 3" },
        { "What is the total amount per status except paid?",
          "Sum of Amount by Status where Status is not paid:\n- open: 110\n- overdue: 260" },
        { "What is the total amount per year?", "Sum of Amount by Day:\n- 2024: 165\n- 2025: 355" },
        { "Which month had the most orders?", "Highest number of rows by Day: 2025-03: 2" },
        { "Who is the biggest customer?", "Highest sum of Amount by Customer: Mill Bakery: 260" },
        { "Which orders are open or from Mill Bakery?", NULL },
        { "What percentage of the orders is paid?",
          "Number of rows where Status is paid / number of rows: 2 / 5 = 40%" },
    };
    CHECK(orders, cases);
}

static void test_the_second_quarter_is_a_period(void **state)
{
    (void)state;
    static const char sales[] = "Sale: 1 | Day: 2025-03-31 | Amount: 5\n"
                                "Sale: 2 | Day: 2025-04-01 | Amount: 7\n"
                                "Sale: 3 | Day: 2025-06-30 | Amount: 9";
    static const struct table_case cases[] = {
        { "What is the total amount in the second quarter of 2025?",
          "Sum of Amount where Day is 2025-04 … 2025-06: 7 + 9 = 16" },
    };
    CHECK(sales, cases);
}

static void test_a_column_is_compared_with_another(void **state)
{
    (void)state;
    static const char stock[] = "Part: Bolt | Stock: 40 | Minimum: 50 | Price: 2\n"
                                "Part: Nut | Stock: 90 | Minimum: 50 | Price: 1\n"
                                "Part: Hinge | Stock: 7 | Minimum: 10 | Price: 9";
    static const struct table_case of_stock[] = {
        { "How many parts have a stock below the minimum?",
          "Number of rows where Stock is < Minimum: 2 (Bolt, Hinge)" },
        { "Which parts have more stock than the minimum?",
          "Part: Nut | Stock: 90 | Minimum: 50 | Price: 1" },
        { "Which parts are below the minimum?", NULL },
    };
    static const char budget[] =
        "Item: Rent | 2024 Plan: 24 | 2024 Actual: 23 | 2025 Plan: 26 | 2025 Actual: 25\n"
        "Item: Travel | 2024 Plan: 8 | 2024 Actual: 7 | 2025 Plan: 5 | 2025 Actual: 9";
    static const struct table_case of_budget[] = {
        { "Which items were over plan in 2025?",
          "Item: Travel | 2024 Plan: 8 | 2024 Actual: 7 | 2025 Plan: 5 | 2025 Actual: 9" },
        { "Which items were over plan?", NULL },
    };
    static const char projects[] = "Project: Web | Budget: 10 | Spent: 12\n"
                                   "Project: Fleet | Budget: 20 | Spent: 19\n"
                                   "Project: Fair | Budget: 8 | Spent: 9";
    static const struct table_case of_projects[] = {
        { "What is the total spent on projects that are over budget?",
          "Sum of Spent where Spent is > Budget: 12 + 9 = 21" },
        { "Which projects are within budget?", NULL },
        { "How many projects are within budget?", NULL },
    };
    static const char items[] = "Item: Saw | Stock: 4 | Minimum stock: 5 | Price: 20\n"
                                "Item: Glue | Stock: 9 | Minimum stock: 5 | Price: 3";
    static const struct table_case of_items[] = {
        { "Which items have stock below the minimum?",
          "Item: Saw | Stock: 4 | Minimum stock: 5 | Price: 20" },
    };
    CHECK(projects, of_projects);
    CHECK(items, of_items);
    CHECK(stock, of_stock);
    CHECK(budget, of_budget);
}

static void test_reports_are_read_by_row_and_year(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "What was the rent of premises in 2025?",
          "Home, Rent of premises, 2025: 1,395 (in thousands of euros)" },
        { "What did insurance cost abroad in 2026?",
          "Abroad, Insurance, 2026: 12 (in thousands of euros)" },
        { "What was the change in insurance abroad from 2025 to 2026?",
          "Change of Abroad, Insurance, 2025 → 2026: 12 - 0 = 12 (in thousands of euros)" },
        { "What was the percentage change in the rent of premises between 2026 and 2025?",
          "Change of Home, Rent of premises, 2025 → 2026: (1,418 - 1,395) / 1,395 = 1.65%" },
        { "What was the change in insurance abroad in 2026 from the previous year?",
          "Change of Abroad, Insurance, 2025 → 2026: 12 - 0 = 12 (in thousands of euros)" },
        { "What is the ratio of the rent of premises to the total in 2026?",
          "Home, Rent of premises, 2026 / Total, 2026: 1,418 / 1,400 = 1.01" },
        { "In which year was the rent of premises higher?",
          "Highest values in 2026, 2025 where the row is Rent of premises: Home, Rent of premises, "
          "2026: 1,418 (in thousands of euros)" },
    };
    CHECK(report, cases);
}

static void test_months_are_periods_and_numbers_are_no_ids(void **state)
{
    (void)state;
    static const struct table_case months[] = {
        { "What was the rent in March?", "Rent, Mar: 950" },
        { "What is the average rent from January to March?",
          "Average of Jan, Feb, Mar where the row is Rent: (900 + 910 + 950) / 3 = 920" },
        { "In which month was power highest?",
          "Highest values in Jan, Feb, Mar where the row is Power: Power, Feb: 140" },
    };
    static const struct table_case ids[] = {
        { "How many orders were there in 2024?", "Number of rows where Day is 2024: 2 (3, 100)" },
        { "How many orders are over 100?", "Number of rows where Amount is > 100: 1 (2024)" },
        { "What is the amount of order 2024?", "Order 2024, Amount: 700" },
        { "How many orders are unpaid?", "Number of rows where Status is unpaid: 1 (100)" },
    };
    CHECK("Item: Rent | Jan: 900 | Feb: 910 | Mar: 950 | Total: 2760\n"
          "Item: Power | Jan: 120 | Feb: 140 | Mar: 90 | Total: 350",
          months);
    CHECK("Order: 3 | Day: 2024-01-05 | Amount: 5 | Status: paid\n"
          "Order: 100 | Day: 2024-02-05 | Amount: 6 | Status: unpaid\n"
          "Order: 2024 | Day: 2025-01-05 | Amount: 700 | Status: lost",
          ids);
}

static void test_what_a_table_does_not_say_is_not_answered(void **state)
{
    (void)state;
    static const struct table_case of_records[] = {
        { "How many orders were cancelled?", NULL },
        { "What is the total amount for Rose Garden?", NULL },
        { "Why is order 1004 overdue?", NULL },
        { "What does order 1004 do?", NULL },
        { "Is order 1004 paid?", NULL },
        { "What is the median amount?", NULL },
        { "orders per customer", NULL },
        { "Where is Harbour Inn?", NULL },
        { "What was the total amount in the previous year?", NULL },
        { "What was the total amount in the prior year?", NULL },
    };
    static const struct table_case of_reports[] = {
        { "What was the rent of premises in 2019?", NULL },
        { "What was the average rent of premises from 2024 to 2026?", NULL },
        { "What was the rent of machines in 2025?", NULL },
        { "What is insurance?", NULL },
    };
    static const struct table_case of_mixed_units[] = {
        { "What is the total size?", "Sum of Size: 17.8 + 1200.0 = 1217.8 MB" },
        { "Which app has a size over 10?", NULL },
        { "What is the size of Maps?", "Maps, Size: 1.2 GB" },
    };
    CHECK(orders, of_records);
    CHECK(report, of_reports);
    CHECK("App: Mail | Size: 17.8 MB\nApp: Maps | Size: 1.2 GB", of_mixed_units);
}

static void test_other_languages_have_their_words_and_numbers(void **state)
{
    (void)state;
    static const struct table_case german[] = {
        { "Wie hoch ist der Gesamtbetrag ohne Vogt?",
          "Summe von Betrag mit Kunde nicht Vogt: 1.200,00 + 0,50 = 1.200,50 €" },
    };
    static const struct table_case french[] = {
        { "Combien de ventes ne sont pas livrées ?",
          "Nombre de lignes où État n'est pas livrée: 1 (2)" },
    };
    static const struct table_case spanish[] = {
        { "¿Cuál es el importe medio?", "Promedio de Importe: (10 + 15) / 2 = 12.5" },
    };
    CHECK("Kunde: Vogt | Betrag: 9,90 €\nKunde: Adler | Betrag: 1.200 €\nKunde: Roth | Betrag: "
          "0,50 €",
          german);
    CHECK("Vente: 1 | État: livrée\nVente: 2 | État: annulée", french);
    CHECK("Cliente: Sol | Importe: 10\nCliente: Luna | Importe: 15", spanish);
}

/* Earlier releases took only the first row of a head for names, or none without <th>. */
static void test_rows_of_earlier_releases_find_their_years(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "What was the rent in 2025?", "Rent, 2025: 395" },
        { "What was the fuel in 2024?", "Fuel, 2024: 129" },
    };
    CHECK("2026 | Year ended 31 March: 2025 | 2024\nRent | 418 | Year ended 31 March: 395 | 371\n"
          "Fuel | 152 | Year ended 31 March: 187 | 129",
          cases);
    CHECK("| 2026 | 2025 | 2024\nRent | 418 | 395 | 371\nFuel | 152 | 187 | 129", cases);
}

static void test_all_rows_count_also_behind_a_repeated_caption(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "What is the total amount for shop 7?",
          "Sum of Amount where Shop is Shop 7: 250.00 (1000 rows)" },
        { "What is the amount of sale 99999?", "Sale 99999, Amount: 0.25" },
    };
    struct buf text;
    buf_init(&text, ARENA_MAX);
    for (int i = 0; i < 100000; i++) {
        (void)buf_append_str(&text, i == 0 ? "Sales\n\n" : i % 30000 == 0 ? "\nSales\n\n" : "");
        (void)buf_printf(&text, "Sale: %d | Shop: Shop %d | Amount: 0.25\n", i + 1, i % 100);
    }
    CHECK(buf_cstr(&text), cases);
    buf_release(&text);
}

static void test_a_table_with_too_many_columns_is_refused(void **state)
{
    (void)state;
    struct buf text;
    struct arena arena;
    struct document d;
    struct table table;
    buf_init(&text, ARENA_MAX);
    arena_init(&arena, ARENA_MAX);
    for (int i = 0; i < TABLE_COLUMNS_MAX; i++) {
        (void)buf_printf(&text, "%sC%d: 1", i == 0 ? "" : " | ", i);
    }
    assert_int_equal(legacy_blocks(buf_slice(&text), &arena, &d), SHOAL_OK);
    assert_int_equal(table_read(&d, 0, clock_real(), &arena, &table), SHOAL_ETOOBIG);
    arena_release(&arena);
    buf_release(&text);
}

static void test_when_has_all_dates_unless_one_is_named(void **state)
{
    (void)state;
    static const char models[] = "Model: Brook | Designed: 2021-10-14 | Sold: 2022-04-21\n"
                                 "Model: Crisp | Designed: 2022-04-21 | Sold: 2022-10-20\n"
                                 "Model: Larch | Designed: 2022-10-20 | Sold: 2023-04-20";
    static const struct table_case cases[] = {
        { "When was Brook?", "- Brook, Designed: 2021-10-14\n- Brook, Sold: 2022-04-21" },
        { "When was Brook sold?", "Brook, Sold: 2022-04-21" },
    };
    CHECK(models, cases);
}

static void test_a_part_of_free_text_gives_only_a_draft(void **state)
{
    (void)state;
    static const char tickets[] =
        "Ticket: 1 | Client: Harbour Inn Hotel and Spa | Hours: 2 | Notes: Waits for a new toner\n"
        "Ticket: 2 | Client: Mill | Hours: 5 | Notes: The paper jam came back after a day\n"
        "Ticket: 3 | Client: Mill | Hours: 1 | Notes: Waits for a new toner";
    static const struct table_case cases[] = {
        { "How many tickets wait for a new toner?",
          "Number of rows where Notes is Waits for a new toner: 2 (1, 3)" },
        { "What are the total hours for Harbour Inn?", "Ticket 1, Hours: 2" },
    };
    const float confidence = answer_of(tickets, "Total hours for the paper jam").confidence;
    assert_true(confidence >= 0.5f && confidence < SURE);
    CHECK(tickets, cases);
}

static void test_a_whole_cell_goes_before_a_part_of_free_text(void **state)
{
    (void)state;
    const struct table_answer a = answer_of(
        "Type: python | Name: CPython | Notes: At least version 3.10\n"
        "Type: runtime | Name: tomli | Notes: Only required on python_version<\"3.11\"\n"
        "Type: runtime | Name: lxml | Notes: Used for processing HTML and XML data",
        "What python version do I need?");
    assert_int_equal(a.result.first.rows, 1);
    assert_int_equal(a.result.first.items[0].row, 0);
}

static void test_a_participle_before_a_value_is_left_out_unverified(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "Total amount of orders sent to Birch Cafe",
          "Sum of Amount where Customer is Birch Cafe: 120 + 30 + 65 = 215\n"
          "(The table does not say \"sent\", so that word was left out.)" },
        { "Total amount of orders not sent to Birch Cafe",
          "Sum of Amount where Customer is not Birch Cafe: 45 + 260 = 305\n"
          "(The table does not say \"sent\", so that word was left out.)" },
        { "How many orders were not received from the customer Birch Cafe or Harbour Inn?",
          "Number of rows where Customer is not Birch Cafe or Harbour Inn: 1 (1004)\n"
          "(The table does not say \"received\", so that word was left out.)" },
        { "Total amount of orders not collected by the customer Birch Cafe",
          "Sum of Amount where Customer is not Birch Cafe: 45 + 260 = 305\n"
          "(The table does not say \"collected\", so that word was left out.)" },
        { "How many orders were paid by Birch Cafe?",
          "Number of rows where Status is paid and Customer is Birch Cafe: 2 (1001, 1003)" },
    };
    CHECK(orders, cases);
}

static void test_other_unknown_words_may_be_conditions(void **state)
{
    (void)state;
    static const struct table_case cases[] = {
        { "Total amount of cancelled orders from Birch Cafe", NULL },
        { "How many cancelled orders are from Birch Cafe?", NULL },
        { "Total amount of orders sent to Rose Garden", NULL },
        { "How many orders were sent late to Birch Cafe?", NULL },
        { "How many orders are delayed and open?", NULL },
        { "How much was refunded to Birch Cafe?", NULL },
        { "What is the amount refunded for order 1004?", NULL },
        { "What is the average amount of speed for Birch Cafe?", NULL },
        { "What is the total amount of Fred at Birch Cafe?", NULL },
    };
    static const struct table_case in_notes[] = { { "How many jobs were refused by Nina?", NULL } };
    CHECK(orders, cases);
    CHECK("Job: 1 | Mechanic: Nina | Notes: Refused because spare parts cost far too much\n"
          "Job: 2 | Mechanic: Nina | Notes: Fine",
          in_notes);
}

static void test_a_query_that_ignores_an_operator_is_no_answer(void **state)
{
    (void)state;
    const float answer_min = calibration.fitted.answer_min;
    assert_true(answer_of(orders, "What is the total amount after Birch Cafe?").confidence <
                answer_min);
    assert_true(answer_of(report, "What were the refunds in 2025 and after?").confidence <
                answer_min);
}

static void test_doubts_are_named(void **state)
{
    (void)state;
    const struct table_answer a = answer_of(orders, "How many orders were cancelled?");
    struct buf text;
    buf_init(&text, 1024);
    doubts_put(&a.doubts, &text);
    assert_string_equal(buf_cstr(&text), "unknown_word, lost_filter");
    buf_release(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_records_are_filtered_counted_and_summed),
        cmocka_unit_test(test_the_second_quarter_is_a_period),
        cmocka_unit_test(test_a_column_is_compared_with_another),
        cmocka_unit_test(test_reports_are_read_by_row_and_year),
        cmocka_unit_test(test_months_are_periods_and_numbers_are_no_ids),
        cmocka_unit_test(test_what_a_table_does_not_say_is_not_answered),
        cmocka_unit_test(test_other_languages_have_their_words_and_numbers),
        cmocka_unit_test(test_rows_of_earlier_releases_find_their_years),
        cmocka_unit_test(test_all_rows_count_also_behind_a_repeated_caption),
        cmocka_unit_test(test_a_table_with_too_many_columns_is_refused),
        cmocka_unit_test(test_when_has_all_dates_unless_one_is_named),
        cmocka_unit_test(test_a_part_of_free_text_gives_only_a_draft),
        cmocka_unit_test(test_a_whole_cell_goes_before_a_part_of_free_text),
        cmocka_unit_test(test_a_participle_before_a_value_is_left_out_unverified),
        cmocka_unit_test(test_other_unknown_words_may_be_conditions),
        cmocka_unit_test(test_a_query_that_ignores_an_operator_is_no_answer),
        cmocka_unit_test(test_doubts_are_named),
    };
    return cmocka_run_group_tests_name("table_answer", tests, NULL, NULL);
}
