/* Passages without blocks are joined section by section. The headings are those by which a path
 * differs from the one before, and legacy_blocks.h reads the text under them. */
#include "base/scan.h"
#include "text/fragment_codec.h"
#include "text/heading_path.h"
#include "text/legacy_blocks.h"

#include <string.h>

/* Takes the headings that both paths begin with off the second, and counts them. */
static uint32_t drop_shared(struct slice before, struct slice *path)
{
    uint32_t shared = 0;
    struct slice a;
    struct slice b;
    for (struct slice rest = *path;
         heading_path_next(&before, &a) && heading_path_next(&rest, &b) && slice_equal(a, b);
         shared++) {
        *path = rest;
    }
    return shared;
}

static bool begins_section(const struct fragment *list, size_t i)
{
    return i == 0 || !slice_equal(list[i].heading, list[i - 1].heading);
}

/* Tells whether a passage begins within the last row of the text so far. Its context then repeats
 * the first cell of that row. */
static bool continues_row(struct slice text, const struct fragment *f)
{
    const char *newline = text.len == 0 ? NULL : memrchr(text.data, '\n', text.len);
    const struct slice row = line_from(text,
                                       newline == NULL ? 0 : (size_t)(newline + 1 - text.data));
    struct text_lines l = lines_of(
        slice_make(f->text.data, f->text.len - fragment_own_text(f).len));
    while (lines_next(&l)) {
        if (l.line.len > 0 && l.line.len <= row.len &&
            memcmp(row.data, l.line.data, l.line.len) == 0 &&
            (l.line.len == row.len || line_begins(line_from(row, l.line.len), " | "))) {
            return true;
        }
    }
    return false;
}

/* Where a gap is not stored, its length tells what it was. */
static struct slice gap_before(const struct fragment *f, uint64_t len, struct slice text)
{
    if (f->gap.len == len) {
        return f->gap;
    }
    if ((len == 1 || len == 3) && continues_row(text, f)) {
        return len == 1 ? SLICE_LIT(" ") : SLICE_LIT(" | ");
    }
    return len == 1 ? SLICE_LIT("\n") : len == 3 ? SLICE_LIT("\n  ") : SLICE_LIT("\n\n");
}

static enum shoal_err join_texts(struct fragment *list, size_t len, struct arena *arena,
                                 struct slice *out)
{
    struct buf text;
    buf_init(&text, EXCERPT_BYTES_MAX);
    for (size_t i = 0; i < len; i++) {
        struct fragment *f = &list[i];
        size_t shared = 0;
        if (begins_section(list, i)) {
            struct slice path = f->heading;
            (void)drop_shared(i > 0 ? f[-1].heading : SLICE_LIT(""), &path);
            (void)buf_append_str(&text, i > 0 ? "\n\n" : "");
            for (struct slice heading; heading_path_next(&path, &heading);) {
                (void)buf_append_slice(&text, heading);
                (void)buf_append_str(&text, "\n\n");
            }
        } else if (fragment__overlaps(&f[-1], f)) {
            shared = (size_t)(f[-1].end - f->begin);
        } else {
            const uint64_t gap = f->begin < f->end ? f->begin - f[-1].end : UINT64_MAX;
            (void)buf_append_slice(&text, gap_before(f, gap, buf_slice(&text)));
        }
        f->at = (uint32_t)(text.len - shared);
        (void)buf_append_slice(&text, line_from(fragment_own_text(f), shared));
    }
    return buf_keep(&text, arena, out);
}

/* Adds the headings that stand from d->from on, and returns the level of the last one. */
static uint32_t add_headings(struct block_decoder *d, struct slice before, struct slice path)
{
    struct block b = { .kind = BLOCK_HEADING, .parent = BLOCK_NONE, .name = SLICE_LIT("") };
    uint32_t level = drop_shared(before, &path);
    for (struct slice heading; heading_path_next(&path, &heading); d->from = b.end + 2) {
        b.number = ++level < DOCUMENT_LEVELS ? level : DOCUMENT_LEVELS;
        b.begin = b.body = (uint32_t)d->from;
        b.end = b.begin + (uint32_t)heading.len;
        (void)buf_append(&d->blocks, &b, heading.len > 0 ? sizeof(b) : 0);
    }
    return level;
}

static void add_section(struct block_decoder *d, const struct document *section, uint32_t level)
{
    const uint32_t first = (uint32_t)(d->blocks.len / sizeof(struct block));
    for (uint32_t i = 0; i < section->blocks_len; i++) {
        struct block b = section->blocks[i];
        b.parent += b.parent == BLOCK_NONE ? 0 : first;
        b.begin += (uint32_t)d->from;
        b.body += (uint32_t)d->from;
        b.end += (uint32_t)d->from;
        if (b.kind == BLOCK_TABLE) {
            b.first += (uint32_t)(d->columns.len / sizeof(*section->columns));
        } else if (b.kind == BLOCK_ROW) {
            b.first += (uint32_t)(d->cells.len / sizeof(*section->cells));
        } else if (b.kind == BLOCK_HEADING) {
            b.number = level < DOCUMENT_LEVELS ? level + 1 : DOCUMENT_LEVELS;
        }
        (void)buf_append(&d->blocks, &b, sizeof(b));
    }
    (void)buf_append(&d->columns, section->columns,
                     section->columns_len * sizeof(*section->columns));
    (void)buf_append(&d->cells, section->cells, section->cells_len * sizeof(*section->cells));
}

/* A block has the page of the passage that it begins in, and its lines are counted from there. */
static void set_places(struct document *d, const struct fragment *f, const struct fragment *last)
{
    size_t at = 0;
    uint32_t lines = 0;
    for (uint32_t i = 0; i < d->blocks_len; i++) {
        struct block *b = &d->blocks[i];
        for (; f < last && f->at + fragment_own_text(f).len <= b->begin; f++) {
            lines = 0;
            at = 0;
        }
        for (at = at > f->at ? at : f->at; at < b->begin; at++) {
            lines += d->text.data[at] == '\n';
        }
        b->page = b->last_page = f->page;
        if (f->line > 0) {
            b->line = f->line + lines;
            b->last_line = b->line + (uint32_t)lines_count_ends(block_text(d, b));
        }
        for (uint32_t up = b->parent; up != BLOCK_NONE; up = d->blocks[up].parent) {
            d->blocks[up].last_page = b->page;
            d->blocks[up].last_line = b->last_line;
        }
    }
}

enum shoal_err fragment__join_legacy(struct fragment *list, size_t len, struct arena *arena,
                                     struct document *out)
{
    struct block_decoder d;
    struct slice text;
    enum shoal_err rc = join_texts(list, len, arena, &text);
    if (rc != SHOAL_OK) {
        return rc;
    }
    fragment__decoder_init(&d, text);
    for (size_t first = 0, last; first < len; first = last + 1) {
        struct document section;
        for (last = first; last + 1 < len && !begins_section(list, last + 1);) {
            last++;
        }
        const uint32_t level = add_headings(&d, first > 0 ? list[first - 1].heading : SLICE_LIT(""),
                                            list[first].heading);
        d.to = list[last].at + fragment_own_text(&list[last]).len;
        rc = legacy_blocks(slice_make(text.data + d.from, d.to - d.from), arena, &section);
        if (rc != SHOAL_OK) {
            fragment__decoder_release(&d);
            return rc;
        }
        add_section(&d, &section, level);
        d.from = d.to + 2;
    }
    rc = fragment__decoder_finish(&d, arena, out);
    if (rc == SHOAL_OK) {
        set_places(out, list, list + len - 1);
    }
    return rc;
}
