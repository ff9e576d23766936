/* The bytes as a credential; then their first line as a JWT's header and the rest as its claims,
 * with the right signature: nothing may crash, and whoever is found by them may do no more than
 * they say. */
#include "base/digest.h"
#include "server/auth/caller.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define ARENA_MAX (16u << 20)
#define TOKEN_MAX 8192
#define NOW_S 1000000

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static const struct operator_keys keys = { .full = "secret" };

static void put_base64url(struct buf *out, const void *bytes, size_t len)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    const uint8_t *at = bytes;
    for (size_t bit = 0; bit < 8 * len; bit += 6) {
        const size_t i = bit / 8;
        const unsigned two = (unsigned)at[i] << 8 | (i + 1 < len ? at[i + 1] : 0u);
        (void)buf_append(out, &digits[two >> (10 - bit % 8) & 63], 1);
    }
}

static void identify(const struct catalog_map *m, struct slice credential)
{
    struct arena arena;
    struct caller caller;
    struct errbuf why = { 0 };
    arena_init(&arena, ARENA_MAX);
    const enum shoal_err rc = caller_identify(&keys, m, credential, NOW_S, &arena, &caller, &why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOKEY && rc != SHOAL_ENOMEM) {
        abort();
    }
    if (rc == SHOAL_OK && caller.kind == CALLER_TENANT) {
        for (size_t i = 0; i < caller.grants_len; i++) {
            const struct slice name = slice_from_str(caller.grants[i].pattern);
            if (!caller_covers(&caller, name) ||
                caller_check(&caller, NEEDS_OPERATOR, name, NULL) == SHOAL_OK) {
                abort();
            }
        }
    }
    arena_release(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct catalog_map *m = NULL;
    struct buf token;
    uint8_t sum[DIGEST_LEN];
    const uint8_t *end = len == 0 ? NULL : memchr(data, '\n', len);
    if (catalog_map_new(&m) != SHOAL_OK) {
        return 0;
    }
    identify(m, slice_make(data, len));
    if (end != NULL) {
        const size_t header = (size_t)(end - data);
        buf_init(&token, TOKEN_MAX);
        put_base64url(&token, data, header);
        (void)buf_append_str(&token, ".");
        put_base64url(&token, end + 1, len - header - 1);
        digest_keyed(slice_from_str(keys.full), buf_slice(&token), sum);
        (void)buf_append_str(&token, ".");
        put_base64url(&token, sum, sizeof(sum));
        if (token.failed == SHOAL_OK) {
            identify(m, buf_slice(&token));
        }
        buf_release(&token);
    }
    catalog_map_unref(m);
    return 0;
}
