#include "extract/letter.h"
#include "extract/pdf/pdf_segment.h"
#include "extract/pdf/pdf_text.h"
#include "extract/pdf/table/draft.h"
#include "text/styled.h"

#include <assert.h>
#include <string.h>

#define ADDRESS_LINES_MAX 8
#define TITLE_STEP 0.35f /* of the larger size */
#define CELL_BYTES_MAX (64u << 20)
#define WRAPPED_MAX 1.75f /* sizes between the lines of one cell */

/* --- what is no table ------------------------------------------------------------------------- */

static bool has_table_lines(const struct table_draft *d)
{
    size_t full = 0;
    size_t crossing = 0;
    size_t stacked = 0; /* lines that overlap the one above, as the parts of a formula do */
    size_t markers = 0;
    size_t code = 0;
    size_t explained = 0; /* lines whose last cell is prose, which a listing does not have */
    size_t numbers = 0;
    size_t phrases = 0;
    for (const struct table_line *l = d->lines; l < d->lines + d->lines_len; l++) {
        const struct table_phrase *last = &l->phrases[l->len - 1];
        stacked += l > d->lines && l->y - l[-1].y < 0.7f * l->size;
        full += last->first > l->phrases->first;
        const bool crosses = l->phrases->first < l->phrases->last ||
                             (d->columns_len == 2 && l->len > 1 &&
                              l->phrases[1].first < l->phrases[1].last);
        crossing += l >= d->lines + d->head_len && crosses;
        markers += l->len > 1 && table_phrase__is_marker(l->phrases->piece.text) &&
                   last->kind == PHRASE_TEXT;
        for (size_t i = 0; i < l->len; i++) {
            code += l->phrases[i].piece.advance > 0;
        }
        explained += last->first > l->phrases->first && table_phrase__is_prose(last);
        numbers += table_line__count(l, PHRASE_NUMBER);
        phrases += l->len;
    }
    bool is_ruled = false;
    for (size_t c = 0; c < d->columns_len; c++) {
        is_ruled = is_ruled || d->columns[c].is_ruled;
    }
    if (d->evidence == PDF_BY_TAGS || (d->evidence == PDF_BY_GRID && is_ruled)) {
        return 2 * crossing < d->lines_len; /* The lines of a decoration may form a grid too. */
    }
    const bool is_list = d->columns_len == 2 && 2 * markers > full;
    const bool is_code = d->evidence == PDF_BY_ALIGNMENT && 4 * code > phrases &&
                         4 * numbers < phrases && 2 * explained <= full;
    /* Two lines of text may have a wide blank at the same place by chance. */
    const bool is_chance = d->evidence == PDF_BY_ALIGNMENT && full == 2 && 4 * numbers < phrases &&
                           (crossing > 0 ||
                            d->columns[1].x0 - d->columns[0].x1 < 2 * d->lines->size);
    const bool is_formula = d->evidence == PDF_BY_ALIGNMENT && 2 * stacked >= d->lines_len &&
                            4 * numbers < phrases && d->lines_len < 8;
    return full >= 2 && !is_formula && !is_chance &&
           (4 * numbers < phrases ? 3 : 1) * crossing < full && !is_list && !is_code;
}

static bool has_relation(const struct table_line *l)
{
    for (const struct table_phrase *p = l->phrases; p < l->phrases + l->len; p++) {
        for (size_t i = 0; i < p->piece.words_len; i++) {
            const struct slice word = p->piece.words[i].text;
            if (slice_is(word, "←") || letter__last(word) == '=') {
                return true;
            }
        }
    }
    return false;
}

/* Equations and the steps of an algorithm are aligned at their signs, numbers and comments. Unlike
 * a table of formulas they have no rules between them, and no bold head. */
