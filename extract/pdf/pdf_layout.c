#include "extract/pdf/pdf_layout.h"

#include "base/scope.h"
#include "extract/letter.h"
#include "extract/pdf/pdf_block.h"
#include "extract/pdf/pdf_float.h"
#include "extract/pdf/pdf_heading.h"
#include "extract/pdf/pdf_segment.h"
#include "extract/pdf/pdf_text.h"
#include "extract/pdf/table/draft.h"

#include <assert.h>

#define DEPTH_MAX 12 /* of columns within, above and below columns */
#define FILLED 0.6f  /* a line that wraps fills so much of its column */
#define BLOCK_DISTANCE 1.5f
#define SMALL 0.93f /* of the text's size: a footnote */
#define NOTE_PIECES_MAX 2
#define FIELD_GAP 6.0f /* sizes */
#define HEAD_ROWS_MAX 6
#define HEAD_DISTANCE 3.0f /* sizes from one row of a table's head to the next */
#define STAMP_ROWS_MAX \
    PDF_MARGIN_ROWS_MAX /* turned text of more rows is no header, stamp or label */

/* --- lines ------------------------------------------------------------------------------------ */

/* Where the lines of a block of rows end: a box, or a quotation, may be narrower than its column.
 * Short lines, as an address has, tell nothing. `*end` is behind the block that `*right` is of. */
static void find_right(const struct pdf_row *rows, size_t len, size_t at, struct pdf_box column,
                       size_t *end, float *right)
{
    if (at < *end) {
        return;
    }
    size_t last = at + 1;
    while (last < len &&
           rows[last].y - rows[last - 1].y < BLOCK_DISTANCE * rows[last].pieces[0].size) {
        last++;
    }
    struct pdf_box block = pdf_rows__box(rows + at, last - at);
    bool is_wide = block.x1 - block.x0 > FILLED * (column.x1 - column.x0);
    *end = last;
    *right = is_wide ? block.x1 : column.x1;
    assert(*end > at && *end <= len);
}

/* A bullet or an initial does not make a line larger than the page's text. Most letters must. */
static float line_size(const struct pdf_row *row, float text_size)
{
    struct pdf_vote usual = { 0, 0 };
    float largest = 0;
    for (const struct pdf_piece *p = row->pieces; p < row->pieces + row->len; p++) {
        for (const struct pdf_word *w = p->words; w < p->words + p->words_len; w++) {
            pdf_word__vote(&usual, (struct pdf_vote){ w->size, w->letters });
        }
        largest = p->words_len > 1 || p->words->letters > 1 ? fmaxf(largest, p->size) : largest;
    }
    return fmaxf(usual.value, fminf(largest, text_size));
}

/* Returns the table that begins closely under the first row, or NULL. `next` follows the rows. */
static const struct pdf_table *table_below(const struct pdf_row *rows, size_t len,
                                           const struct pdf_table *next)
{
    const float near = HEAD_DISTANCE * rows->pieces->size;
    size_t end = 1;
    while (end < len && end < HEAD_ROWS_MAX && rows[end].pieces->table == NULL &&
           rows[end].y - rows[end - 1].y < near) {
        end++;
    }
    const struct pdf_table *t = end < len ? rows[end].pieces->table : next;
    return t == NULL || t->is_addresses || t->box.y0 - rows[end - 1].y > near ? NULL : t;
}

/* Tells whether the row stands in columns, or over the values of the table `t`, which may be NULL.
 * A heading shares an edge or its centre with what it heads, or stands in the top corner. */
static bool is_tabular(const struct pdf_row *row, struct pdf_box column, const struct pdf_table *t)
{
    const struct pdf_box box = pdf_rows__box(row, 1);
    const float size = row->pieces->size;
    const float indent = row->pieces->is_right_to_left ? column.x1 - box.x1 : box.x0 - column.x0;
    size_t gaps = 0;
    for (size_t i = 1; i < row->len; i++) {
        gaps += row->pieces[i].x0 - row->pieces[i - 1].x1 > 2 * size;
    }
    if (t == NULL || indent < FIELD_GAP * size) {
        return gaps > 1; /* One gap may follow the number of a heading. */
    }
    const float middle = (box.x0 + box.x1) / 2;
    const bool is_centered = fabsf(middle - (column.x0 + column.x1) / 2) < 2 * size ||
                             fabsf(middle - (t->box.x0 + t->box.x1) / 2) < 2 * size;
    const bool is_in_corner = box.y0 < column.y0 + size && box.x1 > column.x1 - size;
    const bool tops_column = t->box.y0 - box.y1 < size / 2 &&
                             (box.x1 - box.x0) * (float)t->columns < t->box.x1 - t->box.x0;
    return gaps > 0 || (box.x0 > t->spans[0].x1 && (tops_column || !(is_centered || is_in_corner)));
}

