#include "extract/pdf/pdf_margin.h"

#include "base/hash.h"
#include "extract/letter.h"
#include "extract/pdf/table/table.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#define ROWS_MAX PDF_MARGIN_ROWS_MAX
#define NUMBERED_LINES_MIN 15
#define HEADING 1.25f      /* times the size of the text */
#define FRONT_PAGES_MAX 50 /* by which the number of a page differs from its place in the file */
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
    const struct pdf_rows *rows = page == NULL ? NULL : &page->turns[page->turn];
    if (rows == NULL || index >= rows->len) {
        return NULL;
    }
    return &rows->list[is_top ? index : rows->len - 1 - index];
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

static bool is_margin(struct pdf_page *const *pages, size_t len, size_t at, bool is_top,
                      size_t index, float text_size)
{
    const struct pdf_row *row = edge_row(pages[at], is_top, index);
    if (row == NULL) {
        return false;
    }
    const struct pdf_piece *p = row->pieces;
    if (p->table != NULL) { /* A header may be a small table, with the title and the revision. */
        return p->table->rows <= ROWS_MAX && is_repeated(pages, len, at, is_top, index);
    }
    return (p->size < HEADING * text_size || !is_top || p->text.len <= 4) &&
           (is_repeated(pages, len, at, is_top, index) ||
            stands_at_header(pages, len, at, is_top, index));
}

/* A row of several pieces that touches the text is no header: a table that fills the pages has the
 * names of its columns at the top of each. */
static size_t count_rows(struct pdf_page *const *pages, size_t len, size_t at, bool is_top,
                         float text_size)
{
    size_t rows = 0;
    while (rows < ROWS_MAX && is_margin(pages, len, at, is_top, rows, text_size)) {
        rows++;
    }
    while (rows > 0 && edge_row(pages[at], is_top, rows - 1)->len > 1 &&
           edge_row(pages[at], is_top, rows) != NULL && !is_apart(pages[at], is_top, rows - 1)) {
        rows--;
    }
    return rows;
}

void pdf_margin__find(struct pdf_page *const *pages, size_t len, size_t at, float text_size)
{
    struct pdf_page *page = pages[at];
    const size_t rows = page->turns[page->turn].len;
    page->body_begin = count_rows(pages, len, at, true, text_size);
    size_t footer = count_rows(pages, len, at, false, text_size);
    assert(page->body_begin <= rows && footer <= rows);
    page->body_end = rows - footer;
    if (page->body_end < page->body_begin) {
        page->body_end = page->body_begin;
    }
}

/* --- what a margin says ----------------------------------------------------------------------- */

static bool is_page_word(struct slice word)
{
    static const char *const words[] = { "page", "of", "seite",  "von",    "sur", "de",
                                         "p",    "pg", "pagina", "página", "di",  "van" };
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (word.len == strlen(words[i]) && strncasecmp(word.data, words[i], word.len) == 0) {
            return true;
        }
    }
    return false;
}

/* Takes the next number or word from the text. It is empty at the end. */
static struct slice take_token(struct slice *text)
{
    size_t begin = 0;
    while (begin < text->len && isascii(text->data[begin]) && !isalnum(text->data[begin])) {
        begin++;
    }
    size_t end = begin;
    while (end < text->len && (!isascii(text->data[end]) || isalnum(text->data[end])) &&
           letter__is_digit((unsigned char)text->data[end]) ==
               letter__is_digit((unsigned char)text->data[begin])) {
        end++;
    }
    const struct slice token = slice_make(end > begin ? text->data + begin : NULL, end - begin);
    *text = end < text->len ? slice_make(text->data + end, text->len - end) : slice_make(NULL, 0);
    return token;
}

/* Hashes a text without what may count the pages. Returns 0 for "Page 3 of 10" and "- iv -". */
static uint64_t hash_without_number(struct slice text, uint32_t page)
{
    const bool is_short = text.len <= 9;
    uint64_t hash = 0;
    bool follows_page_word = false;
    for (struct slice token = take_token(&text); token.len > 0; token = take_token(&text)) {
        struct slice rest = token;
        long number = 0;
        const bool is_roman = is_short && take_roman(&rest, &number);
        const bool is_page = take_digits(&rest, &number) &&
                             (follows_page_word || (is_short && hash == 0 && number < 1000) ||
                              labs(number - (long)page) <= FRONT_PAGES_MAX);
        const bool is_dash = token.len == 3 && memcmp(token.data, "\xE2\x80", 2) == 0;
        follows_page_word = is_page_word(token);
        if (!is_roman && !is_page && !is_dash && !follows_page_word) {
            hash = 31 * hash + hash64(token.data, token.len);
        }
    }
    return hash;
}

struct pdf_row pdf_margin__without_number(const struct pdf_row *row, uint32_t page)
{
    struct pdf_row rest = *row;
    rest.len -= hash_without_number(rest.pieces[rest.len - 1].text, page) == 0;
    if (rest.len > 0 && hash_without_number(rest.pieces->text, page) == 0) {
        rest.pieces++;
        rest.len--;
    }
    return rest;
}

bool pdf_margin__is_new(struct pdf_margin_texts *texts, const struct pdf_row *row, uint32_t page)
{
    bool is_new = false;
    for (size_t i = 0; i < row->len; i++) {
        const uint64_t hash = hash_without_number(row->pieces[i].text, page);
        uint64_t *slot = &texts->hashes[hash % PDF_MARGIN_TEXTS];
        if (hash != 0 && *slot != hash) {
            *slot = hash;
            is_new = true;
        }
    }
    return is_new;
}

/* --- numbers of lines ------------------------------------------------------------------------- */

/* Returns the number that the row begins with, or 0. */
static long line_number(const struct pdf_row *row)
{
    struct slice text = row->pieces->words->text;
    long number = 0;
    return row->pieces->table == NULL && take_digits(&text, &number) && text.len == 0 ? number : 0;
}

/* The rows of a list or a table are numbered too, but their text does not run on. */
static bool has_line_numbers(const struct pdf_row *rows, size_t len)
{
    size_t numbered = 0;
    size_t running = 0;
    size_t empty = 0;
    long last = 0;
    for (const struct pdf_row *row = rows; row < rows + len; row++) {
        const long number = line_number(row);
        const struct pdf_piece *p = row->pieces;
        if (number > 1 && number == last + 1) {
            struct slice text = p->words_len > 1 ? p->words[1].text
                                : row->len > 1   ? p[1].text
                                                 : SLICE_LIT("");
            numbered++;
            empty += text.len == 0;
            running += text.len == 0 || (row->len <= 2 && letter__is_lower(letter__take(&text)) &&
                                         p[row->len - 1].words_len > 3);
        }
        last = number > 0 ? number : last;
    }
    return numbered >= NUMBERED_LINES_MIN && 4 * numbered >= 3 * len && 4 * running >= numbered &&
           empty < numbered;
}

enum shoal_err pdf_margin__drop_line_numbers(struct pdf_row *rows, size_t *len, struct arena *arena)
{
    if (!has_line_numbers(rows, *len)) {
        return SHOAL_OK;
    }
    size_t kept = 0;
    for (size_t i = 0; i < *len; i++) {
        struct pdf_row row = rows[i];
        const bool is_numbered = line_number(&row) > 0;
        if (is_numbered && row.pieces->words_len == 1) {
            row.pieces++;
            row.len--;
        } else if (is_numbered && pdf_piece__make(row.pieces->words + 1, row.pieces->words_len - 1,
                                                  arena, row.pieces) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
        rows[kept] = row;
        kept += row.len > 0;
    }
    *len = kept;
    return SHOAL_OK;
}
