#include "server/auth/caller.h"

#include "base/json/json_literal.h"
#include "query/own.h"
#include "query/readers.h"
#include "server/auth/auth_method.h"
#include "server/auth/internal_collection.h"
#include "server/gateway/gateway.h"

#include <assert.h>

/* --- authentication --------------------------------------------------------------------------- */

/* The methods are tried in this order. The first two confine their caller even on a server that is
 * open to everybody. */
static const struct auth_method *const methods[] = { &auth_acting, &auth_tenant_key,
                                                     &auth_operator_key, &auth_oidc, &auth_jwt };
#define METHODS_LEN (sizeof(methods) / sizeof(methods[0]))

bool caller_wants_map(struct slice credential)
{
    for (size_t i = 0; i < METHODS_LEN; i++) {
        if (methods[i]->wants_map != NULL && methods[i]->wants_map(credential)) {
            return true;
        }
    }
    return false;
}

enum shoal_err caller_identify(const struct operator_keys *keys, const struct catalog_map *m,
                               struct slice credential, uint64_t now_s, struct arena *arena,
                               struct caller *out, struct errbuf *why)
{
    const struct auth_request request = { keys, m, credential, now_s, arena };
    caller_trust(out);
    for (size_t i = 0; i < METHODS_LEN; i++) {
        if (methods[i]->wants_map != NULL && !methods[i]->wants_map(credential)) {
            continue;
        }
        const enum shoal_err rc = methods[i]->identify(&request, out, why);
        if (rc != SHOAL_ENOTFOUND) {
            return rc;
        }
    }
    return err_set(why, SHOAL_ENOKEY, "Invalid API key or JWT");
}

const struct caller *caller_backend(const struct caller *c)
{
    return c->backend != NULL ? c->backend : c;
}

const struct caller *caller_payer(const struct caller *c)
{
    return slice_equal(c->account, caller_backend(c)->account) ? caller_backend(c) : c;
}

static bool add_reader(struct slice prefix, struct slice name, struct arena *arena,
                       struct slice *list, size_t *len)
{
    char *text = arena_array(arena, prefix.len + name.len + 1, 1);
    if (text != NULL && name.len > 0) {
        memcpy(text, prefix.data, prefix.len);
        memcpy(text + prefix.len, name.data, name.len);
        list[(*len)++] = slice_make(text, prefix.len + name.len);
    }
    return text != NULL;
}

enum shoal_err caller_set_person(struct caller *c, struct slice user, const struct slice *groups,
                                 size_t groups_len, struct arena *arena, struct errbuf *why)
{
    if (groups_len > CALLER_GROUPS_MAX) {
        return err_set(why, SHOAL_ENOKEY, "the token names %zu groups; at most %d are possible",
                       groups_len, CALLER_GROUPS_MAX);
    }
    struct slice *list = arena_array(arena, groups_len + 1, sizeof(*list));
    size_t len = 0;
    bool ok = list != NULL && add_reader(SLICE_LIT(READERS_USER), user, arena, list, &len);
    c->subject = len > 0 ? slice_make(list[0].data + strlen(READERS_USER), user.len)
                         : SLICE_LIT("");
    for (size_t i = 0; ok && i < groups_len; i++) {
        ok = add_reader(SLICE_LIT(READERS_GROUP), groups[i], arena, list, &len);
    }
    c->readers = list;
    c->readers_len = len;
    return ok ? SHOAL_OK : SHOAL_ENOMEM;
}

/* --- collections ------------------------------------------------------------------------------ */

