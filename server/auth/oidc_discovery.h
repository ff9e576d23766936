/* Discovery (OpenID Connect Discovery 1.0): fetches an issuer's endpoints and the text of its keys.
 *
 * Every address must be HTTPS, or HTTP on loopback. No redirection is followed. The authorities are
 * those of base/certificates.h.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_AUTH_OIDC_DISCOVERY_H
#define SHOAL_SERVER_AUTH_OIDC_DISCOVERY_H

#include "base/buf.h"

#include <stdatomic.h>

#define OIDC_URL_MAX 512
/* These bound each of the two requests. */
#define OIDC_REPLY_BYTES_MAX (1U << 20)
#define OIDC_FETCH_TIMEOUT_S 10L

/* An endpoint that the issuer does not have is empty. */
struct oidc_endpoints {
    char keys[OIDC_URL_MAX];
    char authorization[OIDC_URL_MAX];
    char token[OIDC_URL_MAX];
    char revocation[OIDC_URL_MAX];
    char end_session[OIDC_URL_MAX];
};

/* Returns the scheme, host and port with which an address of HTTP or HTTPS begins. The result is
 * safe to put into a header. It is empty for any other text, also for an address with a login. */
struct slice oidc_url_origin(const char *url);
/* Returns whether the address is HTTPS, or HTTP on loopback. */
bool oidc_url_is_secure(const char *url);

/* Blocks, but ends within a second of `stop` being set. `keys` is empty and has room for
 * OIDC_REPLY_BYTES_MAX. SHOAL_EUNAVAILABLE, SHOAL_EPARSE, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err oidc_discover(const char *issuer, atomic_bool *stop,
                                              struct oidc_endpoints *out, struct buf *keys,
                                              struct errbuf *why);

#endif
