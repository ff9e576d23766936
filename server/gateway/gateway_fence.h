/* What a gateway does around dropping, replacing or filling shards
 * (server/catalog/catalog_fence.h).
 *
 * Threads: any. The calls block, and fail with SHOAL_EUNAVAILABLE. */
#ifndef SHOAL_SERVER_GATEWAY_GATEWAY_FENCE_H
#define SHOAL_SERVER_GATEWAY_GATEWAY_FENCE_H

#include "server/gateway/gateway.h"

/* Comes before the command. During an upgrade the catalog has no fences and nodes may have no
 * lease, so this refuses if the silent nodes are the majority of a shard. */
SHOAL_MUST_CHECK enum shoal_err gateway_check_drop(struct gateway *g, struct slice name,
                                                   struct errbuf *why);
/* Waits until no former shard of a collection of this name can acknowledge a write. */
SHOAL_MUST_CHECK enum shoal_err gateway_await_fences(struct gateway *g, struct slice name,
                                                     uint64_t deadline_ns, struct errbuf *why);
/* Waits while `init_from` fills it (server/background/unfinished_copy.h), which would undo a write,
 * and leave points out of a read. With a deadline of 0 it never blocks. */
SHOAL_MUST_CHECK enum shoal_err gateway_await_copy(struct gateway *g, struct slice name,
                                                   uint64_t deadline_ns, struct errbuf *why);
/* Raises the cluster version now if the catalog's leader is about to, so that a new cluster's first
 * collection can be dropped beside a silent node. Returns the errors of the catalog. */
SHOAL_MUST_CHECK enum shoal_err gateway_enable_fences(struct directory *d, uint64_t deadline_ns,
                                                      struct errbuf *why);

#endif
