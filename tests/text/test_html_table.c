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
          "[]a: 1 | b: 2\nc: 3 | d: 4" },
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_data_and_layout),
        cmocka_unit_test(test_rows_carry_column_names),
        cmocka_unit_test(test_merged_cells_are_repeated),
        cmocka_unit_test(test_markdown_is_read_alike),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
