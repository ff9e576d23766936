/* Row set cache: the rows that recent searches of a large shard were filtered to.
 *
 * A reader brings the same filter with each search, and making its bitmap takes longer than the
 * search itself. A key is the whole filter with all that tells generations apart, so nothing needs
 * to tell the cache of a write.
 *
 * Threads: any. A search that finds its entry locked goes without it. */
#ifndef SHOAL_SHARD_ROW_SET_CACHE_H
#define SHOAL_SHARD_ROW_SET_CACHE_H

#include "shard/filter_rows.h"

#define ROW_SET_CACHE_ENTRIES 64
#define ROW_SET_CACHE_POINTS_MIN 16384U

struct cached_rows {
    atomic_bool is_locked; /* guards the rest */
    struct buf key;
    struct row_set rows;
};

/* It begins zeroed. */
struct row_set_cache {
    struct cached_rows entries[ROW_SET_CACHE_ENTRIES];
};

void row_set_cache_release(struct row_set_cache *c);
/* As filter_rows, but `forms` is not NULL, and the caller must not change the set. */
SHOAL_MUST_CHECK enum shoal_err filter_rows_cached(
    struct shard *s, const struct filter *f, const struct filter_forms *forms, uint64_t deadline_ns,
    struct generation **g, struct row_set *out, struct filter_result *result, struct errbuf *why);

#endif
