#include "extract/pdf/pdf_figure.h"

#include "base/scope.h"
#include "extract/letter.h"
#include "extract/pdf/pdf_block.h"
#include "extract/pdf/table/draft.h"

#include <stdlib.h>

#define FIGURES_MAX 64U /* of a page; further ones are read as text */

static constexpr size_t TICKS_MAX = 512;  /* of a page */
static constexpr size_t LABELS_MIN = 4;   /* Fewer do no harm as lines. */
static constexpr size_t LABEL_BYTES = 45; /* A longer line is prose. */
static constexpr size_t TEXT_BYTES_MAX = 1u << 30;
static constexpr unsigned STROKES_MIN = 3; /* A table may have a diagonal or a cross. */
static constexpr size_t RECORDS_MIN = 4;
static constexpr float ICON_PT = 16;          /* A smaller shape may be a sign in a cell. */
static constexpr float TOUCH_PT = 8;          /* between the shapes of one figure */
static constexpr float LABEL_DISTANCE = 2.5f; /* sizes from its figure */
static constexpr float GROWTH_MAX = 3;        /* of a figure's area by one plain shape */
static constexpr float COVERED_MAX = 0.25f;   /* of a figure's area by its text */
static constexpr float SMALLER = 0.95f;       /* than prose */

struct figure {
    struct pdf_box box;
    unsigned strokes; /* the evidence for it */
};

struct figure_label {
    struct pdf_piece *piece;
    struct pdf_box box; /* in the frame of the page's main turn, as all boxes here are */
    bool is_cell;
    size_t figure; /* from 1; 0: none */
};

struct figure_finder {
    struct pdf_page *page;
    const struct pdf_drawing *drawing;
    struct figure_label *labels, *end; /* all pieces, in the order of drawing */
    struct figure figures[FIGURES_MAX];
    size_t len;
    const struct pdf_piece *prose; /* a typical line of the page; nullptr: it has none */
};

static float area_of(struct pdf_box b)
{
    return (b.x1 - b.x0) * (b.y1 - b.y0);
}

static struct pdf_box widened(struct pdf_box b, float by)
{
    return (struct pdf_box){ b.x0 - by, b.y0 - by, b.x1 + by, b.y1 + by };
}

/* --- where figures are ------------------------------------------------------------------------ */

/* Joins the figure with all that it touches. */
static void add_figure(struct figure_finder *f, struct figure more)
{
    for (size_t i = 0; i < f->len;) {
        const struct figure *other = &f->figures[i++];
        if (pdf_box__overlaps(widened(more.box, TOUCH_PT), other->box)) {
            more.box = pdf_box__union(more.box, other->box);
            more.strokes += other->strokes;
            f->figures[i - 1] = f->figures[--f->len];
            i = 0;
        }
    }
    if (f->len < FIGURES_MAX) {
        f->figures[f->len++] = more;
    }
}

static float extent_of(const struct pdf_shape *s)
{
    return pdf_max(s->box.x1 - s->box.x0, s->box.y1 - s->box.y0);
}

/* The head of an arrow is a small polygon, which is drawn right behind its shaft. */
static bool is_arrow(const struct pdf_shape *shaft, const struct pdf_shape *head)
{
    return extent_of(head) < ICON_PT && head->slants >= 2 && head->slants <= 4 &&
           !head->has_curve && !shaft->is_closed && extent_of(shaft) > extent_of(head) &&
           pdf_box__overlaps(widened(shaft->box, 1), head->box);
}

static void find_strokes(struct figure_finder *f)
{
    const struct pdf_shape *shapes = (const void *)f->drawing->shapes.data;
    for (size_t i = 0; i < f->drawing->shapes.len / sizeof(*shapes); i++) {
        const struct pdf_shape *s = &shapes[i];
        struct figure found = { pdf_box__turn(s->box, 0, f->page->turn), 1 };
        if (s->is_stroked && extent_of(s) > ICON_PT && s->slanted > s->straight) {
            found.strokes = s->has_curve || s->is_closed ? 1 : s->slants;
            add_figure(f, found);
        } else if (i > 0 && is_arrow(s - 1, s)) {
            found.box = pdf_box__union(found.box, pdf_box__turn(s[-1].box, 0, f->page->turn));
            add_figure(f, found);
        }
    }
}

/* A number with a stroke beside it, at half its height. The rules of a table pass between lines. */
struct tick {
    struct pdf_box number, stroke;
    float y;
};

