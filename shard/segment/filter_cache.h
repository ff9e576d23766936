/* Filter cache: recent bitmaps of a segment's filters, in the order of an index's rows.
 *
 * A filter has a bit for each ordinal, so a search looks up the ordinal of every row that it
 * passes, and mostly waits for memory. A reader or a tenant brings the same bitmap with each
 * search. So a bitmap that comes a second time is reordered and kept. Bitmaps are compared in full,
 * and a segment never changes, so no entry is ever out of date.
 *
 * Threads: any. A search that finds its entry locked goes without it. */
#ifndef SHOAL_SHARD_FILTER_CACHE_H
#define SHOAL_SHARD_FILTER_CACHE_H

#include "index/index.h"
#include "shard/store/bits.h"

/* All entries together take two bits times this for each row. */
#define FILTER_CACHE_ENTRIES 61
/* The map of a smaller segment stays in the processor's cache. */
#define FILTER_CACHE_ROWS_MIN 16384U

struct cached_filter {
    atomic_bool is_locked; /* guards the rest */
    uint64_t missed;       /* the hash of the last bitmap, if that was not found here */
    struct bits *by_ordinal, *by_row;
    size_t allowed_len; /* in `by_row` */
};

/* It begins zeroed. */
struct filter_cache {
    struct cached_filter entries[FILTER_CACHE_ENTRIES];
};

void filter_cache_release(struct filter_cache *c);
/* Replaces a filter with maps by an equal one without, over `rows` rows, and returns a reference to
 * its bitmap. NULL: the filter stays as it is. */
struct bits *filter_cache_reorder(struct filter_cache *c, struct index_filter *f, uint32_t rows);

#endif
