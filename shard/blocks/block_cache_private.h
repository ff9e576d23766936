/* What the block reader does with the cache. Every call takes NULL for a cache that holds nothing.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_BLOCKS_BLOCK_CACHE_PRIVATE_H
#define SHOAL_SHARD_BLOCKS_BLOCK_CACHE_PRIVATE_H

#include "base/bytes.h"
#include "shard/blocks/block_cache.h"

/* Two objects of one owner whose names begin alike cost each other their places, and nothing else:
 * a tag depends on the whole name. */
struct block_key {
    uint64_t owner;
    uint64_t object; /* the beginning of its name */
    uint32_t number;
};

static inline struct block_key block__key(uint64_t owner, const struct block_name *object,
                                          uint32_t number)
{
    return (struct block_key){ owner, bytes_get_le64(object->bytes), number };
}

/* Reads a block as the store has it, unverified, or only looks for it if `out` is NULL. Unless it
 * is a scan's, the read keeps the block, for this tenant. Returns false if it is not there. */
bool block_cache__get(struct block_cache *c, struct block_key key, uint64_t tenant, bool is_scan,
                      char out[BLOCK_BYTES]);
/* Keeps the block if it can. */
void block_cache__put(struct block_cache *c, struct block_key key, uint64_t tenant, bool is_scan,
                      struct slice block);
/* Forgets a block that has not passed. */
void block_cache__reject(struct block_cache *c, struct block_key key);

/* The blocks that one thread is fetching. Its members are private. */
struct block_flight {
    const struct block_key *keys;
    size_t len;
    struct block_flight *next;
};

/* Announces those of the blocks that are neither cached nor being fetched. They are sorted to the
 * beginning of `keys`, which the flight borrows, and the others are overwritten. */
void block_cache__begin_flight(struct block_cache *c, struct block_flight *f,
                               struct block_key *keys, size_t len);
bool block_flight__has(const struct block_flight *f, struct block_key key);
void block_cache__end_flight(struct block_cache *c, struct block_flight *f);
/* Waits until nobody is fetching the block, or the thread's work is stopped. The thread has no
 * flight. */
SHOAL_MUST_CHECK enum shoal_err block_cache__await(struct block_cache *c, struct block_key key,
                                                   struct errbuf *why);

void block_cache__count_round(struct block_cache *c, size_t requests, uint64_t bytes);
void block_cache__count_damage(struct block_cache *c);

#endif
