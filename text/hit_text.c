#include "text/hit_text.h"

#include "base/scan.h"
#include "text/clean.h"
#include "text/heading_path.h"
#include "text/overlap.h"
#include "text/snippet.h"

#define PIECE_BYTES_MIN 160 /* A shorter snippet takes in more of its section, up to this. */
#define WEAK_SHARE 0.5
#define WEAK_RELEVANCE 0.05

bool hit_text_is_weak(double relevance, double best)
{
    return relevance < WEAK_SHARE * best || relevance < WEAK_RELEVANCE;
}

enum shoal_err hit_text_best_part(const struct parts *parts, struct slice keywords,
                                  struct arena *arena, size_t *best)
{
    struct overlap_text texts[PASSAGE_PARTS_MAX] = { 0 };
    float overlap[PASSAGE_PARTS_MAX];
    assert(parts->len > 0 && parts->len <= PASSAGE_PARTS_MAX);
    for (size_t i = 0; i < parts->len; i++) {
        texts[i].parts[0] = parts_text(parts, parts->list[i].is_repeated ? PART_NONE : i);
    }
    const enum shoal_err rc = overlap_measure(keywords, texts, parts->len, arena, overlap, NULL);
    *best = 0;
    for (size_t i = 0; rc == SHOAL_OK && i < parts->len; i++) {
        *best = overlap[i] > overlap[*best] ? i : *best;
    }
    return rc;
}

enum shoal_err hit_text_choose(const struct parts *parts, struct slice keywords,
                               struct slice snippet, struct arena *arena, struct slice *out)
{
    size_t best = 0;
    *out = parts->text;
    if (parts->len == 0) {
        return SHOAL_OK;
    }
    TRY(hit_text_best_part(parts, keywords, arena, &best));
    struct part_range r = parts_in(parts, snippet.len > 0 ? snippet : snippet_of(parts, best).text);
    r = r.first < r.end ? r : (struct part_range){ best, best + 1 };
    while (r.end < parts->len && parts_bytes(parts, r.first, r.end) <= PIECE_BYTES_MIN &&
           (parts->list[r.end].level == 0 || parts->list[r.end - 1].level > 0)) {
        r.end++;
    }
    *out = parts_span(parts, r.first, r.end - 1);
    return SHOAL_OK;
}

static const char *find(struct slice text, struct slice part)
{
    return text.len == 0 || part.len == 0 ? NULL : memmem(text.data, text.len, part.data, part.len);
}

/* Finds the block of a line of the piece. *last gets the file's line on which it ends. */
static struct hit_line locate(const struct document *d, struct slice text, uint32_t *last)
{
    struct hit_line line = { .text = text };
    const struct slice words = line_trim(text);
    const char *found = text_holds(d->text, words) ? words.data : find(d->text, words);
    const size_t at = found == NULL ? 0 : (size_t)(found - d->text.data);
    for (uint32_t i = d->blocks_len; found != NULL && i > 0 && line.number == 0; i--) {
        const struct block *b = &d->blocks[i - 1];
        if (b->begin > at || at >= b->end) {
            continue;
        }
        line.block = line.block == NULL ? b : line.block;
        if (b->line == 0) {
            continue;
        }
        const bool keeps_lines = b->kind == BLOCK_CODE || b->kind == BLOCK_DEFINITION;
        const struct slice before = slice_make(d->text.data + b->begin, at - b->begin);
        line.number = b->line + (keeps_lines ? (uint32_t)lines_count_ends(before) : 0);
        *last = keeps_lines ? line.number : b->last_line;
    }
    return line;
}

uint64_t hit_text_first_line(const struct hit_text *hit)
{
    uint32_t first = 0;
    uint32_t last = 0;
    for (struct text_lines l = lines_of(hit->piece); first == 0 && lines_next(&l);) {
        first = locate(&hit->blocks, l.line, &last).number;
    }
    return first > 0 ? first : hit->line;
}

struct headings {
    struct slice outer, inner;
};

static void enter(struct headings *h, struct slice heading)
{
    if (heading.len > 0 && !slice_equal(heading, h->inner)) {
        *h = (struct headings){ h->inner, heading };
    }
}

/* Returns the two innermost headings above a block, which may be NULL. A passage of several small
 * sections has only their common headings in its path, and the others among its blocks. */
