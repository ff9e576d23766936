/* Block cache: the blocks that a process has fetched, on its disk and within a limit of bytes.
 *
 * Blocks lie as they are in the store, and are verified at each read, so a disk that is full or
 * fails costs only requests. The file has no name and ends with the process: nothing in it can
 * outlast an erasure that happens while the process is down.
 *
 * A full cache gives up the blocks that scans have brought, then those that nobody has read for
 * BLOCK_STALE_NS, and then the least recently read ones of the tenant that holds the most. So a
 * tenant alone can fill it, and busy tenants get equal shares.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_BLOCKS_BLOCK_CACHE_H
#define SHOAL_SHARD_BLOCKS_BLOCK_CACHE_H

#include "base/clock.h"
#include "base/err.h"
#include "base/scope.h"
#include "shard/blocks/block.h"

#include <stdint.h>

#define BLOCK_STALE_NS (600 * NS_PER_S)

struct block_cache;

/* Touches the disk only with the first block, and then makes `dir`. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err block_cache_new(const char *dir, uint64_t bytes_max,
                                                struct block_cache **out);
/* All readers are freed, and all room is given back. */
void block_cache_free(struct block_cache *c);
SCOPE_POINTER(struct block_cache, block_cache_free);
/* For tests, before any other call: replaces the machine's clock. */
void block_cache_use_clock(struct block_cache *c, const struct clock *clock);

/* Room of the cache that its holder fills with files of its own. A zeroed one holds nothing. */
struct block_room {
    struct block_cache *cache;
    uint64_t tenant;
    uint64_t bytes;
};

/* Displaces blocks for it. All rooms together get three quarters of the cache at most.
 * SHOAL_ELIMITED: it does not fit that, or the tenant's share. */
SHOAL_MUST_CHECK enum shoal_err block_cache_reserve(struct block_cache *c, uint64_t tenant,
                                                    uint64_t bytes, struct block_room *out);
void block_room_release(struct block_room *room);
/* Returns whether the holder should give the room back, since it keeps other tenants from their
 * shares. */
bool block_room_is_wanted(const struct block_room *room);

/* Removes the blocks of an owner (block_reader.h) from the disk, except those of the objects in the
 * `kept_len` packs. Readers that are still open may fetch them again, so free those first.
 * SHOAL_EIO: the blocks are forgotten, but may still be on the disk; call it again. */
SHOAL_MUST_CHECK enum shoal_err block_cache_drop(struct block_cache *c, uint64_t owner,
                                                 const struct block_pack *const *kept,
                                                 size_t kept_len, struct errbuf *why);

struct block_cache_stats {
    uint64_t bytes_max;
    uint64_t block_bytes;
    uint64_t room_bytes;
    uint64_t hits, misses, evictions; /* of blocks */
    uint64_t rounds, requests, fetched_bytes;
    uint64_t damaged; /* replies with a bad or missing block */
    uint64_t disk_failures;
    bool is_disk_failing; /* The last write has failed. */
};
void block_cache_stats(struct block_cache *c, struct block_cache_stats *out);
/* Returns the bytes in the blocks of one owner. */
uint64_t block_cache_held(struct block_cache *c, uint64_t owner);

#endif
