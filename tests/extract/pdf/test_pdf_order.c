/* PDF: the file's own order keeps a paragraph whole, whatever stands beside it. */
#include "tests/extract/pdf/drawn_page.h"

/* clang-format off */
#define L1 T(72, 700, "The harbour office opens at six in the")
#define L2 T(72, 687, "morning and closes when the last ferry")
#define L3 T(72, 674, "has left, and you report to the harbour master if")
#define L4 T(72, 661, "you arrive later than that at the outer quay.")
#define R1 T(286, 700, "The boatyard repairs wooden hulls and")
#define R2 T(286, 687, "services engines of all common makes,")
#define R3 T(286, 674, "and its crane lifts up to twenty tonnes")
#define R4 T(286, 661, "when it is booked a week ahead of time.")
#define LEFT "The harbour office opens at six in the morning and closes when the last ferry has " \
             "left, and you report to the harbour master if you arrive later than that at the " \
             "outer quay."
#define RIGHT "The boatyard repairs wooden hulls and services engines of all common makes, and " \
              "its crane lifts up to twenty tonnes when it is booked a week ahead of time."

/* Takes line breaks for blanks. */
static void check_whole(struct drawn_page page, const char *first, const char *second)
{
    struct converted c;
    convert_page(&c, page);
    char *got = (char *)without_mark(&c.text);
    for (char *at; (at = strstr(got, "<br>")) != NULL; *at = ' ') {
        memmove(at + 1, at + 4, strlen(at + 4) + 1);
    }
    const char *at = strstr(got, first);
    if (at == NULL || strstr(at, second) == NULL || strstr(at + 1, first) != NULL) {
        fail_msg("\"%s\" and then \"%s\" are not in\n%s", first, second, got);
    }
    buf_release(&c.text);
}

static void test_a_line_may_nearly_touch_the_next_column(void **state)
{
    (void)state;
    check_whole((struct drawn_page){ .content = L1 L2 L3 L4 R1 R2 R3 R4 }, LEFT, RIGHT);
    check_whole((struct drawn_page){ .content = R1 R2 R3 R4 L1 L2 L3 L4 }, LEFT, RIGHT);
}

#define WIDE \
    T(72, 648, "Those who stay for more than a week pay the lower fee for all of their nights.")
#define LABELS T(330, 704, "Boats") T(400, 692, "Spring") T(340, 681, "Summer") T(390, 668, "Fall")

static void test_prose_flows_around_a_figure(void **state)
{
    (void)state;
    check_whole((struct drawn_page){ .content = LABELS L1 L2 L3 L4 WIDE }, LEFT, "Summer");
    check_whole((struct drawn_page){ .content = L1 L2 L3 L4 WIDE LABELS }, ">" LEFT, "Fall");
}

static void test_a_line_that_is_drawn_late_stays_in_its_place(void **state)
{
    (void)state;
    check_whole((struct drawn_page){ .content = L1 L3 L4 L2 }, LEFT, "quay");
}

#define MARKED(id, text) "/P <</MCID " #id ">> BDC " text "EMC\n"

static void test_tags_outrank_the_drawing(void **state)
{
    (void)state;
    const struct drawn_page page = {
        .content = MARKED(0, L1) MARKED(1, T(330, 694, "Spring")) MARKED(2, L2)
                   MARKED(3, T(330, 681, "Summer")) MARKED(4, L3) MARKED(5, T(330, 668, "Fall"))
                   MARKED(6, L4 WIDE),
        .page = "/StructParents 0",
        .catalog = "/MarkInfo<</Marked true>>/StructTreeRoot 6 0 R",
        .objects = "6 0 obj <</Type/StructTreeRoot/K[7 0 R 8 0 R]"
                   "/ParentTree<</Nums[0[7 0 R 8 0 R 7 0 R 8 0 R 7 0 R 8 0 R 7 0 R]]>>>> endobj\n"
                   "7 0 obj <</S/P/P 6 0 R/Pg 3 0 R/K[0 2 4 6]>> endobj\n"
                   "8 0 obj <</S/Figure/P 6 0 R/Pg 3 0 R/K[1 3 5]>> endobj\n",
    };
    check_whole(page, LEFT, "Spring");
}

#define CELL(x, y, below, first) T(x, y, first " of the boats that stay") \
                                 T(x, below, "in the harbour over the winter")

static void test_cells_that_wrap_stay_in_their_rows(void **state)
{
    (void)state;
    check_whole((struct drawn_page){ .content =
                    T(50, 700, "A-1") CELL(100, 700, 688, "Storage") T(400, 700, "912.00")
                    T(50, 670, "A-2") CELL(100, 670, 658, "Cleaning") T(400, 670, "148.60")
                    T(50, 640, "A-3") CELL(100, 640, 628, "Guarding") T(400, 640, "77.25") },
                "<td>A-2<td>Cleaning of the boats that stay in the harbour over the winter<td>148",
                "<td>A-3");
}

#define SMALL(size, x, y, text) TEXT_IN(F, size, x, y, "(" text ")")
#define GRANT "This survey of the harbour was paid for in part by a grant from the Ministry of"

static void test_a_number_in_the_margin_cuts_no_sentence(void **state)
{
    (void)state;
    check_whole((struct drawn_page){ .content =
                    L1 L2 L3 L4 WIDE T(72, 635, "Ask at the office for the list of the fees.")
                    SMALL(9, 72, 620, GRANT) SMALL(9, 72, 610, "Transport.")
                    SMALL(6, 10, 638, "Harbour Review") SMALL(6, 10, 631, "Volume Twelve")
                    SMALL(6, 10, 624, "The Quay Press") SMALL(6, 10, 617, "0142-5455")
                    SMALL(6, 10, 610, "Spring Edition") },
                GRANT " Transport.", "Transport.");
}

static void test_an_indented_line_is_not_centred_by_chance(void **state)
{
    (void)state;
    check_whole((struct drawn_page){ .content =
                    T(84, 700, "The harbour office opens at six in the")
                    T(72, 688, "morning and closes when the last ferry")
                    T(72, 676, "has left the outer quay for the islands.")
                    T(84, 664, "Latecomers report to the master") T(72, 652, "of the harbour.") },
                "islands.</p>", "<p>Latecomers");
}
/* clang-format on */

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_line_may_nearly_touch_the_next_column),
        cmocka_unit_test(test_prose_flows_around_a_figure),
        cmocka_unit_test(test_a_line_that_is_drawn_late_stays_in_its_place),
        cmocka_unit_test(test_tags_outrank_the_drawing),
        cmocka_unit_test(test_cells_that_wrap_stay_in_their_rows),
        cmocka_unit_test(test_a_number_in_the_margin_cuts_no_sentence),
        cmocka_unit_test(test_an_indented_line_is_not_centred_by_chance),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
