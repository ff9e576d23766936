#include "extract/pdf/pdf_block.h"

#include "extract/letter.h"

#include <stdlib.h>

#define WIDER 1.3f /* than the distance of the lines before: a paragraph ends */
#define ROW_PIECES_MAX 100
#define CELL_LINES_MAX 8 /* Longer text is a block even if the file goes on beside it. */

bool pdf_piece__runs_on(const struct pdf_piece *p)
{
    struct slice text = p->text;
    const uint32_t first = letter__take(&text);
    return letter__is_lower(first) || (first >= 0x590 && (first < 0x1E00 || first >= 0x2E80));
}

static int compare_orders(const void *a, const void *b)
{
    const struct pdf_word *p = ((const struct pdf_drawn *)a)->piece->words;
    const struct pdf_word *q = ((const struct pdf_drawn *)b)->piece->words;
    return p->tag.order != q->tag.order ? (p->tag.order > q->tag.order ? 1 : -1)
                                        : (p->order > q->order) - (p->order < q->order);
}

struct pdf_drawn *pdf_blocks__order(const struct pdf_row *rows, size_t len, struct arena *arena,
                                    size_t *count)
{
    *count = 0;
    for (size_t i = 0; i < len; i++) {
        *count += rows[i].len;
    }
    struct pdf_drawn *list = arena_array(arena, *count, sizeof(*list));
    if (list == NULL) {
        return NULL;
    }
    for (size_t i = 0, at = 0; i < len; i++) {
        for (size_t k = 0; k < rows[i].len; k++) {
            list[at++] = (struct pdf_drawn){ &rows[i].pieces[k], &rows[i] };
        }
    }
    qsort(list, *count, sizeof(*list), compare_orders);
    return list;
}

static bool share_column(const struct pdf_piece *a, const struct pdf_piece *b)
{
    return a->x0 < b->x1 && b->x0 < a->x1;
}

/* Tells whether another line stands between the piece and the one before it. Browsers draw links,
 * and so the lines that begin with one, after the text around them. */
static bool skips_line(const struct pdf_drawn *d)
{
    for (const struct pdf_row *row = d[-1].row + 1; row < d->row; row++) {
        for (const struct pdf_piece *p = row->pieces; p < row->pieces + row->len; p++) {
            if (share_column(p, d->piece) && share_column(p, d[-1].piece) &&
                p->text.len > PDF_MARKER_BYTES) {
                return true;
            }
        }
    }
    return false;
}

/* Returns where the lines end that begin with `first`. *prose is their number if they wrap. */
static const struct pdf_drawn *find_end(const struct pdf_drawn *first, const struct pdf_drawn *end,
                                        size_t *prose)
{
    const struct pdf_piece *line = first->piece;
    size_t lines = 1, wrapped = 0, gaps = 0, bytes = line->text.len;
    float pitch = PDF_PITCH_MAX * line->size / WIDER;
    const struct pdf_drawn *d = first + 1;
    for (; d < end; bytes += d++->piece->text.len) {
        const struct pdf_piece *p = d->piece, *last = d[-1].piece;
        if (d->row == d[-1].row && p == last + 1 && p->x0 - last->x1 < PDF_MARKER_GAP * p->size) {
            gaps += last->text.len > PDF_MARKER_BYTES;
            continue;
        }
        if (d->row <= d[-1].row || p->y - last->y > WIDER * pitch || p->x0 > last->x1 ||
            p->x1 < line->x0 - PDF_MARKER_GAP * p->size ||
            fabsf(p->size - last->size) > 0.15f * p->size || skips_line(d)) {
            break;
        }
        pitch = pdf_max(p->y - last->y, p->size);
        wrapped += pdf_piece__runs_on(p) && p->advance == 0;
        line = p;
        lines++;
    }
    *prose = 4 * wrapped >= lines && bytes >= PDF_PROSE_BYTES * (lines - 1) && gaps < lines ? lines
                                                                                            : 0;
    return d;
}

/* A table is drawn row by row. So the text before or behind a cell stands beside it, and the file
 * leaves the cell's column between one row and the next. */
static bool is_cell(const struct pdf_drawn *first, const struct pdf_drawn *end,
                    const struct pdf_drawn *all, const struct pdf_drawn *all_end)
{
    const struct pdf_drawn *before = first > all ? first - 1 : end;
    const struct pdf_drawn *beside =
        end < all_end && end->row >= first->row && end->row <= end[-1].row ? end : before;
    if (beside == all_end || beside->row < first->row || beside->row > end[-1].row) {
        return false;
    }
    const struct pdf_piece *own = first[first->row == first[1].row].piece; /* behind a marker */
    const struct pdf_drawn *above = first, *below = end;
    while (above > all && first - above < ROW_PIECES_MAX && !share_column(above[-1].piece, own)) {
        above--;
    }
    while (below < all_end && below - end < ROW_PIECES_MAX && !share_column(below->piece, own)) {
        below++;
    }
    return (above > all && above < first && !share_column(above[-1].piece, beside->piece)) ||
           (below < all_end && below > end && !share_column(below->piece, beside->piece));
}

/* Tells whether other text stands beside the block, and is not mostly short cells on its lines. */
static bool has_neighbour(const struct pdf_row *top, const struct pdf_row *bottom, uint32_t block)
{
    size_t shared = 0, with_cells = 0;
    for (const struct pdf_row *row = top; row <= bottom; row++) {
        bool has_other = false, has_cell = false;
        for (const struct pdf_piece *p = row->pieces; p < row->pieces + row->len; p++) {
            has_other |= p->block != block;
            if (p > row->pieces && (p->block == block) != (p[-1].block == block)) {
                has_cell |= fabsf(p->y - p[-1].y) < PDF_SAME_BASELINE * p->size &&
                            (p->block == block ? p - 1 : p)->text.len < PDF_PROSE_BYTES;
            }
        }
        shared += has_other;
        with_cells += has_cell;
    }
    return shared > 2 * with_cells;
}

/* A bullet belongs to its text, whenever it is drawn. */
static void set_block(const struct pdf_drawn *d, const struct pdf_drawn *end, uint32_t block)
{
    for (; d < end; d++) {
        struct pdf_piece *p = d->piece;
        p->block = block;
        if (p > d->row->pieces && p[-1].text.len <= PDF_MARKER_BYTES &&
            p->x0 - p[-1].x1 < PDF_MARKER_GAP * p->size && (block == 0) == (p[-1].block > 0) &&
            (p - 1 == d->row->pieces || p[-1].x0 - p[-2].x1 > p->size)) {
            p[-1].block = block;
        }
    }
}

enum shoal_err pdf_blocks__mark(const struct pdf_rows *rows, struct arena *arena)
{
    size_t len, lines;
    const struct pdf_drawn *all = pdf_blocks__order(rows->list, rows->len, arena, &len);
    if (all == NULL) {
        return SHOAL_ENOMEM;
    }
    for (const struct pdf_drawn *first = all, *end; first < all + len; first = end) {
        end = find_end(first, all + len, &lines);
        if (lines > CELL_LINES_MAX || (lines > 0 && !is_cell(first, end, all, all + len))) {
            const uint32_t block = (uint32_t)(end - all);
            set_block(first, end, block);
            if (!has_neighbour(first->row, end[-1].row, block)) {
                set_block(first, end, 0);
            }
        }
    }
    return SHOAL_OK;
}
