/* Tables in PDF files, by each kind of evidence, and what is no table. */
#include "tests/extract/pdf/drawn_page.h"

/* clang-format off */

static void test_ruled_cells_have_several_lines(void **state)
{
    (void)state;
    check_content(
        ACROSS(712, 50, 400) ACROSS(695, 50, 400) ACROSS(655, 50, 400) ACROSS(625, 50, 400)
        DOWN(50, 625, 712) DOWN(200, 625, 712) DOWN(400, 625, 712)
        BOLD(55, 700, "Room")    BOLD(205, 700, "Fittings")
                                 T(205, 684, "A stage with a lectern.")
        T(55, 672, "Great Hall") T(205, 672, "Seats for 200 people.")
                                 T(205, 660, "Two screens.")
        T(55, 643, "Small")      T(205, 637, "One table.")
        T(55, 631, "Library"),
        "<table><thead><tr><th>Room<th>Fittings</thead>\n"
        "<tr><td>Great Hall<td>A stage with a lectern. Seats for 200 people. Two screens.\n"
        "<tr><td>Small Library<td>One table.\n</table>\n");
}

static void test_merged_and_turned_cells_are_repeated(void **state)
{
    (void)state;
    check_content(
        ACROSS(740, 50, 350) ACROSS(725, 250, 350) ACROSS(685, 50, 350) ACROSS(670, 150, 350)
        ACROSS(655, 50, 350) DOWN(50, 655, 740) DOWN(150, 655, 740) DOWN(250, 655, 740)
        DOWN(300, 655, 725) DOWN(350, 655, 740)
        T(55, 708, "Site") T(155, 708, "Day") T(283, 729, "Visitors")
        "BT /F 10 Tf 0 1 -1 0 280 690 Tm (Paying) Tj 0 1 -1 0 330 690 Tm (Free) Tj ET\n"
        T(55, 667, "Castle") T(155, 674, "Monday") T(255, 674, "41") T(305, 674, "9")
                             T(155, 659, "Sunday") T(255, 659, "95") T(305, 659, "30"),
        "<table><thead><tr><th>Site<th>Day<th>Visitors Paying<th>Visitors Free</thead>\n"
        "<tr><td>Castle<td>Monday<td>41<td>9\n<tr><td>Castle<td>Sunday<td>95<td>30\n</table>\n");
}

static void test_names_stand_over_the_columns_of_their_rule(void **state)
{
    (void)state;
    check_content(
        T(60, 775, "Table 2: Visitors")
        ACROSS(765, 60, 500) ACROSS(746, 198, 325) ACROSS(746, 368, 500) ACROSS(716, 60, 500)
        ACROSS(640, 60, 500)
        T(250, 751, "2023") T(420, 751, "2024")
        T(60, 734, "Site") T(200, 734, "Adults") T(280, 734, "Pupils") T(370, 734, "Adults")
        T(450, 734, "Others")
        T(200, 722, "\\(000\\)") T(370, 722, "\\(000\\)")
        T(60, 704, "Indoors:")
        T(70, 692, "Castle ..............") T(200, 692, "4.1") T(280, 692, "950") T(370, 692, "5.2")
        T(450, 692, "1,310")
        T(70, 680, "Mill with the workshop")
        T(78, 668, "of the miller") T(200, 668, "0.7") T(280, 668, "-") T(370, 668, "0.9")
        T(450, 668, "340")
        T(60, 656, "Garden") T(200, 656, "2.6") T(370, 656, "1.8") T(450, 656, "605")
        T(60, 628, "Source: the tills"),
        "<p>Table 2: Visitors</p>\n"
        "<table><thead><tr><th>Site<th>2023 Adults (000)<th>2023 Pupils<th>2024 Adults (000)"
        "<th>2024 Others</thead>\n<tr><td>Indoors\n"
        "<tr><td>Castle<td>4.1<td>950<td>5.2<td>1,310\n"
        "<tr><td>Mill with the workshop of the miller<td>0.7<td>-<td>0.9<td>340\n"
        "<tr><td>Garden<td>2.6<td><td>1.8<td>605\n</table>\n<p>Source: the tills</p>\n");
}

