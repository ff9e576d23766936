#include "extract/office/slide.h"

#include "base/scan.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define TEXT_BYTES_MAX (64u << 20)
#define ORDERED_MAX 256 /* more shapes are a drawing, and are read from top to bottom */
#define OVERLAP 0.1     /* of a box's size at each of its edges does not count */
#define LABEL_WIDTH 0.6 /* of the width of the texts beside them, at most */

enum slide_axis { AXIS_X, AXIS_Y };

struct placed_shape {
    struct slide_box box;
    size_t first; /* of its blocks */
    size_t len;
};

struct slide_block {
    size_t begin; /* in the text */
    size_t len;
    unsigned depth;
    unsigned number;
    bool is_table;
    struct grid grid;
    size_t header_rows;
    enum shoal_err (*write)(struct zip *, const char *, struct markup *);
    struct zip *zip;
    const char *part;
};

struct slide_box slide_box__from_group(struct slide_box box, struct slide_box inner,
                                       struct slide_box outer)
{
    for (size_t axis = 0; axis < 2; axis++) {
        const double scale = inner.size[axis] > 0 ? outer.size[axis] / inner.size[axis] : 1;
        box.begin[axis] = outer.begin[axis] + (box.begin[axis] - inner.begin[axis]) * scale;
        box.size[axis] *= scale;
    }
    return box;
}

void slide__init(struct slide *s, struct markup *out)
{
    struct buf *const bufs[] = { &s->title, &s->footer, &s->text, &s->shapes, &s->blocks };
    for (size_t i = 0; i < sizeof(bufs) / sizeof(bufs[0]); i++) {
        buf_init(bufs[i], TEXT_BYTES_MAX);
    }
    s->out = out;
    s->is_arranged = false;
    margins__init(&s->margins);
}

/* Returns the first error that the slide had. */
static enum shoal_err clear(struct slide *s)
{
    struct buf *const bufs[] = { &s->title, &s->footer, &s->text, &s->shapes, &s->blocks };
    struct slide_block *blocks = (void *)s->blocks.data;
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < s->blocks.len / sizeof(*blocks); i++) {
        grid__release(&blocks[i].grid);
    }
    for (size_t i = 0; i < sizeof(bufs) / sizeof(bufs[0]); i++) {
        rc = rc == SHOAL_OK ? bufs[i]->failed : rc;
        buf_release(bufs[i]);
        buf_init(bufs[i], TEXT_BYTES_MAX);
    }
    s->is_arranged = false;
    return rc;
}

void slide__release(struct slide *s)
{
    (void)clear(s);
    margins__release(&s->margins);
}

/* --- gathering -------------------------------------------------------------------------------- */

static struct placed_shape *last_shape(const struct slide *s)
{
    struct placed_shape *shapes = (void *)s->shapes.data;
    return s->shapes.len == 0 ? NULL : &shapes[s->shapes.len / sizeof(*shapes) - 1];
}

static void drop_empty_shape(struct slide *s)
{
    if (last_shape(s) != NULL && last_shape(s)->len == 0) {
        s->shapes.len -= sizeof(struct placed_shape);
    }
}

void slide__shape(struct slide *s, struct slide_box box)
{
    struct placed_shape shape = { .first = s->blocks.len / sizeof(struct slide_block) };
    if (isfinite(box.begin[0] + box.begin[1] + box.size[0] + box.size[1])) {
        shape.box = box;
    }
    drop_empty_shape(s);
    buf_append(&s->shapes, &shape, sizeof(shape));
}

static void add_block(struct slide *s, struct slide_block block)
{
    if (last_shape(s) == NULL) {
        slide__shape(s, (struct slide_box){ .size = { 0, 0 } });
    }
    if (s->shapes.failed == SHOAL_OK && buf_append(&s->blocks, &block, sizeof(block)) == SHOAL_OK) {
        last_shape(s)->len++;
    } else {
        grid__release(&block.grid);
    }
}

void slide__paragraph(struct slide *s, unsigned depth, unsigned number, struct slice text)
{
    const struct slide_block block = {
        .begin = s->text.len, .len = text.len, .depth = depth, .number = number
    };
    if (!line_is_blank(text) && buf_append_slice(&s->text, text) == SHOAL_OK) {
        add_block(s, block);
    }
}

void slide__table(struct slide *s, struct grid *grid, size_t header_rows)
{
    add_block(s,
              (struct slide_block){ .is_table = true, .grid = *grid, .header_rows = header_rows });
    grid__init(grid);
}

void slide__drawing(struct slide *s,
                    enum shoal_err (*write)(struct zip *, const char *, struct markup *),
                    struct zip *zip, const char *part)
{
    add_block(s, (struct slide_block){ .write = write, .zip = zip, .part = part });
}

/* --- the order of reading --------------------------------------------------------------------- */

static double edge(const struct placed_shape *shape, enum slide_axis axis, double share)
{
    return shape->box.begin[axis] + share * shape->box.size[axis];
}

