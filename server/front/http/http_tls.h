/* The certificate of HTTPS. libmicrohttpd asks for it with each connection, by a function without
 * an argument: so a process has one, for all its servers.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_FRONT_HTTP_HTTP_TLS_H
#define SHOAL_SERVER_FRONT_HTTP_HTTP_TLS_H

#include "base/err.h"

/* Takes the certificate (with those between it and its signer) and its key, files in PEM, for the
 * connections that come from now on. On failure the last one stays: SHOAL_EINVAL, and what reading
 * says. */
SHOAL_MUST_CHECK enum shoal_err http_tls_load(const char *cert, const char *key,
                                              struct errbuf *why);

/* libmicrohttpd's option: a gnutls_certificate_retrieve_function2. */
void *http_tls_retriever(void);

#endif
