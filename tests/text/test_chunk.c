/* Chunks: whole sentences within the budget, one repeated, and ids that stay. */
#include "base/buf.h"
#include "base/scan.h"
#include "tests/support/heap.h"
#include "text/chunk/chunk.h"
#include "text/chunk/condense.h"
#include "text/chunk/halve.h"
#include "text/parse/parse.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define ARENA_MAX (256u << 20)

struct cut {
    struct arena arena;
    struct document document;
    struct text_chunk *chunks;
    size_t len;
};

static void cut(struct slice text, enum document_format format, uint32_t words_max, struct cut *out)
{
    const struct chunk_config config = { .words_max = words_max, .key = SLICE_LIT("key") };
    arena_init(&out->arena, ARENA_MAX);
    assert_int_equal(document_parse(text, format, &out->arena, &out->document, NULL), SHOAL_OK);
    assert_int_equal(
        chunk_document(&out->document, &config, &out->arena, &out->chunks, &out->len, NULL),
        SHOAL_OK);
    for (size_t i = 0; i < out->len; i++) {
        const struct text_chunk *c = &out->chunks[i];
        assert_true(c->begin < c->end && c->end <= out->document.text.len);
        size_t own = c->end - c->begin;
        assert_true(own <= c->text.len);
        assert_memory_equal(c->text.data + c->text.len - own, out->document.text.data + c->begin,
                            own);
        assert_true(c->words >= 1);
        assert_true(c->words <= (words_max == 0 ? CHUNK_WORDS_DEFAULT : words_max));
        for (size_t j = 0; j < i; j++) {
            assert_false(c->id[0] == out->chunks[j].id[0] && c->id[1] == out->chunks[j].id[1]);
        }
    }
}

static void release(struct cut *c)
{
    arena_release(&c->arena);
}

static bool has_id(const struct cut *c, const uint64_t id[2])
{
    for (size_t i = 0; i < c->len; i++) {
        if (c->chunks[i].id[0] == id[0] && c->chunks[i].id[1] == id[1]) {
            return true;
        }
    }
    return false;
}

/* Three sections of ten sentences; `edited` stands in the middle of the second one. */
static void write_document(struct buf *out, const char *edited)
{
    buf_init(out, 1u << 20);
    for (int section = 1; section <= 3; section++) {
        buf_printf(out, "<h1>Section %d</h1>", section);
        for (int i = 0; i < 10; i++) {
            buf_printf(out, "<p>Sentence %d of section %d has nine words here.</p>", i, section);
            buf_append_str(out, section == 2 && i == 5 ? edited : "");
        }
    }
    assert_int_equal(out->failed, SHOAL_OK);
}

static void test_sentences_stay_whole_and_one_is_repeated(void **state)
{
    (void)state;
    struct buf text;
    struct cut c;
    write_document(&text, "");
    cut(buf_slice(&text), DOCUMENT_HTML, 40, &c);
    assert_true(c.len > 6);
    for (size_t i = 0; i < c.len; i++) {
        assert_memory_equal(c.chunks[i].text.data, "Sentence ", 9);
        assert_int_equal(c.chunks[i].text.data[c.chunks[i].text.len - 1], '.');
        bool same = i > 0 && slice_equal(c.chunks[i].heading, c.chunks[i - 1].heading);
        if (same) {
            assert_true(c.chunks[i].begin < c.chunks[i - 1].end);
            assert_true(c.chunks[i].end > c.chunks[i - 1].end);
        }
    }
    release(&c);
    buf_release(&text);
}

static void test_edit_leaves_other_ids(void **state)
{
    (void)state;
    struct buf old_text;
    struct buf new_text;
    struct cut before;
    struct cut after;
    write_document(&old_text, "");
    write_document(&new_text, "<p>A new sentence was put here.</p>");
    cut(buf_slice(&old_text), DOCUMENT_HTML, 40, &before);
    cut(buf_slice(&new_text), DOCUMENT_HTML, 40, &after);
    size_t gone = 0;
    for (size_t i = 0; i < before.len; i++) {
        bool kept = has_id(&after, before.chunks[i].id);
        gone += !kept;
        assert_true(kept || slice_is(before.chunks[i].heading, "Section 2"));
    }
    assert_true(gone > 0);
    release(&before);
    release(&after);
    buf_release(&old_text);
    buf_release(&new_text);
}

