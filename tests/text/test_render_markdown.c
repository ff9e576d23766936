/* Markdown that is rendered from blocks is read as the same blocks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rand.h"
#include "tests/support/rounds.h"
#include "tests/support/seed.h"
#include "text/parse/parse.h"
#include "text/render_markdown.h"

#define LEN_OF(list) (sizeof(list) / sizeof((list)[0]))
#define BYTES_MAX (16u << 20)

static struct slice render(struct slice source, struct arena *arena, struct document *d)
{
    struct buf out;
    struct slice kept;
    buf_init(&out, BYTES_MAX);
    assert_int_equal(document_parse(source, DOCUMENT_MARKDOWN, arena, d, NULL), SHOAL_OK);
    render_markdown(d, &out);
    assert_int_equal(buf_keep(&out, arena, &kept), SHOAL_OK);
    return kept;
}

static void test_markdown_comes_back_as_it_was_written(void **state)
{
    (void)state;
    static const char *const sources[] = {
        "# C#\n\nUse max_len_now if 2 * 3 * 4 < 5 > 1, as R&D do in C:\\temp [1] | *.c.\n",
        "\\# This is \\*not* bold, \\<b>, \\&amp; or [a\\](link).\n\n1\\. Nor is this an item.\n",
        "Type \\[\\[Tern|boat]] for a link, but x[[1]] or [[1, 2], [3]] for a list.\n",
        "9. Call.\n   - by day\n     - at six\n   - by night\n10. Pay.\n\n    Then moor.\n",
        "````py\n\tif a:  \n\n        b('```')\n````\n",
        "- Run this.\n\n  ```\n  if a:\n      b\n  ```\n- Wait.\n",
        "| Boat | Note | Fee |\n|---|---|---|\n| Tern | a \\| b | 12 |\n| Skua | | -3 |\n",
    };
    struct arena arena;
    struct document d;
    arena_init(&arena, BYTES_MAX);
    for (size_t i = 0; i < LEN_OF(sources); i++) {
        assert_string_equal(render(slice_from_str(sources[i]), &arena, &d).data, sources[i]);
    }
    arena_release(&arena);
}

static void test_no_text_becomes_markup(void **state)
{
    (void)state;
    static const char signs[] = "*_`~[]()<>&;#\\|-+=:.!/";
    static const char *const words[] = { "a",      "1",        " b ",    "amp",   "c ",
                                         "\\]\\(", "\\]\\: d", "\\[\\[", "\\]\\]" };
    static const char *const openings[] = { "", "- ", "## ", "Line.\\\n",
                                            "|Name|Note|\n|-|-|\n|a|" };
    struct rand_seeded rand;
    struct arena arena;
    struct buf source;
    rand_seeded_init(&rand, test_seed());
    arena_init(&arena, BYTES_MAX);
    buf_init(&source, BYTES_MAX);
    for (size_t round = 0; round < test_rounds(3000, 100000); round++) {
        buf_reset(&source);
        arena_reset(&arena);
        (void)buf_printf(&source, "Begin.\n\n%s", openings[round % LEN_OF(openings)]);
        for (uint64_t n = 1 + rand_below(&rand.source, 10); n > 0; n--) {
            const uint64_t i = rand_below(&rand.source, strlen(signs) + LEN_OF(words));
            (void)(i < LEN_OF(words) ? buf_append_str(&source, words[i])
                                     : buf_printf(&source, "\\%c", signs[i - LEN_OF(words)]));
        }
        (void)buf_append_str(&source, "\n\nEnd.\n");
        struct document first, second;
        const struct slice markdown = render(buf_slice(&source), &arena, &first);
        (void)render(markdown, &arena, &second);
        if (!slice_equal(first.text, second.text) || first.blocks_len != second.blocks_len) {
            fail_msg("%s\nbecame\n%s", buf_cstr(&source), markdown.data);
        }
    }
    buf_release(&source);
    arena_release(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_markdown_comes_back_as_it_was_written),
        cmocka_unit_test(test_no_text_becomes_markup),
    };
    return cmocka_run_group_tests_name("render_markdown", tests, NULL, NULL);
}
