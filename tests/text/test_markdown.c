/* Markdown: code as it is written, the marks of notes, and raw HTML among the blocks. */
#include "base/buf.h"
#include "tests/text/document_rows.h"

static void test_code_is_kept_with_its_language(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "```sh title=a\n\tif a;  \n\n  b\xC2\xA0\n```", "\tif a;  \n\n  b\xC2\xA0" },
        { "> ~~~sh\n> [[bin]]\n>  echo $a_$b\n> [!tip]\n> ~~~", "[[bin]]\n echo $a_$b\n[!tip]" },
        { "- ~~~{sh}\n  :::note\n  !!! tip\n      # a {#b}\n  :::\n  ~~~",
          ":::note\n!!! tip\n    # a {#b}\n:::" },
        { "````sh\n```\n$a_b$\n```\n````", "```\n$a_b$\n```" },
        { "<table><tr><td>a<td>\n\n```sh\n<b>  \nc\n```\n\n</table>", "<b>  \nc" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct arena arena;
        struct document d;
        arena_init(&arena, ARENA_MAX);
        assert_int_equal(
            document_parse(slice_from_str(rows[i].source), DOCUMENT_MARKDOWN, &arena, &d, NULL),
            SHOAL_OK);
        const struct block *code = &d.blocks[d.blocks_len - 1];
        assert_string_equal(d.text.data + code->begin, rows[i].expected);
        assert_true(code->kind == BLOCK_CODE && slice_is(code->name, "sh"));
        arena_release(&arena);
    }
}

static void test_marks_of_notes_do_not_stand_raw(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "See [[Boats|the *fleet*]], [[Fees]] and [[#Quay]].", "[]See the fleet, Fees and Quay." },
        { "![[Tide table]] ![[a.png|100]]", "[]Tide table" },
        { "|a|b|\n|-|-|\n|[[x\\|y]]|[[x|z]]|", "[]a: y | b: z" },
        { "`[[a]]` x[[1]] [[ -f a ]] [[1, 2], [3]] \\[[b]]",
          "[][[a]] x[[1]] [[ -f a ]] [[1, 2], [3]] [[b]]" },
        { "> [!tip]- Ask [[Ada]]\n>\n> > [!faq] Why?", "[]Tip: Ask Ada.\n\nFaq: Why?" },
        { "> [!NOTE]\\\n>\n> Hot.", "[]Note:\n\nHot." },
        { " [^a]: Cash.\n\n> [^b]: Card.", "[]1. Cash.\n2. Card." },
        { "+++\n+++\nA later part.", "[]A later part." },
        { "- [ ] pay\n- [x] moor", "[]- [ ] pay\n- [x] moor" },
        { "Fee[^a].\n\n[^a]: Cash.\n[^b]: Unused.", "[]Fee.\n\n1. Cash.\n2. Unused." },
    };
    CHECK(DOCUMENT_MARKDOWN, rows);
}

static void test_a_row_may_be_wider_than_its_head(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "|a|b|\n|-|-|\n|x|y|*z* <w> | v|", "[]a: x | b: y | z <w> | v" },
        { "> a|b\r\n> -|-\r\n> x\\|u|y|z\r\n> |x|y| | |", "[]a: x|u | b: y | z\na: x | b: y" },
        { "Text\na|b\n-|-\n||y|z", "[]Text\n\na | b\nb: y | z" },
    };
    CHECK(DOCUMENT_MARKDOWN, rows);
}

static void test_raw_html_may_hold_markdown(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "<table><tr><th>a<th>b<tr><td>\n\n*x*\n\n<td>\n\n- Y\n- Z\n\n</table>",
          "[]a: x | b: Y; Z" },
        { "<div hidden>\n\nsecret</div>\n\nShown.", "[]Shown." },
        { "<h2>\n\n*Fees*\n\n</h2>\n\n10<sup>`5`</sup> &lt;b&gt;", "[Fees]10^5 <b>" },
        { "<a href='https://x.org'>**one**</a> [two](https://y.org)",
          "[]one (https://x.org) two (https://y.org)" },
        { "- <input type=checkbox checked> paid", "[]- ☒ paid" },
    };
    CHECK(DOCUMENT_MARKDOWN, rows);
}

static void test_depths_of_both_do_not_multiply(void **state)
{
    (void)state;
    struct buf source;
    struct arena arena;
    struct document d;
    buf_init(&source, ARENA_MAX);
    arena_init(&arena, ARENA_MAX);
    for (int line = 0; line < 200; line++) {
        for (int i = 0; i < line / 2; i++) {
            buf_append_char(&source, '>');
        }
        for (int i = 0; i < 300 && line % 2 == 0; i++) {
            buf_append_str(&source, "<div>");
        }
        buf_append_char(&source, '\n');
    }
    assert_int_equal(document_parse(buf_slice(&source), DOCUMENT_MARKDOWN, &arena, &d, NULL),
                     SHOAL_ETOOBIG);
    arena_release(&arena);
    buf_release(&source);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_code_is_kept_with_its_language),
        cmocka_unit_test(test_marks_of_notes_do_not_stand_raw),
        cmocka_unit_test(test_a_row_may_be_wider_than_its_head),
        cmocka_unit_test(test_raw_html_may_hold_markdown),
        cmocka_unit_test(test_depths_of_both_do_not_multiply),
    };
    return cmocka_run_group_tests_name("markdown", tests, NULL, NULL);
}
