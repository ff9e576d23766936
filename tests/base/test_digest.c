/* Digests with a key, by the second test case of RFC 4231, and texts as tokens have them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/base64.h"
#include "base/digest.h"
#include "base/scope.h"

static void test_a_keyed_digest_is_that_of_the_standard(void **state)
{
    static const uint8_t expected[DIGEST_LEN] = { 0x5b, 0xdc, 0xc1, 0x46, 0xbf, 0x60, 0x75, 0x4e,
                                                  0x6a, 0x04, 0x24, 0x26, 0x08, 0x95, 0x75, 0xc7,
                                                  0x5a, 0x00, 0x3f, 0x08, 0x9d, 0x27, 0x39, 0x83,
                                                  0x9d, 0xec, 0x58, 0xb9, 0x64, 0xec, 0x38, 0x43 };
    uint8_t sum[DIGEST_LEN];
    (void)state;
    digest_keyed(SLICE_LIT("Jefe"), SLICE_LIT("what do ya want for nothing?"), sum);
    assert_memory_equal(sum, expected, sizeof(sum));
}

static void test_base64url_has_its_own_alphabet(void **state)
{
    static const struct {
        const char *text, *bytes; /* bytes NULL: refused */
    } cases[] = { { "", "" },        { "Zg", "f" },         { "Zg==", "f" },
                  { "Zm8", "fo" },   { "_-8", "\xff\xef" }, { "/+8", NULL },
                  { "Zm 9v", NULL }, { "Z", NULL } };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct arena arena;
        struct slice out;
        arena_init(&arena, 1u << 16);
        const enum shoal_err rc = base64url_decode(slice_from_str(cases[i].text), &arena, &out);
        if (rc != (cases[i].bytes == NULL ? SHOAL_EPARSE : SHOAL_OK) ||
            (rc == SHOAL_OK && !slice_is(out, cases[i].bytes))) {
            fail_msg("\"%s\": %s", cases[i].text, err_word(rc));
        }
        arena_release(&arena);
    }
}

static void test_base64_is_that_of_the_standard(void **state)
{
    static const char *const texts[] = { "", "Zg==", "Zm8=", "Zm9v", "Zm9vYg==", "Zm9vYmE=" };
    static const char *const refused[] = { "Zg", "Zg=", "Zh==", "Zg===", "Zg==Zg==", "=", "Zm9_" };
    SCOPED(buf_release) struct buf text = buf_make(64);
    struct arena arena;
    struct slice out;
    (void)state;
    arena_init(&arena, 1u << 16);
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        buf_reset(&text);
        base64_encode(slice_make("fooba", i), &text);
        assert_true(slice_is(buf_slice(&text), texts[i]));
        assert_int_equal(base64_decode(buf_slice(&text), &arena, &out, NULL), SHOAL_OK);
        assert_true(slice_equal(out, slice_make("fooba", i)));
    }
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++) {
        assert_int_equal(base64_decode(slice_from_str(refused[i]), &arena, &out, NULL),
                         SHOAL_EPARSE);
    }
    assert_int_equal(base64_decode(SLICE_LIT(" /+\r\n8\t=\n"), &arena, &out, NULL), SHOAL_OK);
    assert_true(slice_is(out, "\xff\xef"));
    arena_release(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_keyed_digest_is_that_of_the_standard),
        cmocka_unit_test(test_base64_is_that_of_the_standard),
        cmocka_unit_test(test_base64url_has_its_own_alphabet),
    };
    return cmocka_run_group_tests_name("digest", tests, NULL, NULL);
}
