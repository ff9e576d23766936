/* Collection head: all that opening a sealed collection needs, as one run of plain bytes.
 *
 *     "SHOALCH1"   the length of the JSON, in 4 bytes   the JSON   the head of each shard
 *
 * Its owner protects and stores it (block_head_encode). It may be foreign.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_GATEWAY_COLLECTION_HEAD_H
#define SHOAL_SERVER_GATEWAY_COLLECTION_HEAD_H

#include "server/catalog/catalog.h"

#define COLLECTION_HEAD_BYTES_MAX ((size_t)2 << 30)
#define COLLECTION_HEAD_ARENA_MAX ((size_t)16 << 20)

struct head_shard {
    char *key; /* as in struct catalog_shard, as is the next */
    uint32_t slots_end;
    struct slice head; /* of shard_seal */
};

struct collection_head {
    struct slice name;
    struct slice settings; /* as settings.h prints them */
    struct schema schema;
    bool keyed;
    uint64_t taken_us, cluster; /* as in struct archive_origin */
    struct head_shard *shards;
    size_t shards_len; /* 1..COLLECTION_SHARDS_MAX */
};

/* Appends the bytes. Returns out->failed. */
SHOAL_MUST_CHECK enum shoal_err collection_head_encode(const struct collection_head *h,
                                                       struct buf *out);
/* Checks that the shards are those of one collection. Their heads point into `bytes`, and all else
 * into the arena. SHOAL_ECORRUPT, SHOAL_EUNSUPPORTED (a later version). */
SHOAL_MUST_CHECK enum shoal_err collection_head_decode(struct slice bytes, struct arena *arena,
                                                       struct collection_head *out,
                                                       struct errbuf *why);

#endif
