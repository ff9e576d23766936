/* PDF: declared headings come first, and guessed ones are judged by their style. */
#include "tests/extract/pdf/drawn_page.h"
#include "tests/extract/pdf/pdf_writer.h"

/* `wanted` has each heading behind its level: "1Pumps|2Seals|". */
static void check_outline_of(struct converted *c, const char *wanted)
{
    char got[1024] = "";
    for (const char *at = without_mark(&c->text); (at = strstr(at, "<h")) != NULL; at++) {
        const char *text = strchr(at, '>') + 1;
        snprintf(got + strlen(got), sizeof(got) - strlen(got), "%c%.*s|", at[2],
                 (int)strcspn(text, "<"), text);
    }
    assert_string_equal(got, wanted);
    buf_release(&c->text);
}

static void check_outline(struct drawn_page page, const char *wanted)
{
    struct converted c;
    convert_page(&c, page);
    check_outline_of(&c, wanted);
}

/* clang-format off */
#define WORDS "Read this part before you begin, and keep it near the pump for others."
#define PROSE(y) T(50, y, WORDS)
#define LARGE(y, text) TEXT_IN(B, 14, 50, y, "(" text ")")
#define BOOKMARKS(first, second) \
    .catalog = "/Outlines 6 0 R", \
    .objects = "6 0 obj <</First 7 0 R/Last 7 0 R>> endobj\n" \
               "7 0 obj <</Title(" first ")/Dest[3 0 R/Fit]/First 8 0 R/Last 8 0 R>> endobj\n" \
               "8 0 obj <</Title(" second ")/Dest[3 0 R/Fit]>> endobj\n"

static void test_a_bookmark_cuts_a_line(void **state)
{
    (void)state;
    check_page((struct drawn_page){
                   .content = TEXT_IN(B, 13, 50, 700, "(Operation)") T(170, 700, WORDS)
                              T(170, 670, "Seals wear out, and the pump must not run without them.")
                              "BT /B 10 Tf 170 640 Td (2.1 Seals.) Tj /F 10 Tf ( Oil it.) Tj ET\n",
                   BOOKMARKS("Operation", "Seals") },
               "<h1>Operation</h1>\n<p>" WORDS "</p>\n"
               "<p>Seals wear out, and the pump must not run without them.</p>\n"
               "<h2>2.1 Seals.</h2>\n<p>Oil it.</p>\n", "");
}

static void test_a_guess_holds_no_declared_heading(void **state)
{
    (void)state;
    check_outline((struct drawn_page){
                      .content = BOLD(50, 760, "Operation") PROSE(740) LARGE(700, "Our Plant")
                                 PROSE(680) BOLD(50, 640, "Seals") PROSE(620)
                                 LARGE(580, "Our Shop") PROSE(560),
                      BOOKMARKS("Operation", "Seals") },
                  "1Operation|2Our Plant|2Seals|1Our Shop|");
}

static void test_a_bookmark_may_name_the_first_text_of_a_table(void **state)
{
    (void)state;
    check_outline((struct drawn_page){
                      .content = ACROSS(712, 50, 350) ACROSS(694, 50, 350) ACROSS(676, 50, 350)
                                 ACROSS(658, 50, 350) DOWN(50, 712, 658) DOWN(200, 712, 658)
                                 DOWN(350, 712, 658) BOLD(55, 700, "Fees") BOLD(205, 700, "2025")
                                 T(55, 682, "Ferry") T(205, 682, "12.50")
                                 T(55, 664, "Yacht") T(205, 664, "31.00"),
                      BOOKMARKS("Fees", "Seals") },
                  "1Fees|");
}

#define MARKED(id, text) "/P <</MCID " #id ">> BDC " text "EMC\n"

static void test_tags_declare_headings_in_any_font(void **state)
{
    (void)state;
    check_outline((struct drawn_page){
        .content = MARKED(0, T(50, 700, "12.2") T(90, 700, "Care of the") T(90, 688, "pump"))
                   MARKED(1, PROSE(676)),
        .page = "/StructParents 0",
        .catalog = "/MarkInfo<</Marked true>>/StructTreeRoot 6 0 R",
        .objects = "6 0 obj <</Type/StructTreeRoot/K[7 0 R 8 0 R]"
                   "/ParentTree<</Nums[0[7 0 R 8 0 R]]>>>> endobj\n"
                   "7 0 obj <</S/H3/P 6 0 R/Pg 3 0 R/K 0>> endobj\n"
                   "8 0 obj <</S/P/P 6 0 R/Pg 3 0 R/K 1>> endobj\n" },
        "312.2 Care of the pump|");
}

