#include "base/cipher.h"

#include "base/bytes.h"
#include "base/digest.h"
#include "base/hex.h"

#include <gnutls/crypto.h>
#include <string.h>

#define NONCE_BYTES 12U

static_assert(CIPHER_KEY_BYTES == DIGEST_LEN, "a derived key is a digest");

/* --- keys ------------------------------------------------------------------------------------- */

bool cipher_key_is_set(const struct cipher_key *key)
{
    uint8_t any = 0;
    for (size_t i = 0; i < CIPHER_KEY_BYTES; i++) {
        any |= key->bytes[i];
    }
    return any != 0;
}

void cipher_key_wipe(struct cipher_key *key)
{
    explicit_bzero(key, sizeof(*key));
}

enum shoal_err cipher_key_draw(struct cipher_key *out, struct errbuf *why)
{
    const int rv = gnutls_rnd(GNUTLS_RND_KEY, out->bytes, sizeof(out->bytes));
    return rv == 0 ? SHOAL_OK
                   : err_set(why, SHOAL_EIO, "no key can be drawn: %s", gnutls_strerror(rv));
}

struct cipher_key cipher_key_derive(const struct cipher_key *parent, const char *purpose,
                                    struct slice subject)
{
    SCOPED(cipher_key_wipe) struct cipher_key step;
    struct cipher_key key;
    digest_keyed(slice_make(parent->bytes, CIPHER_KEY_BYTES), slice_from_str(purpose), step.bytes);
    digest_keyed(slice_make(step.bytes, CIPHER_KEY_BYTES), subject, key.bytes);
    return key;
}

void cipher_key_print(const struct cipher_key *key, char out[CIPHER_KEY_HEX_LEN + 1])
{
    hex_print(key->bytes, CIPHER_KEY_BYTES, out);
}

bool cipher_key_parse(struct slice text, struct cipher_key *out)
{
    return text.len == CIPHER_KEY_HEX_LEN && hex_parse(text, out->bytes) && cipher_key_is_set(out);
}

/* --- AES-GCM ---------------------------------------------------------------------------------- */

static enum shoal_err run_gcm(const struct cipher_key *key, uint64_t nonce, void *bytes, size_t len,
                              bool encrypts)
{
    const gnutls_datum_t datum = { .data = (uint8_t *)key->bytes, .size = CIPHER_KEY_BYTES };
    const giovec_t text = { .iov_base = bytes, .iov_len = len };
    uint8_t *tag = (uint8_t *)bytes + len;
    size_t tag_len = CIPHER_TAG_BYTES;
    uint8_t iv[NONCE_BYTES] = {};
    gnutls_aead_cipher_hd_t gcm = NULL;
    bytes_put_le64(iv, nonce);
    int rv = gnutls_aead_cipher_init(&gcm, GNUTLS_CIPHER_AES_256_GCM, &datum);
    if (rv == 0) {
        rv = encrypts ? gnutls_aead_cipher_encryptv2(gcm, iv, sizeof(iv), NULL, 0, &text, 1, tag,
                                                     &tag_len)
                      : gnutls_aead_cipher_decryptv2(gcm, iv, sizeof(iv), NULL, 0, &text, 1, tag,
                                                     tag_len);
        gnutls_aead_cipher_deinit(gcm);
    }
    switch (rv) {
    case 0: return SHOAL_OK;
    case GNUTLS_E_DECRYPTION_FAILED: return SHOAL_ECORRUPT;
    case GNUTLS_E_MEMORY_ERROR: return SHOAL_ENOMEM;
    default: return SHOAL_EUNSUPPORTED;
    }
}

enum shoal_err cipher_encrypt(const struct cipher_key *key, uint64_t nonce, void *bytes, size_t len)
{
    return run_gcm(key, nonce, bytes, len, true);
}

enum shoal_err cipher_decrypt(const struct cipher_key *key, uint64_t nonce, void *bytes, size_t len)
{
    return run_gcm(key, nonce, bytes, len, false);
}