#define SMALL(x, y, text) TEXT_IN(B, 8, x, y, "(" text ")")
#define PARTED_HEAD \
    SMALL(300, 740, "2024") SMALL(380, 740, "2023") SMALL(460, 740, "2022") \
    T(60, 724, "Visitors of all sites:") \
    T(70, 710, "Castle") T(300, 710, "4,100") T(380, 710, "3,950") T(460, 710, "3,200") \
    T(70, 696, "Mill") T(300, 696, "1,700") T(380, 696, "1,650") T(460, 696, "1,340") \
    T(70, 682, "Garden") T(300, 682, "2,600") T(380, 682, "2,480") T(460, 682, "2,605")

static void test_a_line_between_head_and_numbers_does_not_part_them(void **state)
{
    (void)state;
    static const char wanted[] =
        "<table><thead><tr><th><th>2024<th>2023<th>2022</thead>\n<tr><td>Visitors of all sites\n"
        "<tr><td>Castle<td>4,100<td>3,950<td>3,200\n<tr><td>Mill<td>1,700<td>1,650<td>1,340\n"
        "<tr><td>Garden<td>2,600<td>2,480<td>2,605\n</table>\n";
    check_content(PARTED_HEAD, wanted);
    check_content(PARTED_HEAD ACROSS(720, 60, 500) ACROSS(706, 60, 500) ACROSS(692, 60, 500)
                  ACROSS(678, 60, 500), wanted);
}

static void test_a_unit_under_the_names_is_about_all_columns(void **state)
{
    (void)state;
    check_content(
        SMALL(300, 740, "2024") SMALL(380, 740, "2023") SMALL(460, 740, "2022")
        ACROSS(736, 290, 335) ACROSS(736, 370, 415) ACROSS(736, 450, 495)
        SMALL(366, 726, "\\(in thousands\\)")
        T(70, 710, "Castle") T(300, 710, "4,100") T(380, 710, "3,950") T(460, 710, "3,200")
        T(70, 696, "Mill") T(300, 696, "1,700") T(380, 696, "1,650") T(460, 696, "1,340"),
        "<table><thead><tr><th><th>2024 (in thousands)<th>2023 (in thousands)"
        "<th>2022 (in thousands)</thead>\n"
        "<tr><td>Castle<td>4,100<td>3,950<td>3,200\n<tr><td>Mill<td>1,700<td>1,650<td>1,340\n"
        "</table>\n");
}

/* The rules of a balance sheet leave out the names of the rows. */
static void test_amounts_keep_their_sign_and_their_name(void **state)
{
    (void)state;
    check_content(
        T(320, 700, "2024") T(400, 700, "2023") ACROSS(696, 290, 430)
        T(60, 684, "Cash")  T(292, 684, "$") T(320, 684, "1,200")
        T(372, 684, "$") T(408, 684, "900")
        T(60, 670, "Loans") T(325, 670, "\\(300\\)") T(414, 670, "50") ACROSS(666, 290, 430)
        T(60, 654, "Total") T(292, 654, "$") T(328, 654, "900") T(372, 654, "$") T(408, 654, "950")
        ACROSS(650, 290, 430),
        "<table><thead><tr><th><th>2024<th>2023</thead>\n<tr><td>Cash<td>$ 1,200<td>$ 900\n"
        "<tr><td>Loans<td>(300)<td>50\n<tr><td>Total<td>$ 900<td>$ 950\n</table>\n");
}

static void test_labels_are_no_names_of_columns(void **state)
{
    (void)state;
    struct converted c;
    convert_page(&c, (struct drawn_page){ .content =
        T(50, 700, "Bill to:") T(300, 700, "Invoice date:") T(420, 700, "3 May 2024")
        T(50, 682, "Acme GmbH") T(300, 682, "Due date:") T(420, 682, "2 June 2024")
        T(50, 664, "Hauptstr. 5") T(300, 664, "Customer no.:") T(420, 664, "88231") });
    assert_int_equal(count_words(&c, ">Invoice date: 3 May 2024</p>"), 1);
    assert_int_equal(count_words(&c, ">Bill to: Acme GmbH<br>Hauptstr. 5</p>"), 1);
    assert_int_equal(count_words(&c, "<th>"), 0);
    buf_release(&c.text);
}

