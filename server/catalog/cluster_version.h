/* Cluster version: the release that every node of the cluster has reached.
 *
 * A command raises it, and it never goes down. From that log entry on, all copies of the catalog
 * may apply commands in the way of the new release, and no node of an earlier one can join.
 *
 * A catalog begins with 0, and stored ones may have any number. Code outside the state machine
 * therefore asks server/directory/directory_version.h, which brings it to CLUSTER_VERSION_FLOOR.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_CATALOG_CLUSTER_VERSION_H
#define SHOAL_SERVER_CATALOG_CLUSTER_VERSION_H

#include "server/catalog/catalog.h"

/* The numbers are stored, and are the minor versions. */
#define CLUSTER_0_6 6U
#define CLUSTER_0_7 7U
/* The oldest release that works beside this one. */
#define CLUSTER_VERSION_FLOOR CLUSTER_0_6
#define CLUSTER_VERSION_OWN CLUSTER_0_7

/* Prints the command that raises the version. It is refused with SHOAL_ECONFLICT unless the map
 * still has this epoch, because another node may have joined. */
enum shoal_err catalog_command_version(struct buf *out, uint32_t version, uint64_t epoch);
catalog_apply_fn cluster_version_apply;

#endif
