/* Check: the invariants of a map, which all code that reads one relies on.
 *
 *     every replica lies on a node of the map
 *     every shard has a replica that stays, and no member twice
 *     some node stays, if there are any
 *
 * A command that would break one is refused, and a text that breaks one is no map.
 *
 * Threads: a pure function. */
#ifndef SHOAL_SERVER_CATALOG_CHECK_H
#define SHOAL_SERVER_CATALOG_CHECK_H

#include "server/catalog/catalog.h"

enum catalog_scope {
    CATALOG_WHOLE,
    CATALOG_CHANGED /* only the collections that are not sealed yet */
};

/* Returns false, and says in `why` under the code `rc` what is broken. */
bool catalog_map_check(const struct catalog_map *m, enum catalog_scope scope, enum shoal_err rc,
                       struct errbuf *why);

#endif