static void test_filled_areas_part_the_rows(void **state)
{
    (void)state;
    check_content(
        "0.7 g 50 695 350 17 re f 0.9 g 50 647 350 24 re f 0 g\n" ACROSS(623, 50, 400)
        BOLD(55, 700, "Team") BOLD(205, 700, "Members")
        T(55, 686, "North")   T(205, 686, "Ada Byron")
        T(55, 674, "Coast")   T(205, 674, "Alan Kay")
        T(55, 662, "South")   T(205, 662, "Grace Hopper")
        T(55, 650, "Hills")
        T(55, 638, "West")    T(205, 638, "Ken Iverson"),
        "<table><thead><tr><th>Team<th>Members</thead>\n<tr><td>North Coast<td>Ada Byron Alan Kay\n"
        "<tr><td>South Hills<td>Grace Hopper\n<tr><td>West<td>Ken Iverson\n</table>\n");
}

#define MARKED(id, text) "/P <</MCID " #id ">> BDC " text "EMC\n"
#define CELL(number, type, row, id) \
    #number " 0 obj <</S/" #type "/P " #row " 0 R/Pg 3 0 R/K " #id ">> endobj\n"

static bool is_confirmed(struct drawn_page page)
{
    struct buf file;
    struct arena arena;
    struct document d;
    arena_init(&arena, 1u << 24);
    write_drawn_page(page, &file);
    convert_document("test.pdf", buf_slice(&file), &arena, &d);
    assert_int_equal(d.blocks[0].kind, BLOCK_TABLE);
    const bool is = table_key(d.blocks->number) > 0 && !block_is_unconfirmed(&d, d.blocks);
    arena_release(&arena);
    buf_release(&file);
    return is;
}

static void test_tags_confirm_a_table(void **state)
{
    (void)state;
    const struct drawn_page page = {
        .content = MARKED(0, BOLD(55, 700, "Item")) MARKED(1, BOLD(305, 700, "Price"))
                   MARKED(2, T(55, 685, "Bread")) MARKED(3, T(305, 685, "11.44"))
                   MARKED(4, T(55, 670, "Paint")) MARKED(5, T(305, 670, "61.00")),
        .page = "/StructParents 0",
        .catalog = "/MarkInfo<</Marked true>>/StructTreeRoot 6 0 R",
        .objects = "6 0 obj <</Type/StructTreeRoot/K 7 0 R"
                   "/ParentTree<</Nums[0[11 0 R 12 0 R 13 0 R 14 0 R 15 0 R 16 0 R]]>>>> endobj\n"
                   "7 0 obj <</S/Table/P 6 0 R/K[8 0 R 9 0 R 10 0 R]>> endobj\n"
                   "8 0 obj <</S/TR/P 7 0 R/K[11 0 R 12 0 R]>> endobj\n"
                   "9 0 obj <</S/TR/P 7 0 R/K[13 0 R 14 0 R]>> endobj\n"
                   "10 0 obj <</S/TR/P 7 0 R/K[15 0 R 16 0 R]>> endobj\n"
                   CELL(11, TH, 8, 0) CELL(12, TH, 8, 1) CELL(13, TD, 9, 2) CELL(14, TD, 9, 3)
                   CELL(15, TD, 10, 4) CELL(16, TD, 10, 5),
    };
    assert_true(is_confirmed(page));
    assert_false(is_confirmed((struct drawn_page){ .content = page.content }));
}

static void test_tags_tell_the_rows(void **state)
{
    (void)state;
    const struct drawn_page page = {
        .content = MARKED(0, T(55, 700, "Team")) MARKED(1, T(205, 700, "Members"))
                   MARKED(2, T(55, 688, "North") T(55, 676, "Coast"))
                   MARKED(3, T(205, 688, "Ada") T(205, 676, "Alan")),
        .page = "/StructParents 0",
        .catalog = "/MarkInfo<</Marked true>>/StructTreeRoot 6 0 R",
        .objects = "6 0 obj <</Type/StructTreeRoot/K 7 0 R"
                   "/ParentTree<</Nums[0[10 0 R 11 0 R 12 0 R 13 0 R]]>>>> endobj\n"
                   "7 0 obj <</S/Table/P 6 0 R/K[8 0 R 9 0 R]>> endobj\n"
                   "8 0 obj <</S/TR/P 7 0 R/K[10 0 R 11 0 R]>> endobj\n"
                   "9 0 obj <</S/TR/P 7 0 R/K[12 0 R 13 0 R]>> endobj\n"
                   CELL(10, TH, 8, 0) CELL(11, TH, 8, 1) CELL(12, TD, 9, 2) CELL(13, TD, 9, 3),
    };
    check_page(page, "<table><thead><tr><th>Team<th>Members</thead>\n"
                     "<tr><td>North Coast<td>Ada Alan\n</table>\n", "");
}

