/* Filter: which rows a search may return, row by row or in batches.
 *
 * Bits and rows may have different numbers, with a map each way (index.h). The maps come from a
 * file, so every entry is checked: one that is out of range allows nothing.
 *
 * Threads: pure functions. Private to index/. */
#ifndef SHOAL_INDEX_FILTER_H
#define SHOAL_INDEX_FILTER_H

#include "index/index.h"

#include <string.h>

static inline size_t filter_bits(const struct index_filter *f, size_t rows)
{
    return f->bit_of == NULL || f->bits_len == 0 ? rows : f->bits_len;
}

/* Whether the search may return the row; without a filter any. Not for a filter with `listed`. */
static inline bool filter_allows(const struct index_filter *f, size_t rows, uint32_t row)
{
    if (f == NULL) {
        return true;
    }
    size_t bit = row;
    if (f->bit_of != NULL) {
        bit = f->bit_of[row];
        if (bit >= filter_bits(f, rows)) {
            return false;
        }
    }
    return (f->allowed[bit / 8] >> (bit % 8) & 1) != 0;
}

/* The 64 bits of a bitmap that begin at bit `at`, a multiple of 8. Bits from `end` on are zero,
 * and bytes behind them are not read. */
static inline uint64_t filter_word(const uint8_t *allowed, size_t at, size_t end)
{
    uint64_t word = 0;
    size_t left = end - at;
    if (left >= 64) { /* A copy of a known length is one load. */
        memcpy(&word, allowed + at / 8, sizeof(word));
        return word;
    }
    memcpy(&word, allowed + at / 8, (left + 7) / 8);
    return word & ((UINT64_C(1) << left) - 1);
}

/* Goes through the allowed rows. */
struct filter_cursor {
    const struct index_filter *filter;
    size_t rows;
    size_t at;
    size_t end;
    bool by_bits; /* at and end count bits (or listed bits), else rows */
};

/* Least room for a batch. */
#define FILTER_BATCH_MIN 64

/* Goes through all allowed rows, ascending unless there is a map. */
void filter_cursor_init(struct filter_cursor *c, const struct index_filter *f, size_t rows);
/* Goes through the allowed rows among begin..end-1, ascending. */
void filter_cursor_init_range(struct filter_cursor *c, const struct index_filter *f, size_t rows,
                              size_t begin, size_t end);
/* Writes the next rows to `ids`, up to `cap` (FILTER_BATCH_MIN or more), and returns how many; 0 at
 * the end. */
size_t filter_cursor_next(struct filter_cursor *c, uint32_t *ids, size_t cap);

#endif
