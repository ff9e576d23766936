/* Tables: data or layout, column names, merged cells, captions. */
#include "tests/text/document_rows.h"

static void test_data_and_layout(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "<table><tr><th>a<th>b<tr><td>1<td><p>2</p></table>", "[]a: 1 | b: 2" },
        { "<table><tr><td>a<td> , <td>c<td></table>", "[]a | | c" },
        { "<table><tr><td><img><th>Tip<tr><td><p>Do.</p><p>So.</p></table>", "[]Tip: Do.\n\nSo." },
        { "<table><caption>T</caption><tr><td>a<td>b</table>", "[]T\n\na | b" },
        { "<table><tr><td>menu<td><pre>x\ny</pre></table>", "[]menu\n\nx\ny" },
    };
    CHECK(DOCUMENT_HTML, rows);
}

static void test_rows_carry_column_names(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "<table><thead><tr><td>a:<td>b<tbody><tr><td>1<td>2<tr><td><td>3</table>",
          "[]a: 1 | b: 2\nb: 3" },
        { "<table><tr><td><b>a</b><td><strong>b</strong><tr><td>1<td>2</table>", "[]a: 1 | b: 2" },
        { "<table><tr><th>a<th>b</table>", "[]a | b" },
        { "<table><tr><th>Full<br>size<th>b<tr><td>Ada<br>Bo<td><ul><li>x<li>y</ul>z<tr><td><p>The "
          "long<br>road.</p>And<td>2</table>",
          "[]Full size: Ada; Bo | b: x; y; z\nFull size: The long road. And | b: 2" },
        { "<table><tr><th>a<td>1<tr><th>b<td>2</table>", "[]a | 1\nb | 2" },
        { "<table><tr><th><th>b<tr><th>x<td>1</table>", "[]x | b: 1" },
        { "<table><tr><th>a<th>b<tr><td>1<td>2<tr><th>c<th>d<tr><td>3<td>4</table>",
          "[]a: 1 | b: 2\n\nc: 3 | d: 4" },
    };
    CHECK(DOCUMENT_HTML, rows);
}

static void test_merged_cells_are_repeated(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "<table><tr><th>a<th>b<th>c<tr><td rowspan=2>1<td>2<td>3<tr><td>4<td>5</table>",
          "[]a: 1 | b: 2 | c: 3\na: 1 | b: 4 | c: 5" },
        { "<table><tr><th>a<th>b<th>c<tr><td>1<td colspan=2>2</table>", "[]a: 1 | b: 2 | c: 2" },
        { "<table><tr><td rowspan=2>1<td>2<tr><td>3</table>", "[]1 | 2\n1 | 3" },
        { "<table><tr><td>1<td colspan=2>2<tr><td>3<td>4<td>5</table>", "[]1 | 2\n3 | 4 | 5" },
        { "<table><tr><th rowspan=2>a<th colspan=2>b<tr><th>c<th>d<tr><td>1<td>2<td>3</table>",
          "[]a: 1 | b c: 2 | b d: 3" },
        { "<table><tr><th>a<th>b<tr><td colspan=2>x<tr><td>1<td>2<tr><td colspan=2>y</table>",
          "[]x | a: 1 | b: 2\ny" },
        { "<table><tr><th colspan=2>T<tr><td>1<td>2</table>", "[]T\n\n1 | 2" },
        { "<table><tr><td rowspan=99999999999>1<td colspan=-5>2<tr><td>3</table>",
          "[]1 | 2\n1 | 3" },
    };
    CHECK(DOCUMENT_HTML, rows);
}

/* The same table says the same, whatever it is written in. */
static void test_markdown_is_read_alike(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "Opens as follows:\n| Day | Opens |\n|-----|-------|\n| Tuesday | 9:30 |\n| Friday | "
          "11:00 |",
          "[]Opens as follows:\n\nDay: Tuesday | Opens: 9:30\nDay: Friday | Opens: 11:00" },
        { "a | b\n--|--\n1 | `x\\|y`\n| | 2", "[]a: 1 | b: x|y\nb: 2" },
        { "| a | b |\n|---|---|", "[]a | b" },
    };
    CHECK(DOCUMENT_MARKDOWN, rows);
}

