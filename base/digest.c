#include "base/digest.h"

#include "base/hex.h"
#include "base/mem.h"

#include <ctype.h>
#include <errno.h>
#include <gnutls/crypto.h>
#include <stdlib.h>

#define BLOCK_BYTES (256u << 10)

/* Digests are keys of caches and proofs of identity, so no caller may go on with a wrong one. */
static void must_succeed(int rv)
{
    if (rv < 0) {
        (void)fprintf(stderr, "GnuTLS cannot compute SHA-256: %s\n", gnutls_strerror(rv));
        abort();
    }
}

void digest_init(struct digest *d)
{
    gnutls_hash_hd_t hash = NULL;
    must_succeed(gnutls_hash_init(&hash, GNUTLS_DIG_SHA256));
    d->hash = hash;
}

void digest_release(struct digest *d)
{
    if (d->hash != NULL) {
        gnutls_hash_deinit(d->hash, NULL);
        d->hash = NULL;
    }
}

void digest_update(struct digest *d, const void *data, size_t len)
{
    must_succeed(gnutls_hash(d->hash, data, len));
}

void digest_end(struct digest *d, char out[DIGEST_HEX_LEN + 1])
{
    uint8_t sum[DIGEST_LEN];
    gnutls_hash_deinit(d->hash, sum);
    d->hash = NULL;
    hex_print(sum, sizeof(sum), out);
}

void digest_of(const void *data, size_t len, char out[DIGEST_HEX_LEN + 1])
{
    struct digest d;
    digest_init(&d);
    digest_update(&d, data, len);
    digest_end(&d, out);
}

void digest_raw(struct slice data, uint8_t out[DIGEST_LEN])
{
    must_succeed(gnutls_hash_fast(GNUTLS_DIG_SHA256, data.data, data.len, out));
}

void digest_keyed(struct slice key, struct slice data, uint8_t out[DIGEST_LEN])
{
    must_succeed(gnutls_hmac_fast(GNUTLS_MAC_SHA256, key.len > 0 ? key.data : "", key.len,
                                  data.len > 0 ? data.data : "", data.len, out));
}

enum shoal_err digest_file(FILE *file, char out[DIGEST_HEX_LEN + 1], struct errbuf *why)
{
    out[0] = '\0';
    uint8_t *block = mem_alloc(BLOCK_BYTES);
    if (block == NULL) {
        return SHOAL_ENOMEM;
    }
    struct digest d;
    digest_init(&d);
    size_t n;
    while ((n = fread(block, 1, BLOCK_BYTES, file)) > 0) {
        digest_update(&d, block, n);
    }
    mem_free(block);
    if (ferror(file)) {
        const int error = errno;
        digest_release(&d);
        return err_errno(why, error, "reading to check the SHA-256");
    }
    digest_end(&d, out);
    return SHOAL_OK;
}

enum shoal_err digest_path(const char *path, char out[DIGEST_HEX_LEN + 1], struct errbuf *why)
{
    FILE *file = fopen(path, "rbe");
    if (file == NULL) {
        return err_errno(why, errno, "%s", path);
    }
    const enum shoal_err rc = digest_file(file, out, why);
    (void)fclose(file);
    return rc;
}

bool digest_is_hex(const char *s)
{
    size_t n = 0;
    while (n <= DIGEST_HEX_LEN && isxdigit((unsigned char)s[n])) {
        n++;
    }
    return n == DIGEST_HEX_LEN && s[n] == '\0';
}
