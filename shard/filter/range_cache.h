/* Range cache: the rows of recent range conditions. A range that covers half of a shard takes a
 * pass over half of its pairs, and the same filter often comes with many queries.
 *
 * The key of an entry has the log index of the last change of the field's codes. The definition of
 * the field stores that index, so a transaction that sees other codes also looks for another key.
 * Only committed codes may be cached.
 *
 * Entries and bytes are bounded, and the entry that was not used for the longest time goes first.
 *
 * Threads: any. The lock is held while a set is copied. */
#ifndef SHOAL_SHARD_RANGE_CACHE_H
#define SHOAL_SHARD_RANGE_CACHE_H

#include "base/thread.h"
#include "shard/segment/rows.h"

#define RANGE_CACHE_ENTRIES 64u
#define RANGE_CACHE_BYTES_MAX (16u << 20)
/* A set of fewer rows is soon found again: until it is used, it is the first to go. */
#define RANGE_CACHE_SMALL_ROWS 64u

/* With this for its field, a key stands for a list of values. `low` and `high` are then a digest,
 * and `changed` is the last write to the shard. */
#define RANGE_KEY_OF_LIST UINT64_MAX

struct range_key {
    uint64_t field;   /* number */
    uint64_t changed; /* log index */
    uint64_t low, high;
};

struct range_entry {
    struct range_key key;
    uint64_t used;             /* a count of uses; 0: empty */
    struct rows_block *blocks; /* owned, with their data, in one piece */
    size_t len, bytes;
};

struct range_cache {
    struct mutex lock; /* guards all */
    struct range_entry entries[RANGE_CACHE_ENTRIES];
    size_t bytes;
    uint64_t uses;
};

void range_cache_init(struct range_cache *c); /* allocates nothing */
void range_cache_release(struct range_cache *c);

/* A copy in the arena. False when it is not there, or no memory is. */
bool range_cache_get(struct range_cache *c, const struct range_key *key, struct arena *arena,
                     struct rows *out);
/* Keeps a copy, or not. */
void range_cache_put(struct range_cache *c, const struct range_key *key, const struct rows *rows);

#endif
