#include "text/table_block.h"

#include "base/scan.h"
#include "base/utf8.h"

#define CAPTION_BYTES_MAX 400

struct slice table_caption(const struct document *d, uint32_t block)
{
    size_t end = d->blocks[block].begin;
    for (uint32_t i = block + 1; i < d->blocks_len && d->blocks[i].kind == BLOCK_CAPTION; i++) {
        end = d->blocks[i].end;
    }
    size_t begin = end > CAPTION_BYTES_MAX ? utf8_cut(d->text, end - CAPTION_BYTES_MAX) : 0;
    for (uint32_t i = block; i-- > 0 && d->blocks[i].end > begin;) {
        begin = d->blocks[i].kind == BLOCK_ROW ? d->blocks[i].end : begin;
    }
    return line_from(slice_make(d->text.data, end), begin);
}

uint32_t table_date_key(struct slice value)
{
    uint32_t key = 0;
    for (size_t i = 0; i < strlen("2025-03-04"); i++) {
        const uint32_t digit = i < value.len ? (uint32_t)(value.data[i] - '0') % 10 : 0;
        key = i == 4 || i == 7 ? key : 10 * key + digit;
    }
    return key;
}

void table_put_prose(const struct document *d, struct block_range range, struct buf *out)
{
    for (uint32_t i = range.first; i < range.end; i++) {
        const struct block *b = &d->blocks[i];
        if (b->kind == BLOCK_PARAGRAPH || b->kind == BLOCK_HEADING || b->kind == BLOCK_CAPTION ||
            b->kind == BLOCK_CODE) {
            (void)buf_append_slice(out, block_text(d, b));
            (void)buf_append_str(out, "\n\n");
        }
    }
}
