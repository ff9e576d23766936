/* All three formats are rows of fields, each with its length in four bytes before it:
 *
 *     public key    "ssh-ed25519", the key
 *     signature     SSHSIG and the version 1, then: public key, purpose, "", "sha512",
 *                   ("ssh-ed25519", the signature)
 *     what is signed    SSHSIG, then: purpose, "", "sha512", the message's digest
 *     private key   its magic, then: cipher, key derivation, its options, the number 1, public key,
 *                   (two equal numbers, "ssh-ed25519", the key, the seed and the key again, ..) */
#include "base/ssh_signature.h"

#include "base/base64.h"
#include "base/digest.h"

#include <gnutls/abstract.h>
#include <gnutls/crypto.h>

#define KEY_TYPE "ssh-ed25519"
#define HASH "sha512"
#define SIGNED_MAGIC "SSHSIG"
#define SIGNATURE_MAGIC SIGNED_MAGIC "\0\0\0\1"
#define PUBLIC_MAGIC "\0\0\0\13" KEY_TYPE "\0\0\0\40"
#define SIGNATURE_HEAD "\0\0\0\13" KEY_TYPE "\0\0\0\100"
#define PRIVATE_MAGIC "openssh-key-v1\0"
#define PRIVATE_BEGIN "-----BEGIN OPENSSH PRIVATE KEY-----"
#define SIGNATURE_BYTES 64
#define SHA512_BYTES 64
#define DECODED_MAX (64U << 10)

/* --- fields ----------------------------------------------------------------------------------- */

/* Takes so many bytes off the front. Returns nothing, and leaves nothing, if there are fewer. */
static struct slice take(struct slice *rest, size_t len)
{
    if (len == 0 || len > rest->len) {
        rest->len = len == 0 ? rest->len : 0;
        return slice_make(NULL, 0);
    }
    const struct slice taken = slice_make(rest->data, len);
    *rest = slice_make(rest->data + len, rest->len - len);
    return taken;
}

static bool take_literal(struct slice *rest, struct slice literal)
{
    return slice_equal(take(rest, literal.len), literal);
}

static struct slice take_field(struct slice *rest)
{
    const struct slice head = take(rest, 4);
    size_t len = 0;
    for (size_t i = 0; i < head.len; i++) {
        len = len << 8 | (uint8_t)head.data[i];
    }
    return take(rest, len);
}

/* Appends one field that consists of `head` and `tail`. */
static void put_parts(struct buf *out, struct slice head, struct slice tail)
{
    const uint32_t len = __builtin_bswap32((uint32_t)(head.len + tail.len));
    (void)buf_append(out, &len, sizeof(len));
    (void)buf_append_slice(out, head);
    (void)buf_append_slice(out, tail);
}

static void put_field(struct buf *out, struct slice field)
{
    put_parts(out, field, SLICE_LIT(""));
}

/* --- Ed25519 ---------------------------------------------------------------------------------- */

static gnutls_datum_t datum(const void *bytes, size_t len)
{
    return (gnutls_datum_t){ .data = (unsigned char *)bytes, .size = (unsigned)len };
}

/* Signatures that are made with a public key other than the seed's give the seed away, so the two
 * are compared first. */
static bool sign(const struct ssh_public_key *key, const uint8_t seed[SSH_KEY_BYTES],
                 struct slice message, uint8_t out[SIGNATURE_BYTES])
{
    const gnutls_datum_t x = datum(key->bytes, SSH_KEY_BYTES);
    const gnutls_datum_t k = datum(seed, SSH_KEY_BYTES);
    const gnutls_datum_t data = datum(message.data, message.len);
    gnutls_datum_t made = { 0 };
    gnutls_privkey_t pair = NULL;
    if (gnutls_privkey_init(&pair) != 0) {
        return false;
    }
    const bool is_made =
        gnutls_privkey_import_ecc_raw(pair, GNUTLS_ECC_CURVE_ED25519, &x, NULL, &k) == 0 &&
        gnutls_privkey_verify_params(pair) == 0 &&
        gnutls_privkey_sign_data2(pair, GNUTLS_SIGN_EDDSA_ED25519, 0, &data, &made) == 0;
    if (is_made) {
        memcpy(out, made.data, SIGNATURE_BYTES);
    }
    gnutls_free(made.data);
    gnutls_privkey_deinit(pair);
    return is_made;
}

