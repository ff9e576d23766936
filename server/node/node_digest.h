/* The calls by which replicas are compared (shard/shard_divergence.h):
 *
 *     "shard.digest"   {"shard": id} -> {"index", "points", "hash", "leads"}
 *     "shard.outvote"  {"shard": id} -> {}
 *
 * Threads: any. All calls block. */
#ifndef SHOAL_SERVER_NODE_DIGEST_H
#define SHOAL_SERVER_NODE_DIGEST_H

#include "server/node/node.h"
#include "shard/shard_divergence.h"

/* A replica, and how it is reached. */
struct replica_address {
    struct node *node; /* NULL: it is in another process */
    struct directory *directory;
    const struct catalog_node *on;
    uint64_t shard;
};

/* As shard_digest. SHOAL_EUNSUPPORTED: its node is of an earlier version. */
SHOAL_MUST_CHECK enum shoal_err node_digest_ask(const struct replica_address *replica,
                                                uint64_t deadline_ns, struct shard_digest *out,
                                                struct errbuf *why);
/* As shard_outvote. */
SHOAL_MUST_CHECK enum shoal_err node_digest_outvote(const struct replica_address *replica,
                                                    uint64_t deadline_ns, struct errbuf *why);

/* The node's side of both. */
bool node_is_digest_call(struct slice op);
enum shoal_err node_digest_answer(struct node *n, struct slice op, struct slice argument,
                                  uint64_t deadline_ns, struct buf *json, struct errbuf *why);

#endif
