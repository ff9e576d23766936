#include "text/hit_text.h"

#include "base/scan.h"
#include "text/clean.h"
#include "text/heading_path.h"
#include "text/overlap.h"
#include "text/snippet.h"

#define PIECE_BYTES_MIN 160 /* A shorter snippet takes in what follows it, up to this. */

enum shoal_err hit_text_choose(const struct parts *parts, struct slice keywords,
                               struct slice snippet, struct arena *arena, struct slice *out)
{
    struct overlap_text texts[PASSAGE_PARTS_MAX] = { 0 };
    float overlap[PASSAGE_PARTS_MAX];
    assert(parts->len <= PASSAGE_PARTS_MAX);
    *out = parts->text;
    if (parts->len == 0) {
        return SHOAL_OK;
    }
    for (size_t i = 0; i < parts->len; i++) {
        texts[i].parts[0] = parts_text(parts, parts->list[i].is_repeated ? PART_NONE : i);
    }
    const enum shoal_err rc = overlap_measure(keywords, texts, parts->len, arena, overlap, NULL);
    if (rc != SHOAL_OK) {
        return rc;
    }
    size_t best = 0;
    for (size_t i = 0; i < parts->len; i++) {
        best = overlap[i] > overlap[best] ? i : best;
    }
    struct part_range r = parts_in(parts, snippet.len > 0 ? snippet : snippet_of(parts, best).text);
    r = r.first < r.end ? r : (struct part_range){ best, best + 1 };
    while (r.end < parts->len && parts_bytes(parts, r.first, r.end) <= PIECE_BYTES_MIN) {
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

/* Writes the two innermost headings. */
static void put_headings(struct slice section, struct buf *out)
{
    struct slice above = { NULL, 0 };
    struct slice heading = { NULL, 0 };
    buf_append_str(out, section.len > 0 ? " § " : "");
    while (heading_path_next(&section, &heading) && section.len > 0) {
        above = heading;
    }
    clean_line(above, out);
    buf_append_str(out, above.len > 0 ? HEADING_PATH_SEPARATOR : "");
    clean_line(heading, out);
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

enum shoal_err hit_text_print(const struct hit_text *hit, const struct hit_layout *layout)
{
    uint32_t first = 0;
    uint32_t last = 0;
    struct buf text;
    for (struct text_lines l = lines_of(hit->piece); lines_next(&l);) {
        const uint32_t number = locate(&hit->blocks, l.line, &last).number;
        first = first == 0 ? number : first;
    }
    buf_init(&text, DOCUMENT_BYTES_MAX);
    put_headings(hit->section, &text);
    buf_append_str(&text, hit->is_ocr ? " (OCR)" : "");
    buf_append_str(&text, hit->remark);
    layout->put_head(layout->arg, first > 0 ? first : hit->line, last, buf_slice(&text));
    for (struct text_lines l = lines_of(hit->piece); lines_next(&l);) {
        const struct hit_line line = locate(&hit->blocks, l.line, &last);
        if (!is_said(hit, &line, &text)) {
            layout->put_line(layout->arg, &line);
        }
    }
    const enum shoal_err rc = text.failed;
    buf_release(&text);
    return rc;
}
