/* SSH signature: Ed25519 keys and signatures in OpenSSH's formats (its PROTOCOL.key and
 * PROTOCOL.sshsig). `ssh-keygen -t ed25519` makes the keys, and `ssh-keygen -Y` makes and checks
 * the same signatures. A signature is the base64 between the two lines of its armor, in one line.
 *
 * `purpose` is what OpenSSH calls the namespace: a signature for one purpose is none for another.
 *
 * Threads: pure functions. */
#ifndef SHOAL_BASE_SSH_SIGNATURE_H
#define SHOAL_BASE_SSH_SIGNATURE_H

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

#define SSH_KEY_BYTES 32
#define SSH_FINGERPRINT_LEN 50

struct ssh_public_key {
    uint8_t bytes[SSH_KEY_BYTES];
};

/* Reads a line "ssh-ed25519 BASE64 [COMMENT]". SHOAL_EPARSE, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err ssh_public_key_parse(struct slice line, struct ssh_public_key *out,
                                                     struct errbuf *why);
/* Prints "SHA256:..", as `ssh-keygen -l` does. */
void ssh_public_key_fingerprint(const struct ssh_public_key *key,
                                char out[SSH_FINGERPRINT_LEN + 1]);

/* Appends the signature to `out`. `private_key` is the text of a key's file. SHOAL_EPARSE;
 * SHOAL_EUNSUPPORTED the key has a passphrase or is of another type; SHOAL_ENOMEM, SHOAL_ETOOBIG.
 */
SHOAL_MUST_CHECK enum shoal_err ssh_signature_make(struct slice private_key, const char *purpose,
                                                   struct slice message, struct buf *out,
                                                   struct errbuf *why);
/* Finds the key that has signed the message. The caller decides whether it trusts that key.
 * SHOAL_EPARSE the text is no such signature; SHOAL_ECORRUPT it is not of this message or purpose;
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err ssh_signature_verify(struct slice signature, const char *purpose,
                                                     struct slice message,
                                                     struct ssh_public_key *signer);

#endif
