/* Kept readers: what an op with OP_KEEPS_READERS makes of a payload.
 *
 * The shard decides this when it applies the op, so no change of readers can come in between.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SHARD_STATE_KEPT_READERS_H
#define SHOAL_SHARD_STATE_KEPT_READERS_H

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"
#include "shard/state/op.h"

/* As `spaces` of an op that replaces payloads: a point keeps its readers unless the new payload has
 * that member. Nodes know it from the cluster version CLUSTER_0_7 on. */
#define OP_KEEPS_READERS (UINT32_C(1) << 31)

static inline bool op_replaces_payloads(enum op_kind kind)
{
    return kind == OP_UPSERT || kind == OP_OVERWRITE_PAYLOAD || kind == OP_CLEAR_PAYLOAD;
}

/* Adds the readers of `old` to *next, unless that names the member, even as null. *next then lies
 * in `text`, which is empty before. Both payloads are objects, or empty. Errors are those of
 * json_parse and of the buf. */
SHOAL_MUST_CHECK enum shoal_err kept_readers_add(struct slice old, struct slice *next,
                                                 struct buf *text, struct errbuf *why);

#endif