static void test_a_wide_table_is_not_cut_into_columns(void **state)
{
    (void)state;
    check_content(
        T(50, 700, "A-1") T(100, 700, "Planks of seasoned oak")
        T(300, 700, "Northfield Timber Company") T(500, 700, "912.00")
        T(50, 686, "A-2") T(100, 686, "Hinges of polished brass")
        T(300, 686, "Foundry Lane Metal Works") T(500, 686, "148.60")
        T(50, 672, "A-3") T(100, 672, "Cans of boiled linseed oil")
        T(300, 672, "Harbour Paints and Lacquers") T(500, 672, "77.25")
        T(50, 658, "A-4") T(100, 658, "Belts for the large sander")
        T(300, 658, "Grit and Grain Abrasives") T(500, 658, "203.10"),
        "<table>\n<tr><td>A-1<td>Planks of seasoned oak<td>Northfield Timber Company<td>912.00\n"
        "<tr><td>A-2<td>Hinges of polished brass<td>Foundry Lane Metal Works<td>148.60\n"
        "<tr><td>A-3<td>Cans of boiled linseed oil<td>Harbour Paints and Lacquers<td>77.25\n"
        "<tr><td>A-4<td>Belts for the large sander<td>Grit and Grain Abrasives<td>203.10\n"
        "</table>\n");
}

#define TYPED(y, text) TEXT_IN(M, 10, 50, y, "(" text ")")

static void test_a_typed_table_is_no_code(void **state)
{
    (void)state;
    check_content(
        TYPED(700, "Station     Rain   Sun")
        TYPED(688, "----------------------")
        TYPED(676, "Hilltop     12.5   310")
        TYPED(664, "Riverside    9.0   295"),
        "<table><thead><tr><th>Station<th>Rain<th>Sun</thead>\n<tr><td>Hilltop<td>12.5<td>310\n"
        "<tr><td>Riverside<td>9.0<td>295\n</table>\n");
}

static void test_a_table_stands_in_a_column_beside_prose(void **state)
{
    (void)state;
    check_content(
        T(50, 700, "The ferry was late on most days of")
        T(50, 688, "the year, and the tide was the cause")
        T(50, 676, "of nearly all of these delays, as the")
        T(50, 664, "figures beside these lines show.")
        T(320, 698, "Cause") T(450, 698, "Hours")
        T(320, 683, "Tide")  T(450, 683, "412")
        T(320, 668, "Wind")  T(450, 668, "37"),
        "<p>The ferry was late on most days of the year, and the tide was the cause of nearly all "
        "of these delays, as the figures beside these lines show.</p>\n"
        "<table><thead><tr><th>Cause<th>Hours</thead>\n<tr><td>Tide<td>412\n"
        "<tr><td>Wind<td>37\n</table>\n");
}

static void test_framed_columns_are_no_table(void **state)
{
    (void)state;
    struct buf content;
    struct converted c;
    buf_init(&content, 1u << 16);
    buf_append_str(&content, "40 560 520 160 re S " DOWN(300, 560, 720));
    for (int i = 0; i < 20; i++) {
        buf_printf(&content, "BT /F 10 Tf %d %d Td (this line of the %s column runs on) Tj ET\n",
                   i < 10 ? 50 : 310, 700 - 12 * (i % 10), i < 10 ? "left" : "right");
    }
    convert_page(&c, (struct drawn_page){ .content = buf_cstr(&content) });
    assert_int_equal(count_words(&c, "left column runs on this line of the left"), 9);
    assert_int_equal(count_words(&c, "<table"), 0);
    buf_release(&c.text);
    buf_release(&content);
}

static void test_short_columns_and_lists_are_no_table(void **state)
{
    (void)state;
    check_content(
        T(50, 700, "We counted the passengers of a")
        T(50, 688, "small ferry on every crossing of")
        T(50, 676, "one year, in rain and in sunshine.")
        T(320, 700, "Islands without a bridge depend")
        T(320, 688, "on boats for their food, their mail")
        T(320, 676, "and for the way to their school."),
        "<p>We counted the passengers of a small ferry on every crossing of one year, in rain and "
        "in sunshine.</p>\n<p>Islands without a bridge depend on boats for their food, their mail "
        "and for the way to their school.</p>\n");
    check_content(
        T(50, 700, "1.") T(80, 700, "Buy a ticket.")
        T(50, 686, "2.") T(80, 686, "Wait on the quay.")
        T(50, 672, "3.") T(80, 672, "Go on board."),
        "<ol><li>Buy a ticket.</li>\n<li>Wait on the quay.</li>\n<li>Go on board.</li>\n</ol>\n");
}

