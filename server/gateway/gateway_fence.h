/* What a gateway does around dropping, replacing or filling shards
 * (server/catalog/catalog_fence.h).
 *
 * Threads: any. The calls block, and fail with SHOAL_EUNAVAILABLE. */
#ifndef SHOAL_SERVER_GATEWAY_GATEWAY_FENCE_H
#define SHOAL_SERVER_GATEWAY_GATEWAY_FENCE_H

#include "server/gateway/gateway.h"

/* Waits until no former shard of a collection of this name can acknowledge a write. */
SHOAL_MUST_CHECK enum shoal_err gateway_await_fences(struct gateway *g, struct slice name,
                                                     uint64_t deadline_ns, struct errbuf *why);
/* Waits while `init_from` fills it (server/background/unfinished_copy.h), which would undo a write,
 * and leave points out of a read. With a deadline of 0 it never blocks. */
SHOAL_MUST_CHECK enum shoal_err gateway_await_copy(struct gateway *g, struct slice name,
                                                   uint64_t deadline_ns, struct errbuf *why);

#endif
