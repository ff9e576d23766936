/* Caller: who sends a request, by the credential that came with it, and what that one may do.
 *
 *     operator   has the key of --api-key: may do everything. So may anybody where that option is
 *                not set, as long as no tenant's key is shown (but see server/service/keyless.h)
 *     reader     has that of --read-only-api-key: may ask whatever changes nothing
 *     tenant     has a key of the catalog (server/auth/access.h), or a JWT that the operator's
 *                key has signed for certain collections: may do what its route and its collection
 *                allow
 *
 * Unless its key is for all points, a tenant sees in a collection those whose payload has
 * {"tenant": NAME}, and what it writes gets that (query/own.h).
 *
 * Where points have readers (query/readers.h), a tenant sees those that list one of its names, and
 * those without any. Only a key of the catalog that may manage the collection is exempt.
 *
 * A backend that acts for a user (wire/acting.h) is a tenant here, whatever its own key is. A user
 * for whom no backend or token names a tenant reaches only the points that have none.
 *
 * An operation names its right in server/front/operations.c. A caller is made once, where the
 * request comes in, and lives in the request's arena.
 *
 * Threads: pure functions; a caller is immutable. */
#ifndef SHOAL_SERVER_AUTH_CALLER_H
#define SHOAL_SERVER_AUTH_CALLER_H

#include "query/query.h"
#include "server/auth/access.h"

/* What a tenant's key must be good for. */
enum caller_need {
    NEEDS_UNSAID,   /* nobody has said: the operator's */
    NEEDS_NOTHING,  /* no key */
    NEEDS_READ,     /* reads points, or things of everybody, as the list of models */
    NEEDS_WRITE,    /* changes points */
    NEEDS_WHOLE,    /* reads what is known of a collection as a whole */
    NEEDS_INDEX,    /* makes or drops a payload index: as the next, or a JWT with "rw" */
    NEEDS_MANAGE,   /* changes the collection as a whole */
    NEEDS_OPERATOR, /* of the whole server, or of other tenants */
    CALLER_NEEDS_LEN
};

/* The member of a payload that says whose point it is. */
#define TENANT_MEMBER "tenant"

enum caller_kind { CALLER_OPERATOR, CALLER_READER, CALLER_TENANT };

struct oidc;

struct operator_keys {
    const char *full;      /* NULL: none */
    const char *read_only; /* NULL: none */
    struct oidc *oidc;     /* NULL: no issuer's tokens are taken */
};

/* It holds a tenant's account, '/' and the key's id, or a person's mail address. */
#define CALLER_NAME_MAX LIMIT_TENANT_MAX
#define CALLER_GROUPS_MAX 1000

/* What a tenant may do in some collections. */
struct caller_grant {
    const char *pattern; /* of names, as access_fits takes it */
    bool is_name;        /* it is a name, and a '*' in it no more than that */
    enum access_right right;
    bool may_index; /* whatever the right is */
    /* Members of the payloads of its points, as collection_confine takes them, where it shares the
     * collection with others. Empty: all points are its own. */
    struct slice own;
    struct slice filter; /* JSON: only the points that match are read; empty: all are */
    bool without_tenant; /* It is a user's who has no tenant, and reaches no tenant's points. */
};

struct caller {
    enum caller_kind kind;
    struct slice tenant;        /* whose budget and operations these are; never a key's text */
    struct slice account;       /* the same in limits and costs (catalog/tenant_name.h) */
    const struct slice *owners; /* the tenants whose data it stores (owners.h) */
    size_t owners_len;
    char name[CALLER_NAME_MAX + 1];    /* for logs: "ada/3f9a1c2b" */
    bool has_tenant_key;               /* It was made from a key of the catalog. */
    const struct caller_grant *grants; /* of a tenant; the first that fits counts */
    size_t grants_len;
    struct slice subject;        /* the person; empty: none is known */
    const struct slice *readers; /* "user:" with the subject, and "group:" with each group */
    size_t readers_len;
    /* The credential is good only while the collection has a point that the filter lets through;
     * empty: it always is. */
    struct slice exists_in, exists;
    struct limit_who who;
    /* Whom its requests take turns with (base/flows.h): those of its tenant; 0: all who are none.
     */
    uint64_t flow;
    const struct zone_set *zones; /* its tenant's and the parent's together; NULL: anywhere */
    const struct caller *backend; /* the key's own caller, if it acts for a user; else NULL */
    struct slice acts_for;        /* tells that backend's users apart */
};

/* Whether caller_identify needs the catalog's map; else it may be NULL. */
bool caller_wants_map(struct slice credential);
/* An empty credential is none. SHOAL_ENOKEY: it is needed, or nobody's; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err caller_identify(const struct operator_keys *keys,
                                                const struct catalog_map *m,
                                                struct slice credential, uint64_t now_s,
                                                struct arena *arena, struct caller *out,
                                                struct errbuf *why);
/* Returns the credential without the names of a user for whom it acts. */
struct slice caller_own_credential(struct slice credential);
/* Returns the caller as its key alone makes it. */
const struct caller *caller_backend(const struct caller *c);
/* Returns the caller, or its backend if that one's budget pays. */
const struct caller *caller_payer(const struct caller *c);
/* Who is trusted without a credential. */
void caller_trust(struct caller *out);
/* Sets `subject` and `readers` to copies of the names, which have no prefix. `user` may be empty.
 * SHOAL_ENOKEY: there are more than CALLER_GROUPS_MAX. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err caller_set_person(struct caller *c, struct slice user,
                                                  const struct slice *groups, size_t groups_len,
                                                  struct arena *arena, struct errbuf *why);

/* Whether a tenant's key is good for that, in the collection if one is named. SHOAL_EDENIED, the
 * same whether the collection is there or not. Operators may everything. */
SHOAL_MUST_CHECK enum shoal_err caller_check(const struct caller *c, enum caller_need need,
                                             struct slice collection, struct errbuf *why);
/* A reference to the collection, or to the part of it that is the caller's own: what everything
 * that the caller asks for has to go through. SHOAL_EDENIED, SHOAL_ENOTFOUND. */
struct gateway;
SHOAL_MUST_CHECK enum shoal_err caller_collection(const struct caller *c, struct gateway *g,
                                                  struct slice name, struct collection **out,
                                                  struct errbuf *why);
/* Replaces what caller_collection gave by a tenant's part of it. On failure the reference is given
 * back, and *c is NULL. SHOAL_EDENIED: the caller has another part. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err caller_narrow(struct slice tenant, struct arena *arena,
                                              struct collection **c, struct errbuf *why);
/* Returns {"tenant": NAME} in the arena, as collection_confine takes it; empty without memory. */
struct slice caller_tenant_members(struct slice tenant, struct arena *arena);
/* Before anything is done for the caller, where shards can be asked. SHOAL_ENOKEY, and what keeps
 * the shards from answering. */
SHOAL_MUST_CHECK enum shoal_err caller_confirm(const struct caller *c, struct gateway *g,
                                               const struct query_context *ctx, struct errbuf *why);
/* Returns whether the readers of points in that collection, if there are any, bind the caller. */
bool caller_obeys_readers(const struct caller *c, struct slice collection);
/* Whether its grant hides points there from the caller. Readers may hide some, too. */
bool caller_shares(const struct caller *c, struct slice collection);
/* Whether the caller may know of a collection of that name. */
bool caller_covers(const struct caller *c, struct slice collection);

#endif