static void test_each_heading_has_its_own_chunk(void **state)
{
    (void)state;
    struct cut c;
    cut(SLICE_LIT("# Top\nZero.\n## A\nOne.\n## B\nTwo.\n## Bare\n# Other\nThree.\n"),
        DOCUMENT_MARKDOWN, 60, &c);
    static const char *const expected[][2] = { { "Top", "Zero." },
                                               { "Top > A", "One." },
                                               { "Top > B", "Two." },
                                               { "Top", "Bare" },
                                               { "Other", "Three." } };
    assert_int_equal(c.len, 5);
    for (size_t i = 0; i < c.len; i++) {
        assert_true(slice_is(c.chunks[i].heading, expected[i][0]));
        assert_true(slice_is(c.chunks[i].text, expected[i][1]));
    }
    release(&c);
}

static bool has(struct slice text, const char *word)
{
    return memmem(text.data, text.len, word, strlen(word)) != NULL;
}

/* A list, a table and code, each too long for a chunk, behind a sentence that introduces them. */
static void test_chunks_say_what_introduces_them(void **state)
{
    (void)state;
    static const struct {
        const char *head, *row, *rest;
    } rows[] = {
        { "The stock in <b>March</b>:<ul>", "<li>Blend ", " is in Oslo" },
        { "The stock in March:<table><tr><th>Blend<th>Town", "<tr><td>", "<td>Oslo" },
        { "<table><caption>The stock in March</caption>", "<tr><td>Blend ", "<td>Oslo" },
        { "The stock in March:<pre>", "blend", " --town Oslo\n" },
        { "The stock in March:<ul><li>Tea:<ul>", "<li>Blend ", " is in Oslo" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct buf text;
        struct cut c;
        buf_init(&text, 1u << 20);
        buf_append_str(&text, "<p>Before.</p>");
        buf_append_str(&text, rows[i].head);
        for (int k = 0; k < 60; k++) {
            buf_printf(&text, "%s%d%s", rows[i].row, k, rows[i].rest);
        }
        cut(buf_slice(&text), DOCUMENT_HTML, 40, &c);
        assert_true(c.len > 4);
        for (size_t k = 0; k < c.len; k++) {
            assert_true(!has(c.chunks[k].text, "Oslo") || has(c.chunks[k].text, "in March"));
            assert_true(!has(c.chunks[k].text, "in March") || has(c.chunks[k].text, "Oslo"));
            assert_true(i != 4 || has(c.chunks[k].text, "Tea:"));
        }
        release(&c);
        buf_release(&text);
    }
}

static void test_long_rows_keep_their_names(void **state)
{
    (void)state;
    struct buf text;
    struct cut c;
    buf_init(&text, 1u << 20);
    buf_append_str(&text, "<table><tr><th>App<th>Size<th>About<tr><td>Mail<td>7<td>");
    for (int k = 0; k < 60; k++) {
        buf_append_str(&text, "word ");
    }
    cut(buf_slice(&text), DOCUMENT_HTML, 32, &c);
    assert_true(c.len > 1);
    for (size_t k = 0; k < c.len; k++) {
        assert_true(has(c.chunks[k].text, "App: Mail") && has(c.chunks[k].text, "About:"));
    }
    release(&c);
    buf_release(&text);
}

static void test_long_definitions_keep_their_term(void **state)
{
    (void)state;
    struct buf text;
    struct cut c;
    buf_init(&text, 1u << 20);
    buf_append_str(&text, "<dl><dt>Berth<dd>");
    for (int k = 0; k < 20; k++) {
        buf_append_str(&text, "It is a place for one boat. ");
    }
    cut(buf_slice(&text), DOCUMENT_HTML, 32, &c);
    assert_true(c.len > 2);
    for (size_t k = 0; k < c.len; k++) {
        assert_true(has(c.chunks[k].text, "- Berth:"));
    }
    release(&c);
    buf_release(&text);
}

static void test_commands_stay_whole(void **state)
{
    (void)state;
    struct cut c;
    cut(SLICE_LIT(
            "One two three four five six seven eight nine ten eleven twelve thirteen fourteen. "
            "Fifteen sixteen seventeen eighteen nineteen twenty. Run this:\n\n"
            "```\ncd larch. Then\nmake\n\nmake install\n```\n"),
        DOCUMENT_MARKDOWN, 24, &c);
    assert_int_equal(c.len, 2);
    assert_false(has(c.chunks[0].text, "Run this:"));
    assert_true(has(c.chunks[1].text, "Run this:\n\ncd larch. Then\nmake\n\nmake install"));
    release(&c);
}

/* A model reads an ideograph as a token: 150 words of English are about 200 of them. */
static void test_budget_of_ideographs(void **state)
{
    (void)state;
    struct buf text;
    struct cut c;
    buf_init(&text, 1u << 20);
    for (int i = 0; i < 500; i++) {
        buf_append_str(&text, i % 25 == 24 ? "\xE3\x80\x82" : "\xE5\x9B\xBE");
    }
    cut(buf_slice(&text), DOCUMENT_TEXT, 0, &c);
    for (size_t i = 0; i + 1 < c.len; i++) {
        assert_in_range(c.chunks[i].text.len / 3, 120, 220);
        assert_memory_equal(c.chunks[i].text.data + c.chunks[i].text.len - 3, "\xE3\x80\x82", 3);
    }
    assert_true(c.len > 2);
    release(&c);
    buf_release(&text);
}

static void test_long_sentences_are_cut(void **state)
{
    (void)state;
    struct buf text;
    struct cut c;
    buf_init(&text, 1u << 20);
    for (int i = 0; i < 100; i++) {
        buf_append_str(&text, "word ");
    }
    for (int i = 0; i < 300; i++) {
        buf_append_str(&text, "\xC3\xA9");
    }
    cut(buf_slice(&text), DOCUMENT_TEXT, 16, &c);
    size_t bytes = 0;
    for (size_t i = 0; i < c.len; i++) {
        assert_true(i == 0 || c.chunks[i].begin >= c.chunks[i - 1].end);
        assert_true(((unsigned char)c.chunks[i].text.data[0] & 0xC0) != 0x80);
        for (size_t at = 0; at < c.chunks[i].text.len; at++) {
            bytes += c.chunks[i].text.data[at] != ' ';
        }
    }
    assert_int_equal(bytes, 100 * 4 + 300 * 2);
    release(&c);
    buf_release(&text);
}

static void test_repetitions_have_ids_of_their_own(void **state)
{
    (void)state;
    struct cut c;
    cut(SLICE_LIT("# A\nSame.\n\n# B\nx\n\n# A\nSame.\n\n# B\nx\n\n# A\nSame.\n"),
        DOCUMENT_MARKDOWN, 0, &c);
    assert_int_equal(c.len, 5); /* cut() saw that all ids differ */
    release(&c);
}

static void test_nothing_gives_nothing(void **state)
{
    (void)state;
    struct cut c;
    cut(SLICE_LIT(" \n"), DOCUMENT_TEXT, 0, &c);
    assert_int_equal(c.len, 0);
    release(&c);
}

static void test_config_is_checked(void **state)
{
    (void)state;
    struct document none = { .blocks = NULL };
    struct text_chunk *chunks;
    size_t len;
    struct errbuf why;
    struct arena arena;
    arena_init(&arena, ARENA_MAX);
    static const uint32_t bad[] = { 1, 15, CHUNK_WORDS_MAX + 1 };
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        const struct chunk_config config = { .words_max = bad[i] };
        assert_int_equal(chunk_document(&none, &config, &arena, &chunks, &len, &why), SHOAL_EINVAL);
    }
    arena_release(&arena);
}

