#include "extract/pdf/pdf_layout.h"

#include "extract/letter.h"

#include <assert.h>
#include <math.h>

#define DEPTH_MAX 4         /* of columns in columns */
#define STRIPES_MAX 16      /* blank ones that are followed at a time */
#define STRIPE_WIDTH 0.8f   /* sizes, at least */
#define EDGE 0.15f          /* part of the width where no column ends: margins, markers of lists */
#define COLUMN_ROWS_MIN 4   /* on each side */
#define COLUMN_LETTERS 15   /* in a row of a column, on average */
#define FILLED 0.6f         /* a line that wraps fills so much of its column */
#define CELL_GAP 0.4f       /* sizes between two columns of a table */
#define CONTENTS_ROWS_MIN 8 /* on a page that has nothing else */
#define BLOCK_DISTANCE 1.5f
#define SMALL 0.93f       /* of the text's size: a footnote */
#define ROW_DISTANCE 4.0f /* sizes between two rows of a table, at most */

static struct pdf_stripe row_extent(const struct pdf_row *row)
{
    assert(row->len > 0);
    struct pdf_stripe s = { row->pieces[0].x0, row->pieces[0].x1 };
    for (size_t i = 1; i < row->len; i++) {
        s.x0 = fminf(s.x0, row->pieces[i].x0);
        s.x1 = fmaxf(s.x1, row->pieces[i].x1);
    }
    return s;
}

static struct pdf_stripe extent(const struct pdf_row *rows, size_t len)
{
    struct pdf_stripe all = { INFINITY, -INFINITY };
    for (size_t i = 0; i < len; i++) {
        struct pdf_stripe one = row_extent(&rows[i]);
        all.x0 = fminf(all.x0, one.x0);
        all.x1 = fmaxf(all.x1, one.x1);
    }
    return all;
}

/* --- columns of text -------------------------------------------------------------------------- */

/* Takes what the row covers out of the blank stripes. Returns how many are left. */
static size_t cut_stripes(struct pdf_stripe *stripes, size_t len, const struct pdf_row *row)
{
    float width = STRIPE_WIDTH * row->pieces[0].size;
    for (size_t p = 0; p < row->len; p++) {
        float x0 = row->pieces[p].x0;
        float x1 = row->pieces[p].x1;
        size_t kept = 0;
        struct pdf_stripe next[STRIPES_MAX];
        for (size_t i = 0; i < len && kept < STRIPES_MAX; i++) {
            if (x1 <= stripes[i].x0 || x0 >= stripes[i].x1) {
                next[kept++] = stripes[i];
                continue;
            }
            struct pdf_stripe left = { stripes[i].x0, fminf(stripes[i].x1, x0) };
            struct pdf_stripe right = { fmaxf(stripes[i].x0, x1), stripes[i].x1 };
            if (left.x1 - left.x0 >= width) {
                next[kept++] = left;
            }
            if (right.x1 - right.x0 >= width && kept < STRIPES_MAX) {
                next[kept++] = right;
            }
        }
        memcpy(stripes, next, kept * sizeof(*next));
        len = kept;
    }
    return len;
}

struct page_side {
    size_t rows;
    size_t letters;
    float x0;
    float x1;
};

static void add_to_side(struct page_side *s, struct pdf_stripe extent, size_t letters)
{
    s->x0 = s->rows == 0 ? extent.x0 : fminf(s->x0, extent.x0);
    s->x1 = s->rows == 0 ? extent.x1 : fmaxf(s->x1, extent.x1);
    s->letters += letters;
    s->rows++;
}

/* The part of a row left or right of a place. */
static struct pdf_row half_row(const struct pdf_row *row, float x, bool is_right)
{
    size_t split = 0;
    while (split < row->len && row->pieces[split].x0 < x) {
        split++;
    }
    struct pdf_row half = *row;
    half.pieces = is_right ? row->pieces + split : row->pieces;
    half.len = is_right ? row->len - split : split;
    return half;
}

