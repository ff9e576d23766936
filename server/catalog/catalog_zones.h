/* Trust zones, in the catalog: which nodes may hold a collection's replicas.
 *
 * A node tells its zone when it joins, and a collection has its zones in its settings. No command
 * puts a replica outside them. One lies outside only after the zones were narrowed, until
 * replica_placement.h has moved it. A node cannot change its zone in a way that leaves one outside.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_CATALOG_CATALOG_ZONES_H
#define SHOAL_SERVER_CATALOG_CATALOG_ZONES_H

#include "server/catalog/catalog.h"

/* Returns whether the node may hold a replica of the shard. */
static inline bool catalog_zones_admit(const struct catalog_shard *shard,
                                       const struct catalog_node *n)
{
    return zone_set_allows(shard->zones, n->zone);
}

/* Returns how many replicas lie outside their zones. */
size_t catalog_zones_outside(const struct catalog_map *m, const struct catalog_shard *shard);
size_t catalog_zones_outside_all(const struct catalog_map *m, const struct catalog_collection *c);
/* Returns whether a node, a collection or a tenant has a zone. */
bool catalog_zones_in_use(const struct catalog_map *m);

/* SHOAL_EINVAL: no node that stays is in the zones. */
SHOAL_MUST_CHECK enum shoal_err catalog_zones_check_nodes(const struct catalog_map *m,
                                                          const struct zone_set *zones,
                                                          struct errbuf *why);
/* Records that no node is in the zones: SHOAL_EINVAL. */
enum shoal_err catalog_zones_refuse(const struct zone_set *zones, struct errbuf *why);
/* SHOAL_EVALIDATION: the node holds a replica that may not be in that zone. */
SHOAL_MUST_CHECK enum shoal_err catalog_zones_check_change(const struct catalog_map *m,
                                                           const struct catalog_node *n,
                                                           const char *zone, struct errbuf *why);

#endif