static void test_embedded_text(void **state)
{
    (void)state;
    static const struct {
        const char *title, *heading, *expected;
    } rows[] = {
        { "", "", "t" },          { "T", "", "T\nt" },          { "", "H", "H\nt" },
        { "T", "H", "T > H\nt" }, { "T", "T > H", "T > H\nt" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct text_chunk c = { .heading = slice_from_str(rows[i].heading),
                                .text = SLICE_LIT("t") };
        struct buf out;
        buf_init(&out, 100);
        assert_int_equal(chunk_put_embedded(&c, slice_from_str(rows[i].title), &out), SHOAL_OK);
        assert_true(slice_is(buf_slice(&out), rows[i].expected));
        buf_release(&out);
    }
}

static void test_rows_are_condensed_to_their_new_words(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        { "Orders:\nNo: 1 | Town: Yorkshire | Sum: 7\nNo: 2 | Town: York | Sum: 8\n"
          "No: 3 | Town: York | Sum: none\nNo: 4 | Town: Köln | Sum: none\n\nAll are paid.",
          "Orders:\nNo: 1 | Town: Yorkshire | Sum: 7, York, none, Köln\n\nAll are paid." },
        { "a | 1\nb | 2\n | ", "a | 1, b" },
        { "One row:\nNo: 1 | Sum: 7\n", "One row:\nNo: 1 | Sum: 7\n" },
    };
    struct arena arena;
    arena_init(&arena, 1u << 20);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct text_chunk c = { .text = slice_from_str(rows[i][0]), .end = strlen(rows[i][0]) };
        assert_int_equal(chunk_condense(&c, &arena), SHOAL_OK);
        assert_true(slice_is(c.text, rows[i][1]));
        assert_int_equal(c.end - c.begin, c.text.len);
    }
    arena_release(&arena);
}

