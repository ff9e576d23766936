/* Window: some neighbouring chunks of a stored document. It moves over the document, so one of any
 * size is read in bounded memory.
 *
 * An "offset" counts in the document's whole text, as `begin` and `end` of passages do. An "at"
 * counts in the window's text.
 *
 * Threads: one. Calls block if `fetch` does, and return its errors. */
#ifndef SHOAL_TEXT_WINDOW_H
#define SHOAL_TEXT_WINDOW_H

#include "text/fragment.h"

struct window {
    /* Reads the chunks [first, end) into the arena, and sets the last three members. */
    enum shoal_err (*fetch)(struct window *w, size_t first, size_t end, struct arena *arena);
    size_t chunks_len;    /* of the document */
    struct arena scratch; /* Each move resets it. The owner initialises and releases it. */

    struct document document;
    const struct fragment *fragments; /* Chunks that are gone or hidden are missing. */
    size_t len;
};

struct offset_range {
    uint64_t begin, end;
};

/* Pages or lines from 1, both included. Zeros stand for all. */
struct place_range {
    uint32_t page, last_page, line, last_line;
};

/* Orders places by what was asked for: pages, lines, or the lines within pages. */
static inline uint64_t place_key(const struct place_range *asked, uint32_t page, uint32_t line)
{
    return (asked->page > 0 ? (uint64_t)page << 32 : 0) | (asked->line > 0 ? line : 0);
}

/* Moves to the chunks [first, end) and one more on each side, which shows what goes on there. */
SHOAL_MUST_CHECK enum shoal_err window_move(struct window *w, size_t first, size_t end,
                                            struct arena *arena);
uint64_t window_offset(const struct window *w, size_t at);
/* Returns the first place of the window that has this offset or a later one. */
size_t window_at(const struct window *w, uint64_t offset);

/* Finds the first chunk that ends behind the offset, or gives w->chunks_len. It moves the window
 * O(log n) times, as the next two calls do. */
SHOAL_MUST_CHECK enum shoal_err window_seek(struct window *w, uint64_t offset, size_t *chunk);
/* Narrows a range, in which places ascend, to pages or lines. It may become empty. A paragraph
 * whose lines were joined is taken whole. */
SHOAL_MUST_CHECK enum shoal_err window_find_places(struct window *w, struct place_range places,
                                                   struct offset_range *range);
/* Moves to the beginning of *range, and takes at most `bytes_max` off it, whole lines if possible.
 * They are [*from, *to) of the window. */
SHOAL_MUST_CHECK enum shoal_err window_take(struct window *w, struct offset_range *range,
                                            size_t bytes_max, struct arena *arena, size_t *from,
                                            size_t *to);

#endif
