#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/base64.h"

static void test_what_is_decoded(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        const char *bytes; /* NULL: refused */
    } cases[] = { { "", "" },
                  { "Zg==", "f" },
                  { "Zm8=", "fo" },
                  { "Zm9v", "foo" },
                  { "Zm9vYmFy", "foobar" },
                  { "Zm9v\r\nYmFy", "foobar" },
                  { "Zg", NULL },
                  { "Zg=", NULL },
                  { "Zm9v!", NULL },
                  { "Zg==Zg==", NULL },
                  { "data:;base64,Zg==", NULL } };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct arena arena;
        struct slice out;
        struct errbuf why = { 0 };
        arena_init(&arena, 1u << 16);
        enum shoal_err rc = base64_decode(slice_from_str(cases[i].text), &arena, &out, &why);
        if (rc != (cases[i].bytes == NULL ? SHOAL_EPARSE : SHOAL_OK) ||
            (rc == SHOAL_OK && !slice_is(out, cases[i].bytes))) {
            fail_msg("\"%s\": %s %s", cases[i].text, err_word(rc), why.text);
        }
        arena_release(&arena);
    }
}

static void test_encoding_appends_with_padding_and_within_the_limit(void **state)
{
    (void)state;
    static const char *const texts[] = { "", "f", "fo", "foo" };
    struct buf out;
    buf_init(&out, 15);
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        base64_encode(slice_from_str(texts[i]), &out);
    }
    assert_true(slice_is(buf_slice(&out), "Zg==Zm8=Zm9v"));
    base64_encode(SLICE_LIT("f"), &out);
    assert_int_equal(out.failed, SHOAL_ETOOBIG);
    buf_release(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_is_decoded),
        cmocka_unit_test(test_encoding_appends_with_padding_and_within_the_limit),
    };
    return cmocka_run_group_tests_name("base64", tests, NULL, NULL);
}
