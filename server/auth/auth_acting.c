/* Authentication of a backend that acts for a user (wire/acting.h). The backend's own credential is
 * identified by the other methods, and each step here only takes rights away from that caller. */
#include "base/percent.h"
#include "base/scope.h"
#include "query/readers.h"
#include "server/auth/auth_method.h"
#include "wire/acting.h"

#include <stdio.h>

#define PREFIX_LEN (sizeof(ACTING_PREFIX) - 1)
/* A handle that acts for a user can be narrowed again, so often in all. */
#define DEPTH_MAX 4

struct acted_user {
    struct slice tenant, name; /* empty: none */
    struct slice groups[CALLER_GROUPS_MAX];
    size_t groups_len;
};

static bool is_acting(struct slice credential)
{
    return slice_begins(credential, ACTING_PREFIX);
}

/* Takes the outermost names off. Without their closing colon, the rest has no data. */
static struct slice take_names(struct slice *credential)
{
    *credential = slice_make(credential->data + PREFIX_LEN, credential->len - PREFIX_LEN);
    return percent_split(credential, ':');
}

struct slice caller_own_credential(struct slice credential)
{
    for (int i = 0; i < DEPTH_MAX && is_acting(credential); i++) {
        (void)take_names(&credential);
    }
    return credential;
}

/* An unknown field may be a restriction of a later release, and an empty name a backend's bug. */
static enum shoal_err read_user(struct slice names, struct arena *arena, struct acted_user *u,
                                struct errbuf *why)
{
    while (names.len > 0) {
        struct slice value = percent_split(&names, '&');
        const struct slice field = percent_split(&value, '=');
        const bool is_group = slice_is(field, "group") && u->groups_len < CALLER_GROUPS_MAX;
        struct slice *to = is_group                    ? &u->groups[u->groups_len++]
                           : slice_is(field, "user")   ? &u->name
                           : slice_is(field, "tenant") ? &u->tenant
                                                       : NULL;
        if (to == NULL || to->len > 0) {
            return err_set(why, SHOAL_EINVAL, "give at most one tenant, one user and %d groups",
                           CALLER_GROUPS_MAX);
        }
        TRY(percent_decode(value, true, arena, to, why));
        const size_t max = READERS_NAME_MAX - strlen(is_group ? READERS_GROUP : READERS_USER);
        if (to->len == 0 || to->len > max) {
            return err_set(why, SHOAL_EINVAL, "a name must have 1 to %zu bytes", max);
        }
    }
    return u->tenant.len == 0 ? SHOAL_OK : tenant_name_check(u->tenant, why);
}

/* A key that obeys readers cannot lend a name that it does not have. */
static enum shoal_err narrow_readers(const struct caller *key, const struct acted_user *u,
                                     struct arena *arena, struct caller *out, struct errbuf *why)
{
    TRY(caller_set_person(out, u->name, u->groups, u->groups_len, arena, why));
    if (key->kind != CALLER_TENANT ||
        (key->has_tenant_key && key->grants[0].right == ACCESS_MANAGE)) {
        return SHOAL_OK;
    }
    struct slice *both = arena_array(arena, out->readers_len + 1, sizeof(*both));
    TRY_ALLOC(both);
    size_t len = 0;
    for (size_t i = 0; i < out->readers_len; i++) {
        size_t k = 0;
        while (k < key->readers_len && !slice_equal(key->readers[k], out->readers[i])) {
            k++;
        }
        both[len] = out->readers[i];
        len += k < key->readers_len;
    }
    out->readers = both;
    out->readers_len = len;
    out->subject = key->subject;
    return SHOAL_OK;
}

