/* Plain text: which lines stay lines, what is a heading, and where each stands. */
#include "tests/text/document_rows.h"
#include "text/lines.h"

static void test_lines_that_mean_something_stay(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "Monday     closed\nTuesday    09:30 - 17:00",
          "[]Monday     closed\nTuesday    09:30 - 17:00" },
        { "Ada Example\nHarbour street 5\n12345 Oslo",
          "[]Ada Example\nHarbour street 5\n12345 Oslo" },
        { "port = 7733\nhost = 10.0.0.5", "[]port = 7733\nhost = 10.0.0.5" },
        { "Name: Ada\ncity: Oslo\nyear: 1999", "[]Name: Ada\ncity: Oslo\nyear: 1999" },
        { "apples\npears\nmilk", "[]apples\npears\nmilk" },
        { "a\tb\nc\td", "[]a\tb\nc\td" },
        { "Settings::\n\n    if x:\n        y\n", "[]Settings::\n\nif x:\n    y" },
        { "a | b\nc | d", "[]a | b\nc | d" },
    };
    CHECK(DOCUMENT_TEXT, rows);
}

static void test_wrapped_lines_are_joined(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "The harbour opens at six and\ncloses at nine.",
          "[]The harbour opens at six and closes at nine." },
        { "It shows how much space each of the folders takes on the disks of\nAda Example. It was "
          "written "
          "in the spring of 2024 by herself, and is\nfree.",
          "[]It shows how much space each of the folders takes on the disks of Ada Example. It was "
          "written "
          "in the spring of 2024 by herself, and is free." },
        { "- an item that is\n  wrapped\n- next\n\n1. one\ngoes on",
          "[]- an item that is wrapped\n- next\n\n"
          "1. one goes on" },
    };
    CHECK(DOCUMENT_TEXT, rows);
}

static void test_underlined_lines_are_headings(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "Usage\n=====\n\nIs there a limit?\n-----------------\n\nNo.",
          "[Usage > Is there a limit?]No." },
        { "=====\nTitle\n=====\nText\n\nPart\n~~~~\nMore", "[Title]Text[Title > Part]More" },
        { "Name   Age\n----------\nAda    5", "[]Name   Age\n----------\nAda    5" },
        { "This ends the letter.\n---------------------\nx",
          "[]This ends the letter.\n---------------------\nx" },
        { "a\n\n-----\n\nb", "[]a\n\n-----\n\nb" },
    };
    CHECK(DOCUMENT_TEXT, rows);
}

static void test_lines_above_others_are_headings(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "1. Introduction\n\n   Text.\n\n2. Bodies\n\n  2.1. General rules\n\n    1. One may.\n   "
          " 2. Two may.",
          "[1. Introduction]Text.[2. Bodies > 2.1. General rules]1. One may.\n2. Two may." },
        { "It has:\n\n1. Apples\n\n2. Pears\n\n3. Milk\n\nThat is all.",
          "[]It has:\n\n1. Apples\n\n2. Pears\n\n3. Milk\n\nThat is all." },
        { "1.2.0 Released on 3 May\n\nFaster.\n\n3 May was warm\n\nx",
          "[1.2.0 Released on 3 May]Faster.\n\n3 May was warm\n\nx" },
        { "1. Install it.\n\nx", "[]1. Install it.\n\nx" },
        { "Before sending\n\n  Which package?\n\n   Look it up.\n\n  Known?\n\n   See.\n\nx",
          "[Before sending > Which package?]Look it up.[Before sending > Known?]See.\n\nx" },
    };
    CHECK(DOCUMENT_TEXT, rows);
}

static void test_first_line_alone_is_the_title(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "\n   Constitution (v1.9)\n\nText.", "Constitution (v1.9)" },
        { "Dear Ada,\n\nText.", "" },
        { "One line", "" },
        { "Two\nlines\n\nText.", "" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct arena arena;
        struct document d;
        arena_init(&arena, ARENA_MAX);
        assert_int_equal(
            document_parse(slice_from_str(rows[i].source), DOCUMENT_TEXT, &arena, &d, NULL),
            SHOAL_OK);
        assert_true(slice_is(d.title, rows[i].expected));
        arena_release(&arena);
    }
}

static void test_each_source_line_is_known(void **state)
{
    (void)state;
    struct arena arena;
    struct document d;
    static const char source[] = "The first line of a paragraph that is joined\nto the second and\n"
                                 "the third\n\na\nb\n";
    arena_init(&arena, ARENA_MAX);
    assert_int_equal(document_parse(slice_from_str(source), DOCUMENT_TEXT, &arena, &d, NULL),
                     SHOAL_OK);
    static const struct {
        const char *word;
        uint32_t line;
    } rows[] = { { "The", 1 },   { "joined", 1 }, { "second", 2 },
                 { "third", 3 }, { "a\n", 5 },    { "b", 6 } };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        const char *at = memmem(d.text.data, d.text.len, rows[i].word, strlen(rows[i].word));
        assert_non_null(at);
        if (i + 1 == sizeof(rows) / sizeof(rows[0])) {
            at = d.text.data + d.text.len - 1;
        }
        assert_int_equal(document_place(&d, (size_t)(at - d.text.data)).line, rows[i].line);
    }
    arena_release(&arena);
}

/* `wanted` has a letter for the kind of each block. */
static void check_kinds(const char *text, const char *wanted)
{
    struct arena arena;
    struct document d;
    char found[32] = "";
    arena_init(&arena, 1u << 20);
    assert_int_equal(document_parse(slice_from_str(text), DOCUMENT_TEXT, &arena, &d, NULL),
                     SHOAL_OK);
    for (uint32_t i = 0; i < d.blocks_len; i++) {
        found[i] = "phlicdtnr"[d.blocks[i].kind];
    }
    assert_string_equal(found, wanted);
    arena_release(&arena);
}

static void test_steps_rows_and_code_are_blocks(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "Write:\n\n  def f():\n      a  = 1\n\n      return a\n\nDone.",
          "[]Write:\n\ndef f():\n    a  = 1\n\n    return a\n\nDone." },
    };
    CHECK(DOCUMENT_TEXT, rows);
    check_kinds("Step 1: Fetch.\nStep 2: Build.", "lipip");
    check_kinds("Fees:\nBoat: Tern | Fee: 4\nBoat: Auk | Fee: 5", "ptrr");
    check_kinds("Run:\n\n    ps aux | sort\n    ls | head", "pc");
    check_kinds("It holds if:\n\n    (a) you give each of the other owners of the boat or of its\n "
                "   Berth a copy; and",
                "pp");
    check_kinds("She said:\n\n    The boats are all red.", "pp");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lines_that_mean_something_stay),
        cmocka_unit_test(test_wrapped_lines_are_joined),
        cmocka_unit_test(test_underlined_lines_are_headings),
        cmocka_unit_test(test_lines_above_others_are_headings),
        cmocka_unit_test(test_first_line_alone_is_the_title),
        cmocka_unit_test(test_each_source_line_is_known),
        cmocka_unit_test(test_steps_rows_and_code_are_blocks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
