#include "extract/office/doc_file.h"

#include "base/order.h"
#include "extract/letter.h"
#include "extract/office/binary.h"

#define ARENA_BYTES_MAX (256u << 20)
#define VERSION_95 105
#define HEAD_VERSION 0x02
#define HEAD_FLAGS 0x0A
#define HEAD_STORIES 0x4C
#define HEAD_TABLES 0x9A
#define IS_ENCRYPTED 0x0100u
#define HAS_TABLE_1 0x0200u
#define IS_COMPRESSED 0x40000000u /* of a piece: its characters are bytes of code page 1252 */

bool doc_file__is_word_95(const struct doc_file *f)
{
    return binary__u16(buf_slice(&f->main), HEAD_VERSION) <= VERSION_95;
}

struct slice doc_file__table(const struct doc_file *f, enum doc_table table)
{
    const struct slice head = buf_slice(&f->main);
    const size_t at = HEAD_TABLES + 8 * (size_t)table;
    return binary__part(buf_slice(&f->tables), binary__u32(head, at), binary__u32(head, at + 4));
}

size_t doc_file__find(struct slice list, size_t count, uint32_t position)
{
    size_t low = 0;
    LOWER_BOUND(low, count, binary__u32(list, 4 * (low + 1)) <= position);
    return binary__u32(list, 4 * low) <= position ? low : count;
}

static size_t count_pieces(const struct doc_file *f)
{
    return f->pieces.len < 4 ? 0 : (f->pieces.len - 4) / 12;
}

uint32_t doc_file__offset(const struct doc_file *f, uint32_t character, uint32_t *width_out,
                          uint32_t *end_out)
{
    const size_t count = count_pieces(f);
    const size_t piece = doc_file__find(f->pieces, count, character);
    const uint32_t place = binary__u32(f->pieces, 4 * (count + 1) + 8 * piece + 2);
    const uint32_t before = character - binary__u32(f->pieces, 4 * piece);
    *width_out = (place & IS_COMPRESSED) != 0 ? 1 : 2;
    *end_out = piece == count ? character : binary__u32(f->pieces, 4 * (piece + 1));
    return *width_out == 1 ? (place & ~IS_COMPRESSED) / 2 + before : place + 2 * before;
}

/* Changes that a quick save has left stand before the list of pieces. */
static struct slice find_pieces(struct slice table)
{
    while (binary__u8(table, 0) == 1) {
        table = binary__from(table, 3 + binary__u16(table, 1));
    }
    return binary__part(table, 5, binary__u8(table, 0) == 2 ? binary__u32(table, 1) : 0);
}

static void widen(struct doc_file *f, struct slice bytes)
{
    static const uint16_t high[] = {
        0x20AC, 0x81,   0x201A, 0x0192, 0x201E, 0x2026, 0x2020, 0x2021, 0x02C6, 0x2030, 0x0160,
        0x2039, 0x0152, 0x8D,   0x017D, 0x8F,   0x90,   0x2018, 0x2019, 0x201C, 0x201D, 0x2022,
        0x2013, 0x2014, 0x02DC, 0x2122, 0x0161, 0x203A, 0x0153, 0x9D,   0x017E, 0x0178,
    };
    for (size_t i = 0; i < bytes.len; i++) {
        const uint32_t byte = binary__u8(bytes, i);
        const uint16_t unit = byte >= 0x80 && byte < 0xA0 ? high[byte - 0x80] : (uint16_t)byte;
        buf_append(&f->text, &unit, sizeof(unit));
    }
}

