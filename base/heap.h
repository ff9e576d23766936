/* Heap: a binary heap in an array that the caller owns. The item that sorts last is at the root, so
 * a heap of k items keeps the k first of a stream. One function makes every change:
 *
 *     heap_put(h, len + 1, len, &item);              adds an item
 *     heap_put(h, len, 0, &item);                    replaces the root
 *     heap_put(h, len - 1, at, &items[len - 1]);     removes the item at `at`
 *
 * Threads: a heap belongs to one thread at a time. */
#ifndef SHOAL_BASE_HEAP_H
#define SHOAL_BASE_HEAP_H

#include <assert.h>
#include <stddef.h>
#include <string.h>

struct heap {
    void *items;
    size_t size; /* of one item */
    /* A comparison as for qsort_r. */
    int (*compare)(const void *a, const void *b, void *arg);
    void *arg;
    /* Tells an item its new index. May be NULL. */
    void (*moved)(void *item, size_t at, void *arg);
};

static inline void *heap__at(struct heap h, size_t at)
{
    return (char *)h.items + (at * h.size);
}

static inline void heap__set(struct heap h, size_t at, const void *item)
{
    memmove(heap__at(h, at), item, h.size);
    if (h.moved != NULL) {
        h.moved(heap__at(h, at), at, h.arg);
    }
}

/* Replaces the item at `at` in a heap that has `len` items afterwards. `item` must lie outside
 * those. If `at` is `len`, the last item has been removed, and nothing is left to do. */
static inline void heap_put(struct heap h, size_t len, size_t at, const void *item)
{
    assert(at <= len);
    if (at == len) {
        return;
    }
    for (; at > 0 && h.compare(heap__at(h, (at - 1) / 2), item, h.arg) < 0; at = (at - 1) / 2) {
        heap__set(h, at, heap__at(h, (at - 1) / 2));
    }
    for (size_t child = (2 * at) + 1; child < len; at = child, child = (2 * at) + 1) {
        const void *left = heap__at(h, child);
        child += child + 1 < len && h.compare(left, heap__at(h, child + 1), h.arg) < 0;
        if (h.compare(item, heap__at(h, child), h.arg) >= 0) {
            break;
        }
        heap__set(h, at, heap__at(h, child));
    }
    heap__set(h, at, item);
}

#endif
