/* Lost replica: one of several whose log is gone. It says that it is gone for good, and comes anew,
 * with all that the others have (replica_rule.h). Private to the node. */
#ifndef SHOAL_SERVER_LOST_REPLICA_H
#define SHOAL_SERVER_LOST_REPLICA_H

#include "server/node/node_private.h"

/* Before the shard in `dir` is opened. SHOAL_EUNAVAILABLE: it is lost, and another member is to
 * take its place on this node. SHOAL_ECORRUPT: it is lost, and was the only one. May block until
 * the catalog has heard of it. */
SHOAL_MUST_CHECK enum shoal_err lost_replica_check(const struct node *n,
                                                   const struct catalog_collection *of,
                                                   const struct catalog_shard *shard,
                                                   const char *dir, bool is_map_current,
                                                   struct errbuf *why);
/* Tells the catalog that the replica of this node is gone for good; blocks for a second at most.
 * SHOAL_ECONFLICT: the others cannot go on without it now. */
SHOAL_MUST_CHECK enum shoal_err lost_replica_give_up(const struct node *n,
                                                     const struct catalog_collection *of,
                                                     const struct catalog_shard *shard);

#endif
