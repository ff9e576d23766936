/* PDF: figures, floats, equations and spaced letters, and the tables that look like them. */
#include "tests/extract/pdf/drawn_page.h"

/* Each of the texts, which nullptr ends, must stand once. */
static void check_texts(const char *content, size_t tables, const char *const *wanted)
{
    struct converted c;
    convert_page(&c, (struct drawn_page){ .content = content });
    const char *got = without_mark(&c.text);
    c.text.len = strlen(got);
    for (; *wanted != nullptr; wanted++) {
        if (count_words(&c, *wanted) != 1 || count_words(&c, "<table") != tables) {
            fail_msg("%zu tables and \"%s\" are not in\n%s", tables, *wanted, got);
        }
    }
    buf_release(&c.text);
}

#define CHECK(drawn, tables, ...) \
    check_texts(drawn, tables, (const char *[]){ __VA_ARGS__, nullptr })

/* clang-format off */
#define SMALL(x, y, text) TEXT_IN(F, 8, x, y, "(" text ")")
#define TICKS(x) SMALL(x, 497, "10") SMALL(x, 517, "20") SMALL(x, 537, "30") SMALL(x, 557, "40")
#define MARKS(x0, x1) \
    ACROSS(500, x0, x1) ACROSS(520, x0, x1) ACROSS(540, x0, x1) ACROSS(560, x0, x1)
#define PRICES \
    T(100, 560, "Wood") T(200, 560, "Price") T(100, 540, "Oak") T(200, 540, "14.50") \
    T(100, 520, "Ash") T(200, 520, "61.00") T(100, 500, "Elm") T(200, 500, "12.25")

static void test_the_axes_of_two_charts_are_no_table(void **)
{
    CHECK(MARKS(112, 115) DOWN(115, 480, 570) ACROSS(480, 115, 250) "130 480 20 70 re f "
          TICKS(100) SMALL(130, 470, "Oak")
          MARKS(312, 315) DOWN(315, 480, 570) ACROSS(480, 315, 450) "330 480 20 30 re f "
          TICKS(300) SMALL(330, 470, "Ash"),
          0, ">10 20 30 40<br>Oak</p>", ">10 20 30 40<br>Ash</p>");
}

#define NAMES \
    T(100, 560, "Parser") T(100, 530, "Lexer") T(100, 500, "File") \
    T(200, 560, "Tree") T(200, 530, "Tokens") T(200, 500, "Bytes")
#define ARROW(y, below, above) \
    ACROSS(y, 140, 185) "185 " #below " m 192 " #y " l 185 " #above " l h f\n"

static void test_strokes_and_arrows_show_a_diagram(void **)
{
    static const char labels[] = ">Parser<br>Lexer<br>File<br>Tree<br>Tokens<br>Bytes</p>";
    CHECK(NAMES, 1, "<td>Lexer<td>Tokens");
    CHECK("90 490 m 150 575 l 180 495 l 245 570 l S\n" NAMES, 0, labels);
    CHECK("95 555 45 16 re 95 525 45 16 re 95 495 45 16 re S\n"
          "192 555 45 16 re 192 525 45 16 re 192 495 45 16 re S\n"
          DOWN(98, 511, 525) DOWN(98, 541, 555)
          ARROW(563, 560, 566) ARROW(533, 530, 536) ARROW(503, 500, 506) NAMES, 0, labels);
}

static void test_the_text_beside_a_figure_is_no_footer(void **)
{
    static const char content[] = "90 490 m 150 575 l 180 495 l 245 570 l S\n" NAMES
                                  T(300, 510, "The lexer reads the file.");
    static const char again[] = "5 0 obj <</Type/Page/Parent 2 0 R/MediaBox[0 0 600 800]"
                                "/Contents 4 0 R/Resources<</Font<</F<</Type/Font/Subtype/Type1"
                                "/BaseFont/Helvetica>>>>>>>> endobj\n"
                                "2 0 obj <</Type/Pages/Count 2/Kids[3 0 R 5 0 R]>> endobj";
    struct converted c;
    convert_page(&c, (struct drawn_page){ .content = content, .objects = again });
    assert_int_equal(count_words(&c, "The lexer reads the file."), 2);
    buf_release(&c.text);
}

