/* gzip and zstd, without a socket. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "server/front/http/http_coding.h"

#include <stdlib.h>
#include <string.h>

#define PLAIN_MAX ((size_t)1 << 20)
#define SENTENCE "streams do not know how long they become"

static const enum http_coding codings[] = { HTTP_CODING_GZIP, HTTP_CODING_ZSTD };
#define CODINGS_LEN (sizeof(codings) / sizeof(codings[0]))

/* `printf '%s' SENTENCE | gzip -1n`, and `| zstd -1 -c`, whose frame does not tell a length. */
static const unsigned char sentence_gzip[] = {
    0x1f, 0x8b, 0x08, 0x00, 0x00, 0x00, 0x00, 0x00, 0x04, 0x03, 0x2b, 0x2e, 0x29, 0x4a, 0x4d,
    0xcc, 0x2d, 0x56, 0x48, 0xc9, 0x57, 0xc8, 0xcb, 0x2f, 0x51, 0xc8, 0xce, 0xcb, 0x2f, 0x57,
    0xc8, 0x00, 0xe2, 0x9c, 0xfc, 0xbc, 0x74, 0x85, 0x92, 0x8c, 0xd4, 0x4a, 0x85, 0xa4, 0xd4,
    0xe4, 0xfc, 0xdc, 0x54, 0x00, 0x3e, 0x85, 0x58, 0xce, 0x28, 0x00, 0x00, 0x00
};
static const unsigned char sentence_zstd[] = { 0x28, 0xb5, 0x2f, 0xfd, 0x04, 0x48, 0x41, 0x01, 0x00,
                                               0x73, 0x74, 0x72, 0x65, 0x61, 0x6d, 0x73, 0x20, 0x64,
                                               0x6f, 0x20, 0x6e, 0x6f, 0x74, 0x20, 0x6b, 0x6e, 0x6f,
                                               0x77, 0x20, 0x68, 0x6f, 0x77, 0x20, 0x6c, 0x6f, 0x6e,
                                               0x67, 0x20, 0x74, 0x68, 0x65, 0x79, 0x20, 0x62, 0x65,
                                               0x63, 0x6f, 0x6d, 0x65, 0xd5, 0x64, 0x8d, 0x8f };

/* `printf '' | gzip -n` */
static const unsigned char empty_gzip[] = { 0x1f, 0x8b, 0x08, 0x00, 0x00, 0x00, 0x00,
                                            0x00, 0x00, 0x03, 0x03, 0x00, 0x00, 0x00,
                                            0x00, 0x00, 0x00, 0x00, 0x00, 0x00 };

static struct slice bytes_of(const unsigned char *data, size_t len)
{
    return slice_make((const char *)data, len);
}

static int setup(void **state)
{
    *state = malloc(sizeof(size_t));
    *(size_t *)*state = mem_live();
    return 0;
}

static int teardown(void **state)
{
    int leaked = mem_live() != *(size_t *)*state;
    free(*state);
    return leaked ? -1 : 0;
}

/* --- header fields -------------------------------------------------------------------------- */

static void test_the_client_says_what_it_takes(void **state)
{
    static const struct {
        const char *field;
        enum http_coding asked;
    } cases[] = {
        { "", HTTP_CODING_NONE },
        { "identity", HTTP_CODING_NONE },
        { "br, deflate", HTTP_CODING_NONE },
        { "gzip", HTTP_CODING_GZIP },
        { "GZip", HTTP_CODING_GZIP },
        { "deflate,gzip;q=1.0, *;q=0.5", HTTP_CODING_GZIP },
        { "gzip, deflate, br, zstd", HTTP_CODING_ZSTD },
        { "gzip, zstd;q=0", HTTP_CODING_GZIP },
        { "gzip;q=0.000 , zstd ; q=0.0", HTTP_CODING_NONE },
        { "gzip;q=0.001", HTTP_CODING_GZIP },
        { "gzipped, zstdx", HTTP_CODING_NONE },
        { ",,;,=;q=", HTTP_CODING_NONE },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct http_field field = { .name = SLICE_LIT("accept-encoding"),
                                          .value = slice_from_str(cases[i].field) };
        const struct http_request req = { .fields = &field, .fields_len = 1 };
        if (http_coding_asked(&req) != cases[i].asked) {
            fail_msg("\"%s\" asks for %s", cases[i].field, http_coding_name(cases[i].asked));
        }
    }
    assert_int_equal(http_coding_asked(&(struct http_request){ 0 }), HTTP_CODING_NONE);
}

