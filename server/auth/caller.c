#include "server/auth/caller.h"

#include "base/secret.h"
#include "query/own.h"
#include "server/auth/caller_private.h"
#include "server/auth/jwt.h"
#include "server/gateway/gateway.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

/* Whose names no tenant can have (catalog_tenant_check_name). */
static void become(struct caller *out, enum caller_kind kind, struct slice tenant, const char *name)
{
    *out = (struct caller){ .kind = kind, .tenant = tenant, .who = limit_who_tenant(tenant) };
    (void)snprintf(out->name, sizeof(out->name), "%s", name);
}

void caller_trust(struct caller *out)
{
    become(out, CALLER_OPERATOR, GATEWAY_TENANT_DEFAULT, "anybody");
}

/* --- use -------------------------------------------------------------------------------------- */

bool caller_wants_map(struct slice credential)
{
    return access_is_key(credential) || jwt_is(credential);
}

static enum shoal_err identify_by_jwt(const struct operator_keys *keys, const struct catalog_map *m,
                                      struct slice credential, uint64_t now_s, struct arena *arena,
                                      struct caller *out, struct errbuf *why)
{
    struct json_doc *claims = NULL;
    enum shoal_err rc = jwt_read(credential, slice_from_str(keys->full), now_s, arena, &claims,
                                 why);
    if (rc == SHOAL_OK) {
        rc = caller__of_claims(m, json_root(claims), arena, out, why);
    }
    json_free(claims);
    return rc;
}

enum shoal_err caller_identify(const struct operator_keys *keys, const struct catalog_map *m,
                               struct slice credential, uint64_t now_s, struct arena *arena,
                               struct caller *out, struct errbuf *why)
{
    caller_trust(out);
    if (access_is_key(credential)) {
        struct access_found found;
        const enum shoal_err rc = access_find(m, credential, now_s, &found, why);
        return rc == SHOAL_OK ? caller__of_key(m, &found, arena, out) : rc;
    }
    if (keys->full == NULL && keys->read_only == NULL) {
        return SHOAL_OK;
    }
    if (credential.len == 0) {
        return err_set(why, SHOAL_ENOKEY,
                       "Must provide an API key or an Authorization bearer token");
    }
    const bool full = secret_matches(slice_from_str(keys->full), credential);
    const bool reads = secret_matches(slice_from_str(keys->read_only), credential);
    if (!full && !reads) {
        return identify_by_jwt(keys, m, credential, now_s, arena, out, why);
    }
    if (full) {
        become(out, CALLER_OPERATOR, SLICE_LIT("api key"), "operator");
    } else {
        become(out, CALLER_READER, SLICE_LIT("read-only api key"), "reader");
    }
    return SHOAL_OK;
}

/* NULL: none is for the collection. */
static const struct caller_grant *find_grant(const struct caller *c, struct slice collection)
{
    for (size_t i = 0; i < c->grants_len; i++) {
        const struct caller_grant *g = &c->grants[i];
        if (g->is_name ? slice_is(collection, g->pattern) : access_fits(g->pattern, collection)) {
            return g;
        }
    }
    return NULL;
}

bool caller_covers(const struct caller *c, struct slice collection)
{
    return c->kind != CALLER_TENANT || find_grant(c, collection) != NULL;
}

bool caller_shares(const struct caller *c, struct slice collection)
{
    const struct caller_grant *g = c->kind == CALLER_TENANT ? find_grant(c, collection) : NULL;
    return g != NULL && g->own.len > 0;
}

enum shoal_err caller_collection(const struct caller *c, struct gateway *g, struct slice name,
                                 struct collection **out, struct errbuf *why)
{
    struct collection *whole = NULL;
    *out = NULL;
    enum shoal_err rc = caller_check(c, NEEDS_READ, name, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct caller_grant *grant = c->kind == CALLER_TENANT ? find_grant(c, name) : NULL;
    rc = gateway_collection(g, name, &whole, why);
    if (rc != SHOAL_OK || grant == NULL || grant->own.len == 0) {
        *out = whole;
        return rc;
    }
    rc = collection_confine(whole, grant->own, out, why);
    if (rc != SHOAL_OK) {
        collection_unref(whole);
    }
    return rc;
}

enum shoal_err caller_confirm(const struct caller *c, struct gateway *g,
                              const struct query_context *ctx, struct errbuf *why)
{
    struct collection *collection = NULL;
    const struct filter *filter = NULL;
    uint64_t count = 0;
    if (c->exists.len == 0) {
        return SHOAL_OK;
    }
    enum shoal_err rc = gateway_collection(g, c->exists_in, &collection, NULL);
    if (rc == SHOAL_OK) {
        rc = filter_parse_text(c->exists, ctx->arena, &filter, NULL);
    }
    if (rc == SHOAL_OK) {
        rc = query_count(collection, ctx, filter, &count, why);
    }
    collection_unref(collection);
    if (rc == SHOAL_ETIMEOUT || rc == SHOAL_EUNAVAILABLE || (rc == SHOAL_OK && count > 0)) {
        return rc; /* it is not known, or it is there */
    }
    err_clear(why);
    return err_set(why, SHOAL_ENOKEY, "the JWT is good only while a certain point is there");
}

/* --- rights ----------------------------------------------------------------------------------- */

static enum access_right right_for(enum caller_need need)
{
    switch (need) {
    case NEEDS_WRITE: return ACCESS_WRITE;
    case NEEDS_INDEX:
    case NEEDS_MANAGE: return ACCESS_MANAGE;
    default: return ACCESS_READ;
    }
}

enum shoal_err caller_check(const struct caller *c, enum caller_need need, struct slice collection,
                            struct errbuf *why)
{
    static const char *const rights[ACCESS_RIGHTS_LEN] = { "reading", "writing",
                                                           "managing collections" };
    assert(need < CALLER_NEEDS_LEN);
    if (c->kind != CALLER_TENANT || need == NEEDS_NOTHING) {
        return SHOAL_OK;
    }
    if (need == NEEDS_OPERATOR || need == NEEDS_UNSAID) {
        return err_set(why, SHOAL_EDENIED, "this is for the operator, not for keys of tenants");
    }
    if (collection.data == NULL) {
        return SHOAL_OK; /* what the request does to collections is checked when it names them */
    }
    const struct caller_grant *g = find_grant(c, collection);
    if (g == NULL) {
        return err_set(why, SHOAL_EDENIED, "this key is not for the collection `%.*s`",
                       (int)(collection.len < 200 ? collection.len : 200), collection.data);
    }
    if (g->right < right_for(need) && !(need == NEEDS_INDEX && g->may_index)) {
        return err_set(why, SHOAL_EDENIED, "this key is for %s; this request needs one for %s",
                       rights[g->right], rights[right_for(need)]);
    }
    if (g->own.len > 0 && (need == NEEDS_WHOLE || need == NEEDS_INDEX || need == NEEDS_MANAGE)) {
        return err_set(why, SHOAL_EDENIED,
                       "this key is for the tenant's own points, and not for what concerns all who "
                       "share the collection");
    }
    return SHOAL_OK;
}
