#include "extract/pdf/table/writer.h"

#include "base/scan.h"
#include "extract/pdf/pdf_segment.h"
#include "extract/pdf/table/draft.h"
#include "text/styled.h"

#include <string.h>

#define NAME_BYTES_MAX 200 /* A longer name of a column has swallowed other text. */
#define ROW_BYTES_MAX (64u << 20)

void pdf_table_writer__init(struct pdf_table_writer *w, struct markup *out)
{
    *w = (struct pdf_table_writer){ .out = out };
    buf_init(&w->names.text, ROW_BYTES_MAX);
    buf_init(&w->row.text, ROW_BYTES_MAX);
}

void pdf_table_writer__release(struct pdf_table_writer *w)
{
    buf_release(&w->names.text);
    buf_release(&w->row.text);
}

void pdf_table_writer__pause(struct pdf_table_writer *w)
{
    if (w->is_open) {
        markup_table_end(w->out);
        w->is_open = false;
    }
}

void pdf_table_writer__end(struct pdf_table_writer *w)
{
    pdf_table_writer__pause(w);
    w->page = 0;
}

static enum shoal_err read_row(const struct pdf_table *t, size_t row,
                               const struct pdf_vocabulary *vocabulary, struct table_cells *out)
{
    size_t ends[PDF_TABLE_COLUMNS_MAX];
    buf_reset(&out->text);
    for (size_t i = 0; i < t->columns; i++) {
        const size_t begin = out->text.len;
        const size_t column = t->is_right_to_left ? t->columns - 1 - i : i;
        for (struct text_lines l = lines_of(t->cells[row * t->columns + column]); lines_next(&l);) {
            pdf_flow__append_line(&out->text, begin, l.line, t->is_addresses ? '\n' : ' ',
                                  vocabulary);
        }
        pdf_flow__end_text(&out->text, begin);
        ends[i] = out->text.len;
    }
    for (size_t i = 0, begin = 0; i < t->columns; begin = ends[i++]) {
        out->list[i] = buf_part(&out->text, begin, ends[i] - begin);
    }
    return out->text.failed;
}

/* Left and right pages may have different margins. */
static bool has_same_columns(const struct pdf_table_writer *w, const struct pdf_table *t)
{
    const float shift = t->spans[0].x0 - w->spans[0].x0;
    size_t same = 0;
    size_t shifted = 0;
    for (size_t i = 0; i < t->columns && t->columns == w->columns; i++) {
        same += t->spans[i].x0 <= w->spans[i].x1 && w->spans[i].x0 <= t->spans[i].x1;
        shifted += t->spans[i].x0 - shift <= w->spans[i].x1 &&
                   w->spans[i].x0 <= t->spans[i].x1 - shift;
    }
    return same == t->columns || shifted == t->columns;
}

static bool repeats_names(const struct pdf_table_writer *w)
{
    size_t same = 0;
    while (same < w->columns && slice_equal(w->names.list[same], w->row.list[same])) {
        same++;
    }
    return w->has_names && same == w->columns;
}

/* Tells whether the rows are labels with their values: they have colons, or they are the totals
 * under a wider table. */
static bool has_pairs(const struct pdf_table_writer *w, const struct pdf_table *t, uint32_t page)
{
    size_t labels = 0;
    size_t sums = 0;
    size_t cells = 0;
    for (size_t i = 0; i < t->rows * t->columns && !t->is_right_to_left; i++) {
        const struct slice cell = t->cells[i];
        cells += cell.len > 0 && !slice_is(cell, ":");
        labels += line_ends_with_any(cell, ":");
        sums += t->columns == 2 && i % 2 == 1 && table_phrase__kind(cell) != PHRASE_TEXT;
    }
    const bool is_below = w->page == page && w->columns > 2 && t->spans->x0 > w->spans->x1;
    return t->title.len == 0 &&
           ((t->head == PDF_HEAD_NONE && (t->columns == 2 ? 4 : 3) * labels > cells) ||
            (is_below && sums == t->rows));
}

/* A rule under the first of some amounts does not make it the name of the others. */
static bool has_names(const struct pdf_table *t)
{
    return t->head != PDF_HEAD_NONE && (t->columns > 2 || t->cells[0].len == 0 ||
                                        table_phrase__kind(t->cells[1]) != PHRASE_NUMBER);
}

