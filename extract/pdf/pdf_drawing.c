#include "extract/pdf/pdf_drawing.h"

#include <stdint.h>
#include <stdlib.h>

#define AREAS_MAX 4096
#define SEGMENTS_MAX 20000        /* of a path that may be the grid of a table */
#define CLIP_SEGMENTS_MAX 16      /* of a clipping path whose bounds are looked up */
#define COMPARISONS_MAX 50000000u /* of texts with areas on a page; further texts count as seen */
#define THIN_PT 3.2f              /* a thicker line is an area */
#define MARK_MIN_PT 5.0f          /* of a check box */
#define MARK_MAX_PT 16.0f
#define CELL_MIN_PT 13.0f /* The sides of a smaller square are no rules. */
#define STRAIGHT_PT 0.6f
#define PROBE_PT 0.35f /* beside an edge; narrower gaps between areas come from rounding */
#define WHITE 0xFFFFFFu
#define COLOUR_UNKNOWN UINT32_MAX
#define COLOUR_NONE (UINT32_MAX - 1)
#define BYTES_MAX (256u << 20)

struct painted_area {
    struct pdf_box box;
    uint32_t colour;
    bool is_rectangle;
    bool is_solid; /* all of the box surely has this colour */
};

struct painted_text {
    FPDF_PAGEOBJECT object;
    struct pdf_box box;
    uint32_t colour;
    size_t areas_below;
};

/* What the forms around an object do to it. */
struct paint_state {
    FS_MATRIX matrix;
    struct pdf_box clip;
    bool is_plain; /* opaque, and clipped by rectangles alone */
    unsigned depth;
};

struct object_walk {
    struct pdf_drawing *out;
    struct buf areas;
    struct buf texts;
    bool lacks_areas;
};

/* --- places and colours ----------------------------------------------------------------------- */

static FS_MATRIX matrix_within(FPDF_PAGEOBJECT object, const FS_MATRIX *o)
{
    FS_MATRIX m = { 1, 0, 0, 1, 0, 0 };
    (void)FPDFPageObj_GetMatrix(object, &m);
    return (FS_MATRIX){ m.a * o->a + m.b * o->c,        m.a * o->b + m.b * o->d,
                        m.c * o->a + m.d * o->c,        m.c * o->b + m.d * o->d,
                        m.e * o->a + m.f * o->c + o->e, m.e * o->b + m.f * o->d + o->f };
}

static struct pdf_box point_box(const FS_MATRIX *m, float x, float y)
{
    const float px = m->a * x + m->c * y + m->e;
    const float py = -(m->b * x + m->d * y + m->f);
    return (struct pdf_box){ px, py, px, py };
}

static struct pdf_box segment_end(FPDF_PATHSEGMENT segment, const FS_MATRIX *m)
{
    float x = 0;
    float y = 0;
    (void)FPDFPathSegment_GetPoint(segment, &x, &y);
    return point_box(m, x, y);
}

static struct pdf_box bounds(FPDF_PAGEOBJECT object, const FS_MATRIX *m)
{
    FS_RECTF r = { 0, 0, 0, 0 };
    (void)FPDFPageObj_GetBounds(object, &r.left, &r.bottom, &r.right, &r.top);
    return pdf_box__union(
        pdf_box__union(point_box(m, r.left, r.top), point_box(m, r.right, r.top)),
        pdf_box__union(point_box(m, r.left, r.bottom), point_box(m, r.right, r.bottom)));
}

static struct pdf_box intersection(struct pdf_box a, struct pdf_box b)
{
    return (struct pdf_box){ pdf_max(a.x0, b.x0), pdf_max(a.y0, b.y0), pdf_min(a.x1, b.x1),
                             pdf_min(a.y1, b.y1) };
}

static bool is_thin(struct pdf_box b, float points)
{
    return b.x1 - b.x0 <= points || b.y1 - b.y0 <= points;
}

