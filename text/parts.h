/* Parts: what a passage is made of, and what belongs to what.
 *
 * A part is a sentence, an item, a row of a table or a line of code. Blocks are parts without an
 * empty line between them, but a listing of code is one block with all its empty lines. A question,
 * or a short line on its own, is the heading of what follows. A part that ends with a colon
 * introduces the block behind it, and so does a sentence before a listing.
 *
 * Private to the room. Pure. Threads: any. */
#ifndef SHOAL_TEXT_PARTS_H
#define SHOAL_TEXT_PARTS_H

#include "base/arena.h"
#include "base/err.h"
#include "base/slice.h"

#include <assert.h>
#include <stdbool.h>
#include <stddef.h>

#define PART_NONE SIZE_MAX

struct part {
    size_t begin; /* in the text */
    size_t end;
    size_t block;     /* counted from 0 */
    size_t above;     /* the part that introduces its block, or its heading; PART_NONE: none */
    bool is_line;     /* short, and alone: a heading, or text like one */
    bool is_heading;  /* of the text behind it */
    bool introduces;  /* the next block */
    bool is_separate; /* an item or a row: says nothing of its neighbours */
    bool is_code;     /* It is of a listing (code_block.h). */
};

struct parts {
    struct slice text; /* borrowed */
    struct part *list; /* in the arena, in order */
    size_t len;
};

/* At most `max` parts, from the text's beginning. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err parts_of(struct slice text, size_t max, struct arena *arena,
                                         struct parts *out);
/* Where the block of this part ends: the index behind its last part. */
size_t parts_block_end(const struct parts *p, size_t i);
/* Tells whether it ends its block with a colon, and another block follows. Unlike `introduces`,
 * this may be true of an item. */
bool parts_announces(const struct parts *p, size_t i);

/* Returns the blanks before the part if it begins a line, and else 0. */
size_t parts_indent(const struct parts *p, size_t i);

/* Of parts first..last with what stands between them. */
static inline size_t parts_bytes(const struct parts *p, size_t first, size_t last)
{
    assert(first <= last && last < p->len);
    return p->list[last].end - p->list[first].begin;
}

/* "Name: Tea | Price: 2" is one, and the item "- size: int | None" is not. */
bool parts_is_row(struct slice text);
/* Does it end as questions do? */
bool parts_asks(struct slice text);

static inline struct slice parts_text(const struct parts *p, size_t i)
{
    assert(i < p->len);
    return slice_make(p->text.data + p->list[i].begin, p->list[i].end - p->list[i].begin);
}

#endif
