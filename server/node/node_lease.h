/* The node's side of fences (server/catalog/catalog_fence.h). Private to the node. */
#ifndef SHOAL_SERVER_NODE_NODE_LEASE_H
#define SHOAL_SERVER_NODE_NODE_LEASE_H

#include "server/node/node.h"
#include "shard/shard_batch.h"

/* Is shard_answer for an acquired node_shard, from any thread. A sole voter without a lease refuses
 * writes with SHOAL_EUNAVAILABLE. */
enum shoal_err node_shard__answer(void *handle, struct shard_request *q, struct arena *arena,
                                  struct shard_answer *out);
/* Is shard_answer_all likewise, for one or more reads that have all come before it begins. */
void node_shard__answer_all(void *handle, const struct shard_job *jobs, size_t len);
/* Tells the catalog which dropped shards are gone from here. By the node's keeper, without the
 * mutex, once the leftovers from before the start are removed. */
void node__confirm_fences(struct node *n);

#endif
