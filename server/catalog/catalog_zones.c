#include "server/catalog/catalog_zones.h"

#include "server/catalog/catalog_tenants.h"

size_t catalog_zones_outside(const struct catalog_map *m, const struct catalog_shard *shard)
{
    size_t count = 0;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const struct catalog_node *n = catalog_map_node(m, shard->replicas[i].node);
        count += n != NULL && !catalog_zones_admit(shard, n);
    }
    return count;
}

size_t catalog_zones_outside_all(const struct catalog_map *m, const struct catalog_collection *c)
{
    size_t count = 0;
    for (size_t s = 0; c->zones.is_limited && s < c->shards_len; s++) {
        count += catalog_zones_outside(m, &c->shards[s]);
    }
    return count;
}

bool catalog_zones_in_use(const struct catalog_map *m)
{
    bool found = false;
    for (size_t i = 0; i < m->nodes_len && !found; i++) {
        found = m->nodes[i].zone[0] != '\0';
    }
    for (size_t i = 0; i < m->collections_len && !found; i++) {
        found = m->collections[i]->zones.is_limited;
    }
    for (size_t i = 0; i < m->tenants_len && !found; i++) {
        found = m->tenants[i]->zones[0] != '\0';
    }
    return found;
}

enum shoal_err catalog_zones_refuse(const struct zone_set *zones, struct errbuf *why)
{
    return err_set(why, SHOAL_EINVAL,
                   "no node is in the zones [%s] to hold the collection: start one with --zone",
                   zones->list);
}

enum shoal_err catalog_zones_check_nodes(const struct catalog_map *m, const struct zone_set *zones,
                                         struct errbuf *why)
{
    bool found = !zones->is_limited;
    for (size_t i = 0; i < m->nodes_len && !found; i++) {
        found = !m->nodes[i].leaves && zone_set_allows(zones, m->nodes[i].zone);
    }
    return found ? SHOAL_OK : catalog_zones_refuse(zones, why);
}

enum shoal_err catalog_zones_check_change(const struct catalog_map *m, const struct catalog_node *n,
                                          const char *zone, struct errbuf *why)
{
    for (size_t i = 0; strcmp(n->zone, zone) != 0 && i < m->collections_len; i++) {
        const struct catalog_collection *c = m->collections[i];
        for (size_t s = 0; s < c->shards_len && !zone_set_allows(&c->zones, zone); s++) {
            if (catalog_shard_on(&c->shards[s], n->id) != NULL) {
                return err_set(why, SHOAL_EVALIDATION,
                               "this node cannot change from the zone [%s] to [%s]: it holds `%s`, "
                               "which must stay in [%s]. Start it in its zone and drain it first",
                               n->zone, zone, c->name, c->zones.list);
            }
        }
    }
    return SHOAL_OK;
}
