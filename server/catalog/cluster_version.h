/* Cluster version: the release that every process of the cluster has reached.
 *
 * The catalog's leader raises it with a command once all processes are upgraded, and it never goes
 * down. From that log entry on, all copies of the catalog may apply commands in the way of the new
 * release, and no node of an earlier one can join.
 *
 * It is 0 while a process before 0.5.0 takes part, since those do not know the command, and in a
 * process that has always been alone. Code outside the state machine therefore asks
 * server/directory/directory_version.h.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_CATALOG_CLUSTER_VERSION_H
#define SHOAL_SERVER_CATALOG_CLUSTER_VERSION_H

#include "server/catalog/catalog.h"

/* The numbers are stored, and are the minor versions. CLUSTER_0_2 includes 0.1.0. */
#define CLUSTER_0_2 2U
#define CLUSTER_0_3 3U
#define CLUSTER_0_4 4U
#define CLUSTER_0_5 5U
#define CLUSTER_0_6 6U
#define CLUSTER_0_7 7U
#define CLUSTER_VERSION_OWN CLUSTER_0_7

/* Prints the command that raises the version to this build's. It is refused with SHOAL_ECONFLICT
 * unless the map still has this epoch, because another node may have joined. */
enum shoal_err catalog_command_version(struct buf *out, uint64_t epoch);
catalog_apply_fn cluster_version_apply;

#endif