static void test_a_table_stays_beside_a_curve_and_in_a_round_frame(void **)
{
    CHECK("90 490 m 150 575 l 180 495 l 245 570 l S\n" PRICES, 1, "<td>Ash<td>61.00");
    CHECK("100 490 m 240 490 l 245 490 250 495 250 500 c 250 570 l 250 575 245 580 240 580 c "
          "100 580 l 95 580 90 575 90 570 c 90 500 l 90 495 95 490 100 490 c S\n" NAMES,
          1, "<td>Lexer<td>Tokens");
}

#define LEFT(last) \
    T(50, 700, "The mill on the river saws the trunks that come") \
    T(50, 688, "down from the hills in spring, and it sells planks") \
    T(50, 676, "to the yards of the towns along the coast, where") \
    T(50, 664, "they are stacked under open roofs for two years") \
    T(50, 652, "or more. A boat needs dry wood, and so does a") \
    T(50, 640, last)
#define RIGHT_END \
    T(320, 688, "that was cut in the same year. The price follows") \
    T(320, 676, "the time for which the planks have been stored,") \
    T(320, 664, "and it is lowest in the weeks after the floods. It") \
    T(320, 652, "rises when the yards begin to build new boats,") \
    T(320, 640, "and stays high until the first frost of the winter,") \
    T(320, 628, "when the river is closed and the mill stands still") \
    T(320, 616, "for want of water. Then the saws are sharpened") \
    T(320, 604, "and the wheel is mended for the coming spring.")
#define RIGHT(first) \
    T(320, 700, "Figure 2: The yard in winter.") \
    T(320, 676, first) \
    T(320, 664, "that was cut in the same year. The price follows") \
    T(320, 652, "the time for which the planks have been stored,") \
    T(320, 640, "and it is lowest in the weeks after the floods.")

static void test_a_sentence_goes_on_behind_a_float(void **)
{
    CHECK(LEFT("house, since no builder would trust his new roof")
          RIGHT("beams or even the boards of a shed to any wood"),
          0, "new roof beams or", "in winter.</p>\n<p>The mill");
    CHECK(LEFT("house, since no builder would trust his new roof")
          TEXT_IN(F, 8, 50, 610, "(1 The roofs of this coast are made of oak.)")
          T(320, 700, "beams or even the boards of a shed to any wood") RIGHT_END,
          0, "new roof beams or");
    CHECK(LEFT("house, since no builder would trust any of his raf-")
          RIGHT("ters, or even the boards of a shed, to any wood"), 0, "his rafters, or");
    CHECK(LEFT("house, as these words of a builder show so well")
          RIGHT("Never trust the boards of a shed to any timber"),
          0, "so well</p>\n<p>Figure 2", "<p>Never trust");
}

static void test_equations_are_no_table(void **)
{
    CHECK(T(200, 560, "area = width * height") T(500, 560, "\\(1\\)")
          T(200, 544, "volume = area * depth") T(500, 544, "\\(2\\)")
          T(200, 528, "mass = volume * density") T(500, 528, "\\(3\\)"),
          0, "volume = area * depth (2)");
    CHECK(T(200, 560, "depth = 1") T(400, 560, "48.5") T(200, 544, "depth = 2") T(400, 544, "53.5")
          T(200, 528, "depth = 3") T(400, 528, "57.0"), 1, "<td>depth = 2<td>53.5");
}

static void test_a_keyword_of_an_algorithm_is_no_heading(void **)
{
#define STEP(top, bottom) \
    BOLD(80, top, "else") \
    T(50, bottom, "The planks are sorted by their length, and then stacked to dry.")
    CHECK(T(50, 740, "The planks are sorted by their width, and then sawn to the usual lengths.")
          STEP(700, 680) STEP(640, 620), 0, "lengths.</p>\n<p>else");
}

