/* PDF files: what changes the meaning of a text stays, and what is hidden stays out. */
#include "tests/extract/pdf/drawn_page.h"

/* clang-format off */

static void test_raised_and_lowered_digits_stay_apart(void **state)
{
    (void)state;
    check_content(
        "BT /F 10 Tf 50 700 Td (The fee is 250) Tj /F 6 Tf 4 Ts (1) Tj /F 10 Tf 0 Ts ( for 10) Tj "
        "/F 6 Tf 4 Ts (-3) Tj /F 10 Tf 0 Ts ( of 101) Tj /F 6 Tf -2 Ts (2) Tj ET",
        "<p>The fee is 250^1 for 10^-3 of 101_2</p>\n");
    /* By half a size, and hardly smaller. */
    check_content(
        "BT /F 10 Tf 50 700 Td (It holds 10) Tj /F 8 Tf 5 Ts (6) Tj /F 10 Tf 0 Ts ( of 101) Tj "
        "/F 8 Tf -5 Ts (2) Tj /F 10 Tf 0 Ts (, or 10) Tj "
        "/F 9 Tf 6 Ts (3) Tj /F 10 Tf 0 Ts (.) Tj ET",
        "<p>It holds 10^6 of 101_2, or 10^3.</p>\n");
}

static void test_struck_words_are_marked(void **state)
{
    (void)state;
    static const char text[] = T(50, 700, "Pets are") T(90, 700, "not") T(107, 700, "allowed.");
    static const char struck[] = "<p>Pets are allowed. [struck out: not]</p>\n";
    char content[256];
    snprintf(content, sizeof(content), "%s90 702.7 14 0.6 re f", text);
    check_content(content, struck);
    check_page((struct drawn_page){
                   .content = text,
                   .page = "/Annots[<</Subtype/StrikeOut/Rect[90 697 104 709]"
                           "/QuadPoints[90 709 104 709 90 697 104 697]>>]" },
               struck, "");
    /* An underline, and the line of a chart behind the text. */
    snprintf(content, sizeof(content), "%s" ACROSS(698.5, 90, 104) ACROSS(703, 20, 500), text);
    check_content(content, "<p>Pets are not allowed.</p>\n");
}

static void test_hidden_text_stays_out(void **state)
{
    (void)state;
    const struct drawn_page page = {
        .content = T(50, 700, "Black on white.")
                   "q 1 g " T(50, 650, "White on white.") "Q\n"
                   "q 3 Tr " T(50, 600, "Not painted.") "Q\n"
                   T(700, 550, "Off the page.")
                   "q 0 0 10 10 re W n " T(50, 500, "Clipped away.") "Q\n"
                   T(50, 450, "Covered.") "q 1 g 40 440 100 30 re f Q\n"
                   "q 40 390 100 30 re f 1 g " T(50, 400, "White on black.") "Q\n"
                   "q 200 0 0 40 40 340 cm BI /W 1 /H 1 /CS /G /BPC 8 ID 0 EI Q\n"
                   "3 Tr " T(50, 350, "Recognised in a scan."),
    };
    check_page(page,
               "<p>Black on white.</p>\n<p>White on black.</p>\n<p>Recognised in a scan.</p>\n",
               "page 1: text that a viewer does not show is left out\n");
}

static void test_forms_say_what_was_filled_in(void **state)
{
    (void)state;
    const struct drawn_page page = {
        .content = T(80, 740, "Vegetarian") T(80, 700, "Fish") T(60, 660, "Allergies:")
                   T(60, 600, "Drink:"),
        .page = "/Annots[6 0 R 7 0 R 8 0 R 9 0 R 10 0 R"
                "<</Subtype/FreeText/Rect[60 500 300 514]/Contents(Typed by hand.)>>]",
        .catalog = "/AcroForm<</Fields[6 0 R 7 0 R 8 0 R 9 0 R 10 0 R]>>",
        .objects =
            "6 0 obj <</Subtype/Widget/FT/Btn/T(a)/Rect[60 738 72 750]/V/Yes/AS/Yes"
            "/AP<</N<</Yes 11 0 R/Off 11 0 R>>>>>> endobj\n"
            "7 0 obj <</Subtype/Widget/FT/Btn/T(b)/Rect[60 698 72 710]/V/Off/AS/Off"
            "/AP<</N<</Yes 11 0 R/Off 11 0 R>>>>>> endobj\n"
            "8 0 obj <</Subtype/Widget/FT/Tx/T(c)/Rect[106 656 300 672]/V(Walnuts)>> endobj\n"
            "9 0 obj <</Subtype/Widget/FT/Ch/Ff 131072/T(d)/Rect[90 596 300 612]/V(2)"
            "/Opt[[(1)(Tea)][(2)(Cider)]]>> endobj\n"
            "10 0 obj <</Subtype/Widget/FT/Tx/T(e)/F 2/Rect[60 556 300 572]/V(Hidden)>> endobj\n"
            "11 0 obj <</Subtype/Form/BBox[0 0 12 12]/Length 0>> stream\n\nendstream endobj\n",
    };
    check_page(page, "<p>☒ Vegetarian</p>\n<p>☐ Fish</p>\n<p>Allergies: Walnuts</p>\n"
                     "<p>Drink: Cider</p>\n<p>Typed by hand.</p>\n", "");
}