static void test_a_part_that_only_goes_on_with_a_table_has_longer_chunks(void **state)
{
    (void)state;
    struct arena arena;
    struct buf text;
    struct document d;
    struct text_chunk *chunks = NULL;
    size_t lens[2];
    arena_init(&arena, 1u << 24);
    buf_init(&text, 1u << 20);
    buf_append_str(&text, "| Boat | Fee |\n|-|-|\n");
    for (int i = 0; i < 1000; i++) {
        buf_printf(&text, "| Tern | %d |\n", i);
    }
    assert_int_equal(document_parse(buf_slice(&text), DOCUMENT_MARKDOWN, &arena, &d, NULL),
                     SHOAL_OK);
    for (size_t i = 0; i < 2; i++) {
        d.blocks->is_repeated = i > 0;
        assert_int_equal(chunk_document(&d, &(struct chunk_config){ .words_max = 0 }, &arena,
                                        &chunks, &lens[i], NULL),
                         SHOAL_OK);
    }
    assert_true(lens[1] > 1 && 6 * lens[1] < lens[0]);
    buf_release(&text);
    arena_release(&arena);
}

static void test_each_failed_allocation(void **state)
{
    (void)state;
    struct buf text;
    struct arena arena;
    struct document d;
    const struct chunk_config config = { .words_max = 40 };
    write_document(&text, "");
    buf_append_str(&text, "<p>It has:<ul>");
    for (int i = 0; i < 30; i++) {
        buf_append_str(&text, "<li>one of many things");
    }
    arena_init(&arena, ARENA_MAX);
    assert_int_equal(document_parse(buf_slice(&text), DOCUMENT_HTML, &arena, &d, NULL), SHOAL_OK);
    size_t live = test_heap_live();
    enum shoal_err rc = SHOAL_ENOMEM;
    for (size_t nth = 0; rc != SHOAL_OK; nth++) {
        struct arena own;
        struct text_chunk *chunks;
        size_t len;
        assert_true(nth < TEST_ALLOCS_MAX);
        arena_init(&own, ARENA_MAX);
        test_heap_fail_at(nth);
        rc = chunk_document(&d, &config, &own, &chunks, &len, NULL);
        test_heap_fail_never();
        assert_int_equal(rc, test_heap_failed() ? SHOAL_ENOMEM : SHOAL_OK);
        assert_true(rc == SHOAL_OK || (chunks == NULL && len == 0));
        arena_release(&own);
        assert_int_equal(test_heap_live(), live);
    }
    arena_release(&arena);
    buf_release(&text);
}

static void assert_halves(const char *markdown, const char *first, const char *second)
{
    struct cut c;
    struct text_chunk halves[2];
    cut(slice_from_str(markdown), DOCUMENT_MARKDOWN, 0, &c);
    assert_int_equal(c.len, 1);
    assert_int_equal(chunk_halve(&c.chunks[0], &c.arena, halves), SHOAL_OK);
    for (size_t i = 0; i < 2; i++) {
        const struct text_chunk *h = &halves[i];
        const size_t own = h->end - h->begin;
        assert_string_equal(arena_strndup(&c.arena, h->text.data, h->text.len),
                            i == 0 ? first : second);
        assert_memory_equal(h->text.data + h->text.len - own, c.document.text.data + h->begin, own);
    }
    release(&c);
}

static void test_halves_end_at_the_best_border_near_the_middle(void **state)
{
    (void)state;
    assert_halves("The ferry leaves at nine. It does not wait for anybody who is late.",
                  "The ferry leaves at nine.", "It does not wait for anybody who is late.");
    assert_halves("one two three four five six seven eight nine ten", "one two three four five",
                  "six seven eight nine ten");
    assert_halves("ааааааааааббббббббббб", "аааааааааа", "ббббббббббб");
    assert_halves("Take:\n\n- a coat for the rain\n- a map of the town\n",
                  "Take:\n\n- a coat for the rain", "Take:\n- a map of the town");
}