static bool is_equations(const struct table_draft *d)
{
    size_t relations = 0;
    size_t records = 0; /* lines with a value other than the number of an equation */
    for (const struct table_line *l = d->lines; l < d->lines + d->lines_len; l++) {
        const struct table_phrase *last = &l->phrases[l->len - 1];
        const bool is_numbered = last->kind == PHRASE_NUMBER &&
                                 pdf_text__is_remark(last->piece.text);
        if (l->ruled == d->columns_len && d->evidence != PDF_BY_ALIGNMENT) {
            return false;
        }
        relations += has_relation(l);
        records += table_line__count(l, PHRASE_NUMBER) > (is_numbered ? 1 : 0);
    }
    return d->evidence >= PDF_BY_RULES && 4 * relations >= d->lines_len &&
           4 * records < d->lines_len && !(d->head_len > 0 && table_line__is_bold(d->lines));
}

/* The grid of a chart has few labels, and they stand anywhere. */
static bool has_table_cells(const struct pdf_table *t)
{
    size_t full_rows = 0;
    size_t cells = 0;
    for (size_t r = 0; r < t->rows; r++) {
        size_t filled = 0;
        for (size_t c = 0; c < t->columns; c++) {
            filled += t->cells[r * t->columns + c].len > 0;
        }
        full_rows += filled > 1;
        cells += filled;
    }
    const bool is_dense = 3 * cells > t->rows * t->columns;
    return full_rows >= 2 && (is_dense ? 4 : 2) * full_rows > t->rows;
}

/* Tells whether it has a mail address, or as many digits as a postcode. */
static bool has_contact(struct slice text)
{
    size_t digits = 0;
    for (size_t i = 0; i < text.len; i++) {
        digits += letter__is_digit((unsigned char)text.data[i]);
    }
    return digits > 3 || memchr(text.data, '@', text.len) != NULL;
}

/* Tells whether each column is a few lines of a letterhead, so that the rows mean nothing. */
static bool is_addresses(const struct table_draft *d)
{
    /* A title beside a letterhead is much larger than it, unlike the cells of a row. */
    const struct table_phrase *top = d->lines->phrases;
    const float step = d->lines->len == 2 ? fabsf(top[0].piece.size - top[1].piece.size) : 0;
    const bool has_title = step > TITLE_STEP * d->lines->size;
    bool has_words = has_title;
    for (size_t c = 0; c < d->columns_len; c++) {
        size_t cells = 0, values = 0, contacts = 0;
        for (size_t i = 1; i < d->lines_len; i++) {
            const struct table_phrase *p = table_line__at(&d->lines[i], c);
            if (i == ADDRESS_LINES_MAX || d->lines[i].ruled > 0) {
                return false;
            }
            if (p != NULL) {
                cells++;
                const size_t label = pdf_segment__label(p->piece.text);
                values += label > 0 ? label == p->piece.text.len : p->kind != PHRASE_TEXT;
                contacts += has_contact(p->piece.text);
                has_words |= !pdf_segment__has_digit(p->piece.text);
            }
        }
        if (has_title ? values > 1 : contacts == 0 || 2 * values > cells) {
            return false;
        }
    }
    return has_words && d->title_len == 0;
}

static bool is_drawn(const struct table_draft *d)
{
    bool is_ruled = true;
    bool is_tagged = d->lines->phrases->piece.words->tag.table != 0;
    for (size_t c = 1; c < d->columns_len; c++) {
        is_ruled &= d->columns[c].is_ruled;
    }
    for (const struct table_line *l = d->lines + 1; l < d->lines + d->lines_len; l++) {
        const struct pdf_tag tag = l->phrases->piece.words->tag;
        const bool is_new = tag.row != l[-1].phrases->piece.words->tag.row;
        is_ruled &= !l->begins_row || l->ruled > 0;
        is_tagged &= tag.table != 0 && (l < d->lines + d->head_len || l->begins_row == is_new);
    }
    return is_ruled || is_tagged || d->evidence == PDF_BY_TAGS;
}

/* --- cells ------------------------------------------------------------------------------------ */

/* Puts the text that the lines have in a column into `text`. A name counts in all its columns. */
static void gather(const struct table_draft *d, size_t begin, size_t end, size_t column,
                   struct buf *text)
{
    buf_reset(text);
    for (size_t i = begin; i < end; i++) {
        const struct table_line *line = &d->lines[i];
        const bool is_reversed = line->phrases->piece.is_right_to_left;
        char between = i < d->head_len && i > 0 && table_draft__is_ruled(d, i, column) ? ' ' : '\n';
        for (size_t k = 0; k < line->len; k++) {
            const struct table_phrase *p = &line->phrases[is_reversed ? line->len - 1 - k : k];
            if (column < p->first || column > (i < d->head_len ? p->last : p->first)) {
                continue;
            }
            if (text->len > 0) {
                buf_append_char(text, between);
            }
            buf_append_slice(text, p->piece.text);
            between = ' ';
        }
    }
}