static bool is_seen(struct pdf_box b, struct pdf_box clip)
{
    return clip.x0 <= clip.x1 && clip.y0 <= clip.y1 && pdf_box__overlaps(b, clip);
}

static struct paint_state clipped(FPDF_PAGEOBJECT object, struct paint_state state)
{
    FPDF_CLIPPATH clip = FPDFPageObj_GetClipPath(object);
    const int paths = clip == NULL ? 0 : FPDFClipPath_CountPaths(clip);
    for (int i = 0; i < paths; i++) {
        const int len = FPDFClipPath_CountPathSegments(clip, i);
        state.is_plain = state.is_plain && len <= 5;
        if (len <= 0 || len > CLIP_SEGMENTS_MAX) {
            continue;
        }
        struct pdf_box box = PDF_BOX_NONE;
        for (int k = 0; k < len; k++) {
            box = pdf_box__union(
                box, segment_end(FPDFClipPath_GetPathSegment(clip, i, k), &state.matrix));
        }
        state.clip = intersection(state.clip, box);
    }
    return state;
}

static uint32_t fill_colour(FPDF_PAGEOBJECT object)
{
    unsigned r;
    unsigned g;
    unsigned b;
    unsigned alpha;
    if (!FPDFPageObj_GetFillColor(object, &r, &g, &b, &alpha)) {
        return COLOUR_UNKNOWN;
    }
    return alpha == 0 ? COLOUR_NONE : r << 16 | g << 8 | b;
}

/* --- paths ------------------------------------------------------------------------------------ */

void pdf_drawing__add_line(struct pdf_drawing *d, struct pdf_box line)
{
    if (d->lines.len < PDF_DRAWING_LINES_MAX * sizeof(line) && pdf_box__is_finite(line)) {
        buf_append(&d->lines, &line, sizeof(line));
    }
}

static void add_shape(struct pdf_drawing *d, struct pdf_shape shape, struct pdf_box clip)
{
    if (is_seen(shape.box, clip) && pdf_box__is_finite(shape.box) &&
        d->shapes.len < PDF_DRAWING_LINES_MAX * sizeof(shape)) {
        shape.box = intersection(shape.box, clip);
        buf_append(&d->shapes, &shape, sizeof(shape));
    }
}

static void add_area(struct object_walk *w, struct painted_area area, struct pdf_box clip)
{
    if (!is_seen(area.box, clip)) {
        return;
    }
    area.box = intersection(area.box, clip);
    if (area.colour != COLOUR_UNKNOWN && is_thin(area.box, THIN_PT)) {
        pdf_drawing__add_line(w->out, area.box);
    } else if (w->areas.len < AREAS_MAX * sizeof(area)) {
        buf_append(&w->areas, &area, sizeof(area));
    } else {
        w->lacks_areas = true;
    }
}

static void add_picture(struct object_walk *w, FPDF_PAGEOBJECT object,
                        const struct paint_state *state)
{
    const struct painted_area area = { .box = bounds(object, &state->matrix),
                                       .colour = COLOUR_UNKNOWN };
    if (is_thin(area.box, THIN_PT / 2) && is_seen(area.box, state->clip)) {
        pdf_drawing__add_line(w->out, area.box); /* Some printer drivers draw lines like this. */
    } else {
        add_area(w, area, state->clip);
    }
}

static void add_image(struct buf *pictures, struct pdf_box b)
{
    struct pdf_box *last = pictures->len == 0
                               ? NULL
                               : (void *)(pictures->data + pictures->len - sizeof(b));
    if (last != NULL && fabsf(last->x0 - b.x0) + fabsf(last->x1 - b.x1) < 1 &&
        b.y0 < last->y1 + 1 && last->y0 < b.y1 + 1) {
        *last = pdf_box__union(*last, b);
    } else if (b.x1 - b.x0 > MARK_MAX_PT && b.y1 > b.y0 &&
               pictures->len < PDF_DRAWING_MARKS_MAX * sizeof(b)) {
        buf_append(pictures, &b, sizeof(b));
    }
}

