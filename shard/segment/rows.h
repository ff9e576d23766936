/* Rows: a set of row numbers, with which filters are evaluated.
 *
 * Row numbers are divided into blocks of 65,536. A block stores its rows as ascending 16-bit
 * numbers or as a bitmap of 8 KiB, like the containers of Roaring bitmaps (Lemire et al., "Roaring
 * bitmaps: implementation of an optimized software library", 2018). Blocks that are not listed are
 * either all empty or all full (`others`), so that a negation costs little.
 *
 * A set never changes. Operations share the blocks of their operands, and postings are used in
 * place, in the mapped file of the store. CRoaring cannot do that: its frozen views need bitmaps at
 * 32-byte addresses, which LMDB does not give. It also allocates past base/mem.h, and a failed
 * allocation crashes it.
 *
 * Threads: a set may be read by any thread. It lives as long as its arena and its operands. */
#ifndef SHOAL_SHARD_ROWS_H
#define SHOAL_SHARD_ROWS_H

#include "base/arena.h"
#include "base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ROWS_BLOCK_BITS 16
#define ROWS_BLOCK (1u << ROWS_BLOCK_BITS)
#define ROWS_WORDS (ROWS_BLOCK / 64)

struct rows_block {
    uint64_t number; /* row >> ROWS_BLOCK_BITS */
    uint32_t len;    /* rows of the set in this block */
    bool dense;      /* ROWS_WORDS words of bits; else len ascending uint16_t */
    const void *data;
};

struct rows {
    const struct rows_block *blocks; /* ascending */
    size_t len;
    bool others; /* blocks that are not listed are full, else empty */
};

static inline struct rows rows_none(void)
{
    return (struct rows){ .blocks = NULL };
}

static inline struct rows rows_all(void)
{
    return (struct rows){ .others = true };
}

/* Whether a row is set in the bitmap of a block. */
static inline bool rows_bit(const uint64_t *words, uint32_t low)
{
    return (words[low / 64] >> (low % 64) & 1) != 0;
}

/* The block that borrows this bitmap. */
struct rows_block rows_block_dense(uint64_t number, const uint64_t *words);
/* Copies the rows of a bitmap to the arena, as a list if they are few. SHOAL_ENOMEM. */
enum shoal_err rows_block_copy(struct arena *arena, uint64_t number, const uint64_t *words,
                               struct rows_block *out);

/* Each SHOAL_OK or SHOAL_ENOMEM. */
enum shoal_err rows_and(struct arena *arena, const struct rows *a, const struct rows *b,
                        struct rows *out);
enum shoal_err rows_or(struct arena *arena, const struct rows *a, const struct rows *b,
                       struct rows *out);
/* Rows that are in a and not in b. */
enum shoal_err rows_without(struct arena *arena, const struct rows *a, const struct rows *b,
                            struct rows *out);
enum shoal_err rows_not(struct arena *arena, const struct rows *a, struct rows *out);

bool rows_has(const struct rows *s, uint64_t row);
/* UINT64_MAX when `others` is set. */
uint64_t rows_count(const struct rows *s);
/* The block with this number; its len is 0 when it is empty. */
struct rows_block rows_block_of(const struct rows *s, uint64_t number);
bool rows_block_has(const struct rows_block *b, uint16_t low);
/* How many rows two blocks of the same number share. */
uint32_t rows_block_common(const struct rows_block *a, const struct rows_block *b);
/* The low 16 bits of the first row of a block, which is not empty. */
uint16_t rows_block_first(const struct rows_block *b);
/* Writes a bit for each of the rows first..first+len-1 to `words`. Bits behind the last one, up to
 * the end of the word, are cleared. */
void rows_bits(const struct rows *s, uint64_t first, size_t len, uint64_t *words);

/* How many of the rows begin..end-1 are in the set. Not with `others`. */
uint64_t rows_count_between(const struct rows *s, uint64_t begin, uint64_t end);
/* Calls `each` with those rows, ascending. */
typedef void rows_row_fn(void *arg, uint64_t row);
void rows_each_between(const struct rows *s, uint64_t begin, uint64_t end, rows_row_fn *each,
                       void *arg);

/* --- unions of many ------------------------------------------------------------------------- */

struct rows_union_block {
    uint64_t number;
    uint64_t *words;
};

/* Adds up many blocks. Set the arena, and zero the rest. */
struct rows_union {
    struct arena *arena;
    struct rows_union_block *blocks; /* ascending */
    size_t len, cap, last;
};

/* The bitmap of a block, in which the caller may set bits; NULL when out of memory. */
uint64_t *rows_union_words(struct rows_union *u, uint64_t number);
enum shoal_err rows_union_add(struct rows_union *u, const struct rows_block *block);
enum shoal_err rows_union_finish(struct rows_union *u, struct rows *out);

#endif
