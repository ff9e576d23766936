#include "text/document.h"

#include "base/order.h"
#include "base/scan.h"
#include "text/sentence.h"

#include <string.h>
#include <strings.h>

#define INTRODUCTION_BYTES_MAX 600u

uint32_t document_first_from(const struct document *d, size_t offset)
{
    uint32_t first = 0;
    LOWER_BOUND(first, d->blocks_len, d->blocks[first].begin < offset);
    return first;
}

uint32_t document_block_at(const struct document *d, size_t offset)
{
    const uint32_t after = document_first_from(d, offset + 1);
    uint32_t at = after == 0 ? BLOCK_NONE : after - 1;
    while (at != BLOCK_NONE && d->blocks[at].end <= offset) {
        at = d->blocks[at].parent;
    }
    return at;
}

uint32_t document_enclosing(const struct document *d, uint32_t block, enum block_kind kind)
{
    while (block != BLOCK_NONE && d->blocks[block].kind != kind) {
        block = d->blocks[block].parent;
    }
    return block;
}

uint32_t document_skip(const struct document *d, uint32_t block)
{
    const bool holds = block + 1 < d->blocks_len && d->blocks[block + 1].parent == block;
    return holds ? document_first_from(d, d->blocks[block].end) : block + 1;
}

struct block_range document_section(const struct document *d, uint32_t block)
{
    struct block_range r = { .first = block, .end = block + 1 };
    while (r.first > 0 && d->blocks[r.first].kind != BLOCK_HEADING) {
        r.first--;
    }
    const struct block *heading = &d->blocks[r.first];
    const uint32_t level = heading->kind == BLOCK_HEADING ? heading->number : DOCUMENT_LEVELS;
    while (r.end < d->blocks_len &&
           (d->blocks[r.end].kind != BLOCK_HEADING || d->blocks[r.end].number > level)) {
        r.end++;
    }
    return r;
}

/* Returns the paragraph right before the block, unless that ends a list. */
static const struct block *paragraph_before(const struct document *d, uint32_t block)
{
    while (block > 0 && d->blocks[block].parent == block - 1) {
        block--;
    }
    const struct block *b = block == 0 ? NULL : &d->blocks[block - 1];
    return b != NULL && b->kind == BLOCK_PARAGRAPH && b->parent == d->blocks[block].parent ? b
                                                                                           : NULL;
}

/* Returns where the block's last sentence begins, or its end if that sentence is too long. */
static size_t last_sentence(const struct document *d, const struct block *b)
{
    const size_t from = b->end - b->begin > INTRODUCTION_BYTES_MAX ? b->end - INTRODUCTION_BYTES_MAX
                                                                   : b->begin;
    struct sentence_iter it = sentence_iter(slice_make(d->text.data + from, b->end - from));
    size_t begin = 0;
    for (struct sentence s; sentence_next(&it, &s);) {
        begin = s.begin;
    }
    return from > b->begin && begin == 0 ? b->end : from + begin;
}

struct slice document_introduction(const struct document *d, uint32_t block)
{
    const struct block *before = paragraph_before(d, block);
    size_t begin = before == NULL ? d->blocks[block].begin : last_sentence(d, before);
    size_t end = before == NULL ? begin : before->end;
    for (uint32_t i = block + 1; i < d->blocks_len && d->blocks[i].parent == block; i++) {
        const struct block *b = &d->blocks[i];
        if (b->kind == BLOCK_CAPTION) {
            begin = begin < end ? begin : b->begin;
            end = b->end;
        } else if (b->begin < b->end) {
            break;
        }
    }
    return slice_make(d->text.data + begin, end - begin);
}

/* --- formats -------------------------------------------------------------------------------- */

enum shoal_err document_format_parse(struct slice word, enum document_format *out,
                                     struct errbuf *why)
{
    static const struct {
        const char *word;
        enum document_format format;
    } words[] = {
        { "txt", DOCUMENT_TEXT },
        { "text", DOCUMENT_TEXT },
        { "text/plain", DOCUMENT_TEXT },
        { "md", DOCUMENT_MARKDOWN },
        { "markdown", DOCUMENT_MARKDOWN },
        { "text/markdown", DOCUMENT_MARKDOWN },
        { "htm", DOCUMENT_HTML },
        { "html", DOCUMENT_HTML },
        { "xhtml", DOCUMENT_HTML },
        { "text/html", DOCUMENT_HTML },
        { "text/vnd.shoal.passages", DOCUMENT_PASSAGES },
        { DOCUMENT_BLOCKS_TYPE, DOCUMENT_BLOCKS },
    };
    const char *semicolon = word.len == 0 ? NULL : memchr(word.data, ';', word.len);
    size_t len = semicolon == NULL ? word.len : (size_t)(semicolon - word.data);
    while (len > 0 && word.data[len - 1] == ' ') {
        len--;
    }
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (strlen(words[i].word) == len && strncasecmp(words[i].word, word.data, len) == 0) {
            *out = words[i].format;
            return SHOAL_OK;
        }
    }
    return err_set(
        why, SHOAL_EUNSUPPORTED,
        "document type \"%.*s\" is not known; use text/plain, text/markdown or text/html",
        (int)(len < 64 ? len : 64), len == 0 ? "" : word.data);
}

struct slice table_mismatch(const struct block *table)
{
    return slice_make(table->layout.data, table->layout.len == 0 ? 0 : line_end(table->layout, 0));
}

struct slice table_head_layout(const struct block *table)
{
    const size_t first_line = table_mismatch(table).len + 1;
    return first_line < table->layout.len ? line_from(table->layout, first_line) : SLICE_LIT("");
}