static void add_mark(struct buf *marks, struct pdf_box b)
{
    if (b.x1 - b.x0 <= MARK_MAX_PT && b.y1 - b.y0 <= MARK_MAX_PT &&
        marks->len < PDF_DRAWING_MARKS_MAX * sizeof(b)) {
        buf_append(marks, &b, sizeof(b));
    }
}

/* Reads the subpath that begins with the segment `at`, and returns the segment behind it. */
static int read_subpath(struct object_walk *w, FPDF_PAGEOBJECT path, int at,
                        const struct paint_state *state, bool is_stroked, struct painted_area *area)
{
    const int len = FPDFPath_CountSegments(path);
    const int first = at;
    const size_t lines_before = w->out->lines.len;
    struct pdf_box last = segment_end(FPDFPath_GetPathSegment(path, at), &state->matrix);
    const struct pdf_box start = last;
    struct pdf_shape shape = { .is_stroked = is_stroked };
    area->box = last;
    area->is_rectangle = true;
    for (at++; at < len; at++) {
        FPDF_PATHSEGMENT segment = FPDFPath_GetPathSegment(path, at);
        const int type = FPDFPathSegment_GetType(segment);
        if (type == FPDF_SEGMENT_MOVETO) {
            break;
        }
        const struct pdf_box end = segment_end(segment, &state->matrix);
        const struct pdf_box line = pdf_box__union(last, end);
        const bool is_straight = type == FPDF_SEGMENT_LINETO && is_thin(line, STRAIGHT_PT);
        if (is_straight && is_stroked && is_seen(line, state->clip)) {
            pdf_drawing__add_line(w->out, line);
        }
        if (type == FPDF_SEGMENT_LINETO && is_stroked && !is_thin(line, 2)) {
            add_mark(&w->out->slants, line);
        }
        *(is_straight ? &shape.straight : &shape.slanted) += line.x1 - line.x0 + line.y1 - line.y0;
        shape.slants += !is_straight;
        shape.has_curve |= type != FPDF_SEGMENT_LINETO;
        area->is_rectangle = area->is_rectangle && is_straight && at - first <= 5;
        area->box = pdf_box__union(area->box, end);
        last = end;
    }
    const struct pdf_box b = area->box;
    if (at - first > 1 && (is_stroked || area->colour != COLOUR_NONE)) {
        shape.box = b;
        shape.is_closed = !is_thin(b, THIN_PT) &&
                          (!is_stroked ||
                           fabsf(last.x0 - start.x0) + fabsf(last.y0 - start.y0) < 1);
        add_shape(w->out, shape, state->clip);
    }
    if (is_stroked && area->is_rectangle && at - first >= 4 && !is_thin(b, MARK_MIN_PT) &&
        fabsf(b.x1 - b.x0 - (b.y1 - b.y0)) < 1.5f && is_seen(b, state->clip)) {
        add_mark(&w->out->squares, b);
        w->out->lines.len = b.x1 - b.x0 < CELL_MIN_PT ? lines_before : w->out->lines.len;
    }
    return at;
}

static void read_path(struct object_walk *w, FPDF_PAGEOBJECT path, struct paint_state state)
{
    const int len = FPDFPath_CountSegments(path);
    int fill = 0;
    int stroke = 0;
    float width = 0;
    (void)FPDFPath_GetDrawMode(path, &fill, &stroke);
    (void)FPDFPageObj_GetStrokeWidth(path, &width);
    const FS_MATRIX m = matrix_within(path, &state.matrix);
    if (len > SEGMENTS_MAX || (stroke && width * hypotf(m.a, m.b) > THIN_PT)) {
        add_picture(w, path, &state);
    }
    state.matrix = m;
    const uint32_t colour = fill ? fill_colour(path) : COLOUR_NONE;
    for (int at = 0; at < len && len <= SEGMENTS_MAX;) {
        struct painted_area area = { .colour = colour };
        const bool is_first = at == 0;
        at = read_subpath(w, path, at, &state, stroke != 0, &area);
        /* A further subpath may cut a hole. */
        area.is_solid = area.is_rectangle && is_first && at == len && state.is_plain &&
                        !FPDFPageObj_HasTransparency(path);
        const bool is_bar = is_thin(area.box, THIN_PT) && !area.is_rectangle &&
                            area.box.x1 - area.box.x0 + area.box.y1 - area.box.y0 > 8 * THIN_PT;
        area.colour = area.is_rectangle || is_bar ? colour : COLOUR_UNKNOWN;
        if (colour != COLOUR_NONE) {
            add_area(w, area, state.clip);
        }
    }
}

