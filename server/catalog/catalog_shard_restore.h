/* Restoring one shard, in the catalog. The shard is made as the only one of a pending collection
 * (catalog_command_prepare), and then takes the place of a shard of another collection in one step.
 * Its further replicas come on the nodes that had the old one.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_CATALOG_CATALOG_SHARD_RESTORE_H
#define SHOAL_SERVER_CATALOG_CATALOG_SHARD_RESTORE_H

#include "base/json/json.h"
#include "server/catalog/catalog.h"

/* `shard` is the id of the shard that goes. SHOAL_ENOTFOUND: it is gone, or nothing is pending
 * under that name. SHOAL_ECONFLICT: it is being split, or the collection has changed in a way that
 * the new shard has missed. Versions up to 0.3.0 do not know this command. */
enum shoal_err catalog_command_install_shard(struct buf *out, struct slice pending,
                                             struct slice collection, uint64_t shard);
/* Applies that command to a copy of the map. */
enum shoal_err catalog_shard_restore_apply(struct catalog_map *m, struct json_value command,
                                           struct errbuf *why);

#endif
