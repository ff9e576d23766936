/* Encoded data: what is replaced, and what only looks like it. */
#include "base/scan.h"
#include "tests/text/document_rows.h"
#include "text/encoded.h"

#define BASE64 "N4KAkARALgngDgUwgLgAQQQDwMYEMA2AlgCYBOuA7hADTgQBuCpAzoQPYB2+qL/M"
#define HASH "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"

/* The text has `piece` 16 times. `expected` has no newlines; NULL: the text stays. */
static void check(const char *before, const char *piece, const char *after, const char *expected)
{
    struct buf text;
    struct buf room;
    buf_init(&text, ARENA_MAX);
    for (int i = 0; i < 16; i++) {
        buf_printf(&text, "%s%s%s", i == 0 ? before : "", piece, i == 15 ? after : "");
    }
    buf_init(&room, text.len);
    const struct slice got = encoded_omit(buf_slice(&text), &room);
    assert_int_equal(lines_count_ends(got), lines_count_ends(buf_slice(&text)));
    assert_int_equal(got.data == text.data, expected == NULL);
    if (expected != NULL) {
        buf_reset(&text);
        for (struct text_lines l = lines_of(got); lines_next(&l);) {
            buf_append_slice(&text, l.line);
        }
        assert_string_equal(buf_cstr(&text), expected);
    }
    buf_release(&room);
    buf_release(&text);
}

static void test_data_is_replaced(void **state)
{
    (void)state;
    check("![](data:;base64,", BASE64, "==)", "![](data:;base64,(encoded-data:1026-bytes))");
    check("```\n", BASE64 "\n\n", "QQ==\n```", "```(encoded-data:1060-bytes)```");
    check("", BASE64 "\n", "Thanks", "(encoded-data:1039-bytes)Thanks");
    check("\"\\n", BASE64 "\\n", "\"", "\"\\n(encoded-data:1054-bytes)\\n\"");
    check("<!--", HASH, "-->", "<!--(encoded-data:1024-bytes)-->");
}

static void test_keys_hashes_and_genes_stay(void **state)
{
    (void)state;
    check("", "key " BASE64 BASE64 "\n", "", NULL);
    check("", HASH "\n", "", NULL);
    check("", "GATTACAGATTACAGATTACAGATTACAGATTACAGATTACAGATTACAGATTACAGATTACAGATTACA", "", NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_data_is_replaced),
        cmocka_unit_test(test_keys_hashes_and_genes_stay),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
