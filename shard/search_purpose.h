/* Search purpose: what a caller within the shard says of a search, beside its query.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_SEARCH_PURPOSE_H
#define SHOAL_SHARD_SEARCH_PURPOSE_H

#include "shard/shard.h"

struct search_purpose {
    uint64_t flow; /* who asks (base/flows.h) */
    /* It is the scan of the recall sampler, for which codes suffice if vectors are on the disk. */
    bool is_sample;
    /* Above 0: it is a trial of the sampler, with this factor on its effort or on its patience. */
    float trial_factor;
    bool tries_patience;
};

/* As shard_search. */
SHOAL_MUST_CHECK enum shoal_err shard__search(struct shard *s, const struct shard_query *q,
                                              struct search_purpose purpose, struct shard_hit *hits,
                                              size_t *n_out, struct shard_plan *report,
                                              struct errbuf *why);

#endif
