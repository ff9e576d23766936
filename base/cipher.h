/* Cipher: keys of 256 bits, and AES-GCM under them.
 *
 * Threads: pure functions. */
#ifndef SHOAL_BASE_CIPHER_H
#define SHOAL_BASE_CIPHER_H

#include "base/err.h"
#include "base/scope.h"
#include "base/slice.h"

#include <stdint.h>

#define CIPHER_KEY_BYTES 32U
#define CIPHER_KEY_HEX_LEN 64U
#define CIPHER_TAG_BYTES 16U

/* A zeroed one stands for no key. */
struct cipher_key {
    uint8_t bytes[CIPHER_KEY_BYTES];
};

bool cipher_key_is_set(const struct cipher_key *key);
void cipher_key_wipe(struct cipher_key *key);
SCOPE_VALUE(struct cipher_key, cipher_key_wipe);
/* Takes it from the system's generator, which no test replaces. SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err cipher_key_draw(struct cipher_key *out, struct errbuf *why);
/* Returns a key that tells nothing of its parent, or of one for another purpose or subject. */
struct cipher_key cipher_key_derive(const struct cipher_key *parent, const char *purpose,
                                    struct slice subject);
void cipher_key_print(const struct cipher_key *key, char out[CIPHER_KEY_HEX_LEN + 1]);
/* Returns false unless the text is 64 hexadecimal digits, and not all of them zeros. */
bool cipher_key_parse(struct slice text, struct cipher_key *out);

/* Both work in place on `len` bytes, and the tag behind them. Under one key, a nonce must never
 * encrypt two different texts. SHOAL_ECORRUPT: the bytes, the nonce or the key are others. */
SHOAL_MUST_CHECK enum shoal_err cipher_encrypt(const struct cipher_key *key, uint64_t nonce,
                                               void *bytes, size_t len);
SHOAL_MUST_CHECK enum shoal_err cipher_decrypt(const struct cipher_key *key, uint64_t nonce,
                                               void *bytes, size_t len);

#endif