#define ENTRY(x, y, title, page) { 1, x, y, 10, title " . . . . . . . ." }, { 1, 400, y, 10, page }
#define SECTION(page, y, title, words) \
    { page, 72, y, -10, title }, { page, 72, (y) - 20, 10, words }

static void test_a_printed_table_of_contents_gives_levels(void **state)
{
    (void)state;
    static const struct pdf_text texts[] = {
        ENTRY(72, 700, "Boats", "1"), ENTRY(92, 685, "Ferries", "2"),
        ENTRY(92, 670, "Yachts", "3"), ENTRY(72, 655, "Fees", "4"),
        SECTION(2, 600, "Boats", "There are two kinds of boats, and both may use the harbour."),
        SECTION(3, 500, "Ferries", "They leave for the islands at every full hour of the day."),
        SECTION(4, 400, "Yachts", "They may stay at the outer quay for a week at the most."),
        SECTION(5, 300, "Fees", "The fee for one night depends on the length of the boat."),
    };
    const struct pdf_file file = { .texts = texts, .len = sizeof(texts) / sizeof(*texts) };
    struct buf bytes;
    struct converted c;
    pdf_write(&bytes, &file);
    assert_int_equal(convert(&c, "test.pdf", NULL, buf_slice(&bytes)), SHOAL_OK);
    check_outline_of(&c, "1Boats|2Ferries|2Yachts|1Fees|");
    buf_release(&bytes);
}

static void test_a_single_heading_may_open_a_page(void **state)
{
    (void)state;
    static const struct pdf_text texts[] = {
        SECTION(1, 600, "Ferries", "They leave for the islands at every full hour of the day."),
        SECTION(2, 500, "Yachts", "They may stay at the outer quay for a week at the most."),
        { 2, 72, 400, -16, "Berths by month" },
        { 2, 72, 380, 10, "Most of them are taken from the first of May to the last of August." },
        { 3, 72, 600, -20, "Appendix" },
        { 3, 72, 580, 10, "The fee for one night depends on the length of the boat." },
    };
    const struct pdf_file file = { .texts = texts, .len = sizeof(texts) / sizeof(*texts) };
    struct buf bytes;
    struct converted c;
    pdf_write(&bytes, &file);
    assert_int_equal(convert(&c, "test.pdf", NULL, buf_slice(&bytes)), SHOAL_OK);
    check_outline_of(&c, "3Ferries|3Yachts|1Appendix|");
    buf_release(&bytes);
}

#define NOTE(y) TEXT_IN(F, 8, 50, y, "(Share of all owners who answered the survey, in percent)")

static void test_a_style_must_begin_text(void **state)
{
    (void)state;
    check_outline((struct drawn_page){ .content =
                      LARGE(760, "Owners") PROSE(740) BOLD(50, 710, "Most own one pump") NOTE(690)
                      PROSE(650) BOLD(50, 620, "Few own two") NOTE(600) PROSE(560)
                      LARGE(520, "Dealers") PROSE(500) LARGE(460, "Notes") NOTE(440) },
                  "1Owners|1Dealers|1Notes|");
}

static void test_a_style_of_repeated_lines_has_no_headings(void **state)
{
    (void)state;
    check_outline((struct drawn_page){ .content =
                      LARGE(760, "Care") PROSE(740) BOLD(50, 710, "Caution") PROSE(690)
                      BOLD(50, 660, "Caution") PROSE(640) BOLD(50, 610, "Caution") PROSE(590) },
                  "1Care|");
}

static void test_items_and_captions_are_no_headings(void **state)
{
    (void)state;
    check_outline((struct drawn_page){ .content =
                      LARGE(760, "Care") PROSE(740) T(50, 715, "\\(a\\) the valve is open;")
                      BOLD(50, 695, "\\(b\\) Dry Running Guard; and")
                      T(50, 675, "\\(c\\) the tank is full.") PROSE(650)
                      BOLD(50, 620, "Figure 2 The Valve") PROSE(600) },
                  "1Care|");
}

static void test_consecutive_numbers_stay_together(void **state)
{
    (void)state;
    check_outline((struct drawn_page){ .content =
                      LARGE(760, "Agenda") PROSE(740) BOLD(50, 710, "1. Welcome")
                      BOLD(50, 680, "2. Pumps") PROSE(660) BOLD(50, 630, "3. Seals") PROSE(610)
                      BOLD(50, 580, "4. Report") BOLD(50, 550, "5. Close")
                      BOLD(50, 520, "9 Harbour Road") },
                  "1Agenda|21. Welcome|22. Pumps|23. Seals|24. Report|25. Close|");
}

