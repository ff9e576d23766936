/* Authentication methods: how a credential becomes a caller. Private to server/auth/.
 *
 * To add a method, write a file auth_<name>.c that defines its struct, declare that below, and give
 * it a place in the table in caller.c. What a caller keeps of the map or of the credential must be
 * copied into the arena, since both may be gone before the request ends.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_AUTH_AUTH_METHOD_H
#define SHOAL_SERVER_AUTH_AUTH_METHOD_H

#include "server/auth/caller.h"

/* The arguments of caller_identify. */
struct auth_request {
    const struct operator_keys *keys;
    const struct catalog_map *map; /* It may be NULL unless the method's wants_map was true. */
    struct slice credential;
    uint64_t now_s;
    struct arena *arena;
};

struct auth_method {
    /* Returns whether the credential has the form of this method, which needs the catalog's map to
     * check it. Other credentials skip the method. NULL: it gets all and needs no map. */
    bool (*wants_map)(struct slice credential);
    /* SHOAL_ENOTFOUND, with nothing in `why`, leaves the credential to the next method.
     * SHOAL_ENOKEY refuses it. SHOAL_EDENIED refuses a person who is known, and leaves the name.
     * SHOAL_EUNAVAILABLE: it cannot be checked now. SHOAL_ENOMEM. */
    enum shoal_err (*identify)(const struct auth_request *request, struct caller *out,
                               struct errbuf *why);
};

extern const struct auth_method auth_acting;
extern const struct auth_method auth_tenant_key;
extern const struct auth_method auth_operator_key;
extern const struct auth_method auth_oidc;
extern const struct auth_method auth_jwt;

/* These serve the methods that name a tenant. They set *ok to false when memory runs out. */

/* Returns a terminated copy in the arena. */
struct slice auth__copy(struct arena *arena, struct slice text, bool *ok);
/* Adds a level of rate limits to the caller. `rules` may be NULL. */
void auth__add_limits(struct caller *c, struct arena *arena, enum limit_kind kind,
                      struct slice name, const struct limit_rules *rules, bool *ok);
/* Gives the caller the name, the fair queue and the limits of a tenant and of its organisation. The
 * catalog need not know the tenant, whose name has at most TENANT_NAME_MAX bytes. It becomes the
 * caller's owner. */
void caller_set_tenant(struct caller *c, const struct auth_request *request, struct slice name,
                       bool *ok);
/* The same for a budget that is no tenant's, under a name with a space or a colon. */
void auth__set_budget(struct caller *c, const struct auth_request *request, struct slice name,
                      bool *ok);

#endif
