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
        auth__add_limits(c, arena, LIMIT_ORGANISATION, slice_from_str(parent->name), parent->rules,
                         ok);
    }
    auth__add_limits(c, arena, LIMIT_TENANT, name, t == NULL ? NULL : t->rules, ok);
    c->who.epoch = request->map->epoch;
    c->tenant = c->who.levels[c->who.len - 1].name;
    c->zones = zones_of(t, parent, arena, ok);
    c->flow = flow_make(hash64(name.data, name.len), t == NULL ? 1 : t->weight);
}