/* Is this side text that wraps? */
static bool is_column(const struct pdf_row *rows, size_t len, float x, bool is_right)
{
    struct page_side side = { .rows = 0 };
    size_t filled = 0;
    for (size_t i = 0; i < len; i++) {
        struct pdf_row half = half_row(&rows[i], x, is_right);
        size_t letters = 0;
        for (size_t p = 0; p < half.len; p++) {
            letters += half.pieces[p].text.len;
        }
        if (half.len > 0) {
            add_to_side(&side, row_extent(&half), letters);
        }
    }
    if (side.rows < COLUMN_ROWS_MIN || side.letters < side.rows * COLUMN_LETTERS) {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        struct pdf_row half = half_row(&rows[i], x, is_right);
        struct pdf_stripe s = half.len > 0 ? row_extent(&half) : (struct pdf_stripe){ 0, 0 };
        filled += s.x1 - s.x0 > FILLED * (side.x1 - side.x0);
    }
    return 2 * filled > side.rows;
}

/* How many rows from here on stand in two columns or more, and where the first ends. `*seen` is how
 * many need not be asked again if there are none. */
static size_t find_columns(const struct pdf_row *rows, size_t len, struct pdf_stripe all, float *x,
                           size_t *seen)
{
    float edge = EDGE * (all.x1 - all.x0);
    struct pdf_stripe stripes[STRIPES_MAX] = { { all.x0 + edge, all.x1 - edge } };
    struct pdf_stripe last[STRIPES_MAX];
    size_t stripes_len = 1;
    size_t last_len = 0;
    size_t n = 0;
    while (n < len) {
        memcpy(last, stripes, sizeof(last));
        last_len = stripes_len;
        stripes_len = cut_stripes(stripes, stripes_len, &rows[n]);
        if (stripes_len == 0) {
            break;
        }
        n++;
    }
    if (n == len) {
        memcpy(last, stripes, sizeof(last));
        last_len = stripes_len;
    }
    *seen = n;
    for (size_t i = 0; i < last_len && n >= COLUMN_ROWS_MIN; i++) {
        *x = (last[i].x0 + last[i].x1) / 2;
        if (is_column(rows, n, *x, false) && is_column(rows, n, *x, true)) {
            return n;
        }
    }
    return 0;
}

/* --- tables ----------------------------------------------------------------------------------- */

/* The column that a piece stands in, which may be a new one. False for a piece over two of them. */
static bool place_piece(struct pdf_table *t, const struct pdf_piece *p, size_t *out)
{
    float gap = CELL_GAP * p->size;
    size_t at = 0;
    while (at < t->len && t->columns[at].x1 + gap < p->x0) {
        at++;
    }
    *out = at;
    if (at == t->len || t->columns[at].x0 - gap > p->x1) {
        if (t->len == PDF_TABLE_COLUMNS_MAX) {
            return false;
        }
        memmove(&t->columns[at + 1], &t->columns[at], (t->len - at) * sizeof(t->columns[0]));
        t->columns[at] = (struct pdf_stripe){ p->x0, p->x1 };
        t->len++;
        return true;
    }
    t->columns[at].x0 = fminf(t->columns[at].x0, p->x0);
    t->columns[at].x1 = fmaxf(t->columns[at].x1, p->x1);
    return at + 1 == t->len || t->columns[at].x1 + gap < t->columns[at + 1].x0;
}

static bool place_row(struct pdf_table *t, const struct pdf_row *row)
{
    struct pdf_table with = *t;
    size_t last = SIZE_MAX;
    for (size_t i = 0; i < row->len; i++) {
        size_t column;
        if (row->pieces[i].advance > 0 || !place_piece(&with, &row->pieces[i], &column) ||
            column == last) {
            return false;
        }
        last = column;
    }
    *t = with;
    return true;
}

/* A bullet or number and its text are no two cells. */
static bool is_marker(struct slice text)
{
    return text.len <= 3 || (text.len <= 5 && strchr(".)", text.data[text.len - 1]) != NULL);
}

