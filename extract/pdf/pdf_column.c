#include "extract/pdf/pdf_column.h"

#include "extract/pdf/pdf_block.h"
#include "extract/pdf/pdf_segment.h"
#include "extract/pdf/table/table.h"

#include <stdlib.h>

#define EDGES_MAX 256    /* different places where a piece begins */
#define GUTTER 0.55f     /* sizes that must be blank */
#define FILLED 0.72f     /* a line that wraps fills so much of its column */
#define APART 2.4f       /* sizes between two rows: a blank line stands between them */
#define WIDE_GUTTER 4.0f /* sizes: lines that wrap would have used so much room */

/* A place where lines begin. */
struct line_edge {
    float x;
    float size;
    size_t lines;
};

/* The pieces that stand next to the gutter on one side. */
struct column_side {
    size_t lines;
    size_t wholes;   /* tables, and lines of blocks */
    size_t headings; /* declared ones */
    size_t bytes;
    size_t filled;
    size_t with_digits;
    size_t lower;   /* lines that begin in lower case, or in a script without cases */
    size_t crowded; /* lines with a short piece farther out, as the key of a table is */
    size_t gaps;    /* blank lines */
    float x0;
    float x1;
    size_t right_to_left;
};

/* --- the two sides ---------------------------------------------------------------------------- */

static const struct pdf_piece *piece_beside(const struct pdf_row *row, float gutter, bool is_right)
{
    size_t at = 0;
    while (at < row->len && row->pieces[at].x0 < gutter) {
        at++;
    }
    return is_right ? (at < row->len ? &row->pieces[at] : NULL)
                    : (at > 0 ? &row->pieces[at - 1] : NULL);
}

/* The number or bullet of an item counts as a part of the text behind it. */
static const struct pdf_piece *text_beside(const struct pdf_row *row, float gutter, bool is_right)
{
    const struct pdf_piece *p = piece_beside(row, gutter, is_right);
    const bool is_marker = p != NULL && is_right && p + 1 < row->pieces + row->len &&
                           p->text.len <= PDF_MARKER_BYTES &&
                           p[1].x0 - p->x1 < PDF_MARKER_GAP * p->size;
    return is_marker ? p + 1 : p;
}

static struct column_side measure(const struct pdf_row *rows, size_t len, float gutter,
                                  bool is_right)
{
    struct column_side s = { .x0 = INFINITY, .x1 = -INFINITY };
    for (size_t i = 0; i < len; i++) {
        const struct pdf_piece *p = text_beside(&rows[i], gutter, is_right);
        if (p == NULL) {
            continue;
        }
        s.x0 = pdf_min(s.x0, p->x0);
        s.x1 = pdf_max(s.x1, p->x1);
        s.wholes += p->table != NULL || (p->block > 0 && p->heading == 0);
        s.headings += p->heading > 0;
        s.lines++;
        s.bytes += p->table == NULL ? p->text.len : 0;
        s.lower += pdf_piece__runs_on(p);
        s.with_digits += pdf_segment__has_digit(p->text);
        s.right_to_left += p->is_right_to_left;
        const struct pdf_piece *outer = is_right ? &rows[i].pieces[rows[i].len - 1]
                                                 : rows[i].pieces;
        s.crowded += outer != p && outer->text.len < PDF_PROSE_BYTES &&
                     (is_right || outer->text.len > 5 || outer + 1 < p);
    }
    const struct pdf_piece *last = NULL;
    for (size_t i = 0; i < len; i++) {
        const struct pdf_piece *p = text_beside(&rows[i], gutter, is_right);
        if (p != NULL) {
            s.filled += p->x1 - p->x0 > FILLED * (s.x1 - s.x0);
            s.gaps += last != NULL && p->y - last->y > 1.7f * p->size;
            last = p;
        }
    }
    return s;
}

static bool is_prose(const struct column_side *s)
{
    return s->lines >= 3 && s->bytes >= PDF_PROSE_BYTES * s->lines &&
           5 * s->filled >= 2 * s->lines && 4 * s->lower >= s->lines;
}

static bool is_apart(const struct pdf_row *row)
{
    return row->y - row[-1].y > APART * pdf_min(row->pieces->size, row[-1].pieces->size);
}

/* Returns the next subheading behind the row `at`, or len. A subheading stands alone on the left
 * under a blank line, and is drawn after the right side above it and before the one below it. */