static bool is_number(const struct pdf_piece *p)
{
    return p->words_len <= 2 && table_phrase__kind(p->words->text) != PHRASE_TEXT &&
           table_phrase__kind(p->words->text) != PHRASE_BLANK;
}

static bool find_tick(const struct figure_finder *f, const struct figure_label *l, struct tick *out)
{
    const struct pdf_box *lines = (const void *)f->drawing->lines.data;
    const float size = l->piece->size;
    for (size_t i = 0; i < f->drawing->lines.len / sizeof(*lines); i++) {
        const struct pdf_box b = pdf_box__turn(lines[i], 0, f->page->turn);
        if (b.y0 > l->box.y0 + 0.2f * size && b.y1 < l->box.y1 - 0.25f * size && b.x0 > l->box.x1 &&
            b.x0 < l->box.x1 + 1.5f * size && b.x1 - b.x0 > b.y1 - b.y0) {
            *out = (struct tick){ l->box, b, (b.y0 + b.y1) / 2 };
            return true;
        }
    }
    return false;
}

/* Returns the length of an axis that goes to the right from the foot of these ticks. */
static struct pdf_box with_baseline(const struct figure_finder *f, struct pdf_box axis, float x)
{
    const struct pdf_rule_list *h = &f->page->rules[f->page->turn].horizontal;
    for (size_t i = pdf_rules__from(h, axis.y0); i < h->len && h->rules[i].at < axis.y1 + ICON_PT;
         i++) {
        if (fabsf(h->rules[i].from - x) < TOUCH_PT) {
            axis.x1 = pdf_max(axis.x1, h->rules[i].to);
            axis.y1 = pdf_max(axis.y1, h->rules[i].at);
        }
    }
    return axis;
}

/* An axis is drawn tick by tick, and these stand at equal distances. */
static void find_axes(struct figure_finder *f)
{
    struct tick last[3] = {};
    size_t len = 0, tries = 0;
    for (const struct figure_label *l = f->labels; l < f->end && tries < TICKS_MAX; l++) {
        struct tick t;
        if (l->piece->words->turn != f->page->turn || !is_number(l->piece)) {
            continue;
        }
        tries++;
        if (!find_tick(f, l, &t)) {
            continue;
        }
        len = len > 0 && fabsf(t.stroke.x0 - last[2].stroke.x0) < 1 ? len + 1 : 1;
        last[0] = last[1];
        last[1] = last[2];
        last[2] = t;
        const float step = last[1].y - last[0].y;
        if (len >= 3 && fabsf(step) > 1 && fabsf(t.y - last[1].y - step) < 1) {
            const struct pdf_box axis = pdf_box__union(pdf_box__union(last[0].number, t.number),
                                                       t.stroke);
            add_figure(f, (struct figure){ with_baseline(f, axis, t.stroke.x0), STROKES_MIN });
        }
    }
}

/* Bars, boxes and axes belong to the figure that they touch. A frame or a background would make it
 * much larger. */
static void add_plain_shapes(struct figure_finder *f)
{
    const struct pdf_shape *shapes = (const void *)f->drawing->shapes.data;
    for (size_t i = 0; i < f->drawing->shapes.len / sizeof(*shapes); i++) {
        const struct pdf_box b = pdf_box__turn(shapes[i].box, 0, f->page->turn);
        for (const struct figure *g = f->figures; g < f->figures + f->len; g++) {
            const struct pdf_box near = widened(g->box, TOUCH_PT);
            const struct pdf_box both = pdf_box__union(g->box, b);
            const bool is_around = pdf_box__has(b, near.x0, near.y0) &&
                                   pdf_box__has(b, near.x1, near.y1);
            if (pdf_box__overlaps(near, b) && !is_around && area_of(both) > area_of(g->box) &&
                area_of(both) < GROWTH_MAX * area_of(widened(near, TOUCH_PT))) {
                add_figure(f, (struct figure){ b, 0 });
                break;
            }
        }
    }
}

/* --- their labels ----------------------------------------------------------------------------- */

static bool is_like_prose(const struct figure_finder *f, const struct pdf_piece *p)
{
    return f->prose != nullptr && p->size > SMALLER * f->prose->size &&
           (p->words->font == f->prose->words->font || p->is_bold || p->text.len > LABEL_BYTES);
}