/* How many rows from here on are a table. */
static size_t find_table(const struct pdf_row *rows, size_t len, struct pdf_table *t)
{
    t->len = 0;
    size_t n = 0;
    size_t full = 0; /* rows of two cells and more */
    size_t marked = 0;
    size_t end = 0; /* behind the last of them, and the lines that go on with its cells */
    while (n < len && (n > 0 || rows[n].len > 1)) {
        if (n > 0 && rows[n].y - rows[n - 1].y > ROW_DISTANCE * rows[n].pieces[0].size) {
            break;
        }
        bool is_heading = n > 0 && rows[n].len == 1 && rows[n].pieces[0].is_bold &&
                          !rows[n - 1].pieces[0].is_bold;
        if (is_heading || !place_row(t, &rows[n])) {
            break;
        }
        bool is_full = rows[n].len > 1;
        bool goes_on = end == n && rows[n].pieces[0].x0 > t->columns[0].x1;
        full += is_full;
        marked += is_full && rows[n].len == 2 && is_marker(rows[n].pieces[0].text);
        n++;
        end = is_full || goes_on ? n : end;
    }
    assert(end <= n);
    return full >= 2 && 2 * marked <= full ? end : 0;
}

static bool is_all_bold(const struct pdf_row *row)
{
    size_t bold = 0;
    while (bold < row->len && row->pieces[bold].is_bold) {
        bold++;
    }
    return bold == row->len;
}

static bool is_same_table(const struct pdf_table *a, const struct pdf_table *b)
{
    size_t same = 0;
    while (same < a->len && same < b->len && a->columns[same].x0 <= b->columns[same].x1 &&
           b->columns[same].x0 <= a->columns[same].x1) {
        same++;
    }
    return same == a->len && same == b->len;
}

static void append_row(struct buf *out, const struct pdf_row *row)
{
    for (size_t i = 0; i < row->len; i++) {
        buf_append_slice(out, row->pieces[i].text);
        buf_append_char(out, '\n');
    }
}

static bool repeats_names(const struct pdf_layout *l, const struct pdf_row *row)
{
    struct buf text;
    buf_init(&text, 1u << 20);
    append_row(&text, row);
    bool is_same = slice_equal(buf_slice(&text), buf_slice(&l->names));
    buf_release(&text);
    return is_same;
}

static enum shoal_err end_table(struct pdf_layout *l)
{
    if (l->table_page == 0) {
        return SHOAL_OK;
    }
    l->table_page = 0;
    return grid__write(&l->grid, l->flow->out, slice_make(NULL, 0), l->has_names ? 1 : GRID_LOOK);
}

static enum shoal_err add_table(struct pdf_layout *l, const struct pdf_row *rows, size_t len,
                                const struct pdf_table *t)
{
    assert(len >= 2);
    bool goes_on = l->table_page + 1 == l->page && is_same_table(&l->table, t);
    size_t first = goes_on && repeats_names(l, &rows[0]);
    if (!goes_on) {
        enum shoal_err rc = end_table(l);
        if (rc != SHOAL_OK) {
            return rc;
        }
        pdf_flow__begin_table(l->flow);
        l->has_names = is_all_bold(&rows[0]) && !is_all_bold(&rows[1]);
        buf_reset(&l->names);
        append_row(&l->names, &rows[0]);
    }
    l->grid.page = l->page;
    for (size_t i = first; i < len; i++) {
        /* A line without a first cell, that fills few others, goes on with those above. */
        bool is_rest = i > first && rows[i].pieces[0].x0 > t->columns[0].x1 &&
                       2 * rows[i].len <= t->len;
        if (!is_rest) {
            grid__row(&l->grid);
        }
        for (size_t p = 0; p < rows[i].len; p++) {
            size_t column = 0;
            while (column + 1 < t->len && t->columns[column].x1 < rows[i].pieces[p].x0) {
                column++;
            }
            grid__append(&l->grid, column, rows[i].pieces[p].text);
        }
    }
    l->table = *t;
    l->table_page = l->page;
    return SHOAL_OK;
}

/* --- lines ------------------------------------------------------------------------------------ */

/* Where the lines of a block of rows end: a box, or a quotation, may be narrower than its column.
 * Short lines, as an address has, tell nothing. `*end` is behind the block that `*right` is of. */
