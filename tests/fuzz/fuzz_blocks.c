/* The input is a document as a client sends its blocks. Behind a NUL may follow the blocks of one
 * passage, as a client may write them into a payload. Whatever is read from either keeps the
 * promises of text/document.h. */
#include "base/scan.h"
#include "base/utf8.h"
#include "text/chunk/chunk.h"
#include "text/fragment.h"
#include "text/render_html.h"

#include <stdlib.h>

#define ARENA_MAX (256u << 20)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void require(bool holds)
{
    if (!holds) {
        abort();
    }
}

static void check_row(const struct document *d, const struct block *row)
{
    require(row->parent != BLOCK_NONE && row->first + row->len <= d->cells_len);
    for (uint32_t i = 0; i < row->len; i++) {
        const struct document_cell *c = &d->cells[row->first + i];
        require(c->column < d->blocks[row->parent].len && (i == 0 || c[-1].column < c->column));
        require(utf8_valid(c->text) && utf8_valid(c->label) && utf8_valid(c->unit));
    }
}

static void check(const struct document *d)
{
    for (uint32_t i = 0; i < d->blocks_len; i++) {
        const struct block *b = &d->blocks[i];
        require(b->begin <= b->body && b->body <= b->end && b->end <= d->text.len);
        require(i == 0 || b[-1].begin <= b->begin);
        require(b->parent == BLOCK_NONE || (b->parent < i && b->end <= d->blocks[b->parent].end));
        require(utf8_valid(block_text(d, b)) && utf8_valid(b->name));
        require(b->kind != BLOCK_TABLE || b->first + b->len <= d->columns_len);
        if (b->kind == BLOCK_ROW) {
            check_row(d, b);
        }
    }
}

static void check_fragments(struct fragment *list, size_t len, struct arena *arena)
{
    struct document excerpt;
    for (size_t i = 0; i < len; i++) {
        if (fragment_read(&list[i], arena, &excerpt) == SHOAL_OK) {
            check(&excerpt);
        }
    }
    if (fragments_join(list, len, arena, &excerpt) == SHOAL_OK) {
        check(&excerpt);
    }
}

static void check_passages(const struct document *d, struct slice changed, struct arena *arena)
{
    struct text_chunk *chunks = NULL;
    size_t len = 0;
    const struct chunk_config config = { .words_max = 16, .key = SLICE_LIT("fuzz") };
    if (chunk_document(d, &config, arena, &chunks, &len, NULL) != SHOAL_OK || len == 0) {
        return;
    }
    struct fragment *list = arena_array(arena, len, sizeof(*list));
    require(list != NULL);
    for (size_t i = 0; i < len; i++) {
        const struct text_chunk *c = &chunks[i];
        require(c->begin < c->end && c->end <= d->text.len && utf8_valid(c->text));
        list[i] = (struct fragment){ .text = c->text,
                                     .gap = c->gap,
                                     .blocks = c->blocks,
                                     .heading = c->heading,
                                     .begin = c->begin,
                                     .end = c->end,
                                     .page = c->page,
                                     .line = c->line };
    }
    check_fragments(list, len, arena);
    /* A text without blocks gives the version and the checksum, which no fuzzer would find. */
    struct fragment *f = &list[len / 2];
    struct buf blocks;
    buf_init(&blocks, ARENA_MAX);
    fragment_encode(&(struct document){ .text = d->text }, f->begin, f->begin, f->end, &blocks);
    buf_append_slice(&blocks, changed);
    f->blocks = buf_slice(&blocks);
    check_fragments(list, len, arena);
    if (len > 2) { /* Now the second passage is missing. */
        list[1] = list[0];
        check_fragments(list + 1, len - 1, arena);
    }
    buf_release(&blocks);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const struct slice sent = slice_make(data, strnlen((const char *)data, len));
    struct arena arena;
    struct document d;
    struct buf html;
    arena_init(&arena, ARENA_MAX);
    buf_init(&html, ARENA_MAX);
    if (document_decode(sent, &arena, &d, NULL) == SHOAL_OK) {
        check(&d);
        check_passages(&d, line_from(slice_make(data, len), sent.len + 1), &arena);
        require(render_html(sent, &html, NULL) != SHOAL_OK || utf8_valid(buf_slice(&html)));
    }
    buf_release(&html);
    arena_release(&arena);
    return 0;
}
