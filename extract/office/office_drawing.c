#include "extract/office/office_drawing.h"

#include "base/buf.h"
#include "extract/grid.h"
#include "extract/office/xlsx_format.h"
#include "extract/xml.h"
#include "text/styled.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define TEXT_BYTES_MAX (16u << 20)
#define POINTS_MAX 200000
#define ROWS_MAX 100000

static enum shoal_err tolerate(struct markup *out, enum shoal_err rc)
{
    if (rc != SHOAL_EPARSE && rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    markup_warn(out, "a chart or a diagram is damaged, and not read in full");
    return SHOAL_OK;
}

/* --- shapes ----------------------------------------------------------------------------------- */

bool office_drawing__skip_hidden(struct drawing_state *state, struct xml *xml, const char *name,
                                 struct markup *out)
{
    const bool is_hidden = (strcmp(name, "?:cNvPr") == 0 || strcmp(name, "wp:docPr") == 0) &&
                           xml__is_true(xml, "hidden");
    if (is_hidden) {
        xml__skip_outer(xml, state->in_properties ? 2 : 1);
        markup_warn(out, STYLED_HIDDEN_WARNING);
    }
    state->in_properties = strncmp(name, "?:nv", 4) == 0;
    return is_hidden;
}

bool office_drawing__is_struck(const struct xml *properties)
{
    return xml__get(properties, "strike") != NULL && !xml__is(properties, "strike", "noStrike");
}

void office_drawing__open_run(struct drawing_state *state, const struct xml *xml, const char *name,
                              const struct buf *text)
{
    if (strcmp(name, "a:r") == 0 || strcmp(name, "a:fld") == 0 || strcmp(name, "a:rPr") == 0) {
        state->is_struck = office_drawing__is_struck(xml);
    } else if (strcmp(name, "a:t") == 0) {
        state->begin = text->len;
    }
}

void office_drawing__close_run(const struct drawing_state *state, const char *name,
                               struct buf *text)
{
    if (state->is_struck && state->begin < text->len && strcmp(name, "a:t") == 0) {
        styled_strike(text, state->begin);
    } else if (strcmp(name, "a:p") == 0) {
        styled_resolve(text, 0);
    }
}

/* --- charts ----------------------------------------------------------------------------------- */

enum part_of_series { NOTHING, ITS_NAME, NAMES_OF_ROWS, VALUES };

struct drawing_point {
    size_t row;    /* 0: the names of the series */
    size_t column; /* 0: the names of the rows */
    size_t begin;
    size_t len;
};

struct chart {
    struct buf title;
    struct drawing_state state;
    struct buf text;
    struct buf points; /* of struct drawing_point */
    size_t series;     /* number of the present one, from 1 */
    enum part_of_series part;
    size_t row;
    size_t begin;
    struct buf format; /* how the values of the present part are shown */
    bool in_title;
    bool in_value;
    bool in_format;
};

static void open_in_chart(void *arg, struct xml *xml, const char *name)
{
    struct chart *c = arg;
    office_drawing__open_run(&c->state, xml, name, &c->title);
    if (strcmp(name, "c:title") == 0) {
        if (c->series > 0 || c->title.len > 0) { /* of an axis */
            xml__skip(xml);
        }
        c->in_title = true;
    } else if (strcmp(name, "c:ser") == 0) {
        c->series++;
        c->part = NOTHING;
    } else if (strcmp(name, "c:tx") == 0) {
        c->part = c->series > 0 ? ITS_NAME : NOTHING;
        c->row = 0;
    } else if (strcmp(name, "c:cat") == 0 || strcmp(name, "c:xVal") == 0) {
        c->part = NAMES_OF_ROWS;
        buf_reset(&c->format);
    } else if (strcmp(name, "c:val") == 0 || strcmp(name, "c:yVal") == 0) {
        c->part = VALUES;
        buf_reset(&c->format);
    } else if (strcmp(name, "c:bubbleSize") == 0 || strcmp(name, "c:dLbls") == 0) {
        xml__skip(xml);
    } else if (strcmp(name, "c:pt") == 0 && c->part != ITS_NAME) {
        const char *index = xml__get(xml, "idx");
        unsigned long n = index == NULL ? ROWS_MAX : strtoul(index, NULL, 10);
        c->row = n < ROWS_MAX ? n + 1 : ROWS_MAX;
    }
    c->in_value = strcmp(name, "c:v") == 0;
    c->in_format = strcmp(name, "c:formatCode") == 0;
    if (c->in_format) {
        buf_reset(&c->format);
    }
    c->begin = c->text.len;
}

static void read_in_chart(void *arg, struct slice text)
{
    struct chart *c = arg;
    if (c->in_title) {
        buf_append_slice(&c->title, text);
    } else if (c->in_value || c->in_format) {
        buf_append_slice(c->in_value ? &c->text : &c->format, text);
    }
}

/* 0.45000000000000001 is 0.45 or 45%, and 45322 may be a date. */
static void format_number(struct chart *c)
{
    const char *format = c->format.len == 0 ? NULL : buf_cstr(&c->format);
    char *end = NULL;
    const char *text = buf_cstr(&c->text);
    double value = text == NULL ? 0 : strtod(text + c->begin, &end);
    if (end != NULL && *end == '\0' && c->text.len > c->begin) {
        c->text.len = c->begin;
        xlsx_format__write(format == NULL ? "General" : format, value, false, &c->text);
    }
}

static void close_in_chart(void *arg, const char *name)
{
    struct chart *c = arg;
    office_drawing__close_run(&c->state, name, &c->title);
    if (strcmp(name, "c:title") == 0) {
        c->in_title = false;
    }
    if (strcmp(name, "c:v") != 0 || c->part == NOTHING) {
        return;
    }
    assert(c->begin <= c->text.len);
    if (c->part != ITS_NAME) {
        format_number(c);
    }
    const struct drawing_point point = { .row = c->row,
                                         .column = c->part == NAMES_OF_ROWS ? 0 : c->series,
                                         .begin = c->begin,
                                         .len = c->text.len - c->begin };
    buf_append(&c->points, &point, sizeof(point));
    c->in_value = false;
}

static int compare_points(const void *a, const void *b)
{
    const struct drawing_point *p = a;
    const struct drawing_point *q = b;
    return p->row != q->row ? (p->row > q->row) - (p->row < q->row)
                            : (p->column > q->column) - (p->column < q->column);
}

static enum shoal_err write_chart(struct chart *c, struct markup *out)
{
    struct drawing_point *points = (void *)c->points.data;
    size_t len = c->points.len / sizeof(*points);
    struct grid grid;
    if (c->text.failed == SHOAL_ENOMEM || c->points.failed == SHOAL_ENOMEM) {
        return SHOAL_ENOMEM;
    }
    if (len == 0) {
        return SHOAL_OK;
    }
    qsort(points, len, sizeof(*points), compare_points);
    grid__init(&grid);
    for (size_t i = 0; i < len; i++) {
        bool is_new_row = i == 0 || points[i].row != points[i - 1].row;
        if (is_new_row) {
            grid__row(&grid);
        }
        /* Each series names the rows again. */
        if (is_new_row || points[i].column != points[i - 1].column) {
            grid__append(&grid, points[i].column,
                         buf_part(&c->text, points[i].begin, points[i].len));
        }
    }
    enum shoal_err rc = grid__write(&grid, out, buf_slice(&c->title), points[0].row == 0 ? 1 : 0);
    grid__release(&grid);
    return rc;
}

enum shoal_err office_drawing__chart(struct zip *zip, const char *part, struct markup *out)
{
    struct chart c = { .series = 0 };
    const struct xml_reader reader = {
        .open = open_in_chart, .text = read_in_chart, .close = close_in_chart, .arg = &c
    };
    buf_init(&c.title, TEXT_BYTES_MAX);
    buf_init(&c.text, TEXT_BYTES_MAX);
    buf_init(&c.format, TEXT_BYTES_MAX);
    buf_init(&c.points, POINTS_MAX * sizeof(struct drawing_point)); /* those beyond are left out */
    enum shoal_err rc = tolerate(out, xml__read(zip, part, &reader, NULL));
    rc = rc == SHOAL_OK ? write_chart(&c, out) : rc;
    buf_release(&c.title);
    buf_release(&c.text);
    buf_release(&c.format);
    buf_release(&c.points);
    return rc;
}

/* --- diagrams --------------------------------------------------------------------------------- */

struct diagram {
    struct markup *out;
    struct buf text; /* of a box */
    struct drawing_state state;
};

static void open_in_diagram(void *arg, struct xml *xml, const char *name)
{
    struct diagram *d = arg;
    office_drawing__open_run(&d->state, xml, name, &d->text);
    if (strcmp(name, "a:t") == 0) {
        xml__gather(xml, &d->text);
    } else if (strcmp(name, "dgm:pt") == 0) {
        buf_reset(&d->text);
    } else if (strcmp(name, "a:p") == 0 && d->text.len > 0) {
        buf_append_char(&d->text, ' ');
    } else if (strcmp(name, "dgm:cxnLst") == 0 || strcmp(name, "dgm:bg") == 0) {
        xml__skip(xml);
    }
}

static void close_in_diagram(void *arg, const char *name)
{
    struct diagram *d = arg;
    office_drawing__close_run(&d->state, name, &d->text);
    if (strcmp(name, "dgm:pt") == 0 && d->text.len > 0) {
        markup_item(d->out, 1, slice_make(NULL, 0), buf_slice(&d->text));
    }
}

enum shoal_err office_drawing__diagram(struct zip *zip, const char *part, struct markup *out)
{
    struct diagram d = { .out = out };
    const struct xml_reader reader = { .open = open_in_diagram,
                                       .close = close_in_diagram,
                                       .arg = &d };
    buf_init(&d.text, TEXT_BYTES_MAX);
    enum shoal_err rc = tolerate(out, xml__read(zip, part, &reader, NULL));
    buf_release(&d.text);
    return rc;
}
