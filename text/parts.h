/* Parts: the sentences within the blocks of a passage, and what belongs to what.
 *
 * A part is a sentence, a row of a table or a line of code. Parts form runs: a paragraph, items or
 * rows that follow each other directly, or a whole listing of code. A heading, a label or a
 * question stands above what follows. A part that ends with a colon introduces the run behind it,
 * and so does a sentence before a listing.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_PARTS_H
#define SHOAL_TEXT_PARTS_H

#include "text/document.h"

#include <assert.h>

#define PART_NONE SIZE_MAX
#define PASSAGE_PARTS_MAX 256

struct part {
    size_t begin, end; /* in the text */
    size_t block;      /* its run, counted from 0 */
    size_t above;      /* the part that introduces its run, or its heading; PART_NONE: none */
    size_t item;       /* the part that begins its item; PART_NONE: none */
    uint32_t group;    /* the outermost block that it lies in, such as its list */
    uint32_t depth;    /* It lies in so many items. */
    uint32_t number;   /* of the step that it begins; 0: none */
    uint32_t level;    /* of a heading that the source declares; else 0 */
    uint32_t indent;   /* bytes before it, if it begins a line of code or an item */
    uint32_t marker;   /* bytes that it begins with, and that are an item's bullet or number */
    bool opens;        /* It begins a block, or follows an empty line of code. */
    bool is_line;      /* a heading, a label, or a question before its answer */
    bool is_heading;   /* It is such a line, and text stands under it. */
    bool announces;    /* It ends its run with a colon, and another run follows. */
    bool introduces;   /* the next run. An item does not. */
    bool is_separate;  /* It begins an item, or is a row: it says nothing of its neighbours. */
    bool is_row, is_code;
    bool is_unconfirmed; /* It is a row of an unconfirmed table. */
    bool is_repeated;    /* It stands earlier in the document. */
};

struct parts {
    struct slice text; /* borrowed */
    struct part *list; /* in the arena, in order */
    size_t len;
};

/* The parts from `first` up to but without `end`. */
struct part_range {
    size_t first, end;
};

/* Lists at most `max` parts, from the beginning. They borrow only the text. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err parts_of(const struct document *d, size_t max, struct arena *arena,
                                         struct parts *out);
/* Returns the index behind the last part of this part's run. */
size_t parts_block_end(const struct parts *p, size_t i);
/* Returns the last part of the paragraph that this one stands in. */
size_t parts_paragraph_last(const struct parts *p, size_t i);
/* Returns the parts that a piece of the text touches. It may be a copy of that piece. */
struct part_range parts_in(const struct parts *p, struct slice piece);
/* Does it end with a full stop or the like, of any script? */
bool parts_has_stop(struct slice text);
/* Does it end as questions do? */
bool parts_asks(struct slice text);

/* Of parts first..last with what stands between them. */
static inline size_t parts_bytes(const struct parts *p, size_t first, size_t last)
{
    assert(first <= last && last < p->len);
    return p->list[last].end - p->list[first].begin;
}

/* Returns the text of parts first..last. A first line of code keeps its indent. */
static inline struct slice parts_span(const struct parts *p, size_t first, size_t last)
{
    const size_t indent = p->list[first].is_code ? p->list[first].indent : 0;
    return slice_make(p->text.data + p->list[first].begin - indent,
                      indent + parts_bytes(p, first, last));
}

/* The text of PART_NONE is empty. */
static inline struct slice parts_text(const struct parts *p, size_t i)
{
    return i == PART_NONE ? slice_make("", 0)
                          : slice_make(p->text.data + p->list[i].begin, parts_bytes(p, i, i));
}

#endif
