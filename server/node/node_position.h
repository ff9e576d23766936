/* Position: how far the log of a node's replica reaches, which a recovery chooses heirs by
 * (catalog_recovery.h). The replica needs no leader to say it.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_NODE_POSITION_H
#define SHOAL_SERVER_NODE_POSITION_H

#include "server/catalog/catalog_recovery.h"
#include "server/node/node.h"

/* {"shard": id} -> {"term", "index", "is_led", "outgoing"} */
#define NODE_CALL_POSITION "shard.position"

/* A replica whose files are lost or damaged has index 0. Errors are those of node_shard_acquire. */
SHOAL_MUST_CHECK enum shoal_err node_position(struct node *n, uint64_t shard, uint64_t deadline_ns,
                                              struct replica_position *out, struct errbuf *why);
/* Asks the node at this address, and answers such a call. */
SHOAL_MUST_CHECK enum shoal_err node_position_ask(struct directory *d, const char *address,
                                                  uint64_t shard, uint64_t deadline_ns,
                                                  struct replica_position *out, struct errbuf *why);
enum shoal_err node_position_answer(struct node *n, struct slice argument, uint64_t deadline_ns,
                                    struct buf *json, struct errbuf *why);

#endif
