/* Remote search: finds the rows of remote segments that are nearest by their codes.
 *
 * It chooses the lists beforehand, by each segment's curve (remote_recall.h), and fetches those of
 * all segments in one round. A segment without a curve is read whole, as far as its rows count.
 *
 * The k best rows of a filter are among the best k / share of all, where the share is that of the
 * allowed rows in the nearest lists. So a search reads the lists that the curve asks for at that
 * depth. It begins with the filter's share of the whole segment, and locates the rows
 * (remote_rows.h) in the same round. If they turn out to lie elsewhere, a second round follows.
 *
 * Threads: any. Errors as remote_round.h. */
#ifndef SHOAL_SHARD_REMOTE_SEARCH_H
#define SHOAL_SHARD_REMOTE_SEARCH_H

#include "shard/segment/segment.h"

/* One of the segments, which are all of one shard. */
struct remote_read {
    const struct segment *segment;
    const struct index_filter *filter; /* by ordinal; may be NULL */
    float misses;                      /* the share of the neighbours that may lie in other lists */
    uint32_t lists_min;                /* that are read in any case */
};

struct remote_query {
    uint32_t space;      /* dense, and of one distance in all segments */
    const float *vector; /* as in struct index_query */
    size_t k;            /* The lists are chosen for so many neighbours. */
    size_t hits_max;     /* k or more */
    /* Above 0: the curves say nothing of this query. Lists are doubled, a round each time, until
     * the last half has brought at most this share of the best rows. */
    float missed_max;
};

struct remote_hit {
    float key, error; /* as in struct ranged_estimate */
    uint32_t read;
    uint32_t ordinal, position;
    uint32_t list_rank;
};

struct remote_hits {
    struct remote_hit *items; /* owned; the best first */
    size_t len;
};
void remote_hits_release(struct remote_hits *h);
SCOPE_VALUE(struct remote_hits, remote_hits_release);

/* The caller releases *out whatever the result. */
SHOAL_MUST_CHECK enum shoal_err remote_search(const struct remote_query *q,
                                              const struct remote_read *reads, size_t len,
                                              struct remote_hits *out, struct errbuf *why);
/* segment_search with no_rescore, in one segment. */
SHOAL_MUST_CHECK enum shoal_err remote_search_one(const struct segment *s, uint32_t space,
                                                  const struct index_query *q,
                                                  struct index_hit *hits, size_t *n_out,
                                                  struct errbuf *why);

#endif
