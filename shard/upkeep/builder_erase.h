/* Has the builder rewrite the segments that hold removed data, and no others.
 *
 * Threads: any but the builder's own. */
#ifndef SHOAL_SHARD_BUILDER_ERASE_H
#define SHOAL_SHARD_BUILDER_ERASE_H

#include "shard/store/store_wipe.h"
#include "shard/upkeep/builder.h"

/* Returns when the generation has no row or named vector that was removed up to this log index. A
 * segment is rewritten once at most, however many rows die meanwhile. `is_awaited` gives the builds
 * ordinary priority. Errors are those of wipe_pause, and the failure of a build. */
SHOAL_MUST_CHECK enum shoal_err builder_erase(struct builder *b, uint64_t index, bool is_awaited,
                                              const struct wipe_wait *wait, struct errbuf *why);
/* The same, and all rows that grow now are sealed and indexed. Unless more rows come, the builder
 * has no work left. It makes no merge that it would not make anyway. */
SHOAL_MUST_CHECK enum shoal_err builder_settle(struct builder *b, uint64_t index,
                                               const struct wipe_wait *wait, struct errbuf *why);

#endif
