#include "extract/office/xls_record.h"

#include "extract/office/binary.h"
#include "extract/office/compound.h"

#define TEXT_BYTES_MAX (16u << 20)
#define CONTINUE 0x3C

enum text_flag { IS_WIDE = 1, HAS_PHONETICS = 4, HAS_RUNS = 8 };

bool xls_record__next(struct xls_record *r)
{
    if (r->rest.len < 4) {
        return false;
    }
    r->type = binary__u16(r->rest, 0);
    r->data = binary__part(r->rest, 4, binary__u16(r->rest, 2));
    r->rest = binary__from(r->rest, 4 + r->data.len);
    return true;
}

bool xls_record__is_spent(struct xls_record *r)
{
    while (r->data.len == 0 && binary__u16(r->rest, 0) == CONTINUE && xls_record__next(r)) {
    }
    return r->data.len == 0;
}

static uint32_t take_number(struct xls_record *r, size_t width)
{
    uint32_t number = 0;
    for (size_t i = 0; i < width && !xls_record__is_spent(r); i++) {
        number |= binary__u8(r->data, 0) << 8 * i;
        r->data = binary__from(r->data, 1);
    }
    return number;
}

static void skip(struct xls_record *r, size_t len)
{
    while (len > 0 && !xls_record__is_spent(r)) {
        const size_t taken = len < r->data.len ? len : r->data.len;
        r->data = binary__from(r->data, taken);
        len -= taken;
    }
}

void xls_texts__init(struct xls_texts *t, const struct workbook *book)
{
    *t = (struct xls_texts){ .book = book };
    buf_init(&t->units, TEXT_BYTES_MAX);
    buf_init(&t->plain, TEXT_BYTES_MAX);
    buf_init(&t->runs, TEXT_BYTES_MAX);
}

void xls_texts__release(struct xls_texts *t)
{
    buf_release(&t->units);
    buf_release(&t->plain);
    buf_release(&t->runs);
}

static void take_units(struct xls_texts *t, struct xls_record *r, size_t len, uint32_t flags)
{
    t->units.len = 0;
    for (size_t i = 0; i < len; i++) {
        if (r->data.len == 0) {
            flags = take_number(r, 1);
        }
        if (xls_record__is_spent(r)) {
            return;
        }
        const uint32_t unit = take_number(r, (flags & IS_WIDE) != 0 ? 2 : 1);
        const uint16_t shown = unit < ' ' && unit != '\n' ? ' ' : (uint16_t)unit;
        buf_append(&t->units, &shown, sizeof(shown));
    }
}

struct cell_text xls_texts__take(struct xls_texts *t, struct xls_record *r, size_t width,
                                 size_t len)
{
    len = width == 0 ? len : take_number(r, width);
    t->plain.len = 0;
    t->runs.len = 0;
    if (!t->is_unicode) {
        compound__decode(binary__part(r->data, 0, len), t->code_page, &t->plain);
        return (struct cell_text){ .plain = buf_slice(&t->plain) };
    }
    const uint32_t flags = take_number(r, 1);
    const uint32_t runs = take_number(r, (flags & HAS_RUNS) != 0 ? 2 : 0);
    const uint32_t phonetics = take_number(r, (flags & HAS_PHONETICS) != 0 ? 4 : 0);
    take_units(t, r, len, flags);
    size_t begin = 0;
    unsigned font = 0;
    for (uint32_t i = 0; i <= runs; i++) {
        const bool is_last = i == runs || xls_record__is_spent(r);
        const size_t next = is_last ? t->units.len : 2 * (size_t)take_number(r, 2);
        const size_t end = next > begin ? next : begin;
        run__append_utf16(i == 0 ? &t->plain : &t->runs, font,
                          binary__part(buf_slice(&t->units), begin, end - begin));
        if (is_last) {
            break;
        }
        begin = end;
        font = workbook__font(t->book, take_number(r, 2));
    }
    skip(r, phonetics);
    return (struct cell_text){ buf_slice(&t->plain), buf_slice(&t->runs) };
}