/* Returns the end of the pieces that are drawn from `first` on along one baseline. */
static struct figure_label *end_of_row(const struct figure_finder *f, struct figure_label *first)
{
    struct figure_label *l = first + 1;
    while (l < f->end && l->piece->x0 > l[-1].piece->x1 &&
           fabsf(l->piece->y - first->piece->y) < 0.2f * first->piece->size) {
        l++;
    }
    return l;
}

/* The box around a map or a curve may reach over a table. That is drawn row by row, and the rows
 * stand close below one another. */
static void mark_cells(const struct figure_finder *f)
{
    for (struct figure_label *first = f->labels; first < f->end;) {
        struct figure_label *row = first, *end = end_of_row(f, first);
        size_t rows = 1;
        while (end - row > 1 && end < f->end) {
            struct figure_label *next_end = end_of_row(f, end);
            const float down = (end->piece->y - row->piece->y) / row->piece->size;
            if (next_end - end < 2 || down <= 0 || down > PDF_PITCH_MAX ||
                end->piece->x0 > end[-1].piece->x0) {
                break;
            }
            row = end;
            end = next_end;
            rows++;
        }
        for (; first < end; first++) {
            first->is_cell = rows >= RECORDS_MIN;
        }
    }
}

static bool is_free(const struct figure_label *l)
{
    return l->figure == 0 && !l->is_cell && l->piece->words->tag.level == 0 &&
           !table_row__is_caption(&(struct pdf_row){ .pieces = l->piece, .len = 1 });
}

static bool is_within(const struct figure_label *l, struct pdf_box box)
{
    return pdf_box__has(box, (l->box.x0 + l->box.x1) / 2, (l->box.y0 + l->box.y1) / 2);
}

/* Text may also stand on an ornament, and a table may have arrows in it. */
static bool holds_labels(const struct figure_finder *f, struct pdf_box box)
{
    float covered = 0;
    size_t bytes = 0, prose = 0;
    for (const struct figure_label *l = f->labels; l < f->end; l++) {
        if (is_within(l, box)) {
            const struct pdf_piece *p = l->piece;
            const bool is_prose = p->text.len > LABEL_BYTES && is_like_prose(f, p);
            covered += area_of(l->box);
            bytes += p->text.len;
            prose += is_prose || p->words->tag.table != 0 ? p->text.len : 0;
        }
    }
    return covered < COVERED_MAX * area_of(box) && 4 * prose <= bytes;
}

/* Takes a label outside the figure's box, if it is drawn next to one of the figure's own. */
static bool take_outer(const struct figure_finder *f, struct figure_label *l,
                       const struct figure_label *neighbour, size_t figure, struct pdf_box *box)
{
    const struct pdf_piece *p = l->piece;
    if (neighbour->figure != figure || !is_free(l) || p->block > 0 || p->words->tag.table != 0 ||
        !pdf_box__overlaps(widened(*box, LABEL_DISTANCE * p->size), l->box) ||
        (!is_number(p) && (is_like_prose(f, p) || p->size > 1.5f * neighbour->piece->size)) ||
        (p->text.len > LABEL_BYTES && p->words->font != neighbour->piece->words->font)) {
        return false;
    }
    l->figure = figure;
    *box = pdf_box__union(*box, l->box);
    return true;
}

static void take_labels(const struct figure_finder *f, size_t figure, struct pdf_box *box)
{
    for (struct figure_label *l = f->labels; l < f->end; l++) {
        l->figure = is_free(l) && is_within(l, *box) ? figure : l->figure;
    }
    for (struct figure_label *l = f->labels + 1; l < f->end; l++) {
        take_outer(f, l, l - 1, figure, box);
    }
    for (struct figure_label *l = f->end - 1; l > f->labels; l--) {
        take_outer(f, l - 1, l, figure, box);
    }
}

/* The numbers of an axis share a line, and so do the lines of one label. */
static bool shares_line(const struct pdf_piece *last, const struct pdf_piece *p)
{
    return (is_number(last) && is_number(p)) ||
           (p->words->turn == last->words->turn && p->y > last->y &&
            p->y - last->y < 1.3f * p->size && p->x0 < last->x1 && last->x0 < p->x1 &&
            letter__is_lower((unsigned char)p->text.data[0]));
}