static void test_heads_of_several_rows_keep_years_and_units(void **state)
{
    (void)state;
    static const struct row markdown[] = {
        { "| | | Year ended 31 March | |\n|-|-|-|-|\n| | 2026 | 2025 | 2024 |\n| Rent | 418 | 395 "
          "| "
          "371 |",
          "[]Year ended 31 March\n\nRent | 2026: 418 | 2025: 395 | 2024: 371" },
        { "| | 2026 | | 2025 | |\n|-|-|-|-|-|\n| Item | Plan | Real | Plan | Real |\n| Rent | 1 | "
          "2 "
          "| 3 | 4 |",
          "[]Item: Rent | 2026 Plan: 1 | 2026 Real: 2 | 2025 Plan: 3 | 2025 Real: 4" },
        { "| | 2026 | 2025 |\n|-|-|-|\n| | £000 | £000 |\n| Rent | 1 | 2 |",
          "[]Rent | 2026 £000: 1 | 2025 £000: 2" },
        { "| | | June | |\n|-|-|-|-|\n| | 2026 | 2025 | Change |\n| Rent | 3 | 2 | 1 |",
          "[]Rent | June 2026: 3 | June 2025: 2 | Change: 1" },
        { "| | 2026 | 2025 |\n|-|-|-|\n| | US$m | US$m |\n| Rent | 1 | 2 |",
          "[]Rent | 2026 US$m: 1 | 2025 US$m: 2" },
        { "| | Due | |\n|-|-|-|\n| Debt | Sooner | Later | \n| Bank | 1 | 2 |",
          "[]Due\n\nDebt: Bank | Sooner: 1 | Later: 2" },
        /* Records stay records, also with years or without a number. */
        { "| Item | Stock | Price |\n|-|-|-|\n| Bolt | 2000 | 1999 |\n| Nut | 5 | 7 |",
          "[]Item: Bolt | Stock: 2000 | Price: 1999\nItem: Nut | Stock: 5 | Price: 7" },
        { "| Name | Age |\n|-|-|\n| Ann | n/a |\n| Bo | 5 |\n| Cy | 6 |",
          "[]Name: Ann | Age: n/a\nName: Bo | Age: 5\nName: Cy | Age: 6" },
    };
    static const struct row html[] = {
        { "<table><tr><td><td colspan=2>Year<tr><td><td>2026<td>2025<tr><td>Rent<td>4<td>3</table>",
          "[]Rent | Year 2026: 4 | Year 2025: 3" },
        { "<table><tr><td colspan=3>Stock<tr><td>Wood<td>In<td>Out<tr><td>Oak<td>4<td>3</table>",
          "[]Stock\n\nWood: Oak | In: 4 | Out: 3" },
        { "<table><tr><td>Name<td>Ann<tr><td>Age<td>31</table>", "[]Name | Ann\nAge | 31" },
    };
    CHECK(DOCUMENT_MARKDOWN, markdown);
    CHECK(DOCUMENT_HTML, html);
}

static void test_a_row_that_names_a_group_qualifies_those_under_it(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "| | Plan |\n|-|-|\n| Home: | |\n| Tea | 1 |\n| Abroad | |\n| Tea | 2 |\n| Total | 3 |",
          "[]Home | Tea | Plan: 1\nAbroad | Tea | Plan: 2\nTotal | Plan: 3" },
        { "| | Plan |\n|-|-|\n| Home | |\n| Tea | 1 |\n| Total | 1 |\n| Tax | 2 |",
          "[]Home | Tea | Plan: 1\nHome | Total | Plan: 1\nTax | Plan: 2" },
        { "| Name | Score |\n|-|-|\n| Ann | 1 |\n| Bo | |\n| Cy | 2 |",
          "[]Name: Ann | Score: 1\nName: Bo\nName: Cy | Score: 2" },
    };
    CHECK(DOCUMENT_MARKDOWN, rows);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_data_and_layout),
        cmocka_unit_test(test_rows_carry_column_names),
        cmocka_unit_test(test_merged_cells_are_repeated),
        cmocka_unit_test(test_markdown_is_read_alike),
        cmocka_unit_test(test_heads_of_several_rows_keep_years_and_units),
        cmocka_unit_test(test_a_row_that_names_a_group_qualifies_those_under_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