/* Returns NULL if no grant is for the collection. */
static const struct caller_grant *find_grant(const struct caller *c, struct slice collection)
{
    for (size_t i = 0; i < c->grants_len; i++) {
        const struct caller_grant *g = &c->grants[i];
        if (collection_is_private(collection) &&
            !collection_is_private(slice_from_str(g->pattern))) {
            continue;
        }
        if (g->is_name ? slice_is(collection, g->pattern) : access_fits(g->pattern, collection)) {
            return collection_is_internal(collection) ? NULL : g;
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
    return g != NULL && (g->own.len > 0 || g->filter.len > 0 || g->without_tenant);
}

bool caller_obeys_readers(const struct caller *c, struct slice collection)
{
    const struct caller_grant *g = c->has_tenant_key ? find_grant(c, collection) : NULL;
    return c->kind == CALLER_TENANT && (g == NULL || g->right < ACCESS_MANAGE);
}

/* Takes over the reference to `whole`, also on failure. */
static enum shoal_err confine(const struct caller *c, const struct caller_grant *grant,
                              bool by_readers, struct collection *whole, struct collection **out,
                              struct errbuf *why)
{
    const struct own_restriction r = { .filter = grant->filter,
                                       .without_tenant = grant->without_tenant,
                                       .by_readers = by_readers,
                                       .names = c->readers,
                                       .names_len = c->readers_len,
                                       .rules = whole->access_rules,
                                       .has_joint_readers = whole->has_joint_readers };
    *out = whole;
    enum shoal_err rc = grant->own.len > 0 ? collection_confine(whole, grant->own, out, why)
                                           : SHOAL_OK;
    if (rc == SHOAL_OK && (by_readers || r.filter.len > 0 || r.without_tenant)) {
        whole = *out;
        rc = collection_restrict(whole, &r, out, why);
    }
    if (rc != SHOAL_OK) {
        collection_unref(whole);
    }
    return rc;
}

enum shoal_err caller_collection(const struct caller *c, struct gateway *g, struct slice name,
                                 struct collection **out, struct errbuf *why)
{
    SCOPED(collection_unref) struct collection *whole = NULL;
    *out = NULL;
    TRY(caller_check(c, NEEDS_READ, name, why));
    const struct caller_grant *grant = c->kind == CALLER_TENANT ? find_grant(c, name) : NULL;
    TRY(gateway_collection(g, name, &whole, why));
    if (!zone_set_is_within(&whole->zones, c->zones)) {
        return err_set(why, SHOAL_EDENIED,
                       "the tenant's data must stay in the zones [%s], and the collection `%s` is "
                       "not kept within them",
                       c->zones->list, whole->name);
    }
    if (grant == NULL) {
        *out = TAKE(whole);
        return SHOAL_OK;
    }
    if (collection_is_internal(slice_from_str(whole->name))) { /* An alias has led to it. */
        return err_set(why, SHOAL_EDENIED, "this collection is for the operator");
    }
    const bool by_readers = whole->has_readers && caller_obeys_readers(c, name);
    return confine(c, grant, by_readers, TAKE(whole), out, why);
}

struct slice caller_tenant_members(struct slice tenant, struct arena *arena)
{
    struct slice members;
    return JSON_BUILD_IN(arena, &members, KV(TENANT_MEMBER, tenant)) == SHOAL_OK
               ? members
               : (struct slice){ 0 };
}

enum shoal_err caller_narrow(struct slice tenant, struct arena *arena, struct collection **c,
                             struct errbuf *why)
{
    struct collection *given = *c;
    const struct slice members = caller_tenant_members(tenant, arena);
    const struct slice owner = collection_owner(given);
    enum shoal_err rc = members.len == 0 ? SHOAL_ENOMEM : SHOAL_OK;
    if (rc == SHOAL_OK && owner.len == 0) {
        rc = collection_confine(given, members, c, why);
    } else if (rc == SHOAL_OK && !slice_equal(owner, members)) {
        rc = err_set(why, SHOAL_EDENIED,
                     "this key is for its own points, and cannot name a tenant");
    }
    if (rc != SHOAL_OK) {
        collection_unref(given);
        *c = NULL;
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
        /* What the request does to a collection is checked when it names one. */
        bool has_right = right_for(need) == ACCESS_READ;
        for (size_t i = 0; i < c->grants_len; i++) {
            has_right = has_right || c->grants[i].right >= right_for(need);
        }
        return has_right ? SHOAL_OK
                         : err_set(why, SHOAL_EDENIED, "this request needs a key for %s",
                                   rights[right_for(need)]);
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
    /* An index shows no points, so a grant that may make one needs no tenant for that. */
    if (caller_shares(c, collection) && (need == NEEDS_WHOLE || need == NEEDS_MANAGE ||
                                         (need == NEEDS_INDEX && !g->without_tenant))) {
        return err_set(why, SHOAL_EDENIED,
                       "this key is for %s, and not for what concerns all who share the collection",
                       g->without_tenant ? "the points of no tenant" : "the tenant's own points");
    }
    return SHOAL_OK;
}