static void test_boxes_that_the_page_draws_are_read_if_one_is_ticked(void **state)
{
    (void)state;
#define CHOICE "50 699 9 9 re 100 699 9 9 re S " T(63, 700, "Yes") T(113, 700, "No")
    check_content(CHOICE "100 699 m 109 708 l 100 708 m 109 699 l S", "<p>☐ Yes ☒ No</p>\n");
    check_content(CHOICE, "<p>Yes No</p>\n");
}

static void test_attachments_and_xfa_are_named(void **state)
{
    (void)state;
    const struct drawn_page page = {
        .content = T(50, 700, "Please wait."),
        .page = "/Annots[<</Subtype/FileAttachment/Rect[0 0 9 9]>>]",
        .catalog = "/Names<</EmbeddedFiles<</Names[(a)<</Type/Filespec/F(prices.xlsx)>>]>>>>"
                   "/NeedsRendering true/AcroForm<</Fields[]/XFA[]>>",
    };
    check_page(page, "<p>Please wait.</p>\n",
               "its XFA form is not read: print it to a new PDF file\n"
               "page 1: an attached file is not read: save it, and ingest it itself\n"
               "the attached file \"prices.xlsx\" is not read: save it, and ingest it itself\n");
}

/* A font whose letters "a", "b" and so on stand for these UTF-16 texts. */
#define FONT_OF(name, last, texts) \
    "5 0 obj <</Type/Font/Subtype/Type1/BaseFont/" name "/ToUnicode 6 0 R>> endobj\n" \
    "6 0 obj <<>> stream\n1 begincodespacerange <00> <ff> endcodespacerange\n" \
    "1 beginbfrange <61> <" last "> [" texts "] endbfrange\nendstream endobj\n"

static void test_symbol_fonts_give_their_signs(void **state)
{
    (void)state;
    struct drawn_page page = {
        .content = "BT /F 10 Tf 50 700 Td (Dose ) Tj /X 10 Tf (a) Tj /F 10 Tf ( 5 ) Tj "
                   "/X 10 Tf (b) Tj ET",
        .objects = FONT_OF("ABCDEF+SymbolMT", "62", "<F0A3> <F06D>"),
    };
    check_page(page, "<p>Dose ≤ 5 μ</p>\n", "");
    page.objects = FONT_OF("Wingdings-Regular", "62", "<F0FE> <F0FB>");
    check_page(page, "<p>Dose ☑ 5 ✗</p>\n", "");
    page.content = T(50, 700, "Most of this page can be read.")
                   TEXT_IN(X, 10, 50, 600, "(abababababababababab)");
    page.objects = FONT_OF("Helvetica", "62", "<E001> <E002>");
    check_page(page, "<p>Most of this page can be read.</p>\n",
               "page 1: a font does not tell which letters it draws, so they are left out\n");
}

static void test_numbers_of_lines_leave_the_sentences(void **state)
{
    (void)state;
    struct buf content;
    struct converted c;
    buf_init(&content, 1u << 16);
    for (int i = 1; i <= 20; i++) {
        buf_printf(&content, "BT /F 10 Tf 30 %d Td (%d) Tj 40 0 Td (%s will follow the) Tj ET\n",
                   700 - 12 * i, i, i == 1 ? "Lorries" : "lorries");
    }
    convert_page(&c, (struct drawn_page){ .content = buf_cstr(&content) });
    assert_int_equal(count_words(&c, "follow the lorries"), 19);
    buf_release(&c.text);
    buf_release(&content);
}