static struct headings headings_above(const struct hit_text *hit, const struct block *block)
{
    struct headings h = { SLICE_LIT(""), SLICE_LIT("") };
    struct slice heading;
    struct slice own[DOCUMENT_LEVELS + 1] = { 0 };
    for (struct slice path = hit->section; heading_path_next(&path, &heading);) {
        enter(&h, heading);
    }
    uint32_t level = DOCUMENT_LEVELS + 1;
    for (const struct block *b = block; b != NULL && b > hit->blocks.blocks;) {
        b--;
        if (b->kind == BLOCK_HEADING && b->number < level) {
            level = b->number;
            own[level] = line_trim(slice_make(hit->blocks.text.data + b->body, b->end - b->body));
        }
    }
    for (; level <= DOCUMENT_LEVELS; level++) {
        enter(&h, own[level]);
    }
    return h;
}

static void put_headings(struct headings h, struct buf *out)
{
    buf_append_str(out, h.inner.len > 0 ? " § " : "");
    clean_line(h.outer, out);
    buf_append_str(out, h.outer.len > 0 ? HEADING_PATH_SEPARATOR : "");
    clean_line(h.inner, out);
}

static bool is_heading(const struct hit_line *line)
{
    return line->block != NULL && line->block->kind == BLOCK_HEADING;
}

/* An answer quotes a line with single blanks, and an item without its marker. */
static bool is_said(const struct hit_text *hit, const struct hit_line *line, struct buf *scratch)
{
    struct slice words = line_trim(line->text);
    if (hit->said.len == 0) {
        return false;
    }
    if (words.len == 0 || find(hit->said, words) != NULL) {
        return true;
    }
    if (line->block != NULL) {
        const struct slice marker = line_trim(slice_make(hit->blocks.text.data + line->block->begin,
                                                         line->block->body - line->block->begin));
        words = find(words, marker) == words.data ? line_from(words, marker.len) : words;
    }
    scratch->len = 0;
    clean_line(words, scratch);
    return find(hit->said, buf_slice(scratch)) != NULL;
}

static void put_aligned(const struct hit_layout *layout, const struct block *b, struct slice text)
{
    for (struct text_lines l = lines_of(text); lines_next(&l);) {
        layout->put_line(layout->arg,
                         &(struct hit_line){ .text = l.line, .block = b, .is_aligned = true });
    }
}

/* A row of an unconfirmed table is shown as on its page, below the head unless that is *shown. */
static void put_line(const struct hit_text *hit, const struct hit_layout *layout,
                     const struct hit_line *line, const struct block **shown)
{
    const struct block *b = line->block;
    if (b == NULL || b->kind != BLOCK_ROW || b->layout.len == 0) {
        layout->put_line(layout->arg, line);
        return;
    }
    if (*shown != &hit->blocks.blocks[b->parent]) {
        *shown = &hit->blocks.blocks[b->parent];
        put_aligned(layout, b, table_head_layout(*shown));
    }
    put_aligned(layout, b, b->layout);
}

enum shoal_err hit_text_print(const struct hit_text *hit, const struct hit_layout *layout)
{
    uint32_t first = 0;
    uint32_t last = 0;
    struct buf text;
    bool is_unconfirmed = false;
    const struct block *shown = NULL;
    struct hit_line body = { 0 }; /* the first line below the headings that the piece begins with */
    for (struct text_lines l = lines_of(hit->piece); lines_next(&l);) {
        const struct hit_line line = locate(&hit->blocks, l.line, &last);
        if (body.text.len == 0 && line_trim(l.line).len > 0 && !is_heading(&line)) {
            body = line;
            first = 0;
        }
        first = first == 0 ? line.number : first;
        is_unconfirmed |= line.block != NULL && block_is_unconfirmed(&hit->blocks, line.block);
    }
    const size_t skipped = body.block == NULL ? 0 : (size_t)(body.text.data - hit->piece.data);
    buf_init(&text, DOCUMENT_BYTES_MAX);
    put_headings(headings_above(hit, body.block), &text);
    buf_append_str(&text, hit->is_ocr ? " (OCR)" : "");
    buf_append_str(&text, is_unconfirmed ? " (unconfirmed table)" : "");
    buf_append_str(&text, hit->remark);
    layout->put_head(layout->arg, first > 0 ? first : hit->line, last, buf_slice(&text));
    for (struct text_lines l = lines_of(line_from(hit->piece, skipped)); lines_next(&l);) {
        const struct hit_line line = locate(&hit->blocks, l.line, &last);
        if (!is_said(hit, &line, &text)) {
            put_line(hit, layout, &line, &shown);
        }
    }
    const enum shoal_err rc = text.failed;
    buf_release(&text);
    return rc;
}
