/* Block parts: what converters write keeps its structure, also in other files and across parts. */
#include "tests/extract/convert.h"

#define PARTS_MAX 8
#define BYTES_MAX (256u << 20)

static struct arena arena;
static struct buf source;
static struct document parts[PARTS_MAX];
static size_t parts_len;

static enum shoal_err take(void *arg, const struct extract_part *part)
{
    (void)arg;
    assert_true(parts_len < PARTS_MAX);
    const char *copy = arena_strndup(&arena, part->text.data, part->text.len);
    return document_parse(slice_make(copy, part->text.len), DOCUMENT_BLOCKS, &arena,
                          &parts[parts_len++], NULL);
}

static int setup(void **state)
{
    arena_init(&arena, BYTES_MAX);
    buf_init(&source, BYTES_MAX);
    parts_len = 0;
    *state = markup_new("a", take, NULL);
    return *state == NULL;
}

static int teardown(void **state)
{
    markup_free(*state);
    buf_release(&source);
    arena_release(&arena);
    return 0;
}

/* The first blocks are given as letters for their kinds, which are capitals if they are repeated.
 */
static void check_kinds(const struct document *d, const char *expected)
{
    char got[32] = "";
    for (size_t i = 0; i < strlen(expected) && i < d->blocks_len; i++) {
        got[i] = (d->blocks[i].is_repeated ? "PHLICDTAR" : "phlicdtar")[d->blocks[i].kind];
    }
    assert_string_equal(got, expected);
}

static void test_labels_pictures_and_no_title(void **state)
{
    struct markup *m = *state;
    markup_untitled(m);
    markup_page(m, 4);
    markup_heading(m, 1, SLICE_LIT("Sheet1"));
    markup_labelled(m, SLICE_LIT(" Due  date:"), SLICE_LIT("2 June"));
    markup_pasted_begin(m);
    markup_page(m, 1);
    markup_heading(m, 1, SLICE_LIT("Sale"));
    markup_pasted_end(m);
    markup_labelled(m, SLICE_LIT("Note"), SLICE_LIT(""));
    assert_int_equal(markup_end(m, NULL), SHOAL_OK);
    const struct block *b = parts->blocks;
    check_kinds(parts, "hppp");
    assert_true(slice_is(parts->text, "Sheet1\n\nDue date: 2 June\n\nSale\n\nNote"));
    assert_true(parts->title.len == 0 && slice_is(b[1].name, "Due date"));
    assert_true(b[2].is_ocr && b[2].page == 4 && !b[3].is_ocr);
}

static void test_code_goes_on_in_its_definition(void **state)
{
    struct markup *m = *state;
    for (int i = 1; i <= 1500; i++) {
        buf_printf(&source, "\t%-1021d;\n", i);
    }
    const struct code_definition all = { SLICE_LIT("main"), 0, source.len - 1 };
    markup_line(m, 1);
    markup_heading(m, 1, SLICE_LIT("Top"));
    markup_code(m, buf_slice(&source), SLICE_LIT("c"), &all, 1);
    assert_int_equal(markup_end(m, NULL), SHOAL_OK);
    check_kinds(&parts[1], "Hcd");
    const struct block *code = &parts[1].blocks[1];
    assert_true(code->line == 1025 && slice_is(code->name, "c") && slice_is(code[1].name, "main"));
    assert_true(slice_equal(block_text(&parts[1], code),
                            buf_part(&source, 1u << 20, source.len - (1u << 20) - 1)));
}

static void test_inner_markdown_is_read_as_on_its_own(void **state)
{
    const struct slice text = SLICE_LIT("# Fees\n\n2. Call:\n   - Ada\n     Bo\n\n   ```sh\n   x\n "
                                        "  ```\n3. Pay\n\n|a|b|\n|-|-|\n|x|$1,200|\n");
    struct markup *m = *state;
    struct document alone;
    assert_int_equal(document_parse(text, DOCUMENT_MARKDOWN, &arena, &alone, NULL), SHOAL_OK);
    assert_true(markup_inner_begin(m, "b.md"));
    markup_markdown(m, text);
    markup_inner_end(m);
    assert_int_equal(markup_end(m, NULL), SHOAL_OK);
    check_kinds(parts, "hhliplipciptrr");
    buf_printf(&source, "b.md\n\n%s", alone.text.data);
    assert_true(slice_equal(parts->text, buf_slice(&source)));
    assert_int_equal(parts->blocks[1].number, 2);
    assert_true(slice_is(parts->cells[parts->cells_len - 1].value, "1200"));
}

/* Its text is many times as long as its source. */
static void test_inner_table_goes_on_with_its_columns(void **state)
{
    struct markup *m = *state;
    buf_printf(&source, "<h1>Top</h1><ul><li>See<table><tr><th>a%090d<th>b%090d", 0, 0);
    for (int i = 0; i < 6000; i++) {
        buf_printf(&source, "<tr><td>x<td>%d", i);
    }
    markup_meta(m, "author", SLICE_LIT("Ada"));
    markup_html(m, buf_slice(&source));
    assert_int_equal(markup_end(m, NULL), SHOAL_OK);
    assert_int_equal(parts_len, 2);
    check_kinds(&parts[1], "HLITRr");
    assert_int_equal(parts[0].cells_len + parts[1].cells_len, 2 * (6000 + 2));
    assert_int_equal(parts[1].columns[1].type, CELL_NUMBER);
    assert_true(slice_is(parts[1].title, "Top") &&
                slice_is(parts[1].metadata, "{\"author\":\"Ada\"}"));
}

static void test_long_inner_text_says_its_heading_once(void **state)
{
    struct markup *m = *state;
    buf_append_str(&source, "---\ntitle: Top\nstatus: open\n---\n# Top\n\n");
    for (int i = 0; i < 1100; i++) {
        buf_printf(&source, "a%1000d\n\n", i);
    }
    assert_true(markup_inner_begin(m, "b.md"));
    markup_markdown(m, buf_slice(&source));
    markup_inner_end(m);
    assert_int_equal(markup_end(m, NULL), SHOAL_OK);
    const struct block *first = &parts->blocks[parts->blocks_len - 1100];
    assert_true(slice_is(block_text(parts, first), "a 0"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_labels_pictures_and_no_title, setup, teardown),
        cmocka_unit_test_setup_teardown(test_code_goes_on_in_its_definition, setup, teardown),
        cmocka_unit_test_setup_teardown(test_inner_markdown_is_read_as_on_its_own, setup, teardown),
        cmocka_unit_test_setup_teardown(test_inner_table_goes_on_with_its_columns, setup, teardown),
        cmocka_unit_test_setup_teardown(test_long_inner_text_says_its_heading_once, setup,
                                        teardown),
    };
    return cmocka_run_group_tests_name("block parts", tests, NULL, NULL);
}