/* Do the lines have one text in this column, rather than one for each of their rows? */
static bool has_one_text(const struct table_draft *d, size_t begin, size_t end, size_t column)
{
    const struct table_phrase *last = NULL;
    size_t last_row = 0;
    size_t row = 0;
    for (size_t i = begin; i < end; i++) {
        const struct table_line *line = &d->lines[i];
        const struct table_phrase *p = table_line__at(line, column);
        row += line->begins_row;
        if (p == NULL) {
            continue;
        }
        const bool is_own = p->kind != PHRASE_TEXT || (line->begins_row && line->ruled == 0) ||
                            (line->len > 1 && !table_phrase__begins_lower(p->piece.text));
        if (last != NULL && row != last_row &&
            (is_own || p->piece.y - last->piece.y > WRAPPED_MAX * p->piece.size)) {
            return false;
        }
        last = p;
        last_row = row;
    }
    return last != NULL;
}

/* Returns the line behind the cell that begins at a line. A cell goes on over several rows where
 * the rules between them leave its column out. */
static size_t cell_end(const struct table_draft *d, size_t begin, size_t column)
{
    size_t row_end = begin + 1;
    while (row_end < d->lines_len && !d->lines[row_end].begins_row) {
        row_end++;
    }
    if (begin < d->head_len || (begin > 0 && !table_draft__is_ruled(d, begin, column))) {
        return row_end;
    }
    size_t end = row_end;
    size_t unruled = 0;
    for (; end < d->lines_len && !table_draft__is_ruled(d, end, column); end++) {
        unruled += d->lines[end].begins_row && d->lines[end].ruled == 0;
    }
    /* Without rules between its rows, only a group of named rows has a name for all of them. */
    const struct table_phrase *last = d->lines[end - 1].phrases;
    const bool is_group = column == 0 && d->columns_len > 2 && last->kind == PHRASE_TEXT &&
                          d->lines[end - 1].len > 1;
    return (unruled == 0 || is_group) && has_one_text(d, begin, end, column) ? end : row_end;
}

