/* Tenants and their access keys, in the catalog's map.
 *
 * A tenant is whoever has a budget and points of its own: a customer, a team, a service. It may
 * belong to another one, its parent, which has none. A tenant and its keys are one record, which is
 * never changed once it is in a map: whoever changes it has looked at one state, makes the next one
 * from that, and says which it was (as struct catalog_update has it).
 *
 * Of a key the catalog has the SHA-256 sum alone. A key is 256 random bits, so nobody finds one by
 * its sum.
 *
 * Threads: pure functions; records are immutable and reference-counted. */
#ifndef SHOAL_SERVER_CATALOG_TENANTS_H
#define SHOAL_SERVER_CATALOG_TENANTS_H

#include "base/digest.h"
#include "base/json/json.h"
#include "limit/limit.h"
#include "server/catalog/catalog.h"
#include "server/catalog/tenant_name.h"

#define CATALOG_TENANTS_MAX 100000
#define ACCESS_KEYS_MAX 64
/* Hex digits. */
#define ACCESS_ID_LEN 8
#define ACCESS_PATTERNS_MAX 64
/* Secrets of one key that are within their grace, besides the former one. */
#define ACCESS_EARLIER_MAX 31

enum access_right {
    ACCESS_READ,   /* of points and documents */
    ACCESS_WRITE,  /* the same, and changes them */
    ACCESS_MANAGE, /* the same, and makes, changes and deletes the collections themselves */
    ACCESS_RIGHTS_LEN
};

/* "read", "write" or "manage", in records as in the HTTP API. */
const char *access_right_name(enum access_right right);
/* False: no right has that name. */
bool access_right_find(struct slice name, enum access_right *out);

/* A secret that was replaced. */
struct access_secret {
    char sum[DIGEST_HEX_LEN + 1];
    uint64_t until_s; /* the end of its grace, since 1970 */
};

struct access_key {
    char id[ACCESS_ID_LEN + 1];
    char sum[DIGEST_HEX_LEN + 1];    /* of the key's text */
    char former[DIGEST_HEX_LEN + 1]; /* of the one that this one replaces; empty: none */
    uint64_t former_until_s;         /* since 1970, as the next two */
    uint64_t created_s;
    uint64_t expires_s; /* 0: never */
    /* The secrets before the former one that were still valid at the last rotation. A record has
     * them from CLUSTER_0_7 on. */
    struct access_secret *earlier;
    size_t earlier_len;
    enum access_right right;
    bool all_points; /* not only those of the tenant */
    /* Names of collections in which '*' stands for any text: one after the other, each with its
     * NUL, and an empty one at the end. None: all collections. */
    const char *patterns;
    const char *limits;              /* as limit_rules_parse takes them; empty: none of its own */
    const struct limit_rules *rules; /* the same; NULL: none, or this version cannot read them */
};

struct catalog_tenant {
    atomic_uint refs;
    char *text; /* as JSON: how it is kept and how it travels */
    size_t text_len;
    uint64_t revision; /* the map's epoch when it was last changed */
    const char *name;
    const char *parent; /* empty: none */
    const char *limits; /* as those of a key */
    const char *zones;  /* as a zone_set lists them; empty, or in a command NULL: anywhere */
    const struct limit_rules *rules;
    uint32_t weight; /* where its requests wait (base/flows.h); in a command 0 stands for 1 */
    size_t keys_len;
    struct access_key *keys;
    char *strings; /* what the members above point to */
};

/* NULL: there is none. */
const struct catalog_tenant *catalog_tenants_find(const struct catalog_map *m, struct slice name);
const struct access_key *catalog_tenant_key(const struct catalog_tenant *t, struct slice id);
/* Records that there is none of that name: SHOAL_ENOTFOUND. */
enum shoal_err catalog_tenants_refuse(struct errbuf *why, struct slice name);

/* --- commands --------------------------------------------------------------------------------- */

/* Makes the tenant, or gives it this state; `t` needs neither text nor rules. revision: of the
 * state that was looked at; 0: there was none. SHOAL_EEXISTS, SHOAL_ENOTFOUND, SHOAL_ECONFLICT
 * (another change came first), SHOAL_EINVAL (the parent is not there, or has a parent),
 * SHOAL_EFULL.
 */
enum shoal_err catalog_command_tenant(struct buf *out, const struct catalog_tenant *t);
/* SHOAL_ENOTFOUND, SHOAL_ECONFLICT (it is the parent of others). */
enum shoal_err catalog_command_drop_tenant(struct buf *out, struct slice name);

/* --- the catalog's own ------------------------------------------------------------------------ */

catalog_apply_fn catalog_tenants_apply;
catalog_apply_fn catalog_tenants_drop;
/* `to` has none yet. */
SHOAL_MUST_CHECK enum shoal_err catalog_tenants_copy(struct catalog_map *to,
                                                     const struct catalog_map *from);
void catalog_tenants_release(struct catalog_map *m);
/* All of them, as an array. */
void catalog_tenants_print(struct json_writer *w, const struct catalog_map *m);
/* The array, or a record that was kept alone. SHOAL_ECORRUPT, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err catalog_tenants_parse(struct json_value list,
                                                      struct catalog_map *m);
SHOAL_MUST_CHECK enum shoal_err catalog_tenants_parse_record(struct slice text,
                                                             struct catalog_map *m);
/* Calls `each` for every tenant that differs, as catalog_map_compare does. */
typedef enum shoal_err tenant_change_fn(void *arg, const struct catalog_tenant *was,
                                        const struct catalog_tenant *is, struct errbuf *why);
enum shoal_err catalog_tenants_compare(const struct catalog_map *was, const struct catalog_map *is,
                                       tenant_change_fn *each, void *arg, struct errbuf *why);
/* Of all records: it is kept beside them, so that one that is gone is missed. */
uint64_t catalog_tenants_sum(const struct catalog_map *m);
size_t catalog_tenants_text_len(const struct catalog_map *m);

#endif
