/* JWT (RFC 7519): claims that whoever has the secret has signed by HMAC with SHA-256. The algorithm
 * is pinned: a token that names another one is refused, whatever its signature.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_AUTH_JWT_H
#define SHOAL_SERVER_AUTH_JWT_H

#include "base/arena.h"
#include "base/err.h"
#include "base/json/json.h"

#include <stdbool.h>
#include <stdint.h>

/* A token has room for 1,000 groups that are named by UUIDs. */
#define JWT_BYTES_MAX 65536
/* Clocks may differ by so much when a token begins or ends. */
#define JWT_LEEWAY_S 30u

/* Whether the text could be one: three parts, of which the first begins like a JSON object. */
bool jwt_is(struct slice text);
/* The claims of a token that was signed with the secret and is good now; the caller frees them.
 * SHOAL_ENOKEY, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err jwt_read(struct slice token, struct slice secret, uint64_t now_s,
                                         struct arena *arena, struct json_doc **claims,
                                         struct errbuf *why);

#endif