static void find_right(const struct pdf_row *rows, size_t len, size_t at, struct pdf_stripe column,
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
    struct pdf_stripe block = extent(rows + at, last - at);
    bool is_wide = block.x1 - block.x0 > FILLED * (column.x1 - column.x0);
    *end = last;
    *right = is_wide ? block.x1 : column.x1;
    assert(*end > at && *end <= len);
}

/* The pieces of a row as one line; code keeps the width of its blanks. */
static enum shoal_err write_line(struct pdf_layout *l, const struct pdf_row *row, float left,
                                 float right)
{
    struct pdf_stripe all = row_extent(row);
    const struct pdf_piece *first = &row->pieces[0];
    struct pdf_line line = { .text = first->text,
                             .x0 = all.x0,
                             .x1 = all.x1,
                             .y = row->y,
                             .size = first->size,
                             .advance = first->advance,
                             .column_left = left,
                             .column_right = right,
                             .is_right_to_left = first->is_right_to_left };
    struct buf text;
    size_t bold = 0;
    buf_init(&text, 1u << 30);
    for (size_t i = 0; i < row->len; i++) {
        bool is_last_first = first->is_right_to_left;
        const struct pdf_piece *p = &row->pieces[is_last_first ? row->len - 1 - i : i];
        line.size = fmaxf(line.size, p->size);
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
    enum shoal_err rc = text.failed;
    if (rc != SHOAL_OK) {
        goto done;
    }
    line.text = buf_slice(&text);
    line.is_bold = 4 * bold > 3 * text.len; /* the number before a heading may not be */
    pdf_flow__line(l->flow, &line);
done:
    buf_release(&text);
    return rc;
}

/* --- the page --------------------------------------------------------------------------------- */

static enum shoal_err read_rows(struct pdf_layout *l, const struct pdf_row *rows, size_t len,
                                unsigned depth);

static enum shoal_err read_half(struct pdf_layout *l, const struct pdf_row *rows, size_t len,
                                float x, bool is_right, unsigned depth)
{
    struct pdf_row *half = arena_array(l->arena, len, sizeof(*half));
    size_t half_len = 0;
    if (half == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        half[half_len] = half_row(&rows[i], x, is_right);
        half_len += half[half_len].len > 0;
    }
    return read_rows(l, half, half_len, depth + 1);
}

static enum shoal_err read_rows(struct pdf_layout *l, const struct pdf_row *rows, size_t len,
                                unsigned depth)
{
    assert(depth <= DEPTH_MAX);
    const struct pdf_stripe all = extent(rows, len);
    size_t no_columns_before = 0;
    size_t block_end = 0;
    float block_right = 0;
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < len && rc == SHOAL_OK;) {
        struct pdf_table table;
        float x = 0;
        size_t seen = 0;
        size_t n = 0;
        if (i >= no_columns_before && depth < DEPTH_MAX) {
            n = find_columns(rows + i, len - i, all, &x, &seen);
            no_columns_before = i + seen;
        }
        if (n > 0) {
            rc = read_half(l, rows + i, n, x, false, depth);
            rc = rc == SHOAL_OK ? read_half(l, rows + i, n, x, true, depth) : rc;
            i += n;
            continue;
        }
        n = find_table(rows + i, len - i, &table);
        if (n > 0) {
            rc = add_table(l, rows + i, n, &table);
            i += n;
            continue;
        }
        find_right(rows, len, i, all, &block_end, &block_right);
        rc = end_table(l);
        rc = rc == SHOAL_OK ? write_line(l, &rows[i], all.x0, block_right) : rc;
        i++;
    }
    return rc;
}

/* The number of a page at the end of the row; 0: there is none. */
static uint32_t page_at_end(const struct pdf_row *row)
{
    struct slice text = row->pieces[row->len - 1].text;
    size_t begin = text.len;
    uint32_t page = 0;
    while (begin > 0 && letter__is_digit((unsigned char)text.data[begin - 1])) {
        begin--;
    }
    for (size_t i = begin; i < text.len && i < begin + 6; i++) {
        page = 10 * page + (uint32_t)(text.data[i] - '0');
    }
    return row->len > 1 || begin > 0 ? page : 0;
}

