#include "text/window.h"

#include "base/order.h"
#include "base/scan.h"
#include "base/utf8.h"
#include "text/heading_path.h"
#include "text/selection.h"

/* A paragraph that goes on has the last line of all of it. If its line ends lead to the line of the
 * last chunk, as in a log, they tell where the window's piece ends. */
static void fit_last_line(struct document *d, const struct fragment *last)
{
    struct block *b = &d->blocks[d->blocks_len - 1];
    if (b->kind == BLOCK_PARAGRAPH && b->is_cut_after && b->begin < last->at &&
        b->line < last->line &&
        b->line + lines_count_ends(slice_make(d->text.data + b->begin, last->at - b->begin)) ==
            last->line) {
        b->last_line = b->line + (uint32_t)lines_count_ends(block_text(d, b));
    }
}

/* Returns whether the text before the block `seam` stands under a heading like this one. */
static bool is_open(const struct document *d, uint32_t seam, struct slice path,
                    const struct block *heading)
{
    for (const struct block *b = d->blocks + seam; b > d->blocks; b--) {
        if (b[-1].kind == BLOCK_HEADING && b[-1].number <= heading->number) {
            return slice_equal(block_text(d, b - 1), block_text(d, heading));
        }
    }
    for (struct slice name; heading_path_next(&path, &name);) {
        if (slice_equal(name, block_text(d, heading))) {
            return true;
        }
    }
    return false;
}

/* Parts of Markdown and HTML are parsed alone, so no reader has marked what they say again: the
 * title of the front matter, the open headings, and the head of a table (extract/text_parts.h). */
static void mark_repeats(struct document *d, const struct fragment *before)
{
    const uint32_t seam = document_first_from(d, before->at + fragment_own_text(before).len);
    const struct block *end = d->blocks + d->blocks_len;
    struct block *b = d->blocks + seam;
    if (seam == 0 || b == end || b->is_repeated) {
        return;
    }
    if (b->kind == BLOCK_PARAGRAPH && b->name.len > 0 &&
        slice_equal(line_from(block_text(d, b), b->name.len + 2), d->title)) {
        b++->is_repeated = true;
    }
    for (uint32_t level = 0; b < end && b->kind == BLOCK_HEADING && b->number > level &&
                             is_open(d, seam, before->heading, b);
         b++) {
        b->is_repeated = true;
        level = b->number;
    }
    const uint32_t table = document_enclosing(d, seam - 1, BLOCK_TABLE);
    bool goes_on = table != BLOCK_NONE && end - b > 1 && b->kind == BLOCK_TABLE &&
                   b->len == d->blocks[table].len && b[1].kind == BLOCK_ROW;
    for (uint32_t i = 0; goes_on && i < b->len; i++) {
        const struct slice name = d->columns[d->blocks[table].first + i].name;
        goes_on = name.len == 0 || slice_equal(name, d->columns[b->first + i].name);
    }
    if (goes_on) {
        b->is_repeated = true;
        b[1].is_repeated = b[1].number == ROW_HEAD;
    }
}

enum shoal_err window_move(struct window *w, size_t first, size_t end, struct arena *arena)
{
    arena_reset(&w->scratch);
    end = end < w->chunks_len ? end + 1 : w->chunks_len;
    const enum shoal_err rc = w->fetch(w, first - (first > 0), end, arena);
    if (rc != SHOAL_OK || w->document.blocks_len == 0) {
        return rc;
    }
    fit_last_line(&w->document, &w->fragments[w->len - 1]);
    for (const struct fragment *f = w->fragments + 1; f < w->fragments + w->len; f++) {
        /* The first gap of a part has one newline more than the document. */
        if (f->blocks.len > 0 && f->gap.len > 0 && f->begin + 1 == f[-1].end + f->gap.len) {
            mark_repeats(&w->document, f - 1);
        }
    }
    return SHOAL_OK;
}

/* The window may have bytes between two chunks that the document lacks, as between two parts. */
uint64_t window_offset(const struct window *w, size_t at)
{
    size_t low = 0;
    LOWER_BOUND(low, w->len, w->fragments[low].at + fragment_own_text(&w->fragments[low]).len < at);
    const uint64_t least = low == 0 ? 0 : w->fragments[low - 1].end;
    if (low == w->len) {
        return least;
    }
    const struct fragment *f = &w->fragments[low];
    return f->begin + at < least + f->at ? least : f->begin + at - f->at;
}

size_t window_at(const struct window *w, uint64_t offset)
{
    size_t low = 0;
    LOWER_BOUND(low, w->document.text.len, window_offset(w, low) < offset);
    return utf8_cut(w->document.text, low);
}

/* --- seeking ---------------------------------------------------------------------------------- */

/* Finds the first chunk that begins behind the place `key` of a range, or behind that range.
 * Without `asked` it finds the first that ends behind the offset `key`. */
