#include "extract/office/sheet.h"

#include "base/mem.h"

#include <assert.h>
#include <string.h>

#define TEXT_BYTES_MAX (64u << 20)
#define NAME_BYTES_MAX 200 /* longer than the name of a column is */

struct row {
    const struct sheet_cell *cells;
    size_t len;
    size_t filled;
    size_t numbers;
    size_t bold;
    size_t merged;
    size_t longest;
};

static struct row measure(const struct sheet_cell *cells, size_t len)
{
    struct row r = { .cells = cells };
    for (size_t i = 0; i < len; i++) {
        if (cells[i].text.len == 0) {
            continue;
        }
        r.len = i + 1;
        r.filled += !cells[i].is_merged;
        r.merged += cells[i].is_merged;
        r.numbers += cells[i].is_number;
        r.bold += cells[i].is_bold && !cells[i].is_merged;
        r.longest = cells[i].text.len > r.longest ? cells[i].text.len : r.longest;
    }
    return r;
}

static struct row held_row(const struct sheet *s)
{
    return measure((const void *)s->cells.data, s->cells.len / sizeof(struct sheet_cell));
}

/* The texts move as more is appended: until the row is whole, a cell has the place of its text in
 * place of the text. */
static void hold(struct sheet *s, uint32_t number, const struct row *row)
{
    buf_reset(&s->text);
    buf_reset(&s->cells);
    for (size_t i = 0; i < row->len; i++) {
        buf_append_slice(&s->text, row->cells[i].text);
    }
    size_t at = 0;
    for (size_t i = 0; i < row->len && s->text.failed == SHOAL_OK; i++) {
        struct sheet_cell cell = row->cells[i];
        cell.text = buf_part(&s->text, at, cell.text.len);
        at += cell.text.len;
        buf_append(&s->cells, &cell, sizeof(cell));
    }
    s->held = number;
    s->is_joined = false;
}

/* --- writing ---------------------------------------------------------------------------------- */

static void write_row(struct sheet *s, uint32_t number, const struct row *row)
{
    struct slice *texts = mem_array(row->len, sizeof(*texts));
    if (texts == NULL) {
        s->text.failed = SHOAL_ENOMEM;
        return;
    }
    for (size_t i = 0; i < row->len; i++) { /* a merged cell says its text once in a row */
        texts[i] = row->cells[i].is_merged ? slice_make(NULL, 0) : row->cells[i].text;
    }
    markup_line(s->out, number);
    markup_row(s->out, texts, row->len);
    s->has_numbers = s->has_numbers || row->numbers > 0;
    mem_free(texts);
}

static void begin_table(struct sheet *s, const struct row *names)
{
    struct slice *texts = names == NULL ? NULL : mem_array(names->len, sizeof(*texts));
    if (names != NULL && texts == NULL) {
        s->text.failed = SHOAL_ENOMEM;
        return;
    }
    for (size_t i = 0; names != NULL && i < names->len; i++) {
        texts[i] = names->cells[i].text;
    }
    markup_line(s->out, s->held);
    markup_table_begin(s->out, slice_make(NULL, 0), texts, names == NULL ? 0 : names->len);
    s->in_table = true;
    s->has_numbers = false;
    mem_free(texts);
}

/* A row that no table follows: titles, remarks. */
static void write_alone(struct sheet *s)
{
    struct row row = held_row(s);
    if (s->held == 0) {
        return;
    }
    if (row.filled == 1) {
        size_t at = 0;
        while (row.cells[at].text.len == 0) {
            at++;
        }
        markup_line(s->out, s->held);
        markup_paragraph(s->out, row.cells[at].text);
    } else {
        begin_table(s, NULL);
        write_row(s, s->held, &row);
        markup_table_end(s->out);
        s->in_table = false;
    }
    s->held = 0;
}

/* --- tables in a sheet ------------------------------------------------------------------------ */

/* Does the first row name the columns of the second? Bold says so; else words above numbers do, and
 * words above words when there are three columns: two are as likely a list of pairs. */
static bool is_header(const struct row *first, const struct row *second)
{
    if (first->filled < 2 || first->longest > NAME_BYTES_MAX) {
        return false;
    }
    if (first->bold == first->filled && second->bold < second->filled) {
        return true;
    }
    return first->numbers == 0 && first->filled + 1 >= second->filled &&
           (second->numbers > 0 || second->filled > 2);
}