static enum shoal_err add_table(struct pdf_layout *l, const struct pdf_table *table)
{
    const struct pdf_part part = { .table = table };
    return buf_append(&l->parts, &part, sizeof(part));
}

/* The pieces of a row as one line; code keeps the width of its blanks. */
static enum shoal_err add_line(struct pdf_layout *l, const struct pdf_row *row, float left,
                               float right, bool is_like_cell)
{
    struct pdf_box all = pdf_rows__box(row, 1);
    const struct pdf_piece *first = &row->pieces[0];
    struct pdf_line line = { .text = first->text,
                             .x0 = all.x0,
                             .x1 = all.x1,
                             .y = row->y,
                             .size = line_size(row, l->flow->text_size),
                             .advance = first->advance,
                             .column_left = left,
                             .column_right = l->has_whole_lines ? INFINITY : right,
                             .is_right_to_left = first->is_right_to_left };
    SCOPED(buf_release) struct buf text = buf_make(1u << 30);
    size_t bold = 0;
    for (size_t i = 0; i < row->len; i++) {
        bool is_last_first = first->is_right_to_left;
        const struct pdf_piece *p = &row->pieces[is_last_first ? row->len - 1 - i : i];
        bold += p->is_bold ? p->text.len : 0;
        line.advance = p->advance > 0 ? line.advance : 0;
        float blanks = i == 0 ? 0 : 1;
        if (i > 0 && line.advance > 0) {
            blanks = fminf((p->x0 - row->pieces[i - 1].x1) / line.advance + 0.5f, 200);
        }
        for (int k = 0; k < (int)blanks; k++) {
            buf_append_char(&text, ' ');
        }
        buf_append_slice(&text, p->text);
    }
    TRY(buf_keep(&text, &l->page->arena, &line.text));
    line.label_len = pdf_segment__label(line.text);
    line.is_sum = pdf_segment__is_sum(row) && !line.is_right_to_left;
    line.label_len = line.is_sum ? first->text.len : line.label_len;
    line.is_tabular = is_like_cell;
    line.is_caption = table_row__is_caption(row);
    line.heading = first->heading;
    line.font = row->pieces[row->len - 1].words[row->pieces[row->len - 1].words_len / 2].font;
    line.is_pasted = first->words->is_pasted;
    line.is_bold = 4 * bold > 3 * line.text.len; /* the number before a heading may not be */
    const struct pdf_part part = { .line = line };
    return buf_append(&l->parts, &part, sizeof(part));
}

/* Tells whether a labelled value begins with this piece, far from the text on its left. */
static bool begins_field(const struct pdf_row *row, size_t at)
{
    struct pdf_piece *p = &row->pieces[at];
    return p->x0 - p[-1].x1 > FIELD_GAP * p->size && p->advance == 0 && !p->is_right_to_left &&
           letter__last(p[-1].text) != ':' &&
           (pdf_segment__label(p->text) > 0 ||
            pdf_segment__is_sum(&(struct pdf_row){ .pieces = p, .len = row->len - at }));
}

/* Reads rows that have no columns and no aligned table. */
static enum shoal_err read_lines(struct pdf_layout *l, const struct pdf_row *rows, size_t len,
                                 struct pdf_box column, const struct pdf_table *next)
{
    size_t block_end = 0;
    float block_right = 0;
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < len && rc == SHOAL_OK; i++) {
        find_right(rows, len, i, column, &block_end, &block_right);
        if (l->is_in_block) { /* It may flow around a figure. */
            const size_t from = i < 2 ? 0 : i - 2;
            block_right = pdf_rows__box(rows + from, (i + 1 < len ? i + 2 : len) - from).x1;
        }
        const bool is_like_cell = is_tabular(&rows[i], column,
                                             table_below(rows + i, len - i, next));
        for (size_t k = 0; k < rows[i].len && rc == SHOAL_OK;) {
            struct pdf_row text = { .pieces = rows[i].pieces + k, .y = rows[i].y };
            while (k + text.len < rows[i].len && text.pieces[text.len].table == NULL &&
                   (text.len == 0 || !begins_field(&rows[i], k + text.len))) {
                text.len++;
            }
            rc = text.len > 0 ? add_line(l, &text, column.x0, block_right, is_like_cell)
                              : add_table(l, text.pieces->table);
            k += text.len > 0 ? text.len : 1;
        }
    }
    return rc;
}

