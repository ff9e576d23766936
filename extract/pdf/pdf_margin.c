#include "extract/pdf/pdf_margin.h"

#include "extract/letter.h"

#include <assert.h>
#include <math.h>

#define ROWS_MAX 4         /* of a header */
#define SAME_PLACE_PT 1.5f /* places are rounded */
#define COLUMNS_MAX 3      /* a row of more pieces is one of a table that goes on */
#define APART 1.8f         /* sizes to the next row, where only a part of a header is the same */

/* --- the same text but for the page's number -------------------------------------------------- */

static bool take_digits(struct slice *text, long *out)
{
    size_t len = 0;
    *out = 0;
    while (len < text->len && len < 9 && letter__is_digit((unsigned char)text->data[len])) {
        *out = 10 * *out + (text->data[len++] - '0');
    }
    *text = slice_make(text->data + len, text->len - len);
    return len > 0;
}

/* A word of Roman digits, as books number their first pages. */
static bool take_roman(struct slice *text, long *out)
{
    static const char digits[] = "ivxlc";
    static const long values[] = { 1, 5, 10, 50, 100 };
    long last = 0;
    size_t len = 0;
    *out = 0;
    for (; len < text->len && text->data[len] != ' '; len++) {
        const char *digit = strchr(digits, text->data[len] | 0x20);
        if (text->data[len] == '\0' || digit == NULL || *digit == '\0') {
            return false;
        }
        long value = values[digit - digits];
        *out += value > last ? value - 2 * last : value;
        last = value;
    }
    *text = slice_make(text->data + len, text->len - len);
    return len > 0;
}

static bool is_same_text(struct slice a, struct slice b, long pages)
{
    bool at_word = true;
    while (a.len > 0 && b.len > 0) {
        long i;
        long k;
        struct slice a_rest = a;
        struct slice b_rest = b;
        bool are_numbers = (take_digits(&a_rest, &i) && take_digits(&b_rest, &k)) ||
                           (at_word && take_roman(&a_rest, &i) && take_roman(&b_rest, &k));
        if (are_numbers && (i == k || k - i == pages)) {
            a = a_rest;
            b = b_rest;
            continue;
        }
        if (a.data[0] != b.data[0]) {
            return false;
        }
        at_word = a.data[0] == ' ';
        a = slice_make(a.data + 1, a.len - 1);
        b = slice_make(b.data + 1, b.len - 1);
    }
    return a.len == 0 && b.len == 0;
}

/* --- rows at the edge ------------------------------------------------------------------------- */

static const struct pdf_row *edge_row(const struct pdf_page *page, bool is_top, size_t index)
{
    if (page == NULL || index >= page->rows_len) {
        return NULL;
    }
    return &page->rows[is_top ? index : page->rows_len - 1 - index];
}

/* Is the row set apart from those farther inside? */
static bool is_apart(const struct pdf_page *page, bool is_top, size_t index)
{
    const struct pdf_row *row = edge_row(page, is_top, index);
    const struct pdf_row *next = edge_row(page, is_top, index + 1);
    return next != NULL && fabsf(next->y - row->y) > APART * row->pieces[0].size;
}

/* A header may name the chapter on one side and the section, which changes, on the other; and on
 * the first page of a chapter there is often the page's number alone. */
static bool is_same_row(const struct pdf_row *a, const struct pdf_row *b, long pages, bool in_part)
{
    size_t same = 0;
    if (fabsf(a->y - b->y) > SAME_PLACE_PT || a->len > COLUMNS_MAX || b->len > COLUMNS_MAX) {
        return false;
    }
    for (size_t i = 0; i < a->len; i++) {
        for (size_t k = 0; k < b->len; k++) {
            if ((in_part || i == k) && is_same_text(a->pieces[i].text, b->pieces[k].text, pages)) {
                same++;
                break;
            }
        }
    }
    return in_part ? same > 0 : same == a->len && a->len == b->len;
}

static bool is_repeated(struct pdf_page *const *pages, size_t len, size_t at, bool is_top,
                        size_t index)
{
    const struct pdf_row *row = edge_row(pages[at], is_top, index);
    bool in_part = row != NULL && is_apart(pages[at], is_top, index);
    for (size_t i = 0; i < len && row != NULL; i++) {
        for (size_t k = 0; k < ROWS_MAX && i != at; k++) {
            const struct pdf_row *other = edge_row(pages[i], is_top, k);
            if (other != NULL &&
                is_same_row(row, other, (long)pages[i]->number - (long)pages[at]->number,
                            in_part)) {
                return true;
            }
        }
    }
    return false;
}

/* The header of a chapter of one page is like no other; but it stands where they stand. */
static bool stands_at_header(struct pdf_page *const *pages, size_t len, size_t at, bool is_top,
                             size_t index)
{
    const struct pdf_row *row = edge_row(pages[at], is_top, index);
    for (size_t i = 0; i < len && row != NULL && row->len <= COLUMNS_MAX; i++) {
        for (size_t k = 0; k < ROWS_MAX && i != at; k++) {
            const struct pdf_row *other = edge_row(pages[i], is_top, k);
            if (other != NULL && fabsf(row->y - other->y) < SAME_PLACE_PT / 3 &&
                fabsf(row->pieces[0].size - other->pieces[0].size) < 0.1f &&
                is_repeated(pages, len, i, is_top, k)) {
                return true;
            }
        }
    }
    return false;
}

/* A row of several pieces that touches the text is no header: a table that fills the pages has the
 * names of its columns at the top of each. */
static size_t count_rows(struct pdf_page *const *pages, size_t len, size_t at, bool is_top)
{
    size_t rows = 0;
    while (rows < ROWS_MAX && (is_repeated(pages, len, at, is_top, rows) ||
                               stands_at_header(pages, len, at, is_top, rows))) {
        rows++;
    }
    while (rows > 0 && edge_row(pages[at], is_top, rows - 1)->len > 1 &&
           edge_row(pages[at], is_top, rows) != NULL && !is_apart(pages[at], is_top, rows - 1)) {
        rows--;
    }
    return rows;
}

void pdf_margin__find(struct pdf_page *const *pages, size_t len, size_t at)
{
    struct pdf_page *page = pages[at];
    page->body_begin = count_rows(pages, len, at, true);
    size_t footer = count_rows(pages, len, at, false);
    assert(page->body_begin <= page->rows_len && footer <= page->rows_len);
    page->body_end = page->rows_len - footer;
    if (page->body_end < page->body_begin) {
        page->body_end = page->body_begin;
    }
}