static void test_arabic_is_read_from_right_to_left(void **state)
{
    (void)state;
    const struct drawn_page page = {
        .content = "BT /X 10 Tf 50 700 Td (dcba) Tj /F 10 Tf ( New York 2024 ) Tj "
                   "/X 10 Tf (dcba) Tj ET",
        .objects = FONT_OF("Helvetica", "64", "<0637> <06440627> <0628> <0643>"),
    };
    check_page(page, "<p>طلابك New York 2024 طلابك</p>\n", "");
}

static void test_radicals_and_pairs_become_their_characters(void **state)
{
    (void)state;
    const struct drawn_page page = {
        .content = TEXT_IN(X, 10, 50, 700, "(abc)"),
        .objects = FONT_OF("Helvetica", "63", "<2F24> <2ED4> <D842DFB7>"),
    };
    check_page(page, "<p>大门𠮷</p>\n", "");
}

#define UNEMBEDDED(encoding) \
    "5 0 obj <</Type/Font/Subtype/Type0/BaseFont/SimSun/Encoding/" encoding "/DescendantFonts[" \
    "<</Type/Font/Subtype/CIDFontType2/BaseFont/SimSun/DW 1000/CIDSystemInfo<</Registry(Adobe)" \
    "/Ordering(GB1)/Supplement 2>>/FontDescriptor<</FontName/SimSun/Flags 6/Ascent 859" \
    "/Descent -141/FontBBox[0 -141 1000 859]>>>>]>> endobj\n"

static void test_chinese_of_a_missing_font_is_read_in_both_directions(void **state)
{
    (void)state;
    check_page((struct drawn_page){
                   .content = TEXT_IN(X, 12, 60, 700, "<cdbc>") TEXT_IN(X, 12, 72, 700, "<cae9>")
                              TEXT_IN(X, 12, 84, 700, "<b9dd>"),
                   .objects = UNEMBEDDED("GBK-EUC-H") },
               "<p>图书馆</p>\n", "");
    check_page((struct drawn_page){
                   .content = TEXT_IN(X, 12, 300, 700, "<cdbccae9b9ddc3bfccec>")
                              TEXT_IN(X, 12, 284, 700, "<bec5b5e3bfaac3c5>"),
                   .objects = UNEMBEDDED("GBK-EUC-V") },
               "<p>图书馆每天九点开门</p>\n", "");
}

static void test_askew_text_and_letters_drawn_late_stay(void **state)
{
    (void)state;
    check_content(
        "BT /F 10 Tf 50 700 Td [(1) -278 (9)] TJ ET " T(55.56, 700, ".") T(50, 700, "1")
        "BT /F 40 Tf 0.7 0.7 -0.7 0.7 200 300 Tm (NOT VALID) Tj ET",
        "<p>1.9</p>\n<p>NOT VALID</p>\n");
}

static void test_blocks_have_their_boxes_as_a_viewer_shows_them(void **state)
{
    (void)state;
    struct converted c;
    struct drawn_page page = { .content = TEXT_IN(M, 10, 60, 712, "(0123456789)") };
    convert_page(&c, page);
    assert_int_equal(count_words(&c, "data-boxes=\"1 1000 1000 2000 1125\""), 1);
    buf_release(&c.text);
    page.page = "/Rotate 90/CropBox[0 400 600 800]";
    convert_page(&c, page);
    assert_int_equal(count_words(&c, "data-boxes=\"1 7750 1000 8000 2000\""), 1);
    buf_release(&c.text);
}

#define LINK(rect, address) "<</Subtype/Link/Rect[" rect "]/A<</S/URI/URI(" address ")>>>>"
#define ONE_LINE(address) "/Annots[" LINK("50 698 400 710", address) "]"
#define TWO_LINES(address) \
    "/Annots[" LINK("50 698 400 710", address) LINK("50 686 400 698", address) "]"