/* After rows left blank: goes the table on, or is this another? */
static bool is_other_table(const struct sheet *s, uint32_t number, const struct row *row)
{
    uint32_t blank = number - s->last - 1;
    return blank > 1 || (blank == 1 && (row->filled == 1 || (row->numbers == 0 && s->has_numbers)));
}

/* "2024" merged above "Q1" and "Q2": the names are "2024 Q1" and "2024 Q2". */
static void join_names(struct sheet *s, const struct row *above, const struct row *below)
{
    size_t len = above->len > below->len ? above->len : below->len;
    struct sheet_cell *cells = mem_calloc(len, sizeof(*cells));
    struct buf text;
    size_t at = 0;
    uint32_t number = s->held;
    if (cells == NULL) {
        s->text.failed = SHOAL_ENOMEM;
        return;
    }
    buf_init(&text, TEXT_BYTES_MAX);
    for (int pass = 0; pass < 2; pass++) { /* the texts stay where they are in the second */
        for (size_t i = 0; i < len; i++) {
            struct slice a = i < above->len ? above->cells[i].text : slice_make(NULL, 0);
            struct slice b = i < below->len ? below->cells[i].text : slice_make(NULL, 0);
            b = slice_equal(a, b) ? slice_make(NULL, 0) : b;
            size_t both = a.len + b.len + (a.len > 0 && b.len > 0);
            if (pass == 0) {
                buf_append_slice(&text, a);
                buf_append_str(&text, a.len > 0 && b.len > 0 ? " " : "");
                buf_append_slice(&text, b);
            } else if (text.failed == SHOAL_OK) {
                cells[i].text = buf_part(&text, at, both);
                at += both;
            }
        }
    }
    const struct row joined = { .cells = cells, .len = len };
    hold(s, number, &joined);
    s->is_joined = true;
    buf_release(&text);
    mem_free(cells);
}

/* A row behind the one that is held. */
static void follow(struct sheet *s, uint32_t number, const struct row *row)
{
    struct row held = held_row(s);
    bool is_names = s->is_joined || is_header(&held, row);
    if (held.merged > 0 && !s->is_joined && row->numbers == 0 && row->filled > 1 &&
        held.filled > 1) {
        join_names(s, &held, row);
        return;
    }
    if (!is_names && held.filled == 1 && row->filled > 1) {
        write_alone(s);
        hold(s, number, row);
        return;
    }
    begin_table(s, is_names ? &held : NULL);
    if (s->in_table && !is_names) {
        write_row(s, s->held, &held);
    }
    s->held = 0;
    if (s->in_table) {
        write_row(s, number, row);
    }
}

/* --- all -------------------------------------------------------------------------------------- */

void sheet__begin(struct sheet *s, struct markup *out, struct slice name)
{
    *s = (struct sheet){ .out = out };
    buf_init(&s->text, TEXT_BYTES_MAX);
    buf_init(&s->cells, SHEET_COLUMNS_MAX * sizeof(struct sheet_cell));
    markup_line(out, 0);
    markup_heading(out, 1, name);
}

void sheet__row(struct sheet *s, uint32_t number, const struct sheet_cell *cells, size_t len)
{
    struct row row = measure(cells, len);
    if (row.len == 0 || s->text.failed != SHOAL_OK) {
        return;
    }
    if (s->in_table && is_other_table(s, number, &row)) {
        markup_table_end(s->out);
        s->in_table = false;
    }
    if (s->in_table) {
        write_row(s, number, &row);
    } else if (s->held > 0 && number == s->last + 1) {
        follow(s, number, &row);
    } else {
        write_alone(s);
        hold(s, number, &row);
    }
    s->last = number;
    assert(s->held == 0 || !s->in_table);
}

enum shoal_err sheet__end(struct sheet *s)
{
    if (s->in_table) {
        markup_table_end(s->out);
    }
    if (s->text.failed == SHOAL_OK) {
        write_alone(s);
    }
    markup_line(s->out, 0);
    enum shoal_err rc = s->text.failed != SHOAL_OK ? s->text.failed : s->cells.failed;
    buf_release(&s->text);
    buf_release(&s->cells);
    return rc;
}
