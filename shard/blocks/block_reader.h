/* Block reader: verified ranges of a pack's streams, from the cache or in one round of requests.
 *
 * Blocks that the cache lacks are fetched, with the gaps under BLOCK_GAP_MAX between them. One that
 * another thread is fetching is awaited. A bad or missing object is asked for once more.
 *
 * Threads: any. Reads block, and lend the slot of their pool meanwhile. */
#ifndef SHOAL_SHARD_BLOCKS_BLOCK_READER_H
#define SHOAL_SHARD_BLOCKS_BLOCK_READER_H

#include "base/range_source.h"
#include "shard/blocks/block.h"
#include "shard/blocks/block_cache.h"

#define BLOCK_GAP_MAX (64u << 10)

/* Where objects are read from. What it points to outlives its readers. */
struct block_place {
    struct range_source *source;
    const char *prefix;              /* before each name, such as "sleep/7/"; NULL: none */
    const struct block_codec *codec; /* NULL: checksums */
    struct block_cache *cache;       /* NULL: none */
    /* Names the collection or publication in the cache. Blocks are shared only within one owner, so
     * that foreign ones cannot pass for another's, and are dropped by it. */
    uint64_t owner;
    uint64_t tenant; /* whose share of the cache is used: any hash of its name */
};

struct block_reader;

/* Takes the list that pack_writer_finish has written, which may be foreign. It copies that and the
 * place, and makes no request. SHOAL_ECORRUPT. */
SHOAL_MUST_CHECK enum shoal_err block_reader_open(const struct block_place *place,
                                                  struct slice list, struct block_reader **out,
                                                  struct errbuf *why);
void block_reader_free(struct block_reader *r);
SCOPE_POINTER(struct block_reader, block_reader_free);

const struct block_pack *block_reader_pack(const struct block_reader *r);
/* Returns the bytes that this reader has fetched so far. */
uint64_t block_reader_fetched(const struct block_reader *r);
/* Returns whether the stream lies within the pack. Ask before its length sizes an allocation. */
bool block_reader_has(const struct block_reader *r, struct block_stream stream);

struct pack_range {
    struct block_stream stream;
    uint64_t offset;
    size_t len;
    void *out; /* gets `len` bytes; NULL: they are only brought into the cache */
};

enum block_use {
    BLOCK_LOOKUP, /* What is fetched is cached, and may displace other blocks. */
    BLOCK_SCAN,   /* It displaces only the blocks of scans, so it may not be cached at all. */
    BLOCK_COPY    /* It is not cached: the caller makes a copy of its own. */
};

/* Ranges may overlap, and come in any order. What is fetched counts for the thread's budget
 * (base/fetch_budget.h). After a failure no `out` may be used.
 * SHOAL_ECORRUPT: a range passes its stream, or the named object is damaged or missing.
 * SHOAL_EUNAVAILABLE: the source is down. SHOAL_ETOOBIG: the budget is spent. */
SHOAL_MUST_CHECK enum shoal_err block_read(struct block_reader *r, const struct pack_range *ranges,
                                           size_t len, enum block_use use, struct errbuf *why);

/* Fetches a head (block.h) of up to out->max bytes, verifies it, and appends its data. It is not
 * cached. If `expected` is not NULL, the head must have that name. Errors are as above. */
SHOAL_MUST_CHECK enum shoal_err block_read_head(const struct block_place *place, const char *name,
                                                const struct block_name *expected, struct buf *out,
                                                struct errbuf *why);

#endif