static size_t find_subheading(const struct pdf_row *rows, size_t len, float gutter, size_t at)
{
    const struct pdf_piece *above = NULL;
    size_t found = len;
    for (size_t i = at; i < len; i++) {
        const struct pdf_piece *right = piece_beside(&rows[i], gutter, true);
        if (right != NULL && found < len &&
            right->words->order > rows[found].pieces->words->order) {
            return found;
        }
        if (right != NULL) {
            above = right;
            found = len;
        } else if (found == len && above != NULL && is_apart(&rows[i]) &&
                   rows[i].pieces->words->order > above->words->order) {
            found = i;
        }
    }
    return len;
}

/* How the two sides stand to one another. */
struct side_relation {
    size_t shared;      /* rows with text on both sides, on one baseline */
    size_t shared_gaps; /* those of them under a blank line */
    size_t turns;       /* how often the drawing goes back from the second side to the first */
};

static struct side_relation relate(const struct pdf_row *rows, size_t len, float gutter)
{
    struct side_relation r = { 0 };
    uint32_t last_right = 0;
    uint32_t last_left = 0;
    for (size_t i = 0; i < len; i++) {
        const struct pdf_piece *left = text_beside(&rows[i], gutter, false);
        const struct pdf_piece *right = text_beside(&rows[i], gutter, true);
        if (left == NULL || right == NULL) {
            continue;
        }
        const bool is_shared = fabsf(left->y - right->y) < PDF_SAME_BASELINE * left->size;
        r.shared += is_shared;
        r.shared_gaps += is_shared && i > 0 && rows[i].y - rows[i - 1].y > 1.7f * left->size;
        if (left->words->order == PDF_WORD_FILLED_IN || right->words->order == PDF_WORD_FILLED_IN) {
            r.turns++; /* A value belongs to the label beside it. */
            continue;
        }
        r.turns += last_right > 0 && left->words->order > last_right &&
                   right->words->order > last_left;
        last_right = right->words->order;
        last_left = left->words->order;
    }
    return r;
}

/* Tells whether the columns begin anew under subheadings. The groups of a table have titles too,
 * but are drawn row by row. */
static bool has_subheadings(const struct pdf_row *rows, size_t len, float gutter)
{
    for (size_t at = 0, end = 0; at < len; at = end) {
        end = find_subheading(rows, len, gutter, at);
        if (relate(rows + at, end - at, gutter).turns > 0) {
            return false;
        }
    }
    return find_subheading(rows, len, gutter, 0) < len;
}

static bool are_columns(const struct pdf_row *rows, size_t len, struct pdf_columns *c)
{
    const float gutter = c->gutter;
    const struct column_side left = measure(rows, len, gutter, false);
    const struct column_side right = measure(rows, len, gutter, true);
    if (left.lines == left.headings || right.lines == 0) {
        return false; /* Headings in the margin are read with the text beside them. */
    }
    c->has_subheadings = has_subheadings(rows, len, gutter);
    c->is_right_to_left = 2 * (left.right_to_left + right.right_to_left) > left.lines + right.lines;
    const struct side_relation r = relate(rows, len, gutter);
    const size_t fewer = left.lines < right.lines ? left.lines : right.lines;
    const bool is_drawn_by_rows = r.turns > 0 && 8 * r.turns >= r.shared && !c->has_subheadings;
    const bool is_locked = 10 * r.shared >= 7 * fewer;
    if (left.wholes + right.wholes > 0 && !is_drawn_by_rows) {
        return true;
    }
    if (is_prose(&left) && is_prose(&right)) {
        const bool has_rows = r.shared_gaps >= 2 && 4 * r.shared_gaps >= 3 * left.gaps &&
                              4 * r.shared_gaps >= 3 * right.gaps;
        return !(is_drawn_by_rows && is_locked && (has_rows || left.crowded + right.crowded >= 2));
    }
    if (r.shared == left.lines && left.with_digits == 0 && 2 * right.with_digits > right.lines) {
        return false; /* They are labels and their values. */
    }
    /* Lists, addresses and indexes. */
    c->has_whole_lines = left.lower + right.lower == 0 &&
                         right.x0 - left.x1 > WIDE_GUTTER * rows[len - 1].pieces->size;
    return fewer >= 3 && !is_drawn_by_rows && left.bytes >= 12 * left.lines &&
           right.bytes >= 12 * right.lines &&
           (!is_locked || 4 * (left.crowded + right.crowded) < fewer);
}

/* --- runs of rows beside a gutter ------------------------------------------------------------- */