static bool has_dots(const struct pdf_row *row)
{
    struct slice last = row->pieces[row->len - 1].text;
    struct slice before = row->len > 1 ? row->pieces[row->len - 2].text : last;
    return pdf_flow__is_of_contents(last) ||
           (last.len <= 5 && before.len > 6 && memcmp(before.data + before.len - 3, ". .", 3) == 0);
}

/* A table of contents tells nothing that the headings do not. Its entries go; and all of a page
 * goes of which most rows end with the number of a page, in ascending order. */
static size_t drop_contents(struct pdf_row *rows, size_t len, uint32_t pages)
{
    size_t kept = 0;
    size_t entries = 0;
    uint32_t last = 1;
    for (size_t i = 0; i < len; i++) {
        uint32_t page = page_at_end(&rows[i]);
        bool is_next = page >= last && page <= pages;
        last = is_next ? page : last;
        entries += is_next || has_dots(&rows[i]);
    }
    if (entries >= CONTENTS_ROWS_MIN && 4 * entries >= 3 * len) {
        return 0;
    }
    for (size_t i = 0; i < len; i++) {
        if (!has_dots(&rows[i])) {
            rows[kept++] = rows[i];
        }
    }
    return kept;
}

/* Where the footnotes begin: small rows at the bottom, of which the first has a number or a sign.
 */
static size_t find_notes(const struct pdf_row *rows, size_t len, float text_size)
{
    size_t begin = len;
    while (begin > 0) {
        const struct pdf_row *row = &rows[begin - 1];
        for (size_t i = 0; i < row->len; i++) {
            if (row->pieces[i].size > SMALL * text_size) {
                goto out;
            }
        }
        begin--;
    }
out:
    while (begin < len) {
        struct slice text = rows[begin].pieces[0].text;
        uint32_t first = letter__take(&text);
        if (letter__is_digit(first) || first == '*' || first == 0x2020 || first == 0xB9) {
            return 2 * begin > len ? begin : len;
        }
        begin++;
    }
    return len;
}

/* Footnotes are written before the paragraph that the page ends in, which may go on on the next. */
static enum shoal_err read_notes(struct pdf_layout *l, const struct pdf_row *rows, size_t len)
{
    struct pdf_flow *text = l->flow;
    struct pdf_flow notes;
    pdf_flow__init(&notes, text->out, text->file);
    notes.page = text->page;
    notes.page_told = text->page_told;
    l->flow = &notes;
    enum shoal_err rc = read_rows(l, rows, len, 0);
    pdf_flow__end_block(&notes);
    text->page_told = notes.page_told;
    l->flow = text;
    pdf_flow__release(&notes);
    return rc;
}

void pdf_layout__init(struct pdf_layout *l, struct pdf_flow *flow)
{
    *l = (struct pdf_layout){ .flow = flow };
    grid__init(&l->grid);
    buf_init(&l->names, 1u << 20);
}

void pdf_layout__release(struct pdf_layout *l)
{
    grid__release(&l->grid);
    buf_release(&l->names);
}

enum shoal_err pdf_layout__read(struct pdf_layout *l, struct pdf_page *page)
{
    assert(page->body_begin <= page->body_end && page->body_end <= page->rows_len);
    if (page->body_begin == page->body_end) {
        return SHOAL_OK;
    }
    struct pdf_row *rows = page->rows + page->body_begin;
    size_t len = page->body_end - page->body_begin;
    l->arena = &page->arena;
    l->page = page->number;
    l->flow->page = page->number;
    len = drop_contents(rows, len, l->flow->file->pages);
    size_t text_len = find_notes(rows, len, l->flow->file->fonts.size);
    enum shoal_err rc = read_rows(l, rows, text_len, 0);
    if (rc != SHOAL_OK || text_len == len) {
        return rc;
    }
    return read_notes(l, rows + text_len, len - text_len);
}

enum shoal_err pdf_layout__end(struct pdf_layout *l)
{
    enum shoal_err rc = end_table(l);
    pdf_flow__end_block(l->flow);
    return rc;
}
