/* How credentials become callers. Private to caller*.c. What a caller has of the map and of the
 * claims is copied into the arena: both may be gone before the request is. */
#ifndef SHOAL_SERVER_AUTH_CALLER_PRIVATE_H
#define SHOAL_SERVER_AUTH_CALLER_PRIVATE_H

#include "server/auth/caller.h"

/* SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err caller__of_key(const struct catalog_map *m,
                                               const struct access_found *found,
                                               struct arena *arena, struct caller *out);
/* The claims of a JWT that the operator's key has signed, as Qdrant's clients write them:
 *     "access"        "m" everything, as without it; "r" whatever changes nothing; or a list of
 *                     {"collection", "access": "r" | "rw", "payload": {member: value}}
 *     "value_exists"  {"collection", "matches": [{"key", "value"}]}: see caller_confirm
 *     "sub"           whose budget it uses
 * SHOAL_ENOKEY, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err caller__of_claims(const struct catalog_map *m,
                                                  struct json_value claims, struct arena *arena,
                                                  struct caller *out, struct errbuf *why);

#endif
