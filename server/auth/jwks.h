/* JWKS (RFC 7517): the public keys of an issuer, which verify signatures by RS256 and ES256.
 *
 * A set remembers the tokens that it has verified, by their SHA-256. An issuer that changes its
 * keys gets a new set, so no token outlives the key that signed it.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_AUTH_JWKS_H
#define SHOAL_SERVER_AUTH_JWKS_H

#include "base/metrics.h"
#include "server/auth/jwt.h"

#define JWKS_KEYS_MAX 64

struct jwks;

/* Makes a set with one reference. It leaves out keys for other algorithms or uses, and those that
 * are malformed or weak, as section 5 of the RFC asks; so it may be empty. `verifications` counts
 * the signatures that are computed, and may be NULL. SHOAL_EPARSE, SHOAL_ETOOBIG, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err jwks_new(struct slice text, struct metric_counter *verifications,
                                         struct jwks **out, struct errbuf *why);
struct jwks *jwks_ref(struct jwks *set);
/* NULL is fine. */
void jwks_unref(struct jwks *set);

size_t jwks_len(const struct jwks *set);
/* The id lives as long as the set. */
struct slice jwks_id(const struct jwks *set, size_t i);
/* Returns whether the set was made from this text. */
bool jwks_is_from(const struct jwks *set, struct slice text);
/* A token that names no key is tried with all. SHOAL_ENOTFOUND: no key has the token's id.
 * SHOAL_ENOKEY: the signature is wrong. */
SHOAL_MUST_CHECK enum shoal_err jwks_verify(struct jwks *set, const struct jwt *token);

#endif