static void test_lists_in_columns_stay_under_their_subheadings(void **state)
{
    (void)state;
    check_content(
        T(50, 700, "Officers")
        T(65, 675, "Ada Byron, 2016") T(300, 675, "Alan Turing, 2017")
        T(50, 645, "Sailors")
        T(65, 620, "Grace Hopper, 2018") T(65, 608, "Ken Iverson, 2019")
        T(300, 620, "John Backus, 2020") T(300, 608, "Jean Sammet, 2021")
        T(50, 578, "Cooks")
        T(65, 553, "Mary Keller, 2022") T(65, 541, "Tony Hoare, 2023")
        T(300, 553, "Peter Naur, 2024"),
        "<p>Officers</p>\n<p>Ada Byron, 2016</p>\n<p>Alan Turing, 2017</p>\n"
        "<p>Sailors</p>\n<p>Grace Hopper, 2018<br>Ken Iverson, 2019</p>\n"
        "<p>John Backus, 2020<br>Jean Sammet, 2021</p>\n"
        "<p>Cooks</p>\n<p>Mary Keller, 2022<br>Tony Hoare, 2023</p>\n<p>Peter Naur, 2024</p>\n");
}

static void test_groups_that_are_drawn_by_rows_are_a_table(void **state)
{
    (void)state;
    check_content(
        T(65, 675, "Captain of the ferry") T(300, 675, "Alan Turing, 2017")
        T(65, 663, "Mate of the ferry") T(300, 663, "Ada Byron, 2016")
        T(50, 633, "On land")
        T(65, 620, "Harbour master") T(300, 620, "John Backus, 2020")
        T(65, 608, "Ticket seller") T(300, 608, "Jean Sammet, 2021"),
        "<table>\n<tr><td>Captain of the ferry<td>Alan Turing, 2017\n"
        "<tr><td>Mate of the ferry<td>Ada Byron, 2016\n<tr><td>On land<td>\n"
        "<tr><td>Harbour master<td>John Backus, 2020\n"
        "<tr><td>Ticket seller<td>Jean Sammet, 2021\n</table>\n");
}

static void test_short_lines_beside_a_wide_gutter_may_wrap(void **state)
{
    (void)state;
    check_content(
        T(50, 700, "Shorter waits for") T(50, 688, "all cars and bikes")
        T(50, 676, "at the harbour")
        T(300, 700, "Cheaper trips for") T(300, 688, "pupils and for all")
        T(300, 676, "their parents"),
        "<p>Shorter waits for all cars and bikes at the harbour</p>\n"
        "<p>Cheaper trips for pupils and for all their parents</p>\n");
}

/* clang-format on */

static size_t draw(uint64_t *state, size_t below)
{
    *state = *state * 6364136223846793005u + 1442695040888963407u;
    return (size_t)(*state >> 33) % below;
}

/* Whatever is taken for a table, a column or a head, each word must come out. */
static void test_random_pages_lose_no_word(void **state)
{
    (void)state;
    uint64_t seed = 29;
    for (int page = 0; page < 150; page++) {
        struct buf content;
        struct converted c;
        bool is_drawn[16][8] = { { false } };
        buf_init(&content, 1u << 20);
        for (size_t i = draw(&seed, 30); i > 0; i--) {
            const size_t x = 48 + 60 * draw(&seed, 8);
            const size_t y = 711 - 16 * draw(&seed, 16);
            const bool is_across = draw(&seed, 2) == 0;
            buf_printf(&content, "%zu %zu m %zu %zu l S\n", is_across ? 48 : x, is_across ? y : 711,
                       x + (is_across ? 60 : 0), y);
        }
        for (size_t i = 1 + draw(&seed, 120); i > 0; i--) {
            static const char *const forms[] = { "Word", "word", "", "$" };
            const size_t row = draw(&seed, 16);
            const size_t column = draw(&seed, 8);
            if (!is_drawn[row][column]) {
                buf_printf(&content, "BT /%s 10 Tf %zu %zu Td (%s7%02zu%zu) Tj ET\n",
                           draw(&seed, 8) == 0 ? "B" : "F", 50 + 60 * column + draw(&seed, 12),
                           700 - 16 * row, forms[draw(&seed, 4)], row, column);
            }
            is_drawn[row][column] = true;
        }
        convert_page(&c, (struct drawn_page){ .content = buf_cstr(&content) });
        const char *text = without_mark(&c.text);
        for (size_t i = 0; i < sizeof(is_drawn); i++) {
            char word[16];
            snprintf(word, sizeof(word), "7%02zu%zu", i / 8, i % 8);
            if (is_drawn[i / 8][i % 8] && strstr(text, word) == NULL) {
                fail_msg("page %d lacks %s:\n%s", page, word, text);
            }
        }
        buf_release(&c.text);
        buf_release(&content);
    }
}

