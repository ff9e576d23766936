/* Remote scan: reads the dense vectors of a remote segment, in the order in which they lie.
 *
 * Threads: any. Errors as remote_round.h. */
#ifndef SHOAL_SHARD_REMOTE_SCAN_H
#define SHOAL_SHARD_REMOTE_SCAN_H

#include "shard/segment/segment.h"

/* `vector` is packed as the segment has it, and borrowed. */
typedef void remote_vector_fn(void *arg, uint32_t ordinal, const void *vector);

/* Calls `each` for every row with a vector that the filter allows. It goes by ordinal, and may be
 * NULL. */
SHOAL_MUST_CHECK enum shoal_err remote_scan_each(const struct segment *s, uint32_t space,
                                                 const struct index_filter *filter,
                                                 remote_vector_fn *each, void *arg,
                                                 struct errbuf *why);
/* segment_search by comparing every allowed vector. */
SHOAL_MUST_CHECK enum shoal_err remote_scan_search(const struct segment *s, uint32_t space,
                                                   const struct index_query *q,
                                                   struct index_hit *hits, size_t *n_out,
                                                   struct errbuf *why);

#endif