static enum shoal_err fill_column(const struct table_draft *d, size_t column, struct buf *text,
                                  struct pdf_table *t)
{
    struct slice *cell = &t->cells[column];
    for (size_t i = 0; i < d->lines_len;) {
        const size_t end = cell_end(d, i, column);
        gather(d, i, end, column, text);
        const char *copy = text->len == 0 ? "" : arena_strndup(d->arena, text->data, text->len);
        if (copy == NULL || text->failed != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
        for (; i < end; i++) {
            if (d->lines[i].begins_row) {
                *cell = slice_make(copy, text->len);
                cell += t->columns;
            }
        }
    }
    t->spans[column] = (struct pdf_span){ d->columns[column].x0, d->columns[column].x1 };
    return SHOAL_OK;
}

/* A title within the table goes into the first of its columns, and a number that sticks out of its
 * column stays in that one. */
static void settle(struct table_draft *d, struct table_line *line)
{
    const struct table_line *above = line > d->lines ? line - 1 : NULL;
    if (line->len == 1 && line->phrases->kind == PHRASE_TEXT && d->evidence == PDF_BY_GRID &&
        d->columns[line->phrases->first].is_ruled && line->begins_row && above != NULL &&
        line->ruled == d->columns_len) {
        (void)table_draft__widen(d, line, line->phrases);
    }
    for (struct table_phrase *p = line->phrases; p < line->phrases + line->len; p++) {
        if (p->kind != PHRASE_TEXT && p->first + 1 == p->last &&
            (p->piece.x0 + p->piece.x1) / 2 > d->columns[p->last].left) {
            p->first = p->last;
        }
    }
}

enum shoal_err table_draft__fill(struct table_draft *d, struct pdf_table *t)
{
    size_t right_to_left = 0;
    size_t left_to_right = 0;
    t->rows = 0;
    t->columns = d->columns_len;
    for (size_t i = 0; i < d->lines_len; i++) {
        t->rows += d->lines[i].begins_row;
    }
    t->cells = arena_array(d->arena, t->rows * t->columns, sizeof(*t->cells));
    t->boxes = arena_array(d->arena, t->rows, sizeof(*t->boxes));
    t->spans = arena_array(d->arena, t->columns, sizeof(*t->spans));
    t->first_lines = arena_array(d->arena, t->rows + 1, sizeof(*t->first_lines));
    if (t->cells == NULL || t->boxes == NULL || t->spans == NULL || t->first_lines == NULL) {
        return SHOAL_ENOMEM;
    }
    assert(d->lines[0].begins_row);
    for (size_t i = 0, rows = 0; i < d->lines_len; i++) {
        struct table_line *line = &d->lines[i];
        const struct pdf_box box = pdf_box__of_text(d->box.x0, d->box.x1, line->y, line->size);
        rows += line->begins_row;
        t->first_lines[rows] = i + 1;
        t->boxes[rows - 1] = line->begins_row ? box : pdf_box__union(t->boxes[rows - 1], box);
        for (const struct table_phrase *p = line->phrases; p < line->phrases + line->len; p++) {
            right_to_left += p->piece.is_right_to_left;
            left_to_right += !p->piece.is_right_to_left && p->kind == PHRASE_TEXT;
        }
        if (i >= d->head_len) {
            settle(d, line);
        }
    }
    t->is_right_to_left = right_to_left > left_to_right;
    struct buf text;
    buf_init(&text, CELL_BYTES_MAX);
    for (const struct table_line *line = d->lines - d->title_len; line < d->lines; line++) {
        for (size_t i = 0; i < line->len; i++) {
            buf_append_str(&text, text.len > 0 ? " " : "");
            buf_append_slice(&text, line->phrases[i].piece.text);
        }
    }
    styled_resolve(&text, 0);
    enum shoal_err rc = buf_keep(&text, d->arena, &t->title);
    buf_init(&text, CELL_BYTES_MAX);
    for (size_t c = 0; c < t->columns && rc == SHOAL_OK; c++) {
        rc = fill_column(d, c, &text, t);
    }
    buf_release(&text);
    return rc;
}

enum shoal_err pdf_table__make(const struct pdf_piece *pieces, size_t len,
                               const struct pdf_rules *rules, enum pdf_evidence evidence,
                               struct arena *arena, struct pdf_table **out)
{
    struct table_draft d = { .arena = arena, .rules = rules, .evidence = evidence };
    *out = NULL;
    enum shoal_err rc = table_draft__read(&d, pieces, len);
    if (rc != SHOAL_OK || d.lines_len < 2) {
        return rc;
    }
    rc = table_draft__find_columns(&d);
    if (rc != SHOAL_OK || d.columns_len < 2) {
        return rc;
    }
    table_draft__find_head(&d);
    if (!has_table_lines(&d) || is_equations(&d)) {
        return SHOAL_OK;
    }
    struct pdf_table *t = arena_alloc(arena, sizeof(*t));
    struct table_draft *kept = arena_alloc(arena, sizeof(*kept));
    if (t == NULL || kept == NULL) {
        return SHOAL_ENOMEM;
    }
    *t = (struct pdf_table){ .draft = kept, .head = d.head, .box = d.box };
    t->is_addresses = is_addresses(&d);
    t->is_drawn = is_drawn(&d);
    d.head_len = t->is_addresses ? 0 : d.head_len;
    for (size_t i = 1; i < d.lines_len; i++) {
        d.lines[i].begins_row &= !t->is_addresses;
    }
    *kept = d;
    rc = table_draft__fill(kept, t);
    rc = rc == SHOAL_OK ? pdf_table__part_movements(t) : rc;
    *out = rc == SHOAL_OK && (t->is_addresses || has_table_cells(t)) ? t : NULL;
    return rc;
}
