/* Digest: SHA-256, for files whose digests are published. Checksums of our own files are hash64,
 * which is ten times as fast. */
#ifndef SHOAL_BASE_DIGEST_H
#define SHOAL_BASE_DIGEST_H

#include "base/err.h"
#include "base/scope.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#define DIGEST_LEN 32
#define DIGEST_HEX_LEN 64

/* A digest of bytes that come in pieces. digest_end or digest_release frees its state. */
struct digest {
    void *hash; /* GnuTLS's */
};

/* Ends the process if GnuTLS cannot allocate its few bytes of state. */
void digest_init(struct digest *d);
/* Gives it up. One that has ended, or is all zeros, is fine. */
void digest_release(struct digest *d);
SCOPE_VALUE(struct digest, digest_release);
void digest_update(struct digest *d, const void *data, size_t len);
/* Writes the digest as lower-case hex with a terminator. Call digest_init before the next one. */
void digest_end(struct digest *d, char out[DIGEST_HEX_LEN + 1]);

/* The same for bytes that are all there. */
void digest_of(const void *data, size_t len, char out[DIGEST_HEX_LEN + 1]);
void digest_raw(struct slice data, uint8_t out[DIGEST_LEN]);
/* HMAC (RFC 2104): a digest that only who has the key can make. */
void digest_keyed(struct slice key, struct slice data, uint8_t out[DIGEST_LEN]);
/* Hashes from the file's present position to its end. Blocks. SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err digest_file(FILE *file, char out[DIGEST_HEX_LEN + 1],
                                            struct errbuf *why);
/* Hashes the whole file at `path`. Blocks. SHOAL_ENOTFOUND, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err digest_path(const char *path, char out[DIGEST_HEX_LEN + 1],
                                            struct errbuf *why);
/* 64 hex digits and nothing else. */
bool digest_is_hex(const char *s);

#endif