/* No text has more characters than its stream has bytes. */
static enum shoal_err read_text(struct doc_file *f)
{
    const struct slice stream = buf_slice(&f->main);
    uint64_t total = 0;
    for (size_t i = 0; i < DOC_STORIES; i++) {
        total += binary__u32(stream, HEAD_STORIES + 4 * i);
        f->stories[i + 1] = (uint32_t)total;
    }
    f->pieces = find_pieces(doc_file__table(f, DOC_PIECES));
    if (total > stream.len) {
        return SHOAL_ENOTFOUND;
    }
    for (uint32_t at = 0; at < total && f->text.failed == SHOAL_OK;) {
        uint32_t width;
        uint32_t end;
        const uint32_t offset = doc_file__offset(f, at, &width, &end);
        end = end < total ? end : (uint32_t)total;
        const struct slice bytes = binary__part(stream, offset, (size_t)(end - at) * width);
        if (end <= at || bytes.len < (size_t)(end - at) * width) {
            return SHOAL_ENOTFOUND;
        }
        if (width == 1) {
            widen(f, bytes);
        } else {
            buf_append_slice(&f->text, bytes);
        }
        at = end;
    }
    return f->text.failed;
}

enum shoal_err doc_file__open(struct doc_file *f, struct compound *c, struct errbuf *why)
{
    struct buf *const bufs[] = { &f->main, &f->tables, &f->data, &f->text, &f->fonts, &f->styles };
    *f = (struct doc_file){ .pieces = { "", 0 } };
    for (size_t i = 0; i < sizeof(bufs) / sizeof(bufs[0]); i++) {
        buf_init(bufs[i], COMPOUND_STREAM_BYTES_MAX);
    }
    arena_init(&f->arena, ARENA_BYTES_MAX);
    TRY(compound__read(c, "WordDocument", &f->main, why));
    const uint32_t flags = binary__u16(buf_slice(&f->main), HEAD_FLAGS);
    if ((flags & IS_ENCRYPTED) != 0) {
        return compound__refuse_password(why);
    }
    if (doc_file__is_word_95(f)) {
        return SHOAL_OK;
    }
    TRY(compound__read(c, (flags & HAS_TABLE_1) != 0 ? "1Table" : "0Table", &f->tables, why));
    if (compound__has(c, "Data")) {
        TRY(compound__read(c, "Data", &f->data, why));
    }
    return read_text(f);
}

void doc_file__release(struct doc_file *f)
{
    struct buf *const bufs[] = { &f->main, &f->tables, &f->data, &f->text, &f->fonts, &f->styles };
    for (size_t i = 0; i < sizeof(bufs) / sizeof(bufs[0]); i++) {
        buf_release(bufs[i]);
    }
    arena_release(&f->arena);
}

/* --- Word 6 and 95 ---------------------------------------------------------------------------- */

enum shoal_err doc_file__text_95(const struct doc_file *f, struct buf *out)
{
    enum {
        TEXT_BEGIN = 0x18,
        TEXT_END = 0x1C,
        PIECES = 0x160,
        IS_IN_PIECES = 0x04,
        IS_UTF16 = 0x1000
    };
    const struct slice stream = buf_slice(&f->main);
    const uint32_t begin = binary__u32(stream, TEXT_BEGIN);
    const uint32_t end = binary__u32(stream, TEXT_END);
    if ((binary__u16(stream, HEAD_FLAGS) & IS_IN_PIECES) == 0) {
        return begin == 0 || end < begin
                   ? SHOAL_ENOTFOUND
                   : buf_append_slice(out, binary__part(stream, begin, end - begin));
    }
    const struct slice pieces = find_pieces(
        binary__part(stream, binary__u32(stream, PIECES), binary__u32(stream, PIECES + 4)));
    const size_t count = pieces.len / 12;
    const size_t width = (binary__u16(stream, HEAD_FLAGS) & IS_UTF16) != 0 ? 2 : 1;
    size_t total = 0;
    for (size_t i = 0; i < count && total <= stream.len; i++) {
        const uint32_t len = binary__u32(pieces, 4 * i + 4) - binary__u32(pieces, 4 * i);
        const struct slice piece = binary__part(
            stream, binary__u32(pieces, 4 * (count + 1) + 8 * i + 2), width * len);
        total += piece.len;
        if (width == 2) {
            letter__append_utf16(out, piece);
        } else {
            buf_append_slice(out, piece);
        }
    }
    return count == 0 || total > stream.len ? SHOAL_ENOTFOUND : out->failed;
}