/* --- texts ------------------------------------------------------------------------------------ */

static void hide(struct object_walk *w, FPDF_PAGEOBJECT text)
{
    const uintptr_t address = (uintptr_t)text;
    buf_append(&w->out->hidden, &address, sizeof(address));
}

static void read_text(struct object_walk *w, FPDF_PAGEOBJECT object,
                      const struct paint_state *state)
{
    const int mode = FPDFTextObj_GetTextRenderMode(object);
    const struct painted_text text = {
        .object = object,
        .box = bounds(object, &state->matrix),
        .colour = mode == FPDF_TEXTRENDERMODE_INVISIBLE ? COLOUR_NONE
                  : mode == FPDF_TEXTRENDERMODE_FILL    ? fill_colour(object)
                                                        : COLOUR_UNKNOWN,
        .areas_below = w->areas.len / sizeof(struct painted_area),
    };
    if (is_thin(text.box, 0.01f)) {
        /* A letter of a font that the file does not hold may have no outline, and PDFium skips text
         * without a width. A stroke gives it one, and the transform renews its bounds. */
        (void)FPDFTextObj_SetTextRenderMode(object, FPDF_TEXTRENDERMODE_STROKE);
        (void)FPDFPageObj_SetStrokeWidth(object, 1);
        FPDFPageObj_Transform(object, 1, 0, 0, 1, 0, 0);
    }
    if (is_seen(text.box, state->clip)) {
        buf_append(&w->texts, &text, sizeof(text));
        if (text.box.x0 < state->clip.x0 || text.box.x1 > state->clip.x1 ||
            text.box.y0 < state->clip.y0 || text.box.y1 > state->clip.y1) {
            const struct pdf_mask mask = {
                .text = object, .line = text.box, .box = state->clip, .is_clip = true
            };
            buf_append(&w->out->masks, &mask, sizeof(mask));
        }
    } else {
        hide(w, object);
    }
}

static bool covers(const struct painted_area *area, struct pdf_box b)
{
    return area->is_solid && pdf_box__has(area->box, b.x0, b.y0) &&
           pdf_box__has(area->box, b.x1, b.y1);
}

/* Adds the areas that cover a part of the text to `masks`: those above it, and those of its own
 * colour below it. */
static bool is_hidden(const struct painted_text *text, const struct painted_area *areas, size_t len,
                      struct buf *masks)
{
    const size_t before = masks->len;
    uint32_t background = WHITE;
    bool is_covered = false;
    for (size_t i = 0; i < len; i++) {
        if (!pdf_box__overlaps(areas[i].box, text->box)) {
            continue;
        }
        if (areas[i].colour == COLOUR_UNKNOWN &&
            (i >= text->areas_below || text->colour == COLOUR_NONE)) {
            masks->len = before;
            return false; /* The picture may show this very text. */
        }
        /* A later area may lie between the text and those below it. */
        masks->len = i < text->areas_below && areas[i].colour != text->colour ? before : masks->len;
        if (areas[i].is_solid && (i >= text->areas_below || areas[i].colour == text->colour)) {
            const struct pdf_mask mask = { .text = text->object,
                                           .line = text->box,
                                           .box = areas[i].box };
            buf_append(masks, &mask, sizeof(mask));
        }
        if (i < text->areas_below) {
            background = covers(&areas[i], text->box) ? areas[i].colour : COLOUR_UNKNOWN;
        } else {
            is_covered = is_covered || covers(&areas[i], text->box);
        }
    }
    return is_covered || text->colour == COLOUR_NONE ||
           (text->colour == background && background != COLOUR_UNKNOWN);
}

