/* Spare blocks: working memory of one size that searches pass on to each other.
 *
 * The allocator gets a large block from the system and gives it back when it is freed. A search
 * that touches a few bytes here and there would spend longer on page faults than on its rows.
 *
 * Threads: any, but for spare_blocks_release. Private to index/. */
#ifndef SHOAL_INDEX_SPARE_BLOCKS_H
#define SHOAL_INDEX_SPARE_BLOCKS_H

#include <stdatomic.h>
#include <stddef.h>

/* So many are kept at most. */
#define SPARE_BLOCKS_MAX 16
/* The allocator is as quick with smaller blocks, so these are not kept. */
#define SPARE_BYTES_MIN ((size_t)128 << 10)

/* Starts zeroed but for `len`. */
struct spare_blocks {
    size_t len; /* bytes of each */
    _Atomic(void *) blocks[SPARE_BLOCKS_MAX];
};

/* Returns a block that is aligned to 64 and has any content, or NULL when out of memory. */
void *spare_blocks_take(struct spare_blocks *s);
void spare_blocks_give(struct spare_blocks *s, void *block);
/* The bytes of those that are kept now. */
size_t spare_blocks_bytes(const struct spare_blocks *s);
void spare_blocks_release(struct spare_blocks *s);

#endif
