/* Pack writer: turns streams of bytes into the objects of a pack (block.h).
 *
 * A stream of at least BLOCK_SHARED_MAX bytes gets objects of its own, so it has the same ones in
 * every pack. Shorter streams share objects. A stream of at least BLOCK_DATA_BYTES begins with a
 * block, and a shorter one lies within one. The same calls give the same objects.
 *
 * Threads: one at a time. After a failure it can only be freed. */
#ifndef SHOAL_SHARD_BLOCKS_PACK_WRITER_H
#define SHOAL_SHARD_BLOCKS_PACK_WRITER_H

#include "shard/blocks/block.h"

#define BLOCK_SHARED_MAX (256u << 10)

struct block_sink {
    /* Stores an object, whose bytes it borrows, unless one of that name is there: that has the same
     * bytes. The name is of block_name_hex. */
    enum shoal_err (*put)(void *arg, const char *name, struct slice bytes, struct errbuf *why);
    void *arg;
};

struct pack_writer;

/* `codec` outlives the writer. */
SHOAL_MUST_CHECK enum shoal_err pack_writer_new(struct block_sink sink,
                                                const struct block_codec *codec,
                                                struct pack_writer **out);
void pack_writer_free(struct pack_writer *w);
SCOPE_POINTER(struct pack_writer, pack_writer_free);

/* Appends to the present stream. */
SHOAL_MUST_CHECK enum shoal_err pack_writer_add(struct pack_writer *w, struct slice bytes,
                                                struct errbuf *why);
/* Ends the present object here if it has BLOCK_SHARED_MAX bytes, and the stream goes on in the
 * next. After a cut at a place that the content decides, earlier changes move no object's bounds.
 */
SHOAL_MUST_CHECK enum shoal_err pack_writer_cut(struct pack_writer *w, struct errbuf *why);
/* Ends the present stream, which may be empty. The next one begins. */
SHOAL_MUST_CHECK enum shoal_err pack_writer_end(struct pack_writer *w, struct block_stream *out,
                                                struct errbuf *why);
/* Stores what is left, and appends the list of objects, for block_pack_decode. */
SHOAL_MUST_CHECK enum shoal_err pack_writer_finish(struct pack_writer *w, struct buf *list,
                                                   struct errbuf *why);

#endif