/* A line of a block may reach into the gutter. */
static bool leaves_blank(const struct pdf_row *row, float x0, float x1)
{
    for (size_t i = 0; i < row->len && row->pieces[i].x0 < x1; i++) {
        if (row->pieces[i].x1 > (row->pieces[i].block > 0 || row->pieces[i].is_stacked ? x1 : x0)) {
            return false;
        }
    }
    return true;
}

/* A date above the columns, or a heading under them, also leaves the gutter blank. */
static void trim(const struct pdf_row *rows, struct pdf_columns *c)
{
    for (size_t i = c->begin + 1; i < c->end && i <= c->begin + 3; i++) {
        if (piece_beside(&rows[i - 1], c->gutter, false) != NULL) {
            break;
        }
        if (is_apart(&rows[i]) && rows[i - 1].pieces->table == NULL) {
            c->begin = i;
        }
    }
    const size_t end = c->end;
    for (size_t i = end - 1; i > c->begin && i + 2 >= end; i--) {
        if (piece_beside(&rows[i], c->gutter, true) != NULL) {
            break;
        }
        if (is_apart(&rows[i]) && rows[i].pieces->is_bold) {
            c->end = i;
        }
    }
}

static void try_gutter(const struct pdf_row *rows, size_t len, const struct pdf_rules *rules,
                       struct line_edge edge, struct pdf_columns *best)
{
    const float x1 = edge.x - 0.15f * edge.size;
    const float x0 = x1 - GUTTER * edge.size;
    for (size_t i = 0; i < len;) {
        struct pdf_columns c = { .begin = i, .end = i, .gutter = (x0 + x1) / 2 };
        while (c.end < len && leaves_blank(&rows[c.end], x0, x1) &&
               (c.end == i ||
                pdf_rules__between(&rules->horizontal, rows[c.end - 1].y,
                                   rows[c.end].y - 0.5f * edge.size, c.gutter) == NULL)) {
            c.end++;
        }
        i = c.end > i ? c.end : i + 1;
        if (c.end - c.begin <= best->end - best->begin) {
            continue;
        }
        trim(rows, &c);
        if (c.end - c.begin > best->end - best->begin &&
            are_columns(rows + c.begin, c.end - c.begin, &c)) {
            *best = c;
        }
    }
}

static int compare_edges(const void *a, const void *b)
{
    return pdf_order(((const struct line_edge *)a)->x, ((const struct line_edge *)b)->x);
}

static size_t add_edge(struct line_edge *edges, size_t len, float x, const struct pdf_piece *p)
{
    size_t at = 0;
    while (at < len && fabsf(edges[at].x - x) > 1) {
        at++;
    }
    if (at == EDGES_MAX) {
        return len;
    }
    if (at == len) {
        edges[len++] = (struct line_edge){ .x = x, .size = p->size };
    }
    edges[at].size = pdf_min(edges[at].size, p->size);
    edges[at].lines += p->table != NULL ? 2 : 1;
    return len;
}

bool pdf_columns__find(const struct pdf_row *rows, size_t len, const struct pdf_rules *rules,
                       struct pdf_columns *out)
{
    struct line_edge edges[EDGES_MAX];
    size_t edges_len = 0;
    const struct pdf_box all = pdf_rows__box(rows, len);
    for (const struct pdf_row *row = rows; row < rows + len; row++) {
        for (const struct pdf_piece *p = row->pieces; p < row->pieces + row->len; p++) {
            edges_len = add_edge(edges, edges_len, p->x0, p);
            if (p->is_right_to_left || p->text.len >= 2 * PDF_PROSE_BYTES) {
                edges_len = add_edge(edges, edges_len, p->x1 + (GUTTER + 0.3f) * p->size, p);
            }
        }
    }
    qsort(edges, edges_len, sizeof(edges[0]), compare_edges);
    *out = (struct pdf_columns){ .begin = 0, .end = 0 };
    for (size_t i = 0; i < edges_len; i++) {
        if (edges[i].lines >= 2 && edges[i].x > all.x0 + 4 * edges[i].size && edges[i].x < all.x1) {
            try_gutter(rows, len, rules, edges[i], out);
        }
    }
    return out->end > out->begin;
}

size_t pdf_columns__block_end(const struct pdf_columns *c, const struct pdf_row *rows, size_t at)
{
    return c->has_subheadings ? find_subheading(rows, c->end, c->gutter, at) : c->end;
}