static void test_a_common_value_is_no_name_of_a_column(void **)
{
    CHECK(T(50, 560, "Joinery") T(200, 560, "two years") T(350, 560, "in class")
          T(50, 544, "Sawing") T(200, 544, "two years") T(350, 544, "at work")
          T(50, 528, "Turning") T(200, 528, "two years") T(350, 528, "at home")
          T(50, 512, "Carving") T(200, 512, "one year") T(350, 512, "by mail"),
          1, "<td>Joinery<td>two years");
}

static void test_names_that_nearly_touch_keep_their_columns(void **)
{
    CHECK(T(50, 560, "Wood") T(200, 560, "SPRING") T(242, 560, "SUMMER") T(291, 560, "WINTER")
          T(50, 544, "Oak") T(209.4, 544, "14.5") T(254.7, 544, "15.5") T(301, 544, "16.5")
          T(50, 528, "Ash") T(209.4, 528, "24.5") T(254.7, 528, "25.5") T(301, 528, "26.5"),
          1, "<th>SPRING<th>SUMMER<th>WINTER");
}

static void test_a_turned_name_has_one_column(void **)
{
#define TURNED(x, text) "BT /F 10 Tf 0 1 -1 0 " #x " 565 Tm (" text ") Tj ET\n"
    CHECK(ACROSS(650, 45, 340) T(50, 640, "Wood") T(250, 640, "Season") DOWN(190, 520, 650)
          TURNED(212, "Spring prices") TURNED(262, "Fall")
          TURNED(312, "Winter prices") ACROSS(558, 45, 340)
          T(50, 544, "Oak") T(200, 544, "14.5") T(250, 544, "15.5") T(300, 544, "16.5")
          T(50, 528, "Ash") T(200, 528, "24.5") T(250, 528, "25.5") T(300, 528, "26.5")
          ACROSS(520, 45, 340), 1, "Spring prices<th>", "Fall");
}

static void test_spaced_letters_are_one_word(void **)
{
    CHECK("BT /F 10 Tf 50 700 Td [(s)-250(u)-250(m)-250(m)-250(a)-250(r)-250(y)] TJ ET", 0,
          ">summary<");
    CHECK(T(50, 700, "a b c d e f g"), 0, ">a b c d e f g<");
}

static void test_letters_that_touch_have_no_blank(void **)
{
#define LETTER(text, width) "(" text ") Tj " #width " 0 Td "
    static const char form[] =
          "5 0 obj <</Subtype/Form/BBox[0 0 600 800]>> stream\nBT /F 1 Tf 0 28 -28 0 100 100 Tm "
          LETTER("S", 0.667) LETTER("y", 0.5) LETTER("s", 0.5) LETTER("t", 0.278)
          LETTER("e", 0.556) LETTER("m", 0.833) LETTER(" ", 0.278) LETTER("m", 0.833)
          LETTER("e", 0.556) LETTER("m", 0.833) LETTER("o", 0.556) LETTER("r", 0.333)
          LETTER("y", 0.5) "ET\nendstream endobj";
    check_page((struct drawn_page){ .content = "/A Do", .objects = form },
               "<p>System memory</p>\n", "");
}
/* clang-format on */

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_axes_of_two_charts_are_no_table),
        cmocka_unit_test(test_strokes_and_arrows_show_a_diagram),
        cmocka_unit_test(test_the_text_beside_a_figure_is_no_footer),
        cmocka_unit_test(test_a_table_stays_beside_a_curve_and_in_a_round_frame),
        cmocka_unit_test(test_a_sentence_goes_on_behind_a_float),
        cmocka_unit_test(test_equations_are_no_table),
        cmocka_unit_test(test_a_keyword_of_an_algorithm_is_no_heading),
        cmocka_unit_test(test_a_common_value_is_no_name_of_a_column),
        cmocka_unit_test(test_names_that_nearly_touch_keep_their_columns),
        cmocka_unit_test(test_a_turned_name_has_one_column),
        cmocka_unit_test(test_spaced_letters_are_one_word),
        cmocka_unit_test(test_letters_that_touch_have_no_blank),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
