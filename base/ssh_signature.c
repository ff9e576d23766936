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

#include <nettle/base64.h>
#include <nettle/eddsa.h>
#include <nettle/sha2.h>

#define KEY_TYPE "ssh-ed25519"
#define HASH "sha512"
#define SIGNED_MAGIC "SSHSIG"
#define SIGNATURE_MAGIC SIGNED_MAGIC "\0\0\0\1"
#define PUBLIC_MAGIC "\0\0\0\13" KEY_TYPE "\0\0\0\40"
#define SIGNATURE_HEAD "\0\0\0\13" KEY_TYPE "\0\0\0\100"
#define PRIVATE_MAGIC "openssh-key-v1\0"
#define PRIVATE_BEGIN "-----BEGIN OPENSSH PRIVATE KEY-----"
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
    struct sha256_ctx hash;
    uint8_t digest[SHA256_DIGEST_SIZE];
    sha256_init(&hash);
    sha256_update(&hash, sizeof(PUBLIC_MAGIC) - 1, (const uint8_t *)PUBLIC_MAGIC);
    sha256_update(&hash, SSH_KEY_BYTES, key->bytes);
    sha256_digest(&hash, sizeof(digest), digest);
    const size_t len = slice_put(out, SSH_FINGERPRINT_LEN + 1, 0, SLICE_LIT("SHA256:"));
    base64_encode_raw(out + len, sizeof(digest), digest);
    out[SSH_FINGERPRINT_LEN] = '\0'; /* in the place of the padding */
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
    uint8_t derived[SSH_KEY_BYTES];
    if (pair.len != 2 * SSH_KEY_BYTES) {
        return err_set(why, SHOAL_EPARSE, "the private key is damaged");
    }
    memcpy(seed, pair.data, SSH_KEY_BYTES);
    /* Signatures that are made with a public key other than the seed's give the seed away. */
    ed25519_sha512_public_key(derived, seed);
    return memcmp(derived, key->bytes, SSH_KEY_BYTES) == 0
               ? SHOAL_OK
               : err_set(why, SHOAL_EPARSE, "the private key is damaged");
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
    struct sha512_ctx hash;
    uint8_t digest[SHA512_DIGEST_SIZE];
    sha512_init(&hash);
    sha512_update(&hash, message.len, (const uint8_t *)message.data);
    sha512_digest(&hash, sizeof(digest), digest);
    (void)buf_append_str(out, SIGNED_MAGIC);
    put_terms(out, purpose);
    put_field(out, slice_make(digest, sizeof(digest)));
    return out->failed;
}

enum shoal_err ssh_signature_make(struct slice private_key, const char *purpose,
                                  struct slice message, struct buf *out, struct errbuf *why)
{
    uint8_t seed[SSH_KEY_BYTES];
    uint8_t signature[ED25519_SIGNATURE_SIZE];
    struct ssh_public_key key;
    struct buf bytes;
    buf_init(&bytes, DECODED_MAX);
    enum shoal_err rc = parse_private(private_key, seed, &key, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = put_signed(&bytes, purpose, message);
    if (rc != SHOAL_OK) {
        goto done;
    }
    ed25519_sha512_sign(key.bytes, seed, bytes.len, (const uint8_t *)bytes.data, signature);
    buf_reset(&bytes);
    (void)buf_append_slice(&bytes, SLICE_LIT(SIGNATURE_MAGIC));
    put_parts(&bytes, SLICE_LIT(PUBLIC_MAGIC), slice_make(key.bytes, SSH_KEY_BYTES));
    put_terms(&bytes, purpose);
    put_parts(&bytes, SLICE_LIT(SIGNATURE_HEAD), slice_make(signature, sizeof(signature)));
    base64_encode(buf_slice(&bytes), out);
    rc = bytes.failed != SHOAL_OK ? bytes.failed : out->failed;
done:
    buf_release(&bytes);
    return rc;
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
        !take_literal(&signature, SLICE_LIT(SIGNATURE_HEAD)) ||
        signature.len != ED25519_SIGNATURE_SIZE) {
        return SHOAL_EPARSE;
    }
    struct buf data;
    buf_init(&data, DECODED_MAX);
    enum shoal_err rc = put_signed(&data, purpose, message);
    if (rc == SHOAL_OK &&
        (!slice_is(stated_purpose, purpose) ||
         ed25519_sha512_verify(signer->bytes, data.len, (const uint8_t *)data.data,
                               (const uint8_t *)signature.data) != 1)) {
        rc = SHOAL_ECORRUPT;
    }
    buf_release(&data);
    return rc;
}

enum shoal_err ssh_signature_verify(struct slice signature, const char *purpose,
                                    struct slice message, struct ssh_public_key *signer)
{
    struct arena arena;
    struct slice bytes;
    arena_init(&arena, DECODED_MAX);
    enum shoal_err rc = base64_decode(signature, &arena, &bytes, NULL);
    if (rc == SHOAL_OK) {
        rc = verify_decoded(bytes, purpose, message, signer);
    }
    arena_release(&arena);
    return rc;
}
