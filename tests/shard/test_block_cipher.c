/* Encryption: blocks show nothing of their data and pass only in their own place, and master keys
 * tell a wrong key from damage. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/master_keys.h"
#include "shard/blocks/block_cipher.h"

#include <stdio.h>
#include <string.h>

#define OK(call) assert_int_equal((call), SHOAL_OK)
#define KEY_A "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
#define KEY_B "F00102030405060708090A0B0C0D0E0F101112131415161718191A1B1C1D1E1F"

static const char zeros[3 * BLOCK_DATA_BYTES];

static const struct block_codec *codec_of(const char *hex, struct block_cipher *room)
{
    struct cipher_key key;
    assert_true(cipher_key_parse(slice_from_str(hex), &key));
    return block_cipher_init(room, &key);
}

static struct buf encode(const struct block_codec *codec, size_t len)
{
    struct buf out = buf_make(1 << 20);
    OK(block_head_encode(codec, slice_make(zeros, len), &out, NULL));
    return out;
}

static enum shoal_err decode(const struct block_codec *codec, struct slice stored)
{
    SCOPED(buf_release) struct buf data = buf_make(1 << 20);
    return block_head_decode(codec, stored, &data, NULL, NULL);
}

/* This is test case 14 of the specification of GCM. */
static void test_cipher_is_aes_256_gcm(void **state)
{
    static const uint8_t expected[] = { 0xce, 0xa7, 0x40, 0x3d, 0x4d, 0x60, 0x6b, 0x6e,
                                        0x07, 0x4e, 0xc5, 0xd3, 0xba, 0xf3, 0x9d, 0x18,
                                        0xd0, 0xd1, 0xc8, 0xa7, 0x99, 0x99, 0x6b, 0xf0,
                                        0x26, 0x5b, 0x98, 0xb5, 0xd4, 0x8a, 0xb9, 0x19 };
    const struct cipher_key key = {};
    uint8_t bytes[16 + CIPHER_TAG_BYTES] = {};
    (void)state;
    OK(cipher_encrypt(&key, 0, bytes, 16));
    assert_memory_equal(bytes, expected, sizeof(expected));
    OK(cipher_decrypt(&key, 0, bytes, 16));
    assert_memory_equal(bytes, zeros, 16);
}

static void test_only_equal_objects_under_one_key_look_alike(void **state)
{
    struct block_cipher a;
    struct block_cipher b;
    SCOPED(buf_release) struct buf first = encode(codec_of(KEY_A, &a), sizeof(zeros));
    SCOPED(buf_release) struct buf again = encode(&a.codec, sizeof(zeros));
    SCOPED(buf_release) struct buf shorter = encode(&a.codec, sizeof(zeros) - 1);
    SCOPED(buf_release) struct buf foreign = encode(codec_of(KEY_B, &b), sizeof(zeros));
    const char *block = first.data + BLOCK_NAME_BYTES;
    (void)state;
    assert_memory_equal(first.data, again.data, first.len);
    assert_null(memmem(first.data, first.len, zeros, 8));
    assert_memory_not_equal(block, block + BLOCK_BYTES, 16);
    assert_memory_not_equal(block, shorter.data + BLOCK_NAME_BYTES, 16);
    assert_memory_not_equal(block, foreign.data + BLOCK_NAME_BYTES, 16);
    assert_memory_not_equal(first.data, foreign.data, BLOCK_NAME_BYTES);
}

