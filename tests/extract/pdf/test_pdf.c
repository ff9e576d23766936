/* PDF files: letters at places become text as one reads it. */
#include "tests/extract/convert.h"
#include "tests/extract/pdf/pdf_writer.h"

#define PDF(t) ((struct pdf_file){ .texts = (t), .len = sizeof(t) / sizeof((t)[0]) })

static void check(const struct pdf_file *file, const char *expected)
{
    struct buf bytes;
    pdf_write(&bytes, file);
    check_converted("test.pdf", buf_slice(&bytes), expected);
    buf_release(&bytes);
}

static void check_refused(struct slice bytes, enum shoal_err rc, const char *why)
{
    struct converted c;
    enum shoal_err got = convert(&c, "test.pdf", NULL, bytes);
    if (got != rc || strstr(c.why.text, why) == NULL) {
        fail_msg("%s: %s", err_word(got), c.why.text);
    }
    buf_release(&c.text);
}

#define LINE "Larches are the only conifers here that lose their needles in autumn and"

static void test_lines_become_paragraphs(void **state)
{
    (void)state;
    static const struct pdf_text texts[] = {
        { 1, 72, 700, 18, "Conifers" },
        { 1, 72, 670, 10, LINE },
        { 1, 72, 658, 10, "stand bare all winter. In spring their new nee-" },
        { 1, 72, 646, 10, "dles are soft and of a light green, and smell of lemon. Also co-" },
        { 1, 72, 634, 10, "niferous are:" },
        { 1, 72, 610, 10,
          "1. pines, with long needles in bundles of two, three or five on all of the" },
        { 1, 84, 598, 10, "branches" },
        { 1, 72, 586, 10, "2. spruces" },
        { 1, 72, 560, 10, "The house is at" },
        { 1, 72, 548, 10, "12 Hill Road" },
        { 2, 72, 700, 10, LINE },
    };
    struct pdf_file file = PDF(texts);
    file.info = "/Title (Trees of the Alps) /Author (admin) /CreationDate (D:20240131120000Z)";
    check(&file, "<title>Trees of the Alps</title>\n"
                 "<meta name=\"date\" content=\"2024-01-31\">\n"
                 "<h1 data-page=\"1\">Conifers</h1>\n"
                 "<p>" LINE " stand bare all winter. In spring their new needles are soft and of a "
                 "light green, and smell of lemon. Also coniferous are:</p>\n"
                 "<ol><li>pines, with long needles in bundles of two, three or five on all of the "
                 "branches</li>\n<li>spruces</li>\n</ol>\n"
                 "<p>The house is at<br>12 Hill Road</p>\n"
                 "<p data-page=\"2\">" LINE "</p>\n");
}

/* Drawn row by row, as some programs do. */
static void test_columns_are_read_one_after_the_other(void **state)
{
    (void)state;
    static const struct pdf_text texts[] = {
        { 1, 72, 700, 10,
          "Both columns stand below this line, which is as wide as the page is, "
          "from here to its other end." },
        { 1, 72, 670, 10, "The left column begins with this line" },
        { 1, 320, 670, 10, "At the top of the right column the text" },
        { 1, 72, 658, 10, "and goes on with a second and a third" },
        { 1, 320, 658, 10, "goes on from the left one, so that nobody" },
        { 1, 72, 646, 10, "one, each as wide as the column, until" },
        { 1, 320, 646, 10, "may read across the gap between them," },
        { 1, 72, 634, 10, "it ends in the middle of a sentence." },
        { 1, 320, 634, 10, "even where the lines stand side by side." },
    };
    struct pdf_file file = PDF(texts);
    check(&file, "<p data-page=\"1\">Both columns stand below this line, which is as wide as the "
                 "page is, from here to its other end.</p>\n"
                 "<p>The left column begins with this line and goes on with a second and a third "
                 "one, each as wide as the column, until it ends in the middle of a sentence.</p>\n"
                 "<p>At the top of the right column the text goes on from the left one, so that "
                 "nobody may read across the gap between them, even where the lines stand side by "
                 "side.</p>\n");
}