/* --- columns and tables ----------------------------------------------------------------------- */

static enum shoal_err read_rows(struct pdf_layout *l, const struct pdf_row *rows, size_t len,
                                unsigned depth);

static enum shoal_err read_side(struct pdf_layout *l, const struct pdf_row *rows,
                                const struct pdf_columns *c, bool is_right, unsigned depth)
{
    struct pdf_row *side = arena_array(&l->page->arena, c->end - c->begin, sizeof(*side));
    size_t len = 0;
    if (side == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = c->begin; i < c->end; i++) {
        side[len] = is_right ? pdf_row__part(&rows[i], c->gutter, INFINITY)
                             : pdf_row__part(&rows[i], -INFINITY, c->gutter);
        len += side[len].len > 0;
    }
    const bool had_whole_lines = l->has_whole_lines;
    l->has_whole_lines = c->has_whole_lines;
    const enum shoal_err rc = read_rows(l, side, len, depth);
    l->has_whole_lines = had_whole_lines;
    return rc;
}

static enum shoal_err read_sides(struct pdf_layout *l, const struct pdf_row *rows,
                                 const struct pdf_columns *c, unsigned depth)
{
    const enum shoal_err rc = read_side(l, rows, c, c->is_right_to_left, depth + 1);
    return rc == SHOAL_OK ? read_side(l, rows, c, !c->is_right_to_left, depth + 1) : rc;
}

/* Reads rows without blocks. */
static enum shoal_err read_loose(struct pdf_layout *l, const struct pdf_row *rows, size_t len,
                                 struct pdf_box column, unsigned depth)
{
    enum shoal_err rc = SHOAL_OK;
    while (len > 0 && rc == SHOAL_OK) {
        struct pdf_table_rows found;
        rc = pdf_table__find_aligned(rows, len, &l->page->rules[l->flow->turn], &l->page->arena,
                                     &found);
        if (found.table == NULL && depth == DEPTH_MAX) {
            found.begin = found.end;
        }
        rc = rc == SHOAL_OK ? read_lines(l, rows, found.begin, column, found.table) : rc;
        if (rc == SHOAL_OK && found.begin < found.end) {
            rc = found.table != NULL ? add_table(l, found.table)
                                     : read_sides(l, rows, &found.sides, depth);
        }
        rows += found.end;
        len -= found.end;
    }
    return rc;
}

/* Reads all lines of a block, also those that the columns have put elsewhere. */
static enum shoal_err read_block(struct pdf_layout *l, uint32_t block)
{
    SCOPED(buf_release) struct buf rows = buf_make(1u << 30);
    for (const struct pdf_row *row = l->rows; row < l->rows + l->rows_len; row++) {
        struct pdf_row line = { .len = 0 };
        for (struct pdf_piece *p = row->pieces; p < row->pieces + row->len; p++) {
            if (p->block == block && !p->is_taken &&
                (line.len == 0 || p == line.pieces + line.len)) {
                line = line.len == 0 ? (struct pdf_row){ p, 0, p->y } : line;
                line.len++;
                p->is_taken = true;
            }
        }
        TRY(buf_append(&rows, &line, line.len > 0 ? sizeof(line) : 0));
    }
    const struct pdf_row *lines = (const void *)rows.data;
    const size_t len = rows.len / sizeof(*lines);
    assert(len > 0);
    const size_t begin = l->parts.len;
    l->is_in_block = true;
    const enum shoal_err rc = read_lines(l, lines, len, pdf_rows__box(lines, len), NULL);
    l->is_in_block = false;
    if (rc == SHOAL_OK) {
        struct pdf_part *first = (void *)(l->parts.data + begin);
        first->begins_block = true;
        first->block_right = pdf_rows__box(lines, 1).x1;
    }
    return rc;
}

