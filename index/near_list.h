/* Near list: the nearest rows that a search of a graph has met, sorted by distance. It holds both
 * the rows whose neighbours were visited and those that are still to be expanded. In a header, to
 * be inlined.
 *
 * Threads: a list belongs to one thread. Private to index/. */
#ifndef SHOAL_INDEX_NEAR_LIST_H
#define SHOAL_INDEX_NEAR_LIST_H

#include "index/index.h"
#include "index/kernel/kernel.h"
#include "index/near_heap.h"

#include <string.h>

/* Set in the row of an item whose neighbours have been looked at; rows need 31 bits. */
#define NEAR_EXPANDED 0x80000000u

_Static_assert(INDEX_ROWS_MAX < NEAR_EXPANDED, "the mark is no part of a row");

struct near_list {
    struct near *items; /* room for `max`, borrowed */
    size_t len;
    size_t max;  /* at least 1 */
    size_t next; /* no unexpanded item lies before it */
};

static inline uint32_t near_row(struct near item)
{
    return item.row & ~NEAR_EXPANDED;
}

static inline bool near_list_wants(const struct near_list *s, float key)
{
    return s->len < s->max || key < s->items[s->len - 1].key;
}

/* Leaves of `len` rows and their keys those that the list wants now, with keys that are numbers,
 * and returns how many. Without a branch: which they are, no CPU could foresee. */
static inline size_t near_list_sift(const struct near_list *s, uint32_t *rows, float *keys,
                                    size_t len)
{
    const bool full = s->len == s->max;
    const float bound = full ? s->items[s->len - 1].key : 0;
    size_t kept = 0;
    for (size_t i = 0; i < len; i++) {
        const float key = kernel_key_sane(keys[i]);
        rows[kept] = rows[i];
        keys[kept] = key;
        kept += !full | (key < bound);
    }
    return kept;
}

/* How many items are as near or nearer. Which half to go on in is no branch: no CPU could foresee
 * it. */
static inline size_t near_list_place(const struct near_list *s, float key)
{
    size_t low = 0;
    size_t len = s->len;
    while (len > 0) {
        size_t half = (len + 1) / 2;
        low += s->items[low + half - 1].key <= key ? half : 0;
        len -= half;
    }
    return low;
}

/* Only what the list wants: the farthest makes room when it is full. */
static inline void near_list_insert(struct near_list *s, float key, uint32_t row)
{
    size_t low = near_list_place(s, key);
    if (s->len == s->max) {
        s->len--;
    }
    memmove(&s->items[low + 1], &s->items[low], (s->len - low) * sizeof(*s->items));
    s->items[low] = (struct near){ .key = key, .row = row };
    s->len++;
    if (low < s->next) {
        s->next = low;
    }
}

/* Marks the nearest unexpanded item, of which there must be one, and moves on to the next. */
static inline uint32_t near_list_expand(struct near_list *s)
{
    const uint32_t row = s->items[s->next].row;
    s->items[s->next].row |= NEAR_EXPANDED;
    while (s->next < s->len && (s->items[s->next].row & NEAR_EXPANDED) != 0) {
        s->next++;
    }
    return row;
}

#endif