static int compare_addresses(const void *a, const void *b)
{
    const uintptr_t p = *(const uintptr_t *)a;
    const uintptr_t q = *(const uintptr_t *)b;
    return (p > q) - (p < q);
}

static int compare_masks(const void *a, const void *b)
{
    const uintptr_t p = (uintptr_t)((const struct pdf_mask *)a)->text;
    const uintptr_t q = (uintptr_t)((const struct pdf_mask *)b)->text;
    return compare_addresses(&p, &q);
}

static void find_hidden(struct object_walk *w)
{
    const struct painted_area *areas = (const void *)w->areas.data;
    const struct painted_text *texts = (const void *)w->texts.data;
    const size_t len = w->areas.len / sizeof(*areas);
    for (size_t i = 0; i < w->texts.len / sizeof(*texts) && i * len < COMPARISONS_MAX; i++) {
        if (!w->lacks_areas && is_hidden(&texts[i], areas, len, &w->out->masks)) {
            hide(w, texts[i].object);
        }
    }
    struct buf *hidden = &w->out->hidden;
    if (hidden->len > 0) {
        qsort(hidden->data, hidden->len / sizeof(uintptr_t), sizeof(uintptr_t), compare_addresses);
    }
    struct buf *masks = &w->out->masks;
    if (masks->len > 0) {
        qsort(masks->data, masks->len / sizeof(struct pdf_mask), sizeof(struct pdf_mask),
              compare_masks);
    }
}

const struct pdf_mask *pdf_drawing__masks(const struct pdf_drawing *d, FPDF_PAGEOBJECT text,
                                          size_t *len)
{
    const struct pdf_mask *all = (const void *)d->masks.data;
    const size_t all_len = d->masks.len / sizeof(*all);
    const struct pdf_mask *first = all_len == 0 ? NULL
                                                : bsearch(&(struct pdf_mask){ .text = text }, all,
                                                          all_len, sizeof(*all), compare_masks);
    while (first != NULL && first > all && first[-1].text == text) {
        first--;
    }
    for (*len = 0; first != NULL && first + *len < all + all_len && first[*len].text == text;) {
        ++*len;
    }
    return first;
}

bool pdf_drawing__hides(const struct pdf_drawing *d, FPDF_PAGEOBJECT text)
{
    const uintptr_t address = (uintptr_t)text;
    int is_active = true;
    if (FPDFPageObj_GetIsActive(text, &is_active) && !is_active) {
        return true;
    }
    return d->hidden.len > 0 && bsearch(&address, d->hidden.data, d->hidden.len / sizeof(address),
                                        sizeof(address), compare_addresses) != NULL;
}

/* --- edges of areas --------------------------------------------------------------------------- */

static uint32_t colour_at(const struct painted_area *areas, size_t len, float x, float y)
{
    while (len > 0 && !pdf_box__has(areas[len - 1].box, x, y)) {
        len--;
    }
    return len == 0 ? WHITE : areas[len - 1].colour;
}

/* Word processors paint one cell with several rectangles, so only a change of colour is an edge. */
static void add_edges(struct object_walk *w)
{
    const struct painted_area *areas = (const void *)w->areas.data;
    const size_t len = w->areas.len / sizeof(*areas);
    for (size_t i = 0; i < len; i++) {
        const struct pdf_box b = areas[i].box;
        const struct pdf_box edges[] = { { b.x0, b.y0, b.x1, b.y0 },
                                         { b.x0, b.y1, b.x1, b.y1 },
                                         { b.x0, b.y0, b.x0, b.y1 },
                                         { b.x1, b.y0, b.x1, b.y1 } };
        for (size_t k = 0; k < 4 && areas[i].is_rectangle; k++) {
            const float x = (edges[k].x0 + edges[k].x1) / 2;
            const float y = (edges[k].y0 + edges[k].y1) / 2;
            const float dx = k < 2 ? 0 : PROBE_PT;
            const float dy = k < 2 ? PROBE_PT : 0;
            if (colour_at(areas, len, x - dx, y - dy) != colour_at(areas, len, x + dx, y + dy)) {
                pdf_drawing__add_line(w->out, edges[k]);
            }
        }
    }
}

