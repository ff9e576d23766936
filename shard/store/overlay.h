/* Overlay: the changes to a store that are in memory alone, ordered by table and key.
 *
 * An overlay is one version, and never changes once readers have it. A write transaction changes a
 * copy, which shares the entries. The bound on a flush keeps it to a thousand entries, so a sorted
 * array of pointers is copied in microseconds. Private to the store.
 *
 * Threads: any may hold a reference; only the maker of a copy changes it. */
#ifndef SHOAL_SHARD_OVERLAY_H
#define SHOAL_SHARD_OVERLAY_H

#include "shard/store/store.h"

#include <stdatomic.h>

/* An entry weighs its bytes and a page, which is about what it takes on the disk to flush it. One
 * overlay weighs no more than the store's reserve. The entries of the whole process, those that
 * only readers still hold included, weigh no more than the largest shared reserve. */
#define OVERLAY_WEIGHT_MAX STORE_RESERVE_BYTES
#define OVERLAYS_WEIGHT_MAX (16 * (uint64_t)STORE_RESERVE_BYTES)
#define OVERLAY_TABLES (STORE_TABLES_MAX + 2) /* handles, with LMDB's own */

struct overlay_entry {
    atomic_uint refs;
    store_table table;
    struct slice key;
    struct slice value; /* NULL for its data: the key is deleted */
    _Alignas(16) char bytes[];
};

struct overlay {
    atomic_uint refs;
    uint64_t commit; /* LMDB's number of the state that it changes */
    uint64_t weight;
    struct overlay_table {
        bool is_changed;
        int32_t entries; /* more than in the file */
        int64_t bytes;   /* of values, likewise */
    } tables[OVERLAY_TABLES];
    struct overlay_entry **entries;
    size_t len, cap;
};

/* Of NULL an empty one. Returns NULL without memory. */
struct overlay *overlay_copy(const struct overlay *o);
struct overlay *overlay_ref(struct overlay *o); /* NULL is fine, here and below */
void overlay_unref(struct overlay *o);

static inline bool overlay_changes(const struct overlay *o, store_table t)
{
    return o != NULL && o->tables[t].is_changed;
}

/* Returns NULL if the file decides about the key. */
const struct overlay_entry *overlay_find(const struct overlay *o, store_table t, struct slice key);
/* Returns the table's nearest entry after `from` (step 1) or before it (-1), or NULL. With
 * `includes` it may be that of `from`. An empty `from` lies at the end where the steps begin. */
const struct overlay_entry *overlay_nearest(const struct overlay *o, store_table t,
                                            struct slice from, int step, bool includes);
/* Gives the key a value of `len` bytes, which the caller writes to *room, or deletes it if `room`
 * is NULL. `old` is its value until now. SHOAL_EFULL: too much weight; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err overlay_put(struct overlay *o, store_table t, struct slice key,
                                            struct slice old, size_t len, void **room);

#endif
