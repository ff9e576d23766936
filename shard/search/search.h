/* Search: shard_search for callers within the shard, who say more about it.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_SEARCH_SEARCH_H
#define SHOAL_SHARD_SEARCH_SEARCH_H

#include "shard/search/aim.h"
#include "shard/shard.h"

SHOAL_MUST_CHECK enum shoal_err shard__search(struct shard *s, const struct shard_query *q,
                                              struct search_purpose purpose, struct shard_hit *hits,
                                              size_t *n_out, struct shard_plan *report,
                                              struct errbuf *why);

#endif
