/* How an answer shows what it quotes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "rag/answer/quote.h"
#include "tests/text/parts_of_text.h"

static void check(const char *part, const char *wanted)
{
    struct arena arena;
    struct buf out;
    arena_init(&arena, 1u << 20);
    buf_init(&out, 1u << 16);
    quote_put(parts_of_text(slice_from_str(part), &arena), slice_from_str(part), &out);
    assert_string_equal(buf_cstr(&out), wanted);
    buf_release(&out);
    arena_release(&arena);
}

static void test_prose_goes_on_one_line(void **state)
{
    (void)state;
    check("The harbour opens\nat six.  It closes at ten.",
          "The documents say: \"The harbour opens at six. It closes at ten.\"");
    check("Where is it?\n\nOn the hill.", "The documents say: \"Where is it? On the hill.\"");
}

static void test_a_command_can_be_copied(void **state)
{
    (void)state;
    check("It is in the official sources:\n\npacman -S larch",
          "The documents say:\n\nIt is in the official sources:\n\n```\npacman -S larch\n```");
    check("Run:\n\n./configure\nmake\n  make install",
          "The documents say:\n\nRun:\n\n```\n./configure\nmake\n  make install\n```");
    check("Add this:\n\nnav:\n  - Home: index.md\ntheme: plain",
          "The documents say:\n\nAdd this:\n\n```\nnav:\n  - Home: index.md\ntheme: plain\n```");
    check("Remove it:\n\nOn Linux:\n\n$ rm larch",
          "The documents say:\n\nRemove it:\n\nOn Linux:\n\n```\n$ rm larch\n```");
    check("tool --all notes", "The documents say:\n\n```\ntool --all notes\n```");
    check("make test   # all of them", "The documents say:\n\n```\nmake test   # all of them\n```");
}

static void test_a_listing_has_one_fence(void **state)
{
    (void)state;
    check("It can be locked.\n\n# First find it.\ngate = find(1)\n\ngate.lock(hours=8)",
          "The documents say:\n\nIt can be locked.\n\n"
          "```\n# First find it.\ngate = find(1)\n\ngate.lock(hours=8)\n```");
    check("As root, run:\n\n# mount /srv",
          "The documents say:\n\nAs root, run:\n\n```\n# mount /srv\n```");
    check("*.o\n*.tmp\ncore", "The documents say:\n\n*.o\n*.tmp\ncore");
}

static void test_an_indented_listing_is_whole_and_would_run(void **state)
{
    (void)state;
    check("Write:\n\n    import time\n\n    def nap():\n        time.sleep(1)\n\n    It has slept "
          "well.",
          "The documents say:\n\nWrite:\n\n```\nimport time\n\ndef nap():\n    time.sleep(1)\n\nIt "
          "has slept well.\n```");
    check("    a = 1\n    b = 2", "The documents say:\n\n```\na = 1\nb = 2\n```");
}

static bool has_code(const char *part)
{
    struct arena arena;
    arena_init(&arena, 1u << 20);
    const struct parts *p = parts_of_text(slice_from_str(part), &arena);
    const bool found = quote_form(p, p->text).has_code;
    arena_release(&arena);
    return found;
}

static void test_code_is_told_from_lists_and_prose(void **state)
{
    (void)state;
    assert_true(has_code("Run:\n\nmake\nmake install"));
    assert_true(has_code("tool --all notes"));
    assert_false(has_code("Bring these:\n\n- a helmet\n- two ropes"));
    assert_false(has_code("It opens at six."));
}

static void test_a_list_keeps_its_lines(void **state)
{
    (void)state;
    check("Bring these:\n\n- a helmet\n- two ropes",
          "The documents say:\n\nBring these:\n\n- a helmet\n- two ropes");
    check("App: Chess | Size: 71.1 MB", "The documents say: \"App: Chess | Size: 71.1 MB\"");
}

static void test_a_note_behind_a_colon_is_no_command(void **state)
{
    (void)state;
    check("Please note:\n\nThe office is closed on Monday.",
          "The documents say: \"Please note: The office is closed on Monday.\"");
}

static void test_whole_sentences_can_stand_alone(void **state)
{
    (void)state;
    static const struct {
        const char *part;
        bool is_prose;
        const char *line;
    } rows[] = {
        { "It opens at six.\nIt closes at ten.", true, "It opens at six. It closes at ten." },
        { "- There is no TLS.", true, "There is no TLS." },
        { "App: Chess | Note: It is large.", false, "App: Chess | Note: It is large." },
        { "Its sign is “LWAY.”", true, "Its sign is “LWAY.”" },
        { "Opening hours", false, "Opening hours" },
        { "- One rope.\n- Two shoes.", false, "One rope. - Two shoes." },
    };
    struct arena arena;
    arena_init(&arena, 1u << 20);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct buf out;
        const struct slice part = slice_from_str(rows[i].part);
        const bool is_prose = quote_form(parts_of_text(part, &arena), part).is_prose;
        assert_int_equal(is_prose, rows[i].is_prose);
        buf_init(&out, 1000);
        quote_put_line(part, &out);
        assert_string_equal(buf_cstr(&out), rows[i].line);
        buf_release(&out);
    }
    arena_release(&arena);
}

static void test_declared_code_is_code_whatever_it_looks_like(void **state)
{
    (void)state;
    static const char *const listings[] = { "```\nps aux | sort | head\n```",
                                            "```\nIt reads as a sentence.\n```",
                                            "```\n- name: Install it.\n  apt: larch\n```",
                                            "```\n    return 1\n\nall:\n\tcc main.c\n```" };
    struct arena arena;
    arena_init(&arena, 1u << 20);
    for (size_t i = 0; i < sizeof(listings) / sizeof(listings[0]); i++) {
        const struct parts *p = parts_of_source(listings[i], DOCUMENT_MARKDOWN, &arena);
        struct buf out;
        buf_init(&out, 1000);
        quote_put_lines(p, p->text, &out);
        assert_string_equal(buf_cstr(&out), listings[i]);
        assert_false(quote_form(p, p->text).has_row);
        buf_release(&out);
    }
    const struct parts *typed = parts_of_source("<p>Run:<p>make install", DOCUMENT_HTML, &arena);
    assert_true(quote_form(typed, typed->text).has_code);
    arena_release(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_prose_goes_on_one_line),
        cmocka_unit_test(test_a_command_can_be_copied),
        cmocka_unit_test(test_a_listing_has_one_fence),
        cmocka_unit_test(test_an_indented_listing_is_whole_and_would_run),
        cmocka_unit_test(test_code_is_told_from_lists_and_prose),
        cmocka_unit_test(test_a_list_keeps_its_lines),
        cmocka_unit_test(test_a_note_behind_a_colon_is_no_command),
        cmocka_unit_test(test_whole_sentences_can_stand_alone),
        cmocka_unit_test(test_declared_code_is_code_whatever_it_looks_like),
    };
    return cmocka_run_group_tests_name("quote", tests, NULL, NULL);
}