static enum shoal_err narrow_grants(const struct caller *key, struct slice tenant,
                                    struct arena *arena, struct caller *out, struct errbuf *why)
{
    const struct caller_grant all = { .pattern = "*",
                                      .right = key->kind == CALLER_READER ? ACCESS_READ
                                                                          : ACCESS_WRITE };
    const struct slice own = caller_tenant_members(tenant, arena);
    out->grants_len = key->kind == CALLER_TENANT ? key->grants_len : 1;
    struct caller_grant *grants = arena_array(arena, out->grants_len + 1, sizeof(*grants));
    TRY(grants == NULL || own.len == 0 ? SHOAL_ENOMEM : SHOAL_OK);
    for (size_t i = 0; i < out->grants_len; i++) {
        struct caller_grant *g = &grants[i];
        *g = key->kind == CALLER_TENANT ? key->grants[i] : all;
        if (tenant.len > 0 && g->own.len > 0 && !slice_equal(g->own, own)) {
            return err_set(why, SHOAL_EDENIED,
                           "this key is for its own points, and cannot act for another tenant");
        }
        if (tenant.len > 0 && g->without_tenant) {
            return err_set(why, SHOAL_EDENIED,
                           "this key is for a user without a tenant; name the tenant first, or "
                           "together with the user");
        }
        g->own = tenant.len > 0 ? own : g->own;
        g->without_tenant = g->own.len == 0;
        g->right = g->right == ACCESS_MANAGE ? ACCESS_WRITE : g->right;
        g->may_index = false;
    }
    out->kind = CALLER_TENANT;
    out->grants = grants;
    return SHOAL_OK;
}

/* The tenant owns what is stored, and the zones of both hold. Only the operator, who could make the
 * tenant's keys, spends its budget. */
static enum shoal_err join_tenant(const struct auth_request *request, const struct caller *key,
                                  struct slice name, struct caller *out)
{
    struct caller tenant = { .kind = CALLER_TENANT };
    struct zone_set *zones = arena_alloc(request->arena, sizeof(*zones));
    bool ok = true;
    TRY_ALLOC(zones);
    caller_set_tenant(&tenant, request, name, &ok);
    if (ok && tenant.zones != NULL) {
        *zones = zone_set_intersect(key->zones, tenant.zones);
        out->zones = zones;
    }
    out->owners = tenant.owners;
    out->owners_len = tenant.owners_len;
    out->who.epoch = tenant.who.epoch;
    if (key->kind == CALLER_OPERATOR) {
        out->tenant = tenant.tenant;
        out->account = tenant.account;
        out->who = tenant.who;
        out->flow = tenant.flow;
    }
    return ok ? SHOAL_OK : SHOAL_ENOMEM;
}

/* A user is the same one with other groups. Without a name, the groups tell users apart. */
static enum shoal_err name_user(const struct caller *key, const struct acted_user *u,
                                struct arena *arena, struct caller *out)
{
    struct buf text = buf_make(arena->max);
    (void)buf_append_slice(&text, key->acts_for);
    (void)buf_append_str(&text, tenant_account(u->tenant).text);
    (void)buf_append_char(&text, '/');
    percent_encode(&text, u->name);
    for (size_t i = 0; u->name.len == 0 && i < u->groups_len; i++) {
        (void)buf_append_char(&text, ',');
        percent_encode(&text, u->groups[i]);
    }
    (void)buf_append_char(&text, ' ');
    TRY(buf_keep(&text, arena, &out->acts_for));
    const size_t len = strlen(out->backend->name);
    (void)snprintf(out->name + len, sizeof(out->name) - len, " for %.*s",
                   (int)out->acts_for.len - 1, out->acts_for.data);
    return SHOAL_OK;
}

static enum shoal_err identify(const struct auth_request *request, struct caller *out,
                               struct errbuf *why)
{
    struct arena *arena = request->arena;
    struct slice rest = request->credential;
    const struct slice names = take_names(&rest);
    if (rest.data == NULL || is_acting(caller_own_credential(request->credential))) {
        return err_set(why, SHOAL_ENOKEY,
                       "to act for a user, send " ACTING_PREFIX "NAMES:KEY, nested at most %d deep",
                       DEPTH_MAX);
    }
    TRY(caller_identify(request->keys, request->map, rest, request->now_s, arena, out, why));
    struct acted_user user = { .groups_len = 0 };
    const enum shoal_err rc = read_user(names, arena, &user, why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOMEM ? rc : err_prefix(why, SHOAL_ENOKEY, "acting for a user");
    }
    struct caller *key = arena_alloc(arena, sizeof(*key));
    TRY_ALLOC(key);
    *key = *out;
    out->backend = caller_backend(key);
    TRY(name_user(key, &user, arena, out));
    TRY(narrow_readers(key, &user, arena, out, why));
    TRY(narrow_grants(key, user.tenant, arena, out, why));
    return user.tenant.len == 0 ? SHOAL_OK : join_tenant(request, key, user.tenant, out);
}

const struct auth_method auth_acting = { .wants_map = is_acting, .identify = identify };