/* --- the page --------------------------------------------------------------------------------- */

static void read_object(struct object_walk *w, FPDF_PAGEOBJECT object,
                        const struct paint_state *around)
{
    int is_active = true;
    if (FPDFPageObj_GetIsActive(object, &is_active) && !is_active) {
        return;
    }
    struct paint_state state = clipped(object, *around);
    const int type = FPDFPageObj_GetType(object);
    if (type == FPDF_PAGEOBJ_TEXT) {
        read_text(w, object, &state);
    } else if (type == FPDF_PAGEOBJ_PATH) {
        read_path(w, object, state);
    } else if (type != FPDF_PAGEOBJ_FORM || state.depth == PDF_DRAWING_DEPTH_MAX) {
        add_picture(w, object, &state);
        if (type == FPDF_PAGEOBJ_IMAGE) {
            const struct pdf_box box = bounds(object, &state.matrix);
            add_image(&w->out->pictures, intersection(box, state.clip));
            add_shape(w->out, (struct pdf_shape){ .box = box, .is_closed = true }, state.clip);
        }
    } else {
        state.matrix = matrix_within(object, &state.matrix);
        state.is_plain = state.is_plain && !FPDFPageObj_HasTransparency(object);
        state.depth++;
        const int len = FPDFFormObj_CountObjects(object);
        for (int i = 0; i < len; i++) {
            read_object(w, FPDFFormObj_GetObject(object, (unsigned long)i), &state);
        }
    }
}

enum shoal_err pdf_drawing__read(FPDF_PAGE page, struct pdf_box visible, struct pdf_drawing *out)
{
    struct object_walk w = { .out = out };
    const struct paint_state state = { .matrix = { 1, 0, 0, 1, 0, 0 },
                                       .clip = visible,
                                       .is_plain = true };
    buf_init(&out->shapes, BYTES_MAX);
    buf_init(&out->lines, BYTES_MAX);
    buf_init(&out->squares, BYTES_MAX);
    buf_init(&out->slants, BYTES_MAX);
    buf_init(&out->pictures, BYTES_MAX);
    buf_init(&out->hidden, BYTES_MAX);
    buf_init(&out->masks, BYTES_MAX);
    buf_init(&w.areas, BYTES_MAX);
    buf_init(&w.texts, BYTES_MAX);
    const int len = FPDFPage_CountObjects(page);
    for (int i = 0; i < len; i++) {
        read_object(&w, FPDFPage_GetObject(page, i), &state);
    }
    find_hidden(&w);
    add_edges(&w);
    const bool is_whole = w.areas.failed == SHOAL_OK && w.texts.failed == SHOAL_OK &&
                          out->lines.failed == SHOAL_OK && out->hidden.failed == SHOAL_OK &&
                          out->squares.failed == SHOAL_OK && out->slants.failed == SHOAL_OK &&
                          out->pictures.failed == SHOAL_OK && out->masks.failed == SHOAL_OK &&
                          out->shapes.failed == SHOAL_OK;
    buf_release(&w.areas);
    buf_release(&w.texts);
    return is_whole ? SHOAL_OK : SHOAL_ENOMEM;
}

void pdf_drawing__release(struct pdf_drawing *d)
{
    buf_release(&d->shapes);
    buf_release(&d->lines);
    buf_release(&d->squares);
    buf_release(&d->slants);
    buf_release(&d->pictures);
    buf_release(&d->hidden);
    buf_release(&d->masks);
}