static bool is_signed(const struct ssh_public_key *key, struct slice message, struct slice by)
{
    const gnutls_datum_t x = datum(key->bytes, SSH_KEY_BYTES);
    const gnutls_datum_t data = datum(message.data, message.len);
    const gnutls_datum_t signature = datum(by.data, by.len);
    gnutls_pubkey_t signer = NULL;
    if (gnutls_pubkey_init(&signer) != 0) {
        return false;
    }
    const bool fits =
        gnutls_pubkey_import_ecc_raw(signer, GNUTLS_ECC_CURVE_ED25519, &x, NULL) == 0 &&
        gnutls_pubkey_verify_data2(signer, GNUTLS_SIGN_EDDSA_ED25519, 0, &data, &signature) >= 0;
    gnutls_pubkey_deinit(signer);
    return fits;
}

/* --- keys ------------------------------------------------------------------------------------- */

static bool decode_public(struct slice bytes, struct ssh_public_key *out)
{
    if (!take_literal(&bytes, SLICE_LIT(PUBLIC_MAGIC)) || bytes.len != SSH_KEY_BYTES) {
        return false;
    }
    memcpy(out->bytes, bytes.data, SSH_KEY_BYTES);
    return true;
}

enum shoal_err ssh_public_key_parse(struct slice line, struct ssh_public_key *out,
                                    struct errbuf *why)
{
    if (!take_literal(&line, SLICE_LIT(KEY_TYPE " ")) || line.len == 0) {
        return err_set(why, SHOAL_EPARSE, "a public key is a line that begins with " KEY_TYPE);
    }
    const char *comment = memchr(line.data, ' ', line.len);
    line.len = comment == NULL ? line.len : (size_t)(comment - line.data);
    struct arena arena;
    struct slice bytes;
    arena_init(&arena, DECODED_MAX);
    enum shoal_err rc = base64_decode(line, &arena, &bytes, NULL);
    if (rc == SHOAL_EPARSE || (rc == SHOAL_OK && !decode_public(bytes, out))) {
        rc = err_set(why, SHOAL_EPARSE, "the public key is damaged");
    }
    arena_release(&arena);
    return rc;
}

void ssh_public_key_fingerprint(const struct ssh_public_key *key, char out[SSH_FINGERPRINT_LEN + 1])
{
    uint8_t blob[sizeof(PUBLIC_MAGIC) - 1 + SSH_KEY_BYTES] = PUBLIC_MAGIC;
    uint8_t digest[DIGEST_LEN];
    char text[BASE64_LEN(DIGEST_LEN)];
    memcpy(blob + sizeof(PUBLIC_MAGIC) - 1, key->bytes, SSH_KEY_BYTES);
    digest_raw(slice_make(blob, sizeof(blob)), digest);
    base64_encode_to(slice_make(digest, sizeof(digest)), text);
    const size_t len = slice_put(out, SSH_FINGERPRINT_LEN + 1, 0, SLICE_LIT("SHA256:"));
    (void)slice_put(out, SSH_FINGERPRINT_LEN + 1, len, slice_make(text, sizeof(text) - 1));
}

static enum shoal_err decode_private(struct slice bytes, uint8_t seed[SSH_KEY_BYTES],
                                     struct ssh_public_key *key, struct errbuf *why)
{
    const bool has_magic = take_literal(&bytes, SLICE_LIT(PRIVATE_MAGIC));
    const struct slice cipher = take_field(&bytes);
    (void)take_field(&bytes);
    (void)take_field(&bytes);
    const bool has_one = take_literal(&bytes, SLICE_LIT("\0\0\0\1"));
    const struct slice public_part = take_field(&bytes);
    struct slice secret = take_field(&bytes);
    if (!has_magic || !has_one || secret.len == 0) {
        return err_set(why, SHOAL_EPARSE, "the private key is damaged");
    }
    if (!decode_public(public_part, key)) {
        return err_set(why, SHOAL_EUNSUPPORTED, "the key is not of the type ed25519");
    }
    if (!slice_is(cipher, "none")) {
        return err_set(why, SHOAL_EUNSUPPORTED, "the key has a passphrase");
    }
    (void)take(&secret, 2 * sizeof(uint32_t));
    (void)take_field(&secret);
    (void)take_field(&secret);
    const struct slice pair = take_field(&secret);
    if (pair.len != 2 * SSH_KEY_BYTES) {
        return err_set(why, SHOAL_EPARSE, "the private key is damaged");
    }
    memcpy(seed, pair.data, SSH_KEY_BYTES);
    return SHOAL_OK;
}