static void test_a_body_says_what_it_is(void **state)
{
    static const struct {
        const char *field;
        enum http_coding coding;
    } cases[] = {
        { "identity", HTTP_CODING_NONE },   { "gzip", HTTP_CODING_GZIP },
        { "x-gzip", HTTP_CODING_GZIP },     { "ZSTD", HTTP_CODING_ZSTD },
        { "deflate", HTTP_CODING_UNKNOWN }, { "gzip, gzip", HTTP_CODING_UNKNOWN },
        { "", HTTP_CODING_UNKNOWN },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct http_field field = { .name = SLICE_LIT("content-encoding"),
                                          .value = slice_from_str(cases[i].field) };
        const struct http_request req = { .fields = &field, .fields_len = 1 };
        assert_int_equal(http_coding_of_body(&req), cases[i].coding);
    }
}

/* --- bytes ---------------------------------------------------------------------------------- */

static char *make_json(size_t len)
{
    char *text = malloc(len);
    for (size_t i = 0; i < len; i++) {
        text[i] = "{\"id\": 17, \"score\": 0.25}, "[i % 27];
    }
    return text;
}

static void test_what_is_encoded_can_be_decoded(void **state)
{
    static const size_t sizes[] = { 100, HTTP_CODING_BYTES_MIN, 300000, PLAIN_MAX };
    (void)state;
    for (size_t i = 0; i < CODINGS_LEN * 4; i++) {
        const enum http_coding coding = codings[i / 4];
        const size_t len = sizes[i % 4];
        char *text = make_json(len);
        struct errbuf why = { 0 };
        struct buf coded;
        struct buf plain;
        buf_init(&coded, PLAIN_MAX);
        buf_init(&plain, PLAIN_MAX + 1);
        assert_true(http_coding_encode(coding, slice_make(text, len), &coded));
        assert_true(coded.len < len);
        assert_int_equal(http_coding_decode(coding, buf_slice(&coded), &plain, &why), SHOAL_OK);
        assert_int_equal(plain.len, len);
        assert_memory_equal(plain.data, text, len);
        buf_release(&plain);
        buf_release(&coded);
        free(text);
    }
}

static void test_what_gets_no_shorter_stays_plain(void **state)
{
    unsigned char noise[4096];
    uint64_t x = 1;
    (void)state;
    for (size_t i = 0; i < sizeof(noise); i++) {
        x = x * 6364136223846793005u + 1442695040888963407u;
        noise[i] = (unsigned char)(x >> 56);
    }
    for (size_t i = 0; i < CODINGS_LEN; i++) {
        struct buf coded;
        buf_init(&coded, PLAIN_MAX);
        assert_false(http_coding_encode(codings[i], bytes_of(noise, sizeof(noise)), &coded));
        assert_int_equal(coded.len, 0);
        buf_release(&coded);
    }
}

static enum shoal_err decode(enum http_coding coding, struct slice coded, size_t max,
                             struct buf *plain)
{
    struct errbuf why = { 0 };
    buf_init(plain, max);
    return http_coding_decode(coding, coded, plain, &why);
}

static void test_the_usual_tools_are_understood(void **state)
{
    const struct slice coded[] = { bytes_of(sentence_gzip, sizeof(sentence_gzip)),
                                   bytes_of(sentence_zstd, sizeof(sentence_zstd)) };
    (void)state;
    for (size_t i = 0; i < CODINGS_LEN; i++) {
        struct buf plain;
        assert_int_equal(decode(codings[i], coded[i], PLAIN_MAX, &plain), SHOAL_OK);
        assert_true(slice_is(buf_slice(&plain), SENTENCE));
        buf_release(&plain);
    }
}