static void test_a_key_in_lower_case_begins_a_row(void **state)
{
    (void)state;
    check_content(T(50, 700, "Ctrl+t") T(130, 700, "Show the threads") T(50, 685, "n")
                      T(130, 685, "Go to the next mail in the list") T(50, 670, "Ctrl+Alt+u")
                          T(130, 670, "Update") T(50, 655, "p") T(130, 655, "Go back"),
                  "<table>\n<tr><td>Ctrl+t<td>Show the threads\n<tr><td>n<td>Go to the next mail "
                  "in the list\n"
                  "<tr><td>Ctrl+Alt+u<td>Update\n<tr><td>p<td>Go back\n</table>\n");
}

#define KEY(y, key, text) TEXT_IN(M, 10, 50, y, "(" key ")") T(128, y, text)

static void test_a_cell_may_nearly_touch_the_next(void **state)
{
    (void)state;
    check_content(KEY(700, "Shift+Ctrl+s", "Send it later") KEY(685, "F1", "Show the manual")
                      KEY(670, "Shift+Ctrl+f", "Search the folder") KEY(655, "F2", "Save as")
                          KEY(640, "F3", "Work offline") KEY(625, "Shift+Ctrl+o", "Copy"),
                  "<table>\n<tr><td>Shift+Ctrl+s<td>Send it later\n<tr><td>F1<td>Show the manual\n"
                  "<tr><td>Shift+Ctrl+f<td>Search the folder\n<tr><td>F2<td>Save as\n"
                  "<tr><td>F3<td>Work offline\n<tr><td>Shift+Ctrl+o<td>Copy\n</table>\n");
}

static void test_code_beside_its_explanation_is_a_table(void **state)
{
    (void)state;
    check_content(KEY(700, "Ctrl+p", "Print") KEY(685, "Ctrl+q", "Close the window")
                      KEY(670, "Ctrl+a", "Select all"),
                  "<table>\n<tr><td>Ctrl+p<td>Print\n<tr><td>Ctrl+q<td>Close the window\n"
                  "<tr><td>Ctrl+a<td>Select all\n</table>\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ruled_cells_have_several_lines),
        cmocka_unit_test(test_merged_and_turned_cells_are_repeated),
        cmocka_unit_test(test_names_stand_over_the_columns_of_their_rule),
        cmocka_unit_test(test_amounts_keep_their_sign_and_their_name),
        cmocka_unit_test(test_labels_are_no_names_of_columns),
        cmocka_unit_test(test_filled_areas_part_the_rows),
        cmocka_unit_test(test_tags_confirm_a_table),
        cmocka_unit_test(test_tags_tell_the_rows),
        cmocka_unit_test(test_a_wide_table_is_not_cut_into_columns),
        cmocka_unit_test(test_a_typed_table_is_no_code),
        cmocka_unit_test(test_a_table_stands_in_a_column_beside_prose),
        cmocka_unit_test(test_a_line_between_head_and_numbers_does_not_part_them),
        cmocka_unit_test(test_a_unit_under_the_names_is_about_all_columns),
        cmocka_unit_test(test_framed_columns_are_no_table),
        cmocka_unit_test(test_short_columns_and_lists_are_no_table),
        cmocka_unit_test(test_lists_in_columns_stay_under_their_subheadings),
        cmocka_unit_test(test_groups_that_are_drawn_by_rows_are_a_table),
        cmocka_unit_test(test_short_lines_beside_a_wide_gutter_may_wrap),
        cmocka_unit_test(test_random_pages_lose_no_word),
        cmocka_unit_test(test_a_key_in_lower_case_begins_a_row),
        cmocka_unit_test(test_a_cell_may_nearly_touch_the_next),
        cmocka_unit_test(test_code_beside_its_explanation_is_a_table),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