static enum shoal_err parse_private(struct slice text, uint8_t seed[SSH_KEY_BYTES],
                                    struct ssh_public_key *key, struct errbuf *why)
{
    const bool is_armored = take_literal(&text, SLICE_LIT(PRIVATE_BEGIN)) && text.len > 0;
    const char *end = is_armored ? memchr(text.data, '-', text.len) : NULL;
    if (end == NULL) {
        return err_set(why, SHOAL_EPARSE,
                       "it is no private key as `ssh-keygen -t ed25519` makes them");
    }
    struct arena arena;
    struct slice bytes;
    arena_init(&arena, DECODED_MAX);
    enum shoal_err rc = base64_decode(slice_make(text.data, (size_t)(end - text.data)), &arena,
                                      &bytes, NULL);
    if (rc == SHOAL_OK) {
        rc = decode_private(bytes, seed, key, why);
    } else if (rc == SHOAL_EPARSE) {
        rc = err_set(why, rc, "the private key is damaged");
    }
    arena_release(&arena);
    return rc;
}

/* --- signatures ------------------------------------------------------------------------------- */

/* These fields are both in a signature and in what it signs. */
static void put_terms(struct buf *out, const char *purpose)
{
    put_field(out, slice_from_str(purpose));
    put_field(out, SLICE_LIT(""));
    put_field(out, SLICE_LIT(HASH));
}

static enum shoal_err put_signed(struct buf *out, const char *purpose, struct slice message)
{
    uint8_t digest[SHA512_BYTES];
    if (gnutls_hash_fast(GNUTLS_DIG_SHA512, message.data, message.len, digest) != 0) {
        return SHOAL_EUNSUPPORTED;
    }
    (void)buf_append_str(out, SIGNED_MAGIC);
    put_terms(out, purpose);
    put_field(out, slice_make(digest, sizeof(digest)));
    return out->failed;
}

enum shoal_err ssh_signature_make(struct slice private_key, const char *purpose,
                                  struct slice message, struct buf *out, struct errbuf *why)
{
    uint8_t seed[SSH_KEY_BYTES];
    uint8_t signature[SIGNATURE_BYTES];
    struct ssh_public_key key;
    SCOPED(buf_release) struct buf bytes = buf_make(DECODED_MAX);
    TRY(parse_private(private_key, seed, &key, why));
    TRY(put_signed(&bytes, purpose, message));
    if (!sign(&key, seed, buf_slice(&bytes), signature)) {
        return err_set(why, SHOAL_EPARSE, "the private key is damaged");
    }
    buf_reset(&bytes);
    (void)buf_append_slice(&bytes, SLICE_LIT(SIGNATURE_MAGIC));
    put_parts(&bytes, SLICE_LIT(PUBLIC_MAGIC), slice_make(key.bytes, SSH_KEY_BYTES));
    put_terms(&bytes, purpose);
    put_parts(&bytes, SLICE_LIT(SIGNATURE_HEAD), slice_make(signature, sizeof(signature)));
    base64_encode(buf_slice(&bytes), out);
    return bytes.failed != SHOAL_OK ? bytes.failed : out->failed;
}

static enum shoal_err verify_decoded(struct slice bytes, const char *purpose, struct slice message,
                                     struct ssh_public_key *signer)
{
    if (!take_literal(&bytes, SLICE_LIT(SIGNATURE_MAGIC)) ||
        !decode_public(take_field(&bytes), signer)) {
        return SHOAL_EPARSE;
    }
    const struct slice stated_purpose = take_field(&bytes);
    const struct slice reserved = take_field(&bytes);
    const struct slice hash = take_field(&bytes);
    struct slice signature = take_field(&bytes);
    if (reserved.len > 0 || !slice_is(hash, HASH) || bytes.len > 0 ||
        !take_literal(&signature, SLICE_LIT(SIGNATURE_HEAD)) || signature.len != SIGNATURE_BYTES) {
        return SHOAL_EPARSE;
    }
    SCOPED(buf_release) struct buf data = buf_make(DECODED_MAX);
    TRY(put_signed(&data, purpose, message));
    if (!slice_is(stated_purpose, purpose) || !is_signed(signer, buf_slice(&data), signature)) {
        return SHOAL_ECORRUPT;
    }
    return SHOAL_OK;
}

enum shoal_err ssh_signature_verify(struct slice signature, const char *purpose,
                                    struct slice message, struct ssh_public_key *signer)
{
    struct slice bytes;
    SCOPED(arena_release) struct arena arena = arena_make(DECODED_MAX);
    TRY(base64_decode(signature, &arena, &bytes, NULL));
    return verify_decoded(bytes, purpose, message, signer);
}
