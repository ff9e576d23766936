/* Slide: the shapes of a slide, gathered in the order of the file and written in the order in which
 * they stand.
 *
 * The slide is cut at the gaps between its shapes, again and again (XY-cut). Columns are read one
 * after the other, but narrow labels beside their texts are read row by row.
 *
 * Errors stay in it and are returned by slide__write(). Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_OFFICE_SLIDE_H
#define SHOAL_EXTRACT_OFFICE_SLIDE_H

#include "base/buf.h"
#include "extract/grid.h"
#include "extract/markup.h"
#include "extract/office/margins.h"
#include "extract/zip.h"

#include <stdint.h>

/* In any unit, the same for all shapes of a slide. */
struct slide_box {
    double begin[2]; /* left and top */
    double size[2];  /* width and height; both 0: the place is not known */
};

/* Returns where a shape stands whose group shows its own `inner` box at `outer`. */
struct slide_box slide_box__from_group(struct slide_box box, struct slide_box inner,
                                       struct slide_box outer);

struct slide {
    struct markup *out;
    struct buf title;  /* the reader appends to it */
    struct buf footer; /* likewise, a line for each paragraph */
    struct buf text;
    struct buf shapes;
    struct buf blocks;
    bool is_arranged;
    struct margins margins;
};

/* Allocates nothing. */
void slide__init(struct slide *s, struct markup *out);
void slide__release(struct slide *s);

/* The blocks to come stand in a shape with this box. */
void slide__shape(struct slide *s, struct slide_box box);
/* depth: 0 for a paragraph, and from 1 for an item. number: 0 for a bullet. */
void slide__paragraph(struct slide *s, unsigned depth, unsigned number, struct slice text);
/* Takes over what the grid holds, and leaves it empty. */
void slide__table(struct slide *s, struct grid *grid, size_t header_rows);
/* A chart or a diagram of office_drawing.h. `zip` and `part` live until the slide is written. */
void slide__drawing(struct slide *s,
                    enum shoal_err (*write)(struct zip *, const char *, struct markup *),
                    struct zip *zip, const char *part);

/* The shapes to come are the speaker's notes. They follow the others, wherever they stand. */
void slide__begin_notes(struct slide *s);

/* Gives the blocks to come the heading of a slide without a title, unless a heading comes first. */
void slide__head_untitled(struct markup *out, uint32_t number);

/* Writes the slide as the page with this number, unless it has no text, and empties it.
 * SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err slide__write(struct slide *s, uint32_t number);

#endif
