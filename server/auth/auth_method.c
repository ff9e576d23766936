#include "server/auth/auth_method.h"

#include "base/flows.h"
#include "base/hash.h"

#include <assert.h>

struct slice auth__copy(struct arena *arena, struct slice text, bool *ok)
{
    const char *copy = arena_strndup(arena, text.data, text.len);
    *ok = *ok && copy != NULL;
    return slice_make(copy, copy == NULL ? 0 : text.len);
}

void auth__add_limits(struct caller *c, struct arena *arena, enum limit_kind kind,
                      struct slice name, const struct limit_rules *rules, bool *ok)
{
    struct limit_rules *copy = rules == NULL ? NULL : arena_alloc(arena, sizeof(*copy));
    if (copy != NULL) {
        *copy = *rules;
    }
    *ok = *ok && (rules == NULL || copy != NULL);
    assert(c->who.len < LIMIT_LEVELS_MAX);
    c->who.levels[c->who.len++] =
        (struct limit_level){ .kind = kind, .name = auth__copy(arena, name, ok), .rules = copy };
}

static const struct zone_set *zones_of(const struct catalog_tenant *t,
                                       const struct catalog_tenant *parent, struct arena *arena,
                                       bool *ok)
{
    const struct zone_set own = zone_set_parse(slice_from_str(t == NULL ? "" : t->zones));
    const struct zone_set above = zone_set_parse(
        slice_from_str(parent == NULL ? "" : parent->zones));
    if (!own.is_limited && !above.is_limited) {
        return NULL;
    }
    struct zone_set *both = arena_alloc(arena, sizeof(*both));
    *ok = *ok && both != NULL;
    if (both != NULL) {
        *both = zone_set_intersect(&own, &above);
    }
    return both;
}

static void set_account(struct caller *c, const struct auth_request *request, struct slice account,
                        const struct catalog_tenant *t, bool *ok)
{
    auth__add_limits(c, request->arena, LIMIT_TENANT, account, t == NULL ? NULL : t->rules, ok);
    c->who.epoch = request->map->epoch;
    c->tenant = c->account = c->who.levels[c->who.len - 1].name;
    c->flow = flow_make(hash64(account.data, account.len), t == NULL ? 1 : t->weight);
}

void auth__set_budget(struct caller *c, const struct auth_request *request, struct slice name,
                      bool *ok)
{
    set_account(c, request, name, NULL, ok);
}

void caller_set_tenant(struct caller *c, const struct auth_request *request, struct slice name,
                       bool *ok)
{
    struct arena *arena = request->arena;
    const struct catalog_tenant *t = catalog_tenants_find(request->map, name);
    const struct catalog_tenant *parent = NULL;
    if (t != NULL && t->parent[0] != '\0') {
        parent = catalog_tenants_find(request->map, slice_from_str(t->parent));
    }
    if (parent != NULL && parent->rules != NULL) { /* A parent without rules limits nobody. */
        auth__add_limits(c, arena, LIMIT_ORGANISATION,
                         slice_from_str(tenant_account(slice_from_str(parent->name)).text),
                         parent->rules, ok);
    }
    set_account(c, request, slice_from_str(tenant_account(name).text), t, ok);
    c->tenant = auth__copy(arena, name, ok);
    c->zones = zones_of(t, parent, arena, ok);
    struct slice *owner = arena_alloc(arena, sizeof(*owner));
    if (owner == NULL) {
        *ok = false;
        return;
    }
    *owner = c->tenant;
    c->owners = owner;
    c->owners_len = 1;
}
