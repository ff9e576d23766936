#include "extract/block_parts.h"

#include "base/scan.h"
#include "base/utf8.h"
#include "text/fragment.h"

/* All but the text of a part takes so much memory at most. Encoded, it is smaller. */
#define STRUCTURE_BYTES (4u << 20)
#define FINISHED_BYTES_MAX (256u << 20)

void block_parts__init(struct parted_blocks *p, struct part_writer *out)
{
    *p = (struct parted_blocks){ .out = out };
    block_writer_init(&p->writer, EXTRACT_PART_BYTES_MAX);
    for (size_t i = 0; i < DOCUMENT_LEVELS; i++) {
        buf_init(&p->headings[i], MARKUP_HEADING_BYTES_MAX);
    }
}

void block_parts__release(struct parted_blocks *p)
{
    block_writer_release(&p->writer);
    for (size_t i = 0; i < DOCUMENT_LEVELS; i++) {
        buf_release(&p->headings[i]);
    }
}

bool block_parts__is_full(const struct parted_blocks *p)
{
    const struct block_writer *w = &p->writer;
    return w->text.len >= EXTRACT_PART_BYTES || w->blocks.len + w->columns.len + w->cells.len +
                                                        w->strings.used + w->marks.len +
                                                        2 * w->boxes.len >=
                                                    STRUCTURE_BYTES;
}

static void begin_next(struct parted_blocks *p, struct slice title)
{
    struct block_writer *w = &p->writer;
    struct block_writer full = *w;
    const struct place place = { .page = w->last.page, .line = w->last.line };
    block_writer_init(w, EXTRACT_PART_BYTES_MAX);
    const struct metadata empty = w->metadata;
    w->metadata = full.metadata;
    full.metadata = empty;
    block_writer_release(&full);
    w->failed = p->out->failed;
    w->is_untitled = w->repeats = true;
    block_writer_title(w, title);
    for (unsigned i = 0; i < DOCUMENT_LEVELS; i++) {
        block_writer_place(w, 0, place);
        block_writer_heading(w, i + 1, buf_slice(&p->headings[i]));
    }
    w->repeats = false;
}

void block_parts__cut(struct parted_blocks *p, bool is_last)
{
    struct arena arena;
    struct document d = { .blocks = NULL };
    arena_init(&arena, FINISHED_BYTES_MAX);
    part_writer__fail(p->out, block_writer_finish(&p->writer, &arena, &d, NULL));
    if (p->out->failed == SHOAL_OK) {
        document_encode(&d, &p->out->text);
        part_writer__cut(p->out, is_last);
    }
    block_parts__set_heading(p, 1, SLICE_LIT("")); /* The outline has added and refused some. */
    for (uint32_t i = 0; i < d.blocks_len && !is_last; i++) {
        if (d.blocks[i].kind == BLOCK_HEADING) {
            block_parts__set_heading(p, d.blocks[i].number, block_text(&d, &d.blocks[i]));
        }
    }
    if (!is_last) {
        begin_next(p, d.title);
    }
    arena_release(&arena);
}

void block_parts__set_heading(struct parted_blocks *p, unsigned level, struct slice text)
{
    for (unsigned i = level - 1; i < DOCUMENT_LEVELS; i++) {
        buf_reset(&p->headings[i]);
    }
    part_writer__fail(p->out, buf_append(&p->headings[level - 1], text.data,
                                         utf8_cut(text, MARKUP_HEADING_BYTES_MAX)));
}

/* --- the blocks of another document ----------------------------------------------------------- */

static struct place place_of_copy(struct parted_blocks *p)
{
    struct place place = p->place;
    if (p->box.page > 0) {
        block_writer_box(&p->writer, p->box, &place);
    }
    return place;
}

static void copy_paragraph(struct parted_blocks *p, const struct document *d, const struct block *b)
{
    const struct slice words = slice_make(d->text.data + b->body, b->end - b->body);
    const bool has_name = b->name.len > 0 && line_begins(line_from(words, b->name.len), ": ");
    if (!has_name && b->kind == BLOCK_PARAGRAPH) {
        block_writer_text(&p->writer, b->kind, block_text(d, b), b->body - b->begin, true);
        return;
    }
    const struct written_paragraph made = { .text = line_from(words,
                                                              has_name ? b->name.len + 2 : 0),
                                            .name = has_name ? b->name : SLICE_LIT(""),
                                            .place = place_of_copy(p) };
    block_writer_paragraph(&p->writer, &made);
}