static void test_an_address_stands_once(void **state)
{
    (void)state;
    static const struct {
        const char *content, *links, *expected;
    } rows[] = {
        { T(50, 700, "x.org/a and more"), ONE_LINE("https://x.org/a"),
          "<p>x.org/a and more</p>\n" },
        { T(50, 700, "GitHub.com/a"), ONE_LINE("https://www.github.com/a/"),
          "<p>GitHub.com/a</p>\n" },
        { T(50, 700, "x.org/a[1]"), ONE_LINE("https://x.org/a%5B1%5D"), "<p>x.org/a[1]</p>\n" },
        { T(50, 700, "x.org/A"), ONE_LINE("https://x.org/a"),
          "<p>x.org/A (https://x.org/a)</p>\n" },
        { T(50, 700, "x.org"), ONE_LINE("https://x.org/a"), "<p>x.org (https://x.org/a)</p>\n" },
        /* An address that wraps is made whole, with only its own hyphens. */
        { T(50, 700, "See https://www.") T(50, 688, "x.org/a"), TWO_LINES("https://www.x.org/a"),
          "<p>See https://www.x.org/a</p>\n" },
        { T(50, 700, "See x.org/old-") T(50, 688, "trees"), TWO_LINES("https://x.org/old-trees"),
          "<p>See x.org/old-trees</p>\n" },
        { T(50, 700, "See x.org/Old-") T(50, 688, "Trees"), TWO_LINES("https://x.org/OldTrees"),
          "<p>See x.org/OldTrees</p>\n" },
        { T(50, 700, "See the old") T(50, 688, "trees"), TWO_LINES("https://x.org"),
          "<p>See the old trees (https://x.org)</p>\n" },
        { T(50, 700, "See the old") T(50, 688, "trees"),
          "/Annots[" LINK("50 686 400 698", "a:b") LINK("50 698 400 710", "a:b") "]",
          "<p>See the old trees (a:b)</p>\n" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        check_page((struct drawn_page){ .content = rows[i].content, .page = rows[i].links },
                   rows[i].expected, "");
    }
}

static void test_a_slash_joins_only_a_line_that_wraps(void **state)
{
    (void)state;
    check_content(T(50, 700, "All of our trees are listed at https://x.org/") T(50, 688, "trees/")
                  T(50, 676, "You may add one."),
                  "<p>All of our trees are listed at https://x.org/trees/ "
                  "You may add one.</p>\n");
}

#define ENTRY(number, title, more) \
    #number " 0 obj <</Title(" title ")/Dest[3 0 R/Fit]" more ">> endobj\n"
#define OUTLINE "/Outlines<</First 6 0 R>>"

static void test_contents_and_letters_of_an_outline_hold_nothing(void **state)
{
    (void)state;
    const struct drawn_page page = {
        .content = T(50, 700, "Table of Contents") T(50, 670, "Glossary") T(50, 640, "A")
                   T(50, 610, "C") T(50, 580, "Cedar") T(50, 550, "A tree.") T(50, 520, "P"),
        .catalog = OUTLINE,
        .objects = ENTRY(6, "Table of Contents", "/First 7 0 R")
                   ENTRY(7, "Glossary", "/First 8 0 R") ENTRY(8, "A", "/First 9 0 R")
                   ENTRY(9, "C", "/First 10 0 R") ENTRY(10, "Cedar", "/Next 11 0 R")
                   ENTRY(11, "P", ""),
    };
    check_page(page, "<h1>Table of Contents</h1>\n<h1>Glossary</h1>\n<h2>A</h2>\n<h2>C</h2>\n"
                     "<h3>Cedar</h3>\n<p>A tree.</p>\n<h2>P</h2>\n", "");
}

static void test_equal_titles_on_a_page_have_their_own_levels(void **state)
{
    (void)state;
    const struct drawn_page page = {
        .content = T(50, 700, "Trees") T(50, 670, "Care") T(50, 640, "Water them.")
                   T(50, 610, "Care") T(50, 580, "Be careful."),
        .catalog = OUTLINE,
        .objects = ENTRY(6, "Trees", "/First 7 0 R/Next 8 0 R") ENTRY(7, "Care", "")
                   ENTRY(8, "Care", ""),
    };
    check_page(page, "<h1>Trees</h1>\n<h2>Care</h2>\n<p>Water them.</p>\n<h1>Care</h1>\n"
                     "<p>Be careful.</p>\n", "");
}

static void test_a_sentence_is_no_first_line_of_a_heading(void **state)
{
    (void)state;
#define CHAPTER TEXT_IN(B, 18, 50, 670, "(Trees)") \
                T(50, 640, "They grow slowly, and most of them outlive those who plant them.")
#define ITS_TEXT "<p>They grow slowly, and most of them outlive those who plant them.</p>\n"
    check_content(TEXT_IN(B, 13, 50, 700, "(Chapter 3.)") CHAPTER,
                  "<h1>Chapter 3. Trees</h1>\n" ITS_TEXT);
    check_content(TEXT_IN(B, 13, 50, 700, "(Copyright 2016 The Forest Team.)") CHAPTER,
                  "<p>Copyright 2016 The Forest Team.</p>\n<h1>Trees</h1>\n" ITS_TEXT);
}

#define FULL "The time in milliseconds after which a folder opens under the mouse"
#define TERM(y, text) TEXT_IN(M, 9, 50, y, "(" text ")")

static void test_a_term_stays_with_its_indented_definition(void **state)
{
    (void)state;
    check_content(
        TERM(700, "hover_timeout") T(70, 682, FULL) T(70, 670, "cursor. The default is 500.")
        T(70, 650, "It may be 0.") T(70, 630, "- Zero is never.")
        TERM(605, "in_color") TERM(593, "out_color") T(70, 575, "The colours of the log.")
        T(50, 550, "Address book") T(70, 538, FULL) T(70, 526, "too")
        T(50, 514, "Face") T(70, 502, "A small picture.")
        T(50, 480, "That is all."),
        "<ul><li>hover_timeout: " FULL " cursor. The default is 500.</li>\n"
        "<p>It may be 0.</p>\n<ul><li>Zero is never.</li>\n</ul>\n"
        "<li>in_color, out_color: The colours of the log.</li>\n"
        "<li>Address book: " FULL " too</li>\n<li>Face: A small picture.</li>\n</ul>\n"
        "<p>That is all.</p>\n");
}

static void test_an_indent_alone_makes_no_definition(void **state)
{
    (void)state;
    check_content(T(50, 700, "Dear Ada") T(70, 682, FULL) T(50, 670, "cursor is 500."),
                  "<p>Dear Ada</p>\n<p>" FULL " cursor is 500.</p>\n");
    check_content(T(50, 700, "She wrote this.") T(70, 682, FULL),
                  "<p>She wrote this.</p>\n<p>" FULL "</p>\n");
    check_content(T(50, 730, FULL ".") T(50, 700, "where") T(70, 682, "E = m c"),
                  "<p>" FULL ".</p>\n<p>where</p>\n<p>E = m c</p>\n");
    check_content(TERM(700, "make install") T(50, 682, FULL),
                  "<pre>\nmake install</pre>\n<p>" FULL "</p>\n");
}

static void test_an_item_may_follow_a_full_line(void **state)
{
    (void)state;
    check_content(
        T(50, 700, "\\(a\\) Sells the tickets for each crossing")
        T(50, 688, "\\(b\\) Counts the passengers who come")
        T(65, 676, "on board, as the rule in section")
        T(65, 664, "\\(c\\) of the charter has it for ferries")
        T(50, 652, "\\(d\\) Ties the boat up"),
        "<ul><li>(a) Sells the tickets for each crossing</li>\n<li>(b) Counts the passengers who "
        "come on board, as the rule in section (c) of the charter has it for ferries</li>\n"
        "<li>(d) Ties the boat up</li>\n</ul>\n");
}

/* clang-format on */

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_raised_and_lowered_digits_stay_apart),
        cmocka_unit_test(test_struck_words_are_marked),
        cmocka_unit_test(test_hidden_text_stays_out),
        cmocka_unit_test(test_forms_say_what_was_filled_in),
        cmocka_unit_test(test_boxes_that_the_page_draws_are_read_if_one_is_ticked),
        cmocka_unit_test(test_symbol_fonts_give_their_signs),
        cmocka_unit_test(test_numbers_of_lines_leave_the_sentences),
        cmocka_unit_test(test_attachments_and_xfa_are_named),
        cmocka_unit_test(test_arabic_is_read_from_right_to_left),
        cmocka_unit_test(test_radicals_and_pairs_become_their_characters),
        cmocka_unit_test(test_chinese_of_a_missing_font_is_read_in_both_directions),
        cmocka_unit_test(test_askew_text_and_letters_drawn_late_stay),
        cmocka_unit_test(test_blocks_have_their_boxes_as_a_viewer_shows_them),
        cmocka_unit_test(test_an_address_stands_once),
        cmocka_unit_test(test_a_slash_joins_only_a_line_that_wraps),
        cmocka_unit_test(test_contents_and_letters_of_an_outline_hold_nothing),
        cmocka_unit_test(test_equal_titles_on_a_page_have_their_own_levels),
        cmocka_unit_test(test_a_sentence_is_no_first_line_of_a_heading),
        cmocka_unit_test(test_a_term_stays_with_its_indented_definition),
        cmocka_unit_test(test_an_indent_alone_makes_no_definition),
        cmocka_unit_test(test_an_item_may_follow_a_full_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