static enum shoal_err bisect(struct window *w, const struct place_range *asked,
                             struct offset_range within, uint64_t key, size_t *chunk)
{
    *chunk = w->chunks_len;
    for (size_t low = 0, high = w->chunks_len; low < high;) {
        const size_t middle = low + (high - low) / 2;
        size_t next = middle;
        for (w->len = 0; w->len == 0 && next < high; next++) {
            arena_reset(&w->scratch);
            TRY(w->fetch(w, next, next + 1, &w->scratch));
        }
        const struct fragment *f = w->fragments;
        if (w->len > 0 && (asked == NULL ? f->end <= key
                                         : f->begin < within.begin ||
                                               (f->begin < within.end &&
                                                place_key(asked, f->page, f->line) <= key))) {
            low = next;
        } else {
            *chunk = w->len > 0 ? next - 1 : *chunk;
            high = middle;
        }
    }
    return SHOAL_OK;
}

enum shoal_err window_seek(struct window *w, uint64_t offset, size_t *chunk)
{
    return bisect(w, NULL, (struct offset_range){ 0, 0 }, offset, chunk);
}

/* Gives where the text up to a place ends, and where the text behind that place begins. */
static enum shoal_err find_border(struct window *w, const struct place_range *asked,
                                  struct offset_range within, uint64_t key, uint64_t *end,
                                  uint64_t *begin)
{
    size_t chunk = 0;
    enum shoal_err rc = bisect(w, asked, within, key, &chunk);
    if (rc != SHOAL_OK || (rc = window_move(w, chunk, chunk, &w->scratch)) != SHOAL_OK) {
        return rc;
    }
    const struct document *d = &w->document;
    *end = window_offset(w, 0);
    *begin = UINT64_MAX;
    for (uint32_t i = 0; i < d->blocks_len && *begin == UINT64_MAX; i++) {
        const struct block *b = &d->blocks[i];
        const uint64_t first = place_key(asked, b->page, b->line);
        if (!block_has_words(b) || b->is_repeated || window_offset(w, b->end) < within.begin ||
            window_offset(w, b->begin) >= within.end) {
            continue;
        }
        /* A row without text needs a byte of the next one to be selected. */
        *end = first <= key ? window_offset(w, b->end) + (b->begin == b->end) : *end;
        if (place_key(asked, b->last_page, b->last_line) <= key) {
            continue;
        }
        size_t at = b->begin;
        if (first <= key && asked->line > 0 && block_counts_lines(d, b)) {
            for (uint64_t line = first; line <= key && at <= b->end; line++) {
                at = line_end(d->text, at) + 1;
            }
            *end = window_offset(w, at - 1);
        }
        *begin = window_offset(w, at);
    }
    return SHOAL_OK;
}

enum shoal_err window_find_places(struct window *w, struct place_range places,
                                  struct offset_range *range)
{
    const struct offset_range within = *range;
    const uint64_t first = place_key(&places, places.page, places.line);
    const uint64_t last = place_key(&places, places.last_page, places.last_line);
    uint64_t other = 0;
    const enum shoal_err rc = find_border(w, &places, within, first - 1, &other, &range->begin);
    return rc == SHOAL_OK ? find_border(w, &places, within, last, &range->end, &other) : rc;
}

/* --- taking ----------------------------------------------------------------------------------- */

enum shoal_err window_take(struct window *w, struct offset_range *range, size_t bytes_max,
                           struct arena *arena, size_t *from, size_t *to)
{
    assert(range->begin < range->end);
    const uint64_t limit = range->end - range->begin > bytes_max ? range->begin + bytes_max
                                                                 : range->end;
    size_t first = 0;
    size_t last = 0;
    enum shoal_err rc = window_seek(w, range->begin, &first);
    if (rc != SHOAL_OK || (rc = window_seek(w, limit, &last)) != SHOAL_OK ||
        (rc = window_move(w, first, last + 1, arena)) != SHOAL_OK) {
        return rc;
    }
    *from = window_at(w, range->begin);
    *to = window_at(w, limit);
    if (limit == range->end || last == w->chunks_len) {
        range->begin = range->end;
        return SHOAL_OK;
    }
    uint64_t next = window_offset(w, *to);
    if (*from + 2 < *to) {
        /* The line ends that lie between two blocks make no page. */
        const char *text = w->document.text.data;
        const char *cut = memrchr(text + *from + 2, '\n', *to - *from - 2);
        cut = cut != NULL ? cut : memrchr(text + *from, ' ', *to - *from);
        next = cut != NULL ? window_offset(w, (size_t)(cut - text) + 1) : next;
    }
    range->begin = next > range->begin ? next : limit;
    *to = window_at(w, range->begin);
    return SHOAL_OK;
}