static void test_further_paragraphs_keep_their_term(void **state)
{
    (void)state;
    static const char *const terms[] = {
        "Berth", "log_error_color, log_in_color, log_message_color, log_out_color, log_warn_color, "
                 "log_status_color"
    };
    for (size_t i = 0; i < sizeof(terms) / sizeof(terms[0]); i++) {
        struct buf text;
        struct cut c;
        buf_init(&text, 1u << 20);
        buf_printf(&text, "<dl><dt>%s<dd>A place.<ul><li>Size: any</ul><pre>- a: b</pre>",
                   terms[i]);
        for (int k = 0; k < 20; k++) {
            buf_append_str(&text, "<p>It is a place for one boat. Note: it has a number.");
        }
        cut(buf_slice(&text), DOCUMENT_HTML, 64, &c);
        assert_true(c.len > 2);
        for (size_t k = 0; k < c.len; k++) {
            assert_true(has(c.chunks[k].text, terms[i]));
        }
        release(&c);
        buf_release(&text);
    }
}

static void test_nested_items_keep_their_indent(void **state)
{
    (void)state;
    for (int words = 1; words < 40; words++) {
        struct buf text;
        struct cut c;
        buf_init(&text, 1u << 20);
        buf_append_str(&text, "<ul><li>Tea:<ul><li>Green:<ul>");
        for (int k = 0; k < 20 * words; k++) {
            buf_append_str(&text, k % words == 0 ? "<li>Blend" : " of");
        }
        cut(buf_slice(&text), DOCUMENT_HTML, 32, &c);
        assert_true(c.len > 1);
        for (size_t k = 0; k < c.len; k++) {
            assert_false(line_begins(c.chunks[k].text, "- Blend"));
            assert_false(has(c.chunks[k].text, "\n- Blend"));
            assert_false(has(c.chunks[k].text, "\n- Green"));
        }
        release(&c);
        buf_release(&text);
    }
    assert_halves("Take:\n\n- for the way\n  - a warm coat\n  - a map of the whole old town\n",
                  "Take:\n\n- for the way\n  - a warm coat",
                  "Take:\n  - a map of the whole old town");
}

static void test_a_sender_may_cut_the_passages(void **state)
{
    (void)state;
    static const char *const passages[] = { "---\na: b\n---", "Bees", "# one\n- two", "Bees" };
    static const uint32_t lines[] = { 1, 5, 8, 11 };
    struct cut c;
    cut(SLICE_LIT("---\na: b\n---\n\nBees\r\n \n\n  # one\n- two\n\nBees\n\n\xC2\xAD\n"),
        DOCUMENT_PASSAGES, 0, &c);
    assert_int_equal(c.document.title.len + c.document.metadata.len, 0);
    assert_int_equal(c.len, 4);
    for (size_t i = 0; i < c.len; i++) {
        assert_string_equal(arena_strndup(&c.arena, c.chunks[i].text.data, c.chunks[i].text.len),
                            passages[i]);
        assert_int_equal(c.chunks[i].heading.len, 0);
        assert_int_equal(c.chunks[i].line, lines[i]);
    }
    release(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sentences_stay_whole_and_one_is_repeated),
        cmocka_unit_test(test_edit_leaves_other_ids),
        cmocka_unit_test(test_each_heading_has_its_own_chunk),
        cmocka_unit_test(test_chunks_say_what_introduces_them),
        cmocka_unit_test(test_long_rows_keep_their_names),
        cmocka_unit_test(test_long_definitions_keep_their_term),
        cmocka_unit_test(test_commands_stay_whole),
        cmocka_unit_test(test_budget_of_ideographs),
        cmocka_unit_test(test_long_sentences_are_cut),
        cmocka_unit_test(test_repetitions_have_ids_of_their_own),
        cmocka_unit_test(test_nothing_gives_nothing),
        cmocka_unit_test(test_a_sender_may_cut_the_passages),
        cmocka_unit_test(test_config_is_checked),
        cmocka_unit_test(test_embedded_text),
        cmocka_unit_test(test_rows_are_condensed_to_their_new_words),
        cmocka_unit_test(test_a_part_that_only_goes_on_with_a_table_has_longer_chunks),
        cmocka_unit_test(test_halves_end_at_the_best_border_near_the_middle),
        cmocka_unit_test(test_each_failed_allocation),
        cmocka_unit_test(test_further_paragraphs_keep_their_term),
        cmocka_unit_test(test_nested_items_keep_their_indent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
