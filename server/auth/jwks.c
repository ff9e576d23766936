#include "server/auth/jwks.h"

#include "base/base64.h"
#include "base/bytes.h"
#include "base/digest.h"
#include "base/json/json_members.h"
#include "base/mem.h"
#include "base/thread.h"

#include <assert.h>
#include <gnutls/abstract.h>
#include <gnutls/crypto.h>
#include <stdatomic.h>

/* RFC 7518, section 3.3, sets the lower bound. The upper one bounds the time of a verification. */
#define RSA_BITS_MIN 2048
#define RSA_BITS_MAX 8192
#define P256_BYTES ((size_t)32)
#define ARENA_BYTES_MAX (8U << 20)
/* The cache has 16,384 tokens in 512 KiB. A new token replaces the oldest of its bucket. */
#define CACHE_BUCKETS 2048
#define CACHE_WAYS ((size_t)8)

struct jwk {
    struct slice id;
    enum jwt_algorithm algorithm;
    gnutls_pubkey_t key;
};

struct jwks {
    struct json_doc *doc; /* It has the ids. */
    char text_digest[DIGEST_HEX_LEN + 1];
    struct jwk keys[JWKS_KEYS_MAX];
    size_t len;
    struct metric_counter *verifications;
    atomic_size_t references;
    struct mutex lock; /* It guards the cache. */
    uint8_t cache[CACHE_BUCKETS][CACHE_WAYS][DIGEST_LEN];
};

static gnutls_datum_t datum_of(struct slice bytes)
{
    return (gnutls_datum_t){ .data = (unsigned char *)bytes.data, .size = (unsigned)bytes.len };
}

/* --- reading ---------------------------------------------------------------------------------- */

static bool get_number(struct json_value jwk, const char *name, struct arena *arena,
                       gnutls_datum_t *out)
{
    struct slice bytes;
    if (base64url_decode(json_string_or(jwk, name, ""), arena, &bytes) != SHOAL_OK) {
        return false;
    }
    *out = datum_of(bytes);
    return bytes.len > 0;
}

static bool is_missing_or(struct json_value jwk, const char *name, const char *value)
{
    return slice_is(json_string_or(jwk, name, value), value);
}

static bool import_rsa(struct json_value jwk, struct arena *arena, gnutls_pubkey_t key)
{
    gnutls_datum_t n;
    gnutls_datum_t e;
    unsigned bits = 0;
    return is_missing_or(jwk, "alg", "RS256") && get_number(jwk, "n", arena, &n) &&
           get_number(jwk, "e", arena, &e) && gnutls_pubkey_import_rsa_raw(key, &n, &e) == 0 &&
           gnutls_pubkey_get_pk_algorithm(key, &bits) == GNUTLS_PK_RSA && bits >= RSA_BITS_MIN &&
           bits <= RSA_BITS_MAX;
}

static bool import_p256(struct json_value jwk, struct arena *arena, gnutls_pubkey_t key)
{
    gnutls_datum_t x;
    gnutls_datum_t y;
    return json_has_string(jwk, "kty", "EC") && json_has_string(jwk, "crv", "P-256") &&
           is_missing_or(jwk, "alg", "ES256") && get_number(jwk, "x", arena, &x) &&
           get_number(jwk, "y", arena, &y) &&
           gnutls_pubkey_import_ecc_raw(key, GNUTLS_ECC_CURVE_SECP256R1, &x, &y) == 0 &&
           gnutls_pubkey_verify_params(key) == 0;
}

static enum shoal_err add_key(struct jwks *set, struct json_value jwk)
{
    const bool is_rsa = json_has_string(jwk, "kty", "RSA");
    struct jwk k = { .id = json_string_or(jwk, "kid", ""),
                     .algorithm = is_rsa ? JWT_RS256 : JWT_ES256 };
    if (gnutls_pubkey_init(&k.key) != 0) {
        return SHOAL_ENOMEM;
    }
    struct arena arena;
    arena_init(&arena, ARENA_BYTES_MAX);
    if (is_missing_or(jwk, "use", "sig") &&
        (is_rsa ? import_rsa(jwk, &arena, k.key) : import_p256(jwk, &arena, k.key))) {
        set->keys[set->len++] = k;
    } else {
        gnutls_pubkey_deinit(k.key);
    }
    arena_release(&arena);
    return SHOAL_OK;
}

static enum shoal_err read_keys(struct jwks *set, struct slice text, struct errbuf *why)
{
    struct json_value list;
    struct json_value jwk;
    TRY(json_parse(text, &set->doc, why));
    if (!json_get(json_root(set->doc), "keys", &list) || json_kind(list) != JSON_ARRAY) {
        return err_set(why, SHOAL_EPARSE, "the reply has no list of keys");
    }
    if (json_len(list) > JWKS_KEYS_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "the reply has more than %d keys", JWKS_KEYS_MAX);
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &jwk);) {
        TRY(add_key(set, jwk));
    }
    return SHOAL_OK;
}