static void open_table(struct pdf_table_writer *w, struct slice title, uint32_t page)
{
    struct input_cell names[PDF_TABLE_COLUMNS_MAX];
    for (size_t i = 0; i < w->columns; i++) {
        const struct slice name = w->names.list[i];
        const size_t label = pdf_segment__label(name);
        names[i] = (struct input_cell){ .text = name };
        if (w->has_names && (name.len > NAME_BYTES_MAX ||
                             (label > 0 && pdf_segment__has_digit(line_from(name, label))))) {
            markup_warn_page(w->out, page, "other text may be mixed into the head of a table");
            w->is_guessed = true;
        }
    }
    markup_table_open(w->out,
                      &(struct input_table){ .caption = title, .is_guessed = w->is_guessed });
    if (w->has_names) {
        markup_table_row(w->out,
                         &(struct input_row){ .cells = names, .len = w->columns, .is_head = true });
    }
}

static enum shoal_err write_blocks(struct pdf_table_writer *w, struct pdf_flow *flow,
                                   const struct pdf_table *t)
{
    pdf_table_writer__end(w);
    pdf_flow__begin_table(flow);
    for (size_t row = 0; row < t->rows; row++) {
        const enum shoal_err rc = read_row(t, row, &flow->file->vocabulary, &w->row);
        if (rc != SHOAL_OK) {
            return rc;
        }
        const struct slice *end = w->row.list + t->columns;
        for (const struct slice *cell = w->row.list; cell < end;) {
            if (t->is_addresses) {
                markup_box(w->out, pdf_page__shown(flow->page, flow->turn, t->box));
                markup_paragraph(w->out, *cell++);
                continue;
            }
            const struct slice name = line_strip(*cell++, ": ");
            while (cell < end && line_strip(*cell, ":").len == 0) {
                cell++;
            }
            if (name.len == 0) {
                continue;
            }
            const bool has_value = cell < end && !line_ends_with_any(*cell, ":");
            markup_box(w->out, pdf_page__shown(flow->page, flow->turn, t->boxes[row]));
            markup_labelled(w->out, name, has_value ? *cell++ : SLICE_LIT(""));
        }
    }
    return SHOAL_OK;
}

enum shoal_err pdf_table_writer__write(struct pdf_table_writer *w, struct pdf_flow *flow,
                                       const struct pdf_table *t)
{
    if (t->is_addresses || has_pairs(w, t, flow->page->number)) {
        return write_blocks(w, flow, t);
    }
    const struct pdf_vocabulary *vocabulary = &flow->file->vocabulary;
    enum shoal_err rc = read_row(t, 0, vocabulary, &w->row);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const bool is_next = w->page > 0 && w->page + 1 == flow->page->number;
    const bool is_repeated = is_next && t->columns == w->columns && repeats_names(w);
    const bool goes_on = is_repeated ||
                         (is_next && t->head != PDF_HEAD_SURE && has_same_columns(w, t));
    if (!goes_on) {
        pdf_table_writer__end(w);
        w->has_names = has_names(t);
        w->is_guessed = w->has_names && t->head == PDF_HEAD_LIKELY;
        w->columns = t->columns;
        rc = read_row(t, 0, vocabulary, &w->names);
    }
    if (t->is_mixed) {
        markup_warn_page(w->out, flow->page->number, "some cells may be in the wrong column");
        w->is_guessed = true;
    }
    if (t->title.len > 0) {
        pdf_table_writer__pause(w);
    }
    pdf_flow__begin_table(flow);
    if (!w->is_open && rc == SHOAL_OK) {
        open_table(w, t->title, flow->page->number);
        w->is_open = true;
    }
    for (size_t row = goes_on ? is_repeated : w->has_names; row < t->rows && rc == SHOAL_OK;
         row++) {
        size_t len = t->columns;
        rc = read_row(t, row, vocabulary, &w->row);
        while (len > 0 && w->row.list[len - 1].len == 0) {
            len--;
        }
        markup_box(w->out, pdf_page__shown(flow->page, flow->turn, t->boxes[row]));
        markup_row(w->out, w->row.list, len);
    }
    memcpy(w->spans, t->spans, t->columns * sizeof(*t->spans));
    w->page = flow->page->number;
    return rc;
}
