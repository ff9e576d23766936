#include "text/chunk/condense.h"

#include "base/scan.h"
#include "base/scope.h"
#include "base/utf8.h"
#include "text/fragment.h"

#include <ctype.h>

#define SCRATCH_BYTES_MAX (64u << 20)
#define FEW_ROWS_BYTES (64u << 10)
#define UNUSUAL_CHUNKS_MAX 4 /* of one part, that stay out of its tails */

static bool has_letter(struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (isalpha((unsigned char)text.data[i]) || (unsigned char)text.data[i] >= 0x80) {
            return true;
        }
    }
    return false;
}

static void put_value(struct slice text, struct buf *out)
{
    if (has_letter(text)) {
        (void)buf_append_str(out, ", ");
        (void)buf_append_slice(out, text);
    }
}

/* `first` is the row that stays whole. */
static void put_new_values(const struct document *d, const struct block *first,
                           const struct block *row, struct buf *out)
{
    if (!slice_equal(row->name, row[-1].name)) {
        put_value(row->name, out);
    }
    for (uint32_t i = row->first; i < row->first + row->len; i++) {
        uint32_t same = has_letter(d->cells[i].text) ? first->first : i;
        while (d->cells[same].column != d->cells[i].column ||
               !slice_equal(d->cells[same].text, d->cells[i].text)) {
            same++;
        }
        if (same == i) {
            put_value(d->cells[i].text, out);
        }
    }
}

static struct fragment fragment_of(const struct text_chunk *chunk)
{
    return (struct fragment){
        .text = chunk->text, .blocks = chunk->blocks, .begin = chunk->begin, .end = chunk->end
    };
}

/* --- the tail of a large table ---------------------------------------------------------------- */

/* Returns whether a column has the same words in all rows but one, as a rare status does. */
static bool has_exception(const struct document *d, uint64_t rows)
{
    for (uint32_t column = 0; column < d->columns_len && rows >= 8; column++) {
        struct slice values[2] = { { .len = 0 }, { .len = 0 } };
        uint64_t counts[3] = { 0 }; /* of these two, and of all others */
        for (const struct document_cell *c = d->cells; c < d->cells + d->cells_len; c++) {
            if (c->column == column && c->type == CELL_TEXT) {
                const size_t i = counts[0] == 0 || slice_equal(values[0], c->text)   ? 0
                                 : counts[1] == 0 || slice_equal(values[1], c->text) ? 1
                                                                                     : 2;
                values[i % 2] = i < 2 ? c->text : values[0];
                counts[i]++;
            }
        }
        if (counts[0] + counts[1] == rows && (counts[0] == 1 || counts[1] == 1)) {
            return true;
        }
    }
    return false;
}

/* Counts the rows of a chunk that only goes on with a table. Any other chunk has 0. */
static enum shoal_err count_rows(const struct text_chunk *chunk, uint64_t *rows, bool *is_unusual)
{
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    const struct fragment f = fragment_of(chunk);
    struct document d;
    bool goes_on = true;
    TRY(fragment_read(&f, &scratch, &d));
    *rows = 0;
    for (const struct block *b = d.blocks; b < d.blocks + d.blocks_len; b++) {
        goes_on &= b->kind == BLOCK_ROW || b->is_repeated ||
                   (b->kind == BLOCK_TABLE && b->is_cut_before);
        *rows += b->kind == BLOCK_ROW && b->number != ROW_HEAD;
    }
    *rows = goes_on ? *rows : 0;
    *is_unusual = has_exception(&d, *rows);
    return SHOAL_OK;
}

