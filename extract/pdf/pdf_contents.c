#include "extract/pdf/pdf_contents.h"

#include "base/scope.h"
#include "extract/letter.h"
#include "extract/pdf/table/draft.h"

#define ENTRIES_MIN 4
#define UNDOTTED_ENTRIES_MIN 8
#define PAGES_MIN 5

/* Returns the number at the end of an entry, or 0 if the row is no entry. */
static uint32_t page_of(const struct pdf_row *row)
{
    const struct pdf_piece *last = &row->pieces[row->len - 1];
    uint32_t page = 0;
    if (row->len < 2 || row->len > 3 || last->text.len > 5 || last[-1].text.len < 3) {
        return 0;
    }
    for (size_t i = 0; i < last->text.len; i++) {
        if (!letter__is_digit((unsigned char)last->text.data[i])) {
            return 0;
        }
        page = 10 * page + (uint32_t)(last->text.data[i] - '0');
    }
    struct slice title = last[-1].text;
    const uint32_t end = letter__last(title);
    return letter__is_digit(letter__take(&title)) && letter__is_digit(end) ? 0 : page;
}

static bool is_in_outline(const struct pdf_outline *outline, const struct pdf_row *row,
                          uint32_t page)
{
    for (uint32_t front = 0; front <= PDF_FRONT_PAGES_MAX; front++) {
        if (pdf_outline__has(outline, page + front, row->pieces[row->len - 2].text)) {
            return true;
        }
    }
    return false;
}

/* An entry lies in the last one that is indented less. */
static enum shoal_err add_entry(struct pdf_contents *c, const struct pdf_row *row, float right)
{
    const float x = row->pieces->x0 - right; /* Left and right pages have other margins. */
    while (c->depth > 0 && c->indents[c->depth - 1] > x - 0.7f * row->pieces->size) {
        c->depth--;
    }
    c->depth -= c->depth == PDF_OUTLINE_LEVELS;
    c->indents[c->depth++] = x;
    return table_row__is_caption(row) ? SHOAL_OK
                                      : pdf_outline__add(&c->outline, page_of(row), c->depth,
                                                         row->pieces[row->len - 2].text, &c->arena);
}

enum shoal_err pdf_contents__take(struct pdf_contents *c, const struct pdf_flow *flow,
                                  struct pdf_row *rows, size_t *count)
{
    const size_t len = *count;
    const uint32_t pages = flow->file->pages;
    size_t numbered = 0;
    size_t entries = 0;
    size_t dotted = 0;
    size_t known = 0;
    uint32_t last = 1;
    for (const struct pdf_row *row = rows; row < rows + len; row++) {
        const uint32_t page = page_of(row);
        numbered += page > 0;
        if (page >= last && page <= pages) {
            const struct pdf_piece *title = &row->pieces[row->len - 2];
            entries++;
            dotted += title->words[title->words_len - 1].has_leader;
            known += is_in_outline(&flow->file->outline, row, page);
        }
        last = page > 0 ? page : last;
    }
    const bool is_known = 2 * known > entries;
    const bool looks_so = 2 * dotted > entries ||
                          (entries >= UNDOTTED_ENTRIES_MIN && 4 * entries >= 3 * len);
    if (entries < ENTRIES_MIN || 10 * entries < 9 * numbered ||
        !(is_known || (looks_so && pages >= PAGES_MIN && last > flow->page->number))) {
        return SHOAL_OK;
    }
    if (!is_known) {
        markup_warn_page(flow->out, flow->page->number,
                         "what looks like a table of contents is left out");
    }
    const float right = pdf_rows__box(rows, len).x1;
    *count = 0;
    for (size_t i = 0; i < len; i++) {
        if (page_of(&rows[i]) == 0) {
            rows[(*count)++] = rows[i];
        } else if (!is_known) {
            TRY(add_entry(c, &rows[i], right));
        }
    }
    return SHOAL_OK;
}
