#include "extract/pdf/pdf_margin.h"

#include "base/hash.h"
#include "base/scan.h"
#include "extract/letter.h"
#include "extract/pdf/table/table.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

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

/* Is the row set apart from those farther inside? The rows of a widely spaced table are not. */
static bool is_apart(const struct pdf_page *page, bool is_top, size_t index)
{
    const struct pdf_row *row = edge_row(page, is_top, index);
    const struct pdf_row *next = edge_row(page, is_top, index + 1);
    const struct pdf_row *third = edge_row(page, is_top, index + 2);
    if (third != NULL && row->len > 1 && next->len > 1 &&
        fabsf((next->y - row->y) - (third->y - next->y)) < SAME_PLACE_PT) {
        return false;
    }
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

/* A figure's piece stands in one row, at its top. But the text beside all of it is the body's. */
static bool is_beside_figure(const struct pdf_page *page, const struct pdf_row *own)
{
    const struct pdf_rows *all = &page->turns[page->turn];
    for (const struct pdf_row *row = all->list; row < all->list + all->len; row++) {
        for (const struct pdf_piece *p = row->pieces; p < row->pieces + row->len; p++) {
            const struct pdf_table *t = p->table;
            if (t != NULL && t->is_figure && own->y > t->box.y0 && own->y < t->box.y1 &&
                t->box.y1 - t->box.y0 > 1.5f * ROWS_MAX * p->size) { /* A logo is lower. */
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
    if (row == NULL || is_beside_figure(pages[at], row)) {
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

/* --- what a margin says ----------------------------------------------------------------------- */

static bool is_page_word(struct slice word)
{
    static const char *const words[] = { "page", "seite", "p", "pg", "pagina", "página" };
    return WORD_IS_AMONG(word, words);
}

static bool is_of_word(struct slice word)
{
    static const char *const words[] = { "of", "von", "sur", "de", "di", "van" };
    return WORD_IS_AMONG(word, words);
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

/* "Page 3 of 10", "- iv -"; but not "40.97" */
static bool is_page_number(struct slice text, uint32_t page)
{
    const bool is_short = text.len <= 9;
    bool follows_page_word = false;
    for (struct slice token = take_token(&text); token.len > 0; token = take_token(&text)) {
        struct slice rest = token;
        long number = 0;
        const bool is_roman = is_short && take_roman(&rest, &number);
        const bool is_page = take_digits(&rest, &number) &&
                             (follows_page_word || (is_short && number < 1000) ||
                              labs(number - (long)page) <= FRONT_PAGES_MAX);
        const bool is_dash = token.len == 3 && memcmp(token.data, "\xE2\x80", 2) == 0;
        follows_page_word = is_page_word(token) || is_of_word(token);
        const bool has_decimals = is_page && text.len >= 3 &&
                                  (text.data[0] == '.' || text.data[0] == ',') &&
                                  isdigit((unsigned char)text.data[1]) &&
                                  isdigit((unsigned char)text.data[2]);
        if (has_decimals || (!is_roman && !is_page && !is_dash && !follows_page_word)) {
            return false;
        }
    }
    return true;
}

/* A number that varies without counting the pages is a value, if it stands beside other text. */
static bool numbers_page(const struct pdf_row *row, const struct pdf_piece *p, uint32_t page)
{
    return is_page_number(p->text, page) &&
           !(p->varies && row->len > 1 && letter__is_digit((unsigned char)p->text.data[0]));
}

struct pdf_row pdf_margin__without_number(const struct pdf_row *row, uint32_t page)
{
    struct pdf_row rest = *row;
    rest.len -= numbers_page(row, &row->pieces[row->len - 1], page);
    if (rest.len > 0 && numbers_page(row, row->pieces, page)) {
        rest.pieces++;
        rest.len--;
    }
    return rest;
}

/* Returns -1 for a word. */
static long number_of(struct slice token)
{
    long number = 0;
    return take_digits(&token, &number) ? number : -1;
}

/* As take_token(), but passes over the number behind "Page". An amount keeps its minus sign, and
 * so is a word. */
static struct slice take_term(struct slice *text)
{
    const struct slice all = *text;
    const struct slice token = take_token(text);
    struct slice rest = *text;
    if (is_page_word(token) && number_of(take_token(&rest)) >= 0) {
        *text = rest;
    }
    const bool is_negative = token.data != NULL && number_of(token) >= 0 &&
                             token.data - all.data >= 2 && memcmp(token.data - 2, " -", 2) == 0 &&
                             (text->len == 0 || text->data[0] != '-');
    return is_negative ? slice_make(token.data - 1, token.len + 1) : token;
}

/* Do the texts differ in numbers alone, the first of which counts neither pages nor chapters? */
static bool is_variant(struct slice a, struct slice b, long pages)
{
    long step = 0;
    while (a.len > 0 || b.len > 0) {
        const struct slice p = take_term(&a);
        const struct slice q = take_term(&b);
        if (number_of(p) >= 0 && number_of(q) >= 0) {
            const long difference = number_of(q) - number_of(p);
            step = step == 0 ? difference : step;
        } else if (!slice_equal(p, q)) {
            return false;
        }
    }
    return step != 0 && step != pages && step != (pages > 0 ? 1 : -1);
}

static void mark_varying(struct pdf_page *const *pages, size_t len, size_t at, bool is_top,
                         size_t index)
{
    const struct pdf_row *row = edge_row(pages[at], is_top, index);
    for (size_t i = 0; i < len; i++) {
        for (size_t k = 0; k < ROWS_MAX && i != at; k++) {
            const struct pdf_row *other = edge_row(pages[i], is_top, k);
            if (other == NULL || other->len != row->len ||
                fabsf(row->y - other->y) > SAME_PLACE_PT) {
                continue;
            }
            const long apart = (long)pages[i]->number - (long)pages[at]->number;
            for (size_t n = 0; n < row->len; n++) {
                struct pdf_piece *p = &row->pieces[n];
                p->varies = p->varies || is_variant(p->text, other->pieces[n].text, apart);
            }
        }
    }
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
    for (size_t i = 0; i < page->body_begin; i++) {
        mark_varying(pages, len, at, true, i);
    }
    for (size_t i = 0; i < footer; i++) {
        mark_varying(pages, len, at, false, i);
    }
}

/* --- what was said before --------------------------------------------------------------------- */

static bool has_hash(const struct pdf_margin_texts *texts, uint64_t hash)
{
    return texts->hashes[hash % PDF_MARGIN_TEXTS] == hash;
}

static void add_hash(struct pdf_margin_texts *texts, uint64_t hash, uint32_t page)
{
    texts->hashes[hash % PDF_MARGIN_TEXTS] = hash;
    texts->pages[hash % PDF_MARGIN_TEXTS] = page;
}

/* The hash of a text is the sum of those of its terms, so that one of them can be exchanged. */
static uint64_t hash_term(struct slice term, uint64_t place)
{
    const uint64_t parts[] = { hash64(term.data, term.len), place };
    return hash64(parts, sizeof(parts));
}

/* Did the text stand on a page just before, with one number smaller by as many pages? */
static bool counts_pages(struct pdf_margin_texts *texts, struct slice text, uint64_t hash,
                         uint32_t page)
{
    bool counts = false;
    for (uint64_t place = 0; text.len > 0; place++) {
        const struct slice term = take_term(&text);
        const long offset[] = { number_of(term) - (long)page, (long)place };
        if (number_of(term) >= 0 && labs(offset[0]) <= FRONT_PAGES_MAX) {
            const uint64_t key = hash - hash_term(term, place) + hash64(offset, sizeof(offset));
            counts = counts || (has_hash(texts, key) &&
                                page - texts->pages[key % PDF_MARGIN_TEXTS] <= PDF_MARGIN_PAGES);
            add_hash(texts, key, page);
        }
    }
    return counts;
}

static bool is_new_piece(struct pdf_margin_texts *texts, const struct pdf_piece *p, uint32_t page)
{
    uint64_t hash = 0;
    uint64_t series = 1; /* the hash of its words alone */
    struct slice text = p->text;
    for (uint64_t place = 0; text.len > 0; place++) {
        const struct slice term = take_term(&text);
        const uint64_t part = term.len == 0 ? 0 : hash_term(term, place);
        hash += part;
        series += number_of(term) < 0 ? part : place;
    }
    if (p->varies || has_hash(texts, series)) {
        add_hash(texts, series, page);
        return true;
    }
    if (has_hash(texts, hash) || counts_pages(texts, p->text, hash, page)) {
        return false;
    }
    add_hash(texts, hash, page);
    return true;
}

bool pdf_margin__is_new(struct pdf_margin_texts *texts, const struct pdf_row *row, uint32_t page)
{
    bool is_new = false;
    for (size_t i = 0; i < row->len; i++) {
        const struct pdf_piece *p = &row->pieces[i];
        if (!numbers_page(row, p, page) && is_new_piece(texts, p, page)) {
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
        const uint32_t block = row.pieces->block;
        const bool is_numbered = line_number(&row) > 0;
        if (is_numbered && row.pieces->words_len == 1) {
            row.pieces++;
            row.len--;
        } else if (is_numbered && pdf_piece__make(row.pieces->words + 1, row.pieces->words_len - 1,
                                                  arena, row.pieces) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
        rows[i].pieces->block = block;
        rows[kept] = row;
        kept += row.len > 0;
    }
    *len = kept;
    return SHOAL_OK;
}
