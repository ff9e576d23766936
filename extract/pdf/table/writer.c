#include "extract/pdf/table/writer.h"

#include "base/scan.h"
#include "text/styled.h"

#include <string.h>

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
            pdf_flow__append_line(&out->text, begin, l.line, ' ', vocabulary);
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

enum shoal_err pdf_table_writer__write(struct pdf_table_writer *w, struct pdf_flow *flow,
                                       const struct pdf_table *t)
{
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
        w->has_names = t->head != PDF_HEAD_NONE;
        w->columns = t->columns;
        rc = read_row(t, 0, vocabulary, &w->names);
    }
    if (t->title.len > 0) {
        pdf_table_writer__pause(w);
    }
    pdf_flow__begin_table(flow);
    if (!w->is_open && rc == SHOAL_OK) {
        markup_table_begin(w->out, t->title, w->names.list, w->has_names ? w->columns : 0);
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