/* A list, an item or a table is left open. */
static void copy_block(struct parted_blocks *p, const struct document *d, const struct block *b)
{
    struct block_writer *w = &p->writer;
    const struct slice text = block_text(d, b);
    if (b->begin < 2 || d->text.data[b->begin - 2] == '\n') {
        block_writer_break(w);
    }
    switch (b->kind) {
    case BLOCK_LIST:
        w->declares_lists = true; /* It has been judged, and is no run of clauses. */
        block_writer_list(w);
        return;
    case BLOCK_ITEM:
        block_writer_item(w, w->repeats       ? ITEM_UNMARKED
                             : b->is_numbered ? (int)b->number
                                              : ITEM_BULLET);
        return;
    case BLOCK_TABLE:
        block_writer_table(w, b->name);
        block_writer_columns(w, d->columns + b->first, b->len, b->is_guessed);
        return;
    default: block_writer_place(w, 0, place_of_copy(p));
    }
    if (b->kind == BLOCK_ROW) {
        const struct written_row row = { .kind = (enum table_row_kind)b->number,
                                         .text = text,
                                         .group = b->name,
                                         .cells = d->cells + b->first,
                                         .len = b->len,
                                         .is_guessed = b->is_guessed };
        block_writer_row(w, &row);
    } else if (b->kind == BLOCK_CODE) {
        block_writer_code(w, text, b->name, NULL, 0);
    } else if (b->kind == BLOCK_HEADING) {
        block_parts__set_heading(p, b->number, text);
        block_writer_heading(w, b->number, text);
    } else {
        copy_paragraph(p, d, b);
    }
}

static void tell_of_table(struct parted_blocks *p, const struct document *d, uint32_t block)
{
    if (p->on_table != NULL && d->blocks[block].kind == BLOCK_TABLE) {
        p->on_table(p, d, &d->blocks[block]);
    }
}

/* Opens a block again with those that it lies in, and a table with its head. */
static void reopen(struct parted_blocks *p, const struct document *d, uint32_t block)
{
    if (block == BLOCK_NONE) {
        return;
    }
    reopen(p, d, d->blocks[block].parent);
    copy_block(p, d, &d->blocks[block]);
    tell_of_table(p, d, block);
    for (uint32_t i = block + 1; i < d->blocks_len && d->blocks[i].parent == block; i++) {
        const struct block *b = &d->blocks[i];
        if (b->kind != BLOCK_CAPTION && (b->kind != BLOCK_ROW || b->number != ROW_HEAD)) {
            return;
        }
        if (b->end - d->blocks[block].begin <= MARKUP_HEADING_BYTES_MAX) {
            copy_block(p, d, b);
        }
    }
}

void block_parts__copy(struct parted_blocks *p, const struct document *d, unsigned levels,
                       bool goes_on)
{
    uint32_t open = BLOCK_NONE;
    bool may_cut = true; /* No block waits for its text. */
    for (uint32_t i = 0; i < d->blocks_len;) {
        struct block b = d->blocks[i];
        if (b.kind == BLOCK_HEADING) {
            b.number = b.number + levels < DOCUMENT_LEVELS ? b.number + levels : DOCUMENT_LEVELS;
        }
        p->follows_cut = goes_on;
        goes_on = goes_on && b.kind == BLOCK_HEADING &&
                  slice_equal(block_text(d, &b), buf_slice(&p->headings[b.number - 1]));
        if (may_cut && block_parts__is_full(p)) {
            block_parts__cut(p, false);
            p->writer.repeats = true;
            reopen(p, d, open);
            p->writer.repeats = false;
        }
        if (!goes_on) {
            copy_block(p, d, &b);
            tell_of_table(p, d, i);
        }
        may_cut = !block_is_container(&b) && b.begin < b.end && b.kind != BLOCK_CAPTION;
        open = block_is_container(&b) ? i : open;
        i = block_is_container(&b) ? i + 1 : document_skip(d, i);
        for (; open != (i < d->blocks_len ? d->blocks[i].parent : BLOCK_NONE);
             open = d->blocks[open].parent) {
            block_writer_close(&p->writer);
        }
    }
    block_writer_break(&p->writer);
}