static void test_changed_moved_cut_and_plain_blocks_are_refused(void **state)
{
    struct block_cipher a;
    struct block_cipher other;
    SCOPED(buf_release) struct buf stored = encode(codec_of(KEY_A, &a), sizeof(zeros));
    SCOPED(buf_release) struct buf plain = encode(NULL, sizeof(zeros));
    (void)state;
    OK(decode(&a.codec, buf_slice(&stored)));
    OK(decode(block_cipher_init(&other, &(struct cipher_key){}), buf_slice(&plain)));
    assert_int_equal(decode(codec_of(KEY_B, &other), buf_slice(&stored)), SHOAL_ECORRUPT);
    assert_int_equal(decode(&a.codec, buf_slice(&plain)), SHOAL_ECORRUPT);
    for (size_t blocks = 0; blocks < 3; blocks++) {
        const struct slice cut = buf_part(&stored, 0, BLOCK_NAME_BYTES + (blocks * BLOCK_BYTES));
        assert_int_equal(decode(&a.codec, cut), SHOAL_ECORRUPT);
    }
    struct block_name name;
    char block[BLOCK_BYTES];
    memcpy(name.bytes, stored.data, BLOCK_NAME_BYTES);
    for (uint32_t number = 0; number < 2; number++) {
        memcpy(block, stored.data + BLOCK_NAME_BYTES, BLOCK_BYTES);
        assert_int_equal(a.codec.open(&a.codec, &name, number, block, BLOCK_DATA_BYTES),
                         number == 0 ? SHOAL_OK : SHOAL_ECORRUPT);
    }
    for (size_t at = 0; at < stored.len; at += 1021) {
        stored.data[at] ^= 1;
        assert_int_equal(decode(&a.codec, buf_slice(&stored)), SHOAL_ECORRUPT);
        stored.data[at] ^= 1;
    }
}

static struct master_keys load(const char *command)
{
    struct master_keys keys;
    OK(master_keys_load(&(struct key_source){ .command = command }, &keys, NULL));
    return keys;
}

static void test_wrong_master_key_differs_from_damage(void **state)
{
    const struct master_keys a = load("echo " KEY_A);
    const struct master_keys b = load("printf " KEY_B);
    const struct master_keys both = load("printf '# next\\n " KEY_B "\\r\\n\\n" KEY_A "\\n'");
    struct data_key key = { .flags = 5 };
    struct data_key found;
    uint8_t bytes[WRAPPED_KEY_BYTES];
    const struct slice wrapped = slice_make(bytes, sizeof(bytes));
    (void)state;
    OK(cipher_key_draw(&key.key, NULL));
    OK(master_keys_wrap(&a, "store", &key, bytes, NULL));
    assert_null(memmem(bytes, sizeof(bytes), key.key.bytes, 8));
    OK(master_keys_unwrap(&both, "store", wrapped, &found, NULL));
    assert_memory_equal(&found, &key, sizeof(key));
    assert_int_equal(master_keys_unwrap(&b, "store", wrapped, &found, NULL), SHOAL_EDENIED);
    assert_int_equal(master_keys_unwrap(&(struct master_keys){}, "store", wrapped, &found, NULL),
                     SHOAL_EDENIED);
    assert_int_equal(master_keys_unwrap(&a, "other", wrapped, &found, NULL), SHOAL_ECORRUPT);
    for (size_t at = 0; at < sizeof(bytes); at++) {
        bytes[at] ^= 1;
        assert_int_equal(master_keys_unwrap(&a, "store", wrapped, &found, NULL), SHOAL_ECORRUPT);
        bytes[at] ^= 1;
    }
    OK(master_keys_wrap(&both, "store", &key, bytes, NULL));
    OK(master_keys_unwrap(&b, "store", wrapped, &found, NULL));
}

static void test_bad_sources_are_refused_and_not_quoted(void **state)
{
    static const struct key_source sources[] = {
        { .command = "echo " KEY_A "0" },
        { .command = "echo " KEY_A "; exit 3" },
        { .command = "true" },
        { .command = "printf %064d 0" },
        { .file = KEY_A },
        { .file = "/dev/zero" },
        { .file = "/dev/null", .command = "echo " KEY_A },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(sources) / sizeof(sources[0]); i++) {
        struct master_keys keys;
        struct errbuf why = {};
        assert_int_equal(master_keys_load(&sources[i], &keys, &why), SHOAL_EINVAL);
        assert_int_equal(keys.len, 0);
        assert_non_null(strstr(why.text, "master key"));
        assert_null(strstr(why.text, "0a0b0c"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_cipher_is_aes_256_gcm),
        cmocka_unit_test(test_only_equal_objects_under_one_key_look_alike),
        cmocka_unit_test(test_changed_moved_cut_and_plain_blocks_are_refused),
        cmocka_unit_test(test_wrong_master_key_differs_from_damage),
        cmocka_unit_test(test_bad_sources_are_refused_and_not_quoted),
    };
    return cmocka_run_group_tests_name("block_cipher", tests, NULL, NULL);
}