static int compare_shapes(const void *a, const void *b, void *arg)
{
    const struct placed_shape *p = a;
    const struct placed_shape *q = b;
    const enum slide_axis *axis = arg;
    const double gap = edge(p, *axis, OVERLAP) - edge(q, *axis, OVERLAP);
    return gap != 0 ? (gap > 0) - (gap < 0) : (p->first > q->first) - (p->first < q->first);
}

/* Sorts the shapes along the axis, and returns how many stand before the first gap. */
static size_t cut(struct placed_shape *shapes, size_t len, enum slide_axis axis)
{
    qsort_r(shapes, len, sizeof(*shapes), compare_shapes, &axis);
    double end = edge(&shapes[0], axis, 1 - OVERLAP);
    size_t before = 1;
    while (before < len && edge(&shapes[before], axis, OVERLAP) < end) {
        end = fmax(end, edge(&shapes[before++], axis, 1 - OVERLAP));
    }
    return before;
}

static double widest(const struct placed_shape *shapes, size_t len)
{
    double width = 0;
    for (size_t i = 0; i < len; i++) {
        width = fmax(width, shapes[i].box.size[AXIS_X]);
    }
    return width;
}

/* Returns how many shapes from the top belong together: rows that share a gap between columns. */
static size_t top_block(struct placed_shape *shapes, size_t len)
{
    size_t taken = cut(shapes, len, AXIS_Y);
    if (cut(shapes, taken, AXIS_X) == taken) {
        return taken;
    }
    while (taken < len) {
        const size_t more = taken + cut(shapes + taken, len - taken, AXIS_Y);
        if (cut(shapes, more, AXIS_X) == more) {
            (void)cut(shapes, more, AXIS_Y);
            break;
        }
        taken = more;
    }
    return taken;
}

static void order(struct placed_shape *shapes, size_t len)
{
    while (len > 1) {
        const size_t top = cut(shapes, len, AXIS_Y);
        const bool has_row = top < len && cut(shapes, top, AXIS_X) < top;
        size_t first = cut(shapes, len, AXIS_X);
        if (first == len) {
            first = top_block(shapes, len);
        } else if (has_row
                       ? widest(shapes, first) < LABEL_WIDTH * widest(shapes + first, len - first)
                       : top < len && first == 1) {
            first = cut(shapes, len, AXIS_Y);
        }
        if (first == len) {
            (void)cut(shapes, len, AXIS_Y);
            return;
        }
        order(shapes, first);
        shapes += first;
        len -= first;
    }
}

/* One shape without a place leaves all in the order of the file. */
static void arrange(struct slide *s)
{
    drop_empty_shape(s);
    struct placed_shape *shapes = (void *)s->shapes.data;
    const size_t len = s->is_arranged ? 0 : s->shapes.len / sizeof(*shapes);
    s->is_arranged = true;
    for (size_t i = 0; i < len; i++) {
        if (shapes[i].box.size[AXIS_X] <= 0 && shapes[i].box.size[AXIS_Y] <= 0) {
            return;
        }
    }
    if (len > ORDERED_MAX) {
        (void)cut(shapes, len, AXIS_Y);
    } else {
        order(shapes, len);
    }
}

void slide__begin_notes(struct slide *s)
{
    arrange(s);
    slide__shape(s, (struct slide_box){ .size = { 0, 0 } });
}

/* --- writing ---------------------------------------------------------------------------------- */

static enum shoal_err write_block(struct slide *s, struct slide_block *block)
{
    char marker[16] = "";
    if (block->is_table) {
        return grid__write(&block->grid, s->out, slice_make(NULL, 0), block->header_rows);
    }
    if (block->write != NULL) {
        return block->write(block->zip, block->part, s->out);
    }
    if (block->number > 0) {
        (void)snprintf(marker, sizeof(marker), "%u.", block->number);
    }
    const struct slice text = buf_part(&s->text, block->begin, block->len);
    if (block->depth > 0) {
        markup_item(s->out, block->depth, slice_from_str(marker), text);
    } else {
        markup_paragraph(s->out, text);
    }
    return SHOAL_OK;
}

void slide__head_untitled(struct markup *out, uint32_t number)
{
    char title[32];
    (void)snprintf(title, sizeof(title), "Slide %u", number);
    markup_heading_resume(out, 1, slice_from_str(title));
}

enum shoal_err slide__write(struct slide *s, uint32_t number)
{
    arrange(s);
    struct placed_shape *shapes = (void *)s->shapes.data;
    struct slide_block *blocks = (void *)s->blocks.data;
    const size_t len = s->shapes.len / sizeof(*shapes);
    const bool has_title = !line_is_blank(buf_slice(&s->title));
    markup_page(s->out, number);
    if (has_title) {
        markup_heading(s->out, 1, buf_slice(&s->title));
    } else { /* or its text would stand under the title before */
        slide__head_untitled(s->out, number);
    }
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < len; i++) {
        for (size_t k = 0; k < shapes[i].len && rc == SHOAL_OK; k++) {
            rc = write_block(s, &blocks[shapes[i].first + k]);
        }
    }
    margins__write(&s->margins, s->out, buf_slice(&s->footer));
    const enum shoal_err gathered = clear(s);
    return rc != SHOAL_OK ? rc : gathered;
}