/* Reads each block where it begins, and the other pieces between the blocks. */
static enum shoal_err read_column(struct pdf_layout *l, const struct pdf_row *rows, size_t len,
                                  unsigned depth)
{
    const struct pdf_box column = pdf_rows__box(rows, len);
    struct pdf_row *loose = arena_array(&l->page->arena, len + 1, sizeof(*loose));
    size_t waiting = 0;
    TRY_ALLOC(loose);
    for (const struct pdf_row *row = rows; row < rows + len; row++) {
        struct pdf_piece *room = arena_array(&l->page->arena, row->len, sizeof(*room));
        TRY_ALLOC(room);
        loose[waiting] = (struct pdf_row){ room, 0, row->y };
        for (const struct pdf_piece *p = row->pieces; p < row->pieces + row->len; p++) {
            if (p->block == 0) {
                *room++ = *p;
                loose[waiting].len++;
            } else if (!p->is_taken) {
                TRY(read_loose(l, loose, waiting + (loose[waiting].len > 0), column, depth));
                TRY(read_block(l, p->block));
                loose[waiting = 0] = (struct pdf_row){ room, 0, row->y };
            }
        }
        waiting += loose[waiting].len > 0;
    }
    return read_loose(l, loose, waiting, column, depth);
}

static enum shoal_err read_rows(struct pdf_layout *l, const struct pdf_row *rows, size_t len,
                                unsigned depth)
{
    if (depth == 0) {
        l->rows = rows;
        l->rows_len = len;
    }
    struct pdf_columns c;
    if (depth == DEPTH_MAX || !pdf_columns__find(rows, len, &l->page->rules[l->flow->turn], &c)) {
        return read_column(l, rows, len, depth);
    }
    TRY(read_rows(l, rows, c.begin, depth + 1));
    for (struct pdf_columns block = c; block.begin < c.end; block.begin = block.end) {
        block.end = pdf_columns__block_end(&c, rows, block.begin);
        TRY(read_sides(l, rows, &block, depth));
    }
    return read_rows(l, rows + c.end, len - c.end, depth + 1);
}

static enum shoal_err write_rows(struct pdf_layout *l, const struct pdf_row *rows, size_t len,
                                 bool is_aside)
{
    buf_reset(&l->parts);
    TRY(read_rows(l, rows, len, 0));
    return pdf_parts__write((const void *)l->parts.data, l->parts.len / sizeof(struct pdf_part),
                            l->flow, &l->tables, is_aside);
}

/* --- asides ----------------------------------------------------------------------------------- */

/* Tells whether a sentence that stands beside the row's first piece goes on from the row above. */
static bool cuts_sentence(const struct pdf_row *row)
{
    const struct pdf_piece *above = &row[-1].pieces[row[-1].len - 1];
    return above->x0 > row->pieces->x1 && above->text.len >= PDF_PROSE_BYTES &&
           row->y - above->y < BLOCK_DISTANCE * above->size &&
           !pdf_text__ends_sentence(above->text);
}

/* Where the footnotes begin: small rows at the bottom, of which the first has a number or a sign.
 */
static size_t find_notes(const struct pdf_row *rows, size_t len, float text_size)
{
    size_t begin = len;
    while (begin > 0) {
        const struct pdf_row *row = &rows[begin - 1];
        for (size_t i = 0; i < row->len; i++) {
            if (row->pieces[i].size > SMALL * text_size || row->pieces[i].table != NULL ||
                row->pieces[i].heading > 0 || row->len > NOTE_PIECES_MAX) {
                goto out;
            }
        }
        begin--;
    }
out:
    for (const size_t top = begin; begin < len; begin++) {
        struct slice text = rows[begin].pieces[0].text;
        uint32_t first = letter__take(&text);
        if ((letter__is_digit(first) || first == '^' || first == '*' || first == 0x2020) &&
            (begin == top || 2 * begin <= len || !cuts_sentence(&rows[begin]))) {
            return 2 * begin > len ? begin : len;
        }
    }
    return len;
}

static enum shoal_err read_aside(struct pdf_layout *l, unsigned turn, const struct pdf_row *rows,
                                 size_t len)
{
    struct pdf_flow *text = l->flow;
    struct pdf_flow aside;
    if (len == 0) {
        return SHOAL_OK;
    }
    if (!pdf_flow__may_go_on(text)) {
        pdf_flow__end_block(text);
    }
    pdf_flow__init(&aside, text->out, text->file);
    aside.page = text->page;
    aside.turn = turn;
    aside.text_size = text->text_size;
    aside.has_no_headings = len <= STAMP_ROWS_MAX;
    l->flow = &aside;
    const enum shoal_err rc = write_rows(l, rows, len, true);
    pdf_table_writer__pause(&l->tables);
    pdf_flow__end_block(&aside);
    l->flow = text;
    pdf_flow__release(&aside);
    return rc;
}

