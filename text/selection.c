#include "text/selection.h"

#include "base/scan.h"

bool block_counts_lines(const struct document *d, const struct block *b)
{
    return b->line > 0 && (b->kind == BLOCK_CODE || b->kind == BLOCK_DEFINITION ||
                           b->line + lines_count_ends(block_text(d, b)) == b->last_line);
}

static struct block clip_block(const struct document *d, struct block b, size_t from, size_t to)
{
    const bool counts_lines = (b.begin < from || b.end > to) && block_counts_lines(d, &b);
    if (b.begin < from) {
        const struct slice before = slice_make(d->text.data + b.begin, from - b.begin);
        b.line += counts_lines ? (uint32_t)lines_count_ends(before) : 0;
        b.begin = (uint32_t)from;
        b.is_cut_before = true;
    }
    if (b.end > to) {
        const struct slice kept = slice_make(d->text.data + b.begin, to - 1 - b.begin);
        b.last_line = counts_lines ? b.line + (uint32_t)lines_count_ends(kept) : b.last_line;
        b.end = (uint32_t)to;
        b.is_cut_after = true;
    }
    b.body = b.body < b.begin ? b.begin : b.body > b.end ? b.end : b.body;
    return b;
}

/* Gives a row the cells that are left of it. One that its text does not say stays with it. */
static void clip_cells(const struct document *d, const struct block *whole, struct block *row,
                       struct document *out)
{
    row->first = out->cells_len;
    for (uint32_t i = 0; i < whole->len; i++) {
        struct document_cell cell = d->cells[whole->first + i];
        const size_t at = (uintptr_t)cell.text.data - (uintptr_t)d->text.data;
        if (at >= whole->begin && at < whole->end) {
            const size_t begin = at > row->begin ? at : row->begin;
            const size_t end = at + cell.text.len < row->end ? at + cell.text.len : row->end;
            if (begin >= end) {
                continue;
            }
            cell.text = slice_make(d->text.data + begin, end - begin);
        }
        out->cells[out->cells_len++] = cell;
    }
    row->len = out->cells_len - row->first;
}

/* Lets the last block under the same parent go on, if it has this kind. Returns it or BLOCK_NONE.
 */
static uint32_t continue_last(struct document *out, const struct block *b)
{
    uint32_t last = out->blocks_len == 0 ? BLOCK_NONE : out->blocks_len - 1;
    while (last != BLOCK_NONE && out->blocks[last].parent != b->parent) {
        last = out->blocks[last].parent;
    }
    if (last == BLOCK_NONE || out->blocks[last].kind != b->kind) {
        return BLOCK_NONE;
    }
    struct block *before = &out->blocks[last];
    before->end = b->end;
    before->is_cut_after = b->is_cut_after;
    if (b->len > before->len) {
        before->first = b->first;
        before->len = b->len;
    }
    return last;
}

/* Gives lists and tables the pages and lines of what is left in them. */
static void fit_places(struct document *d)
{
    for (uint32_t i = d->blocks_len; i-- > 0;) {
        const struct block *b = &d->blocks[i];
        if (b->parent == BLOCK_NONE || b->kind == BLOCK_DEFINITION) {
            continue;
        }
        struct block *parent = &d->blocks[b->parent];
        if (b->parent + 1 == i && (b->page > 0 || b->line > 0)) {
            parent->page = b->page;
            parent->line = b->line;
        }
        const uint32_t next = document_skip(d, i);
        if (next == d->blocks_len || d->blocks[next].parent != b->parent) {
            parent->last_page = b->last_page;
            parent->last_line = b->last_line;
        }
    }
}

enum shoal_err selection_blocks(const struct document *d, size_t from, size_t to,
                                struct arena *arena, struct document *out)
{
    uint32_t *moved_to = arena_array(arena, d->blocks_len, sizeof(*moved_to));
    *out = *d;
    out->blocks = arena_array(arena, d->blocks_len, sizeof(*out->blocks));
    out->cells = arena_array(arena, d->cells_len, sizeof(*out->cells));
    out->blocks_len = out->cells_len = 0;
    if (moved_to == NULL || out->blocks == NULL || out->cells == NULL) {
        return SHOAL_ENOMEM;
    }
    for (uint32_t i = 0; i < d->blocks_len && from < to; i++) {
        const struct block *whole = &d->blocks[i];
        moved_to[i] = BLOCK_NONE;
        if (whole->begin >= to || (whole->begin < from && whole->end <= from) ||
            (whole->is_repeated && block_has_words(whole)) ||
            (whole->parent != BLOCK_NONE && moved_to[whole->parent] == BLOCK_NONE)) {
            continue;
        }
        struct block b = clip_block(d, *whole, from, to);
        b.parent = b.parent == BLOCK_NONE ? BLOCK_NONE : moved_to[b.parent];
        moved_to[i] = b.is_repeated ? continue_last(out, &b) : BLOCK_NONE;
        if (moved_to[i] != BLOCK_NONE) {
            continue;
        }
        b.is_cut_before = b.is_cut_before || b.is_repeated;
        b.is_repeated = false;
        if (b.kind == BLOCK_ROW) {
            clip_cells(d, whole, &b, out);
        }
        moved_to[i] = out->blocks_len;
        out->blocks[out->blocks_len++] = b;
    }
    fit_places(out);
    return SHOAL_OK;
}

void selection_text(const struct document *d, size_t from, size_t to, struct buf *out)
{
    for (uint32_t i = 0; i < d->blocks_len && d->blocks[i].begin < to; i++) {
        const struct block *b = &d->blocks[i];
        const size_t next = i + 1 < d->blocks_len ? b[1].begin : b->end;
        if (b->is_repeated && block_has_words(b) && next > from) {
            (void)buf_append(out, d->text.data + from, b->begin > from ? b->begin - from : 0);
            from = next;
        }
    }
    if (from < to) {
        (void)buf_append(out, d->text.data + from, to - from);
    }
}