static void test_table_has_rows_and_column_names(void **state)
{
    (void)state;
    static const struct pdf_text texts[] = {
        { 1, 72, 700, 10, "Prices:" },        { 1, 72, 680, -10, "Tree" },
        { 1, 200, 680, -10, "Use" },          { 1, 400, 680, -10, "Price" },
        { 1, 72, 664, 10, "Larch" },          { 1, 200, 664, 10, "boats" },
        { 1, 400, 664, 10, "12.50" },         { 1, 72, 648, 10, "Pine" },
        { 1, 200, 648, 10, "furniture and" }, { 1, 400, 648, 10, "9.00" },
        { 1, 200, 637, 10, "floors" },        { 1, 72, 621, 10, "Yew" },
        { 1, 400, 621, 10, "31.00" },
    };
    struct pdf_file file = PDF(texts);
    check(&file, "<p data-page=\"1\">Prices:</p>\n"
                 "<table><thead><tr><th>Tree<th>Use<th>Price</thead>\n"
                 "<tr><td>Larch<td>boats<td>12.50\n"
                 "<tr><td>Pine<td>furniture and floors<td>9.00\n"
                 "<tr><td>Yew<td><td>31.00\n</table>\n");
}

static void test_table_goes_on_on_the_next_page(void **state)
{
    (void)state;
    static const struct pdf_text texts[] = {
        { 1, 72, 116, -10, "Tree" },
        { 1, 200, 116, -10, "Price" },
        { 1, 72, 100, 10, "Larch" },
        { 1, 200, 100, 10, "12.50" },
        { 1, 72, 84, 10, "Pine" },
        { 1, 200, 84, 10, "9.00" },
        { 2, 72, 700, -10, "Tree" },
        { 2, 200, 700, -10, "Price" },
        { 2, 72, 684, 10, "Yew" },
        { 2, 200, 684, 10, "31.00" },
        { 2, 72, 640, 10, "All of them without tax." },
    };
    struct pdf_file file = PDF(texts);
    check(&file, "<table data-page=\"1\"><thead><tr><th>Tree<th>Price</thead>\n"
                 "<tr><td>Larch<td>12.50\n<tr><td>Pine<td>9.00\n"
                 "<tr data-page=\"2\"><td>Yew<td>31.00\n</table>\n"
                 "<p>All of them without tax.</p>\n");
}

static void test_each_text_of_a_margin_is_kept_once(void **state)
{
    (void)state;
    static const struct pdf_text texts[] = {
        { 1, 72, 760, 9, "Trees of the Alps" }, { 1, 500, 760, 9, "1.1 Larches" },
        { 1, 72, 700, 10, "One: " LINE "." },   { 1, 300, 40, 9, "11" },
        { 2, 72, 760, 9, "Trees of the Alps" }, { 2, 500, 760, 9, "1.2 Pines" },
        { 2, 72, 700, 10, "Two: " LINE "." },   { 2, 300, 40, 9, "12" },
        { 3, 72, 760, 9, "Trees of the Alps" }, { 3, 500, 760, 9, "1.2 Pines" },
        { 3, 72, 700, 10, "Three: " LINE },     { 3, 300, 40, 9, "13" },
    };
    struct pdf_file file = PDF(texts);
    check(&file, "<p data-page=\"1\">Trees of the Alps 1.1 Larches</p>\n<p>One: " LINE ".</p>\n"
                 "<p data-page=\"2\">Trees of the Alps 1.2 Pines</p>\n<p>Two: " LINE ".</p>\n"
                 "<p data-page=\"3\">Three: " LINE "</p>\n");
}

/* Counts a text in a file of six pages with these footers. */
static size_t count_in_footers(const char *const footers[6], const char *wanted)
{
    static const char *const bodies[] = { "One.", "Two.", "Three.", "Four.", "Five.", "Six." };
    struct pdf_text texts[12];
    for (size_t i = 0; i < 6; i++) {
        const unsigned page = (unsigned)i + 1;
        texts[2 * i] = (struct pdf_text){ page, 72, 700 - 20.0 * page, 10, bodies[i] };
        texts[2 * i + 1] = (struct pdf_text){ page, 72, 40, 10, footers[i] };
    }
    struct buf bytes;
    struct converted c;
    pdf_write(&bytes, &PDF(texts));
    assert_int_equal(convert(&c, "test.pdf", NULL, buf_slice(&bytes)), SHOAL_OK);
    const size_t count = count_words(&c, wanted);
    buf_release(&c.text);
    buf_release(&bytes);
    return count;
}

