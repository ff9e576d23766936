/* Visited: a bitmap of the rows that one search has met, which is quick to make however many rows
 * there are. Only a summary is cleared at first, with a bit for each word of the bitmap. A word is
 * cleared when its first row is added.
 *
 * Threads: belongs to one search. Private to index/. */
#ifndef SHOAL_INDEX_VISITED_H
#define SHOAL_INDEX_VISITED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define VISITED_BITS ((size_t)64)

struct visited_rows {
    uint64_t *cleared;
    uint64_t *words;
};

static inline size_t visited__summary_words(size_t rows)
{
    return rows / (VISITED_BITS * VISITED_BITS) + 1;
}

/* The bytes of a set of so many rows. */
static inline size_t visited_len(size_t rows)
{
    return (visited__summary_words(rows) + rows / VISITED_BITS + 1) * sizeof(uint64_t);
}

/* The set that was made in this room. */
static inline struct visited_rows visited_at(void *room, size_t rows)
{
    uint64_t *cleared = room;
    return (struct visited_rows){ .cleared = cleared,
                                  .words = cleared + visited__summary_words(rows) };
}

/* `room` has visited_len bytes, and is aligned to 8. */
static inline struct visited_rows visited_empty(void *room, size_t rows)
{
    memset(room, 0, visited__summary_words(rows) * sizeof(uint64_t));
    return visited_at(room, rows);
}

/* Returns false if the row was in the set already. */
static inline bool visited_add(struct visited_rows *s, uint32_t row)
{
    const size_t at = row / VISITED_BITS;
    const uint64_t word_bit = UINT64_C(1) << (at % VISITED_BITS);
    const uint64_t row_bit = UINT64_C(1) << (row % VISITED_BITS);
    const uint64_t cleared = s->cleared[at / VISITED_BITS];
    /* No CPU could foresee a branch on whether the word was cleared. */
    const uint64_t word = s->words[at] & -(cleared >> (at % VISITED_BITS) & 1);
    s->cleared[at / VISITED_BITS] = cleared | word_bit;
    s->words[at] = word | row_bit;
    return (word & row_bit) == 0;
}

#endif
