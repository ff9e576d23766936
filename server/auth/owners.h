/* Owners: the tenants whose data a caller stores, and what their erasure means to it. The payer
 * (caller_payer) may be another one.
 *
 *     a tenant's key, a person of a tenant   that tenant
 *     a JWT                                  its "sub", and each tenant to which a grant confines
 * it a backend that acts for a tenant       that tenant alone
 *
 * A point has its owner in TENANT_MEMBER. A vector store has it in its name: "vs_LABEL~ID", or
 * "vs_private:LABEL~PERSON~ID" (server/catalog/tenant_name.h).
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_AUTH_OWNERS_H
#define SHOAL_SERVER_AUTH_OWNERS_H

#include "server/auth/caller.h"

#define STORE_PREFIX "vs_"
/* The id of a store ends in so many hex digits, and a person's digest has as many. */
#define STORE_ID_DIGITS 32

/* Returns the tenant's label with its '~'. A label that is too long for the name of a collection is
 * replaced by its digest. */
struct tenant_text owner_store_label(struct slice tenant);
/* Returns that part of a vector store's name. It is empty for any other collection. */
struct slice owner_label_in(const char *collection);
/* Returns whether the collection is a vector store that was made for the tenant. */
bool owner_has_store(struct slice tenant, const char *collection);

/* Refuses a token that was issued before one of the caller's owners was erased, or that does not
 * say when it was. SHOAL_ENOKEY. */
SHOAL_MUST_CHECK enum shoal_err owners_check_token(const struct caller *c,
                                                   const struct catalog_map *m,
                                                   struct json_value claims, struct errbuf *why);
/* Returns whether this owner was erased after the caller was identified. */
bool owner_was_erased(const struct caller *c, const struct catalog_map *m, struct slice tenant);

#endif
