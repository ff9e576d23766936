#include "server/service/call_zones.h"

#include "server/catalog/catalog_zones.h"
#include "server/module.h"
#include "server/service/model_trail.h"
#include "server/service/service.h"

enum shoal_err call_zones_admit(struct call *call)
{
    call->ctx.zones = call->caller->zones;
    if (request_log_audits(call->service->config.log)) {
        call->ctx.trail = arena_alloc(call->arena, sizeof(*call->ctx.trail));
        if (call->ctx.trail == NULL) {
            return SHOAL_ENOMEM;
        }
        model_trail_init(call->ctx.trail);
    }
    return gateway_check_zones(call->gateway, call->ctx.zones, &call->why);
}

enum shoal_err call_zones_check_write(struct call *call)
{
    const struct slice name = call_collection_name(call);
    if (call->operation->right != NEEDS_WRITE || name.len == 0) {
        return SHOAL_OK;
    }
    struct catalog_map *m = gateway_map(call->gateway);
    const struct catalog_collection *c = catalog_map_resolve(m, name);
    const size_t outside = c == NULL ? 0 : catalog_zones_outside_all(m, c);
    const enum shoal_err rc =
        outside == 0 ? SHOAL_OK
                     : err_set(&call->why, SHOAL_EUNAVAILABLE,
                               "`%s` takes no writes until its replicas have moved into the zones "
                               "[%s]; %zu are still outside",
                               c->name, c->zones.list, outside);
    catalog_map_unref(m);
    return rc;
}

enum shoal_err call_zones_settle_new(struct call *call, struct collection_settings *settings)
{
    const struct zone_set *tenant = call->caller->zones;
    const struct zone_set asked = zone_set_parse(settings->zones);
    if (tenant == NULL || zone_set_is_within(&asked, tenant)) {
        return SHOAL_OK;
    }
    return asked.is_limited ? err_set(&call->why, SHOAL_EDENIED,
                                      "zones: must lie within the tenant's, [%s]", tenant->list)
                            : settings_set_zones(settings, tenant->list, call->arena);
}

enum shoal_err call_zones_check_change(struct call *call, struct slice before, struct slice after,
                                       struct errbuf *why)
{
    const struct zone_set was = zone_set_parse(before);
    const struct zone_set is = zone_set_parse(after);
    if (slice_equal(before, after)) {
        return SHOAL_OK;
    }
    if (call->caller->kind == CALLER_TENANT && !zone_set_is_within(&is, &was)) {
        return err_set(why, SHOAL_EDENIED, "zones: only the operator may widen them");
    }
    struct catalog_map *m = gateway_map(call->gateway);
    const enum shoal_err rc = catalog_zones_check_nodes(m, &is, why);
    catalog_map_unref(m);
    return rc;
}

static bool has_node_in(const struct catalog_map *m, struct slice zone)
{
    for (size_t i = 0; i < m->nodes_len; i++) {
        if (slice_is(zone, m->nodes[i].zone)) {
            return true;
        }
    }
    return false;
}

enum shoal_err call_zones_warn_of_unknown(struct call *call, struct slice list)
{
    const struct catalog_map *m = call_map(call);
    if (m == NULL) {
        return SHOAL_ENOMEM;
    }
    for (struct slice zone; zone_list_next(&list, &zone);) {
        if (!has_node_in(m, zone) &&
            (server_module.has_model_in == NULL || !server_module.has_model_in(call, zone))) {
            return call_warn(call,
                             "no node and no model is in the zone `%.*s`: check its name, or start "
                             "a process with --zone",
                             (int)zone.len, zone.data);
        }
    }
    return SHOAL_OK;
}

static bool holds(const struct catalog_collection *c, const struct catalog_node *n)
{
    for (size_t s = 0; s < c->shards_len; s++) {
        if (catalog_shard_on(&c->shards[s], n->id) != NULL) {
            return true;
        }
    }
    return false;
}

struct zone_set call_zones_for_audit(const struct call *call, bool has_succeeded)
{
    const struct collection *used = call->collection;
    const struct zone_set zones = zone_set_intersect(used == NULL ? NULL : &used->zones,
                                                     call->ctx.zones);
    if (!zones.is_limited || used == NULL || !has_succeeded) {
        return zones;
    }
    struct catalog_map *m = gateway_map(call->gateway);
    const struct catalog_collection *c = catalog_map_find(m, slice_from_str(used->name));
    for (size_t i = 0; c != NULL && i < m->nodes_len; i++) {
        const struct catalog_node *n = &m->nodes[i];
        if (zone_set_allows(&used->zones, n->zone) && holds(c, n)) {
            model_trail_add(call->ctx.trail, "replica", n->name, n->zone);
        }
    }
    catalog_map_unref(m);
    return zones;
}