/* Reads those of the rows whose text has not stood in a margin before. */
static enum shoal_err read_margin(struct pdf_layout *l, unsigned turn, const struct pdf_row *rows,
                                  size_t len)
{
    struct pdf_row fresh[PDF_MARGIN_ROWS_MAX];
    size_t fresh_len = 0;
    assert(len <= PDF_MARGIN_ROWS_MAX);
    for (size_t i = 0; i < len; i++) {
        fresh[fresh_len] = pdf_margin__without_number(&rows[i], l->page->number);
        fresh_len += pdf_margin__is_new(&l->margins, &fresh[fresh_len], l->page->number);
    }
    return read_aside(l, turn, fresh, fresh_len);
}

static enum shoal_err read_turned(struct pdf_layout *l)
{
    const struct pdf_page *page = l->page;
    enum shoal_err rc = SHOAL_OK;
    for (unsigned i = 1; i < PDF_TURNS && rc == SHOAL_OK; i++) {
        const unsigned turn = (page->turn + i) % PDF_TURNS;
        const struct pdf_rows *rows = &page->turns[turn];
        rc = rows->len <= STAMP_ROWS_MAX ? read_margin(l, turn, rows->list, rows->len)
                                         : read_aside(l, turn, rows->list, rows->len);
    }
    struct pdf_piece askew = { .text = page->askew };
    if (pdf_margin__is_new(&l->margins, &(struct pdf_row){ .pieces = &askew, .len = 1 }, 0)) {
        pdf_table_writer__pause(&l->tables);
        if (!pdf_flow__may_go_on(l->flow)) {
            pdf_flow__end_block(l->flow);
        }
        markup_page(l->flow->out, page->number);
        markup_paragraph(l->flow->out, page->askew);
    }
    return rc;
}

/* --- the page --------------------------------------------------------------------------------- */

void pdf_layout__init(struct pdf_layout *l, struct pdf_flow *flow)
{
    *l = (struct pdf_layout){ .flow = flow, .parts = buf_make(1u << 30) };
    pdf_table_writer__init(&l->tables, flow->out);
    arena_init(&l->contents.arena, 64u << 20);
}

void pdf_layout__release(struct pdf_layout *l)
{
    buf_release(&l->parts);
    pdf_table_writer__release(&l->tables);
    arena_release(&l->contents.arena);
}

enum shoal_err pdf_layout__read(struct pdf_layout *l, struct pdf_page *page)
{
    const struct pdf_rows *all = &page->turns[page->turn];
    assert(page->body_begin <= page->body_end && page->body_end <= all->len);
    l->page = page;
    l->flow->page = page;
    l->flow->turn = page->turn;
    l->flow->text_size = pdf_fonts__page_size(&l->flow->file->fonts, page);
    size_t len = page->body_end - page->body_begin;
    if (all->len == 0) {
        return read_turned(l);
    }
    /* The pages nearby still compare their margins with the page's own rows. */
    struct pdf_row *body = arena_array(&page->arena, len, sizeof(*body));
    TRY_ALLOC(body);
    memcpy(body, all->list + page->body_begin, len * sizeof(*body));
    TRY(pdf_margin__drop_line_numbers(body, &len, &page->arena));
    TRY(pdf_contents__take(&l->contents, l->flow, body, &len));
    TRY(pdf_headings__mark(l->flow, &l->contents.outline, body, len, &page->arena));
    const size_t text_len = find_notes(body, len, l->flow->file->fonts.size);
    TRY(read_margin(l, page->turn, all->list, page->body_begin));
    TRY(write_rows(l, body, text_len, false));
    TRY(read_aside(l, page->turn, body + text_len, len - text_len));
    TRY(read_margin(l, page->turn, all->list + page->body_end, all->len - page->body_end));
    TRY(read_turned(l));
    pdf_table_writer__prove(&l->tables);
    return SHOAL_OK;
}

void pdf_layout__end(struct pdf_layout *l)
{
    pdf_table_writer__pause(&l->tables);
    pdf_flow__end_block(l->flow);
}