enum shoal_err jwks_new(struct slice text, struct metric_counter *verifications, struct jwks **out,
                        struct errbuf *why)
{
    *out = NULL;
    struct jwks *set = mem_calloc(1, sizeof(*set));
    if (set == NULL) {
        return SHOAL_ENOMEM;
    }
    set->verifications = verifications;
    atomic_init(&set->references, 1);
    mutex_init(&set->lock);
    const enum shoal_err rc = read_keys(set, text, why);
    if (rc != SHOAL_OK) {
        jwks_unref(set);
        return rc;
    }
    digest_of(text.data, text.len, set->text_digest);
    *out = set;
    return SHOAL_OK;
}

struct jwks *jwks_ref(struct jwks *set)
{
    atomic_fetch_add(&set->references, 1);
    return set;
}

void jwks_unref(struct jwks *set)
{
    if (set == NULL || atomic_fetch_sub(&set->references, 1) > 1) {
        return;
    }
    for (size_t i = 0; i < set->len; i++) {
        gnutls_pubkey_deinit(set->keys[i].key);
    }
    json_free(set->doc);
    mutex_release(&set->lock);
    mem_free(set);
}

size_t jwks_len(const struct jwks *set)
{
    return set->len;
}

struct slice jwks_id(const struct jwks *set, size_t i)
{
    assert(i < set->len);
    return set->keys[i].id;
}

bool jwks_is_from(const struct jwks *set, struct slice text)
{
    char digest[DIGEST_HEX_LEN + 1];
    digest_of(text.len > 0 ? text.data : "", text.len, digest);
    return strcmp(digest, set->text_digest) == 0;
}

/* --- verifying -------------------------------------------------------------------------------- */

static bool has_signed(const struct jwk *k, const struct jwt *token)
{
    const gnutls_datum_t data = datum_of(token->signing_input);
    if (k->algorithm != token->algorithm) {
        return false;
    }
    if (k->algorithm == JWT_RS256) {
        const gnutls_datum_t sig = datum_of(token->signature);
        return gnutls_pubkey_verify_data2(k->key, GNUTLS_SIGN_RSA_SHA256, 0, &data, &sig) >= 0;
    }
    if (token->signature.len != 2 * P256_BYTES) {
        return false;
    }
    /* A JWT has the two numbers side by side, and GnuTLS takes them in DER. */
    const gnutls_datum_t r = datum_of(slice_make(token->signature.data, P256_BYTES));
    const gnutls_datum_t s = datum_of(slice_make(token->signature.data + P256_BYTES, P256_BYTES));
    gnutls_datum_t der;
    if (gnutls_encode_rs_value(&der, &r, &s) != 0) {
        return false;
    }
    const int result = gnutls_pubkey_verify_data2(k->key, GNUTLS_SIGN_ECDSA_SHA256, 0, &data, &der);
    gnutls_free(der.data);
    return result >= 0;
}

static enum shoal_err try_keys(const struct jwks *set, const struct jwt *token)
{
    enum shoal_err rc = SHOAL_ENOTFOUND;
    for (size_t i = 0; rc != SHOAL_OK && i < set->len; i++) {
        if (token->key_id.len == 0 || slice_equal(token->key_id, set->keys[i].id)) {
            metric_add(set->verifications, 1);
            rc = has_signed(&set->keys[i], token) ? SHOAL_OK : SHOAL_ENOKEY;
        }
    }
    return rc;
}

enum shoal_err jwks_verify(struct jwks *set, const struct jwt *token)
{
    uint8_t digest[DIGEST_LEN];
    digest_keyed(SLICE_LIT(""), token->text, digest);
    uint8_t(*bucket)[DIGEST_LEN] = set->cache[bytes_get_be64(digest) % CACHE_BUCKETS];
    bool is_cached = false;
    mutex_lock(&set->lock);
    for (size_t i = 0; !is_cached && i < CACHE_WAYS; i++) {
        is_cached = memcmp(bucket[i], digest, DIGEST_LEN) == 0;
    }
    mutex_unlock(&set->lock);
    if (is_cached) {
        return SHOAL_OK;
    }
    TRY(try_keys(set, token));
    mutex_lock(&set->lock);
    memmove(bucket + 1, bucket, (CACHE_WAYS - 1) * DIGEST_LEN);
    memcpy(bucket[0], digest, DIGEST_LEN);
    mutex_unlock(&set->lock);
    return SHOAL_OK;
}