static void test_a_margin_loses_only_numbers_that_count_pages(void **state)
{
    (void)state;
    static const char *const terms[] = { "In 14 days", "In 30 days", "In 14 days",
                                         "In 14 days", "In 14 days", "In 14 days" };
    static const char *const parts[] = {
        "Part 1", "Part 1", "Part 1", "Part 2", "Part 2", "Part 2"
    };
    static const char *const pages[] = { "Trees 11", "Trees 12", "Trees 13",
                                         "Trees 14", "Trees 15", "Trees 16" };
    static const char *const sums[] = {
        "Sum 80", "Sum 80", "Sum -80", "Sum 80", "Sum 80", "Sum 80"
    };
    assert_int_equal(count_in_footers(sums, "Sum -80"), 1);
    assert_int_equal(count_in_footers(terms, "In 30 days"), 1);
    assert_int_equal(count_in_footers(terms, "In 14 days"), 5);
    assert_int_equal(count_in_footers(parts, "Part 1"), 1);
    assert_int_equal(count_in_footers(parts, "Part 2"), 1);
    assert_int_equal(count_in_footers(pages, "Trees"), 1);
}

static void test_a_placeholder_is_no_title(void **state)
{
    (void)state;
    static const struct pdf_text texts[] = { { 1, 72, 700, 10, "One." } };
    struct pdf_file file = PDF(texts);
    file.info = "/Title (\\(anonymous\\))";
    check(&file, "<p data-page=\"1\">One.</p>\n");
}

/* TeX draws accents beside their letter; an address stands behind the text of its link. */
static void test_accents_and_links_are_joined_with_their_text(void **state)
{
    (void)state;
    static const struct pdf_text texts[] = {
        { 1, 72, 700, 10, "J" },           { 1, 77, 700, 10, "\\264" },
        { 1, 77, 700, 10, "er" },          { 1, 90, 700, 10, "writes on" },
        { 1, 140, 700, 10, "this page." },
    };
    struct pdf_file file = PDF(texts);
    file.link = "https://example.org/trees";
    check(&file, "<p data-page=\"1\">J\xC3\xA9r writes on this page (https://example.org/trees)."
                 "</p>\n");
}

static void test_what_has_no_text_is_refused_by_name(void **state)
{
    (void)state;
    static const struct pdf_text scan[] = { { 1, 0, 0, 0, NULL }, { 2, 0, 0, 0, NULL } };
    static const struct pdf_text text[] = { { 1, 72, 700, 10, "Secret" } };
    struct buf bytes;
    struct pdf_file file = PDF(scan);
    pdf_write(&bytes, &file);
    check_refused(buf_slice(&bytes), SHOAL_EPARSE, "it has only pictures, and OCR is turned off");
    buf_release(&bytes);
    file = PDF(text);
#define KEY "(0123456789abcdef0123456789abcdef)"
    file.trailer = "/ID [<00><00>] /Encrypt << /Filter /Standard /V 1 /R 2 /P -4 /O " KEY " /U " KEY
                   " >>";
    pdf_write(&bytes, &file);
    check_refused(buf_slice(&bytes), SHOAL_EDENIED, "needs a password");
    buf_release(&bytes);
    check_refused(SLICE_LIT("%PDF-1.4\n"), SHOAL_EPARSE, "damaged");
}

/* Bytes before the mark, as mail programs leave them, make all places in it wrong. */
static void test_wrong_places_are_found_anew(void **state)
{
    (void)state;
    static const struct pdf_text texts[] = { { 1, 72, 700, 10, LINE } };
    struct buf bytes;
    struct buf moved;
    struct pdf_file file = PDF(texts);
    pdf_write(&bytes, &file);
    buf_init(&moved, 1u << 20);
    buf_append_str(&moved, "Content-Type: application/pdf\r\n\r\n");
    buf_append_slice(&moved, buf_slice(&bytes));
    check_converted("test.pdf", buf_slice(&moved), "<p data-page=\"1\">" LINE "</p>\n");
    check_refused(slice_make(bytes.data, bytes.len / 2), SHOAL_EPARSE, "damaged");
    buf_release(&moved);
    buf_release(&bytes);
}