static void test_a_style_must_recur(void **state)
{
    (void)state;
    check_outline((struct drawn_page){ .content =
                      TEXT_IN(B, 20, 50, 770, "(Pumps)") PROSE(750) BOLD(50, 720, "Seals")
                      PROSE(700) LARGE(660, "Pressure in bar") PROSE(630) BOLD(50, 600, "FAQ")
                      PROSE(580) },
                  "1Pumps|3Seals|3FAQ|");
}

static void test_a_heading_has_a_word(void **state)
{
    (void)state;
    check_outline((struct drawn_page){ .content =
                      LARGE(760, "Seals") PROSE(740) LARGE(700, "0.05 s") PROSE(670)
                      LARGE(640, "x + y = z") PROSE(610) LARGE(580, "Q&A") PROSE(550) },
                  "1Seals|1Q&amp;A|");
}

static void test_a_number_is_evidence_in_any_font(void **state)
{
    (void)state;
    check_outline((struct drawn_page){ .content =
                      TEXT_IN(B, 20, 50, 770, "(Pumps)") PROSE(750) LARGE(720, "1 Seals") PROSE(700)
                      BOLD(50, 670, "1.1 Rings") PROSE(650) TEXT_IN(F, 14, 50, 620, "(2 Valves)")
                      PROSE(600) },
                  "1Pumps|21 Seals|31.1 Rings|22 Valves|");
}

#define FOOTNOTE(y, text) TEXT_IN(F, 8, 50, y, "(" text ")")

static void test_footnotes_are_no_clauses(void **state)
{
    (void)state;
    check_outline((struct drawn_page){ .content =
                      LARGE(760, "Seals") PROSE(740) FOOTNOTE(700, "1 Miller and Stone.") PROSE(660)
                      FOOTNOTE(620, "2 Harbour Office.") PROSE(580) },
                  "1Seals|");
}

#define CHART(y, title, below) BOLD(50, y, title) PROSE(below)

static void test_captions_count_on_across_sections(void **state)
{
    (void)state;
    check_outline((struct drawn_page){ .content =
                      LARGE(760, "Seals") PROSE(740) CHART(710, "Plate 1: The ring", 560)
                      LARGE(520, "Valves") PROSE(500) CHART(470, "Plate 2: The spring", 320) },
                  "1Seals|1Valves|");
    check_outline((struct drawn_page){ .content =
                      LARGE(760, "Seals") PROSE(740) CHART(710, "Lesson 1: The ring", 690)
                      LARGE(650, "Valves") PROSE(630) CHART(600, "Lesson 2: The spring", 580) },
                  "1Seals|2Lesson 1: The ring|1Valves|2Lesson 2: The spring|");
}

static void test_a_word_may_precede_the_number_of_a_bookmark(void **state)
{
    (void)state;
    check_outline((struct drawn_page){
                      .content = BOLD(50, 760, "Operation") PROSE(740)
                                 T(50, 700, "Appendix A Seals") PROSE(670),
                      BOOKMARKS("Operation", "A Seals") },
                  "1Operation|2Appendix A Seals|");
}
/* clang-format on */

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_bookmark_cuts_a_line),
        cmocka_unit_test(test_a_guess_holds_no_declared_heading),
        cmocka_unit_test(test_a_bookmark_may_name_the_first_text_of_a_table),
        cmocka_unit_test(test_tags_declare_headings_in_any_font),
        cmocka_unit_test(test_a_printed_table_of_contents_gives_levels),
        cmocka_unit_test(test_a_single_heading_may_open_a_page),
        cmocka_unit_test(test_a_style_must_begin_text),
        cmocka_unit_test(test_a_style_of_repeated_lines_has_no_headings),
        cmocka_unit_test(test_items_and_captions_are_no_headings),
        cmocka_unit_test(test_consecutive_numbers_stay_together),
        cmocka_unit_test(test_a_style_must_recur),
        cmocka_unit_test(test_a_heading_has_a_word),
        cmocka_unit_test(test_a_number_is_evidence_in_any_font),
        cmocka_unit_test(test_footnotes_are_no_clauses),
        cmocka_unit_test(test_captions_count_on_across_sections),
        cmocka_unit_test(test_a_word_may_precede_the_number_of_a_bookmark),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