enum shoal_err chunk_mark_tails(struct text_chunk *chunks, size_t len, bool is_later_part,
                                uint64_t *rows)
{
    uint64_t own = is_later_part;
    bool is_unusual = false;
    size_t first = 0; /* of the chunks that go on with one table */
    size_t spared = 0;
    *rows = 0;
    if (len == 0 || chunks[len - 1].end <= FEW_ROWS_BYTES) {
        return SHOAL_OK;
    }
    for (size_t k = 0; own > 0 && chunks[k].end <= FEW_ROWS_BYTES; k++) {
        TRY(count_rows(&chunks[k], &own, &is_unusual));
    }
    const bool begins_in_tail = own > 0;
    for (size_t k = 0; k < len; k++) {
        TRY(count_rows(&chunks[k], &own, &is_unusual));
        first = own == 0 ? k + 1 : first;
        const bool is_late = own > 0 && ((begins_in_tail && first == 0) ||
                                         chunks[k].end - chunks[first].begin > TABLE_TAIL_BYTES);
        chunks[k].is_tail = is_late && !(is_unusual && spared++ < UNUSUAL_CHUNKS_MAX);
        *rows += chunks[k].is_tail ? own : 0;
    }
    return SHOAL_OK;
}

/* Names, addresses and codes are short, and their words begin with capitals or digits. Two
 * ideographs count as a word. */
static bool is_prose(struct slice text)
{
    size_t halves = 0;
    size_t small = 0;
    for (size_t at = 0; at < text.len;) {
        const struct utf8_step c = utf8_step(text.data + at, text.len - at);
        const bool begins = (at == 0 || text.data[at - 1] == ' ') &&
                            has_letter(slice_make(text.data + at, 1));
        halves += utf8_is_ideograph(c.code) ? 1 : begins ? 2 : 0;
        small += begins && !isupper((unsigned char)text.data[at]);
        at += c.len;
    }
    return small >= 3 || halves >= 16;
}

static enum shoal_err condense_tail(struct text_chunk *chunk, struct arena *arena)
{
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    SCOPED(buf_release) struct buf out = buf_make(SCRATCH_BYTES_MAX);
    const struct fragment f = fragment_of(chunk);
    struct document d;
    TRY(fragment_read(&f, &scratch, &d));
    (void)buf_append_str(&out, "Table");
    for (uint32_t i = 0; i < d.columns_len; i++) {
        put_value(d.columns[i].name, &out);
    }
    for (uint32_t i = 0; i < d.cells_len && out.failed == SHOAL_OK; i++) {
        const struct slice text = d.cells[i].text;
        if (is_prose(text) && memmem(out.data, out.len, text.data, text.len) == NULL) {
            (void)buf_printf(&out, "\n%.*s", (int)text.len, text.data);
        }
    }
    chunk->end = chunk->begin + out.len;
    chunk->blocks.len = 0;
    return buf_keep(&out, arena, &chunk->text);
}

/* --- any chunk -------------------------------------------------------------------------------- */

enum shoal_err chunk_condense(struct text_chunk *chunk, struct arena *arena)
{
    if (chunk->is_tail) {
        return condense_tail(chunk, arena);
    }
    const struct fragment f = fragment_of(chunk);
    const struct block *first = NULL;
    size_t copied = 0;
    struct arena scratch;
    struct document d;
    struct buf out;
    arena_init(&scratch, SCRATCH_BYTES_MAX);
    buf_init(&out, SCRATCH_BYTES_MAX);
    const enum shoal_err rc = fragment_read(&f, &scratch, &d);
    for (uint32_t i = 0; rc == SHOAL_OK && i < d.blocks_len; i++) {
        const struct block *b = &d.blocks[i];
        if (b->kind != BLOCK_ROW || first == NULL) {
            first = b->kind == BLOCK_ROW && b->end > b->begin ? b : NULL;
        } else if (b->end > b->begin) {
            (void)buf_append(&out, f.text.data + copied,
                             first->end > copied ? first->end - copied : 0);
            put_new_values(&d, first, b, &out);
            copied = b->end;
        }
    }
    arena_release(&scratch);
    if (copied == 0) {
        return rc;
    }
    (void)buf_append_slice(&out, line_from(f.text, line_end(f.text, copied)));
    chunk->end = chunk->begin + out.len;
    chunk->blocks.len = 0;
    return buf_keep(&out, arena, &chunk->text);
}