static void test_numbers_of_invoices_are_no_numbers_of_pages(void **state)
{
    (void)state;
    static const struct pdf_text texts[] = {
        { 1, 72, 760, 10, "Invoice 7301" },   { 1, 72, 700, 10, "Due: 912 euros" },
        { 1, 300, 40, 9, "Page 1 of 2" },     { 2, 72, 760, 10, "Invoice 7302" },
        { 2, 72, 690, 10, "Due: 148 euros" }, { 2, 300, 40, 9, "Page 2 of 2" },
    };
    check(&PDF(texts), "<p data-page=\"1\">Invoice 7301</p>\n<p>Due: 912 euros</p>\n"
                       "<p data-page=\"2\">Invoice 7302</p>\n<p>Due: 148 euros</p>\n");
}

#define DOTS " .................... "

static void test_a_list_of_prices_is_no_table_of_contents(void **state)
{
    (void)state;
    struct pdf_text texts[] = {
        { 1, 72, 700, 10, "Larches" DOTS "2" },
        { 1, 72, 686, 10, "Spruces" DOTS "3" },
        { 1, 72, 672, 10, "Poplars" DOTS "4" },
        { 1, 72, 658, 10, "Willows" DOTS "5" },
        { 2, 72, 600, 10, "Two." },
        { 3, 72, 500, 10, "Three." },
        { 4, 72, 400, 10, "Four." },
        { 5, 72, 300, 10, "Five." },
    };
    struct buf bytes;
    struct converted c;
    pdf_write(&bytes, &PDF(texts));
    assert_int_equal(convert(&c, "test.pdf", NULL, buf_slice(&bytes)), SHOAL_OK);
    assert_int_equal(count_words(&c, "Spruces"), 0);
    assert_non_null(strstr(c.warnings, "page 1: what looks like a table of contents"));
    buf_release(&c.text);
    buf_release(&bytes);
    texts[1].text = "Spruces" DOTS "24";
    pdf_write(&bytes, &PDF(texts));
    assert_int_equal(convert(&c, "test.pdf", NULL, buf_slice(&bytes)), SHOAL_OK);
    assert_int_equal(count_words(&c, "<td>Spruces<td>24"), 1);
    buf_release(&c.text);
    buf_release(&bytes);
}

static void test_a_text_may_speak_of_the_mark(void **state)
{
    (void)state;
    check_converted("notes.md", SLICE_LIT("Each begins with %PDF-1.4.\n"),
                    "Each begins with %PDF-1.4.\n");
}

static void test_terms_and_definitions_go_on_on_the_next_page(void **state)
{
    (void)state;
    static const struct pdf_text texts[] = {
        { 1, 72, 130, 10, LINE "." },          { 1, 72, 100, 10, "larch" },
        { 2, 72, 700, 10, "tamarack" },        { 2, 92, 682, 10, LINE "." },
        { 3, 92, 650, 10, "They grow fast." },
    };
    check(&PDF(texts), "<p data-page=\"1\">" LINE ".</p>\n<ul><li>larch, tamarack: " LINE ".</li>\n"
                       "<p data-page=\"3\">They grow fast.</p>\n</ul>\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lines_become_paragraphs),
        cmocka_unit_test(test_columns_are_read_one_after_the_other),
        cmocka_unit_test(test_table_has_rows_and_column_names),
        cmocka_unit_test(test_table_goes_on_on_the_next_page),
        cmocka_unit_test(test_each_text_of_a_margin_is_kept_once),
        cmocka_unit_test(test_a_margin_loses_only_numbers_that_count_pages),
        cmocka_unit_test(test_a_placeholder_is_no_title),
        cmocka_unit_test(test_accents_and_links_are_joined_with_their_text),
        cmocka_unit_test(test_what_has_no_text_is_refused_by_name),
        cmocka_unit_test(test_wrong_places_are_found_anew),
        cmocka_unit_test(test_numbers_of_invoices_are_no_numbers_of_pages),
        cmocka_unit_test(test_a_list_of_prices_is_no_table_of_contents),
        cmocka_unit_test(test_a_text_may_speak_of_the_mark),
        cmocka_unit_test(test_terms_and_definitions_go_on_on_the_next_page),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
