/* Sealed reader: all that a sealed shard reads from its pack goes through here.
 *
 * It adds three things to the block reader. Ranges that a thread has announced come in the same
 * round as its next read, so that parts of a search which know nothing of each other share a round.
 * A request keeps its first failure, however its callers pass that on. And streams can be held
 * whole, in a mapped file without a name that counts as room in the cache.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_STORE_SEALED_READER_H
#define SHOAL_SHARD_STORE_SEALED_READER_H

#include "shard/blocks/block_reader.h"

#include <stdatomic.h>

/* Further announcements are ignored. */
#define SEALED_ANNOUNCED_MAX 16384U

struct sealed_reader;

/* `dir` is for sealed_reader_hold; NULL: that is not called. Errors as block_reader_open. */
SHOAL_MUST_CHECK enum shoal_err sealed_reader_open(const struct block_place *place,
                                                   struct slice list, const char *dir,
                                                   struct sealed_reader **out, struct errbuf *why);
void sealed_reader_free(struct sealed_reader *r); /* NULL is fine */
SCOPE_POINTER(struct sealed_reader, sealed_reader_free);
/* As block_reader_has. */
bool sealed_reader_has(const struct sealed_reader *r, struct block_stream stream);

/* As block_read. It never returns SHOAL_ENOTFOUND. */
SHOAL_MUST_CHECK enum shoal_err sealed_reader_read(struct sealed_reader *r,
                                                   const struct pack_range *ranges, size_t len,
                                                   enum block_use use, struct errbuf *why);
/* Has this thread's next read bring the ranges into the cache too. It does not block. */
void sealed_reader_announce(struct sealed_reader *r, const struct pack_range *ranges, size_t len);

/* Fetches whole streams. out[i] has the bytes of streams[i] until the reader is freed, and begins
 * 16 bytes into a cache line, or into a page if it is long. `cancel` may be NULL. SHOAL_ELIMITED:
 * they do not fit the cache. SHOAL_EFULL, SHOAL_EIO, SHOAL_ECANCELED, and the errors of block_read.
 */
SHOAL_MUST_CHECK enum shoal_err sealed_reader_hold(struct sealed_reader *r,
                                                   const struct block_stream *streams, size_t len,
                                                   const atomic_bool *cancel, struct slice *out,
                                                   struct errbuf *why);

struct sealed_reader_stats {
    uint64_t read_bytes; /* from the cache or the store */
    uint64_t fetched_bytes;
    uint64_t held_bytes;
    bool is_room_wanted; /* as block_room_is_wanted */
};
void sealed_reader_stats(struct sealed_reader *r, struct sealed_reader_stats *out);

/* Between these two calls the thread's first failed read is kept in `failure`, and later reads fail
 * at once. The second returns that failure, with its text in `why`, or else `rc`. It drops what the
 * thread has announced. They do not nest. */
void sealed_request_begin(struct errbuf *failure);
enum shoal_err sealed_request_end(struct sealed_reader *r, enum shoal_err rc, struct errbuf *why);
/* Keeps another error in the same way, for code that cannot return one. It returns `rc`. */
enum shoal_err sealed_request_fail(enum shoal_err rc, const struct errbuf *why);
/* Returns the failure that is kept so far, if there is one. */
SHOAL_MUST_CHECK enum shoal_err sealed_request_status(struct errbuf *why);

#endif
