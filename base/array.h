/* Array: grows an array that its owner keeps as a pointer, a length and a capacity.
 *
 *     TRY(ARRAY_PUSH(NULL, l->files, l->len, &l->cap, (struct file){ .bytes = bytes }));
 *
 * `arena` provides the memory. If it is NULL, the owner frees the array with mem_free. `cap` points
 * to the capacity, which doubles. If it is NULL, each call allocates exactly what is needed, which
 * suits a short list that rarely changes. An empty array starts as NULL and zeros.
 *
 * Each call returns SHOAL_ENOMEM and changes nothing, or succeeds and leaves a pointer that is not
 * NULL. The items may have moved then. The caller enforces its own limit on the length.
 *
 * Threads: an array belongs to one thread at a time. */
#ifndef SHOAL_BASE_ARRAY_H
#define SHOAL_BASE_ARRAY_H

#include "base/arena.h"
#include "base/err.h"

/* Makes room for `more` items behind the first `len`. */
#define ARRAY_RESERVE(arena, items, len, cap, more) \
    array_reserve(arena, (void *)&(items), len, cap, more, sizeof(__typeof__(*(items))))
/* Adds the last argument as an item: before the one at `at`, or at the end. */
#define ARRAY_INSERT(arena, items, len, cap, at, ...) \
    ARRAY_SPLICE(arena, items, len, cap, at, ((__typeof__(*(items))[]){ __VA_ARGS__ }), 1)
#define ARRAY_PUSH(arena, items, len, cap, ...) \
    ARRAY_INSERT(arena, items, len, cap, len, __VA_ARGS__)
/* Inserts `more` items at `at`. They must lie outside the array. */
#define ARRAY_SPLICE(arena, items, len, cap, at, from, more)                                     \
    array_splice(arena, (void *)&(items), &(len), cap, at, (const void *)(1 ? (from) : (items)), \
                 more, sizeof(__typeof__(*(items))))

/* `items` is the address of the pointer, and an item has `size` bytes. */
SHOAL_MUST_CHECK enum shoal_err array_reserve(struct arena *arena, void *items, size_t len,
                                              size_t *cap, size_t more, size_t size);
SHOAL_MUST_CHECK enum shoal_err array_splice(struct arena *arena, void *items, size_t *len,
                                             size_t *cap, size_t at, const void *from, size_t more,
                                             size_t size);

#endif
