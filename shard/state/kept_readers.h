/* Kept readers: what an op with `keeps_readers` makes of a payload.
 *
 * The shard decides this when it applies the op, so no change of readers can come in between.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SHARD_STATE_KEPT_READERS_H
#define SHOAL_SHARD_STATE_KEPT_READERS_H

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

/* Adds the readers of `old` to *next, unless that names the member, even as null. *next then lies
 * in `text`, which is empty before. Both payloads are objects, or empty. Errors are those of
 * json_parse and of the buf. */
SHOAL_MUST_CHECK enum shoal_err kept_readers_add(struct slice old, struct slice *next,
                                                 struct buf *text, struct errbuf *why);

#endif