/* Both have a checksum, so that no change goes unseen but in bytes that say nothing. */
static void test_damage_is_seen(void **state)
{
    const struct slice whole[] = { bytes_of(sentence_gzip, sizeof(sentence_gzip)),
                                   bytes_of(sentence_zstd, sizeof(sentence_zstd)) };
    (void)state;
    for (size_t i = 0; i < CODINGS_LEN; i++) {
        for (size_t at = 0; at < whole[i].len; at++) {
            struct buf plain;
            char *copy = malloc(whole[i].len);
            memcpy(copy, whole[i].data, whole[i].len);
            assert_int_equal(decode(codings[i], slice_make(copy, at), PLAIN_MAX, &plain),
                             SHOAL_EPARSE);
            buf_release(&plain);
            copy[at] ^= 0x11;
            enum shoal_err rc = decode(codings[i], slice_make(copy, whole[i].len), PLAIN_MAX,
                                       &plain);
            assert_true(rc != SHOAL_OK || slice_is(buf_slice(&plain), SENTENCE));
            buf_release(&plain);
            free(copy);
        }
    }
}

static void test_a_small_body_cannot_become_a_large_one(void **state)
{
    char *zeros = calloc(1, PLAIN_MAX);
    (void)state;
    for (size_t i = 0; i < CODINGS_LEN; i++) {
        struct buf coded;
        struct buf plain;
        buf_init(&coded, PLAIN_MAX);
        assert_true(http_coding_encode(codings[i], slice_make(zeros, PLAIN_MAX), &coded));
        assert_true(coded.len < 10000);
        assert_int_equal(decode(codings[i], buf_slice(&coded), 100000, &plain), SHOAL_ETOOBIG);
        assert_true(plain.cap <= 100001);
        buf_release(&plain);
        buf_release(&coded);
    }
    free(zeros);
}

/* 3.9 GiB, says the trailer of a body of 60 bytes. */
static void test_a_claimed_length_takes_no_memory(void **state)
{
    unsigned char lying[sizeof(sentence_gzip)];
    struct buf plain;
    (void)state;
    memcpy(lying, sentence_gzip, sizeof(lying));
    lying[sizeof(lying) - 1] = 0xfa;
    assert_int_equal(decode(HTTP_CODING_GZIP, bytes_of(lying, sizeof(lying)), SIZE_MAX - 1, &plain),
                     SHOAL_EPARSE);
    assert_true(plain.cap < 1000);
    buf_release(&plain);
}

/* `cat a.gz b.gz`, and what bgzip makes: a member for each part, and an empty one at the end. */
static void test_members_of_gzip_are_one_body(void **state)
{
    static const size_t lens[] = { 70000, 100, 300000 };
    char *text = make_json(300000);
    struct buf coded;
    struct buf expected;
    struct buf plain;
    (void)state;
    buf_init(&coded, PLAIN_MAX);
    buf_init(&expected, PLAIN_MAX);
    for (size_t i = 0; i < sizeof(lens) / sizeof(lens[0]); i++) {
        struct buf member;
        buf_init(&member, PLAIN_MAX);
        assert_true(http_coding_encode(HTTP_CODING_GZIP, slice_make(text, lens[i]), &member));
        (void)buf_append_slice(&coded, buf_slice(&member));
        (void)buf_append(&expected, text, lens[i]);
        buf_release(&member);
    }
    (void)buf_append(&coded, empty_gzip, sizeof(empty_gzip));
    assert_int_equal(decode(HTTP_CODING_GZIP, buf_slice(&coded), expected.len, &plain), SHOAL_OK);
    assert_true(slice_equal(buf_slice(&plain), buf_slice(&expected)));
    buf_release(&plain);
    assert_int_equal(decode(HTTP_CODING_GZIP, buf_slice(&coded), expected.len - 1, &plain),
                     SHOAL_ETOOBIG);
    buf_release(&plain);
    coded.len -= sizeof(empty_gzip) + 1; /* the last member with text is cut */
    assert_int_equal(decode(HTTP_CODING_GZIP, buf_slice(&coded), PLAIN_MAX, &plain), SHOAL_EPARSE);
    buf_release(&plain);
    buf_release(&expected);
    buf_release(&coded);
    free(text);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_the_client_says_what_it_takes),
        TEST(test_a_body_says_what_it_is),
        TEST(test_what_is_encoded_can_be_decoded),
        TEST(test_what_gets_no_shorter_stays_plain),
        TEST(test_the_usual_tools_are_understood),
        TEST(test_damage_is_seen),
        TEST(test_a_small_body_cannot_become_a_large_one),
        TEST(test_a_claimed_length_takes_no_memory),
        TEST(test_members_of_gzip_are_one_body),
    };
    return cmocka_run_group_tests_name("http_coding", tests, NULL, NULL);
}
