/* Client version: the version that one of Qdrant's clients gives in its User-Agent, such as
 * "python-client/1.16.0", "go-client/v1.16.0" or "qdrant-js/1.16.0".
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_QDRANT_CLIENT_VERSION_H
#define SHOAL_SERVER_QDRANT_CLIENT_VERSION_H

#include "server/front/http/http_request.h"

/* Reads N from the version 1.N that follows `product`, such as "-client/". Returns false if the
 * request names no such version. */
bool client_version_minor(const struct http_request *req, const char *product, uint64_t *minor);

#endif
