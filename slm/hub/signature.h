/* Signature: who vouches for a model. A key signs this text, for the purpose "shoal-model"
 * (base/ssh_signature.h):
 *
 *     name NAME
 *     kind KIND
 *     sha256 HEX
 *
 * So a signature is a string beside the sum in the store's list, and is checked without the file.
 * Whoever loads the file compares it with that sum. A signed model cannot pass for another one,
 * since its name is signed too.
 *
 * Threads: any. */
#ifndef SHOAL_SLM_HUB_SIGNATURE_H
#define SHOAL_SLM_HUB_SIGNATURE_H

#include "base/ssh_signature.h"
#include "slm/hub/store.h"

#define TRUSTED_KEYS_MAX 64

/* The keys whose models may be used. With none, every model may. Needs no release. */
struct trusted_keys {
    struct ssh_public_key keys[TRUSTED_KEYS_MAX];
    size_t len;
};

/* Reads a file with one public key a line. Empty lines and those that begin with '#' are passed
 * over. SHOAL_EINVAL it has no key, too many, or another line; the errors of base/disk.h. */
SHOAL_MUST_CHECK enum shoal_err trusted_keys_read(const char *path, struct trusted_keys *out,
                                                  struct errbuf *why);
/* Returns whether the models of the key with this fingerprint may be used. An empty one stands for
 * unsigned models. `keys` may be NULL, here and below. */
bool trusted_keys_allow(const struct trusted_keys *keys, const char *signer);

/* Signs the model's name, kind and sum with the private key in that file. SHOAL_EINVAL it has no
 * sum; the errors of ssh_signature_make and of base/disk.h. */
SHOAL_MUST_CHECK enum shoal_err signature_make(const char *key_path, struct listed_model *model,
                                               struct errbuf *why);
/* Prints the fingerprint of the key that has signed the model, whether that is trusted or not.
 * Prints "" for an unsigned model, and on failure. SHOAL_EDENIED the signature is damaged, or the
 * model was altered; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err signature_signer(const struct listed_model *model,
                                                 char out[SSH_FINGERPRINT_LEN + 1],
                                                 struct errbuf *why);
/* SHOAL_EDENIED says why a model of this signer, as trusted_keys_allow takes it, may not be used.
 */
SHOAL_MUST_CHECK enum shoal_err trusted_keys_check(const struct trusted_keys *keys,
                                                   const char *signer, struct errbuf *why);
/* SHOAL_EDENIED says why the model may not be used; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err signature_check(const struct trusted_keys *keys,
                                                const struct listed_model *model,
                                                struct errbuf *why);

#endif