/* Appends the piece that stands for the figure's labels, if it has enough of them. */
static enum shoal_err join_labels(const struct figure_finder *f, size_t figure, struct buf *pieces)
{
    SCOPED(buf_release) struct buf text = buf_make(TEXT_BYTES_MAX);
    const struct pdf_piece *last = nullptr, *upright = nullptr;
    struct pdf_box box = PDF_BOX_NONE;
    size_t len = 0;
    for (const struct figure_label *l = f->labels; l < f->end; l++) {
        if (l->figure == figure) {
            buf_append_str(&text, last == nullptr ? "" : shares_line(last, l->piece) ? " " : "\n");
            buf_append_slice(&text, l->piece->text);
            last = l->piece;
            upright = last->words->turn == f->page->turn ? last : upright;
            box = pdf_box__union(box, l->box);
            len++;
        }
    }
    if (len < LABELS_MIN || upright == nullptr) {
        return SHOAL_OK;
    }
    for (const struct figure_label *l = f->labels; l < f->end; l++) {
        l->piece->is_taken |= l->figure == figure;
    }
    struct pdf_table *t = arena_alloc(&f->page->arena, sizeof(*t));
    struct slice *cell = arena_alloc(&f->page->arena, sizeof(*cell));
    if (t == nullptr || cell == nullptr) {
        return SHOAL_ENOMEM;
    }
    TRY(buf_keep(&text, &f->page->arena, cell));
    *t = (struct pdf_table){
        .rows = 1, .columns = 1, .cells = cell, .box = box, .is_addresses = true, .is_figure = true
    };
    const struct pdf_piece piece = { .text = *cell,
                                     .words = upright->words,
                                     .words_len = upright->words_len,
                                     .x0 = box.x0,
                                     .x1 = box.x1,
                                     .y = box.y0 + 0.8f * upright->size,
                                     .size = upright->size,
                                     .table = t };
    return buf_append(pieces, &piece, sizeof(piece));
}

/* --- the page --------------------------------------------------------------------------------- */

static int compare_orders(const void *a, const void *b)
{
    const uint32_t p = ((const struct figure_label *)a)->piece->words->order;
    const uint32_t q = ((const struct figure_label *)b)->piece->words->order;
    return (p > q) - (p < q);
}

static enum shoal_err list_labels(struct figure_finder *f, struct buf *list)
{
    for (unsigned turn = 0; turn < PDF_TURNS; turn++) {
        const struct pdf_rows *rows = &f->page->turns[turn];
        for (size_t r = 0; r < rows->len; r++) {
            for (size_t i = 0; i < rows->list[r].len; i++) {
                struct pdf_piece *p = &rows->list[r].pieces[i];
                const struct figure_label l = {
                    .piece = p, .box = pdf_box__turn(pdf_piece__box(p), turn, f->page->turn)
                };
                TRY(buf_append(list, &l, sizeof(l)));
                if (p->text.len > LABEL_BYTES && pdf_piece__runs_on(p) &&
                    (f->prose == nullptr || p->size > f->prose->size)) {
                    f->prose = p;
                }
            }
        }
    }
    if (list->len > 0) {
        f->labels = (void *)list->data;
        f->end = f->labels + list->len / sizeof(*f->labels);
        qsort(f->labels, (size_t)(f->end - f->labels), sizeof(*f->labels), compare_orders);
    }
    return SHOAL_OK;
}

enum shoal_err pdf_figures__take(struct pdf_page *page, const struct pdf_drawing *drawing)
{
    struct figure_finder f = { .page = page, .drawing = drawing };
    SCOPED(buf_release) struct buf list = buf_make(TEXT_BYTES_MAX);
    SCOPED(buf_release) struct buf pieces = buf_make(TEXT_BYTES_MAX);
    if (drawing->shapes.len == 0) {
        return SHOAL_OK;
    }
    TRY(list_labels(&f, &list));
    if (f.labels == nullptr) {
        return SHOAL_OK;
    }
    mark_cells(&f);
    find_strokes(&f);
    find_axes(&f);
    add_plain_shapes(&f);
    add_plain_shapes(&f); /* A shape may be drawn before the one that links it. */
    for (size_t i = 0; i < f.len; i++) {
        if (f.figures[i].strokes >= STROKES_MIN && holds_labels(&f, f.figures[i].box)) {
            take_labels(&f, i + 1, &f.figures[i].box);
            TRY(join_labels(&f, i + 1, &pieces));
        }
    }
    return pieces.len == 0
               ? SHOAL_OK
               : pdf_rows__renew(page->turns, page->turn, &pieces, page->rules, &page->arena);
}
