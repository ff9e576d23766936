/* Excel 5 to 2003 (.xls), after [MS-XLS]: one stream of records, first those of the workbook and
 * then those of each sheet.
 *
 * The cells of a sheet may come in any order, so their places in the stream are sorted by row
 * before they are read. */
#include "extract/attachment.h"
#include "extract/letter.h"
#include "extract/office/binary.h"
#include "extract/office/compound.h"
#include "extract/office/sheet.h"
#include "extract/office/worksheet.h"
#include "extract/office/xls_record.h"

#include <stdlib.h>

#define BIFF8 0x600
#define MISSING_FONT 4 /* no font has this number */
#define OBJECT_BUTTON 0x07
#define OBJECT_COMMENT 0x19

enum xls_type {
    XLS_FORMULA = 0x06,
    XLS_EOF = 0x0A,
    XLS_HEADER = 0x14,
    XLS_FOOTER = 0x15,
    XLS_DATE_1904 = 0x22,
    XLS_FILE_PASS = 0x2F,
    XLS_FONT = 0x31,
    XLS_CODE_PAGE = 0x42,
    XLS_OBJ = 0x5D,
    XLS_COL_INFO = 0x7D,
    XLS_BOUND_SHEET = 0x85,
    XLS_FILTER_MODE = 0x9B,
    XLS_MUL_RK = 0xBD,
    XLS_RSTRING = 0xD6,
    XLS_XF = 0xE0,
    XLS_MERGE_CELLS = 0xE5,
    XLS_SST = 0xFC,
    XLS_LABEL_SST = 0xFD,
    XLS_TXO = 0x1B6,
    XLS_HLINK = 0x1B8,
    XLS_NUMBER = 0x203,
    XLS_LABEL = 0x204,
    XLS_BOOL_ERR = 0x205,
    XLS_STRING = 0x207,
    XLS_ROW = 0x208,
    XLS_RK = 0x27E,
    XLS_FORMAT = 0x41E,
    XLS_BOF = 0x809,
};

/* A record that belongs to a row. */
struct xls_entry {
    uint32_t row;
    uint32_t offset; /* in the stream */
};

struct xls {
    struct markup *out;
    struct slice stream;
    struct workbook book;
    struct xls_texts texts;
    struct worksheet *sheet;
    struct buf entries;
    uint32_t object; /* the type of the last one that was drawn */
};

static struct slice take_plain(struct xls *x, struct xls_record r, size_t at, size_t width)
{
    r.data = binary__from(r.data, at);
    return xls_texts__take(&x->texts, &r, width, 0).plain;
}

/* --- the workbook ----------------------------------------------------------------------------- */

static void add_font(struct xls *x, struct xls_record r)
{
    if (x->book.fonts.len == MISSING_FONT * sizeof(unsigned)) {
        workbook__add_font(&x->book, 0);
    }
    workbook__add_font(&x->book,
                       workbook__binary_font(r.data, 6) | run__font(take_plain(x, r, 14, 1)));
}

static void add_texts(struct xls *x, struct xls_record r)
{
    const uint32_t count = binary__u32(r.data, 4);
    r.data = binary__from(r.data, 8);
    for (uint32_t i = 0; i < count && !xls_record__is_spent(&r); i++) {
        workbook__add_text(&x->book, xls_texts__take(&x->texts, &r, 2, 0));
    }
}

static enum shoal_err read_workbook(struct xls *x, struct errbuf *why)
{
    struct xls_record r = { .rest = x->stream };
    if (!xls_record__next(&r) || r.type != XLS_BOF) {
        return SHOAL_ENOTFOUND;
    }
    x->texts.is_unicode = binary__u16(r.data, 0) >= BIFF8;
    while (xls_record__next(&r) && r.type != XLS_EOF) {
        switch (r.type) {
        case XLS_FILE_PASS: return compound__refuse_password(why);
        case XLS_CODE_PAGE: x->texts.code_page = binary__u16(r.data, 0); break;
        case XLS_DATE_1904: x->book.from_1904 = binary__u16(r.data, 0) != 0; break;
        case XLS_FONT: add_font(x, r); break;
        case XLS_FORMAT:
            workbook__add_format(&x->book, binary__u16(r.data, 0),
                                 take_plain(x, r, 2, x->texts.is_unicode ? 2 : 1));
            break;
        case XLS_XF:
            workbook__add_style(&x->book, binary__u16(r.data, 2), binary__u16(r.data, 0));
            break;
        case XLS_SST: add_texts(x, r); break;
        default: break;
        }
    }
    return workbook__failure(&x->book);
}

/* --- what stands beside the rows -------------------------------------------------------------- */

static struct cell_range range_at(struct slice data, size_t at)
{
    return (struct cell_range){ binary__u16(data, at), binary__u16(data, at + 2),
                                binary__u16(data, at + 4), binary__u16(data, at + 6) };
}

/* [MS-OSHARED], 2.3.7: a name and a frame may stand before the address. Only URLs are taken. */
static void add_link(struct xls *x, struct slice data)
{
    enum { HAS_ADDRESS = 0x01, HAS_NAME = 0x10, HAS_FRAME = 0x80, IS_TEXT = 0x100 };
    static const uint32_t url_class = 0x79EAC9E0;
    const uint32_t flags = binary__u32(data, 28);
    size_t at = 32;
    at += (flags & HAS_NAME) != 0 ? 4 + 2 * (size_t)binary__u32(data, at) : 0;
    at += (flags & HAS_FRAME) != 0 ? 4 + 2 * (size_t)binary__u32(data, at) : 0;
    if ((flags & HAS_ADDRESS) != 0 &&
        ((flags & IS_TEXT) != 0 || binary__u32(data, at) == url_class)) {
        x->texts.plain.len = 0;
        letter__append_utf16(&x->texts.plain,
                             binary__from(data, at + ((flags & IS_TEXT) != 0 ? 4 : 20)));
        worksheet__link(x->sheet, range_at(data, 0), buf_slice(&x->texts.plain));
    }
}

/* The text follows in the records that continue this one. */
static void add_box(struct xls *x, struct xls_record r)
{
    const size_t len = binary__u16(r.data, 10);
    r.data.len = 0;
    if (len > 0 && x->object != OBJECT_BUTTON && x->object != OBJECT_COMMENT) {
        worksheet__box(x->sheet, xls_texts__take(&x->texts, &r, 0, len).plain);
    }
}

static void read_beside(struct xls *x, struct xls_record r)
{
    switch (r.type) {
    case XLS_MERGE_CELLS:
        for (size_t at = 2; at + 8 <= r.data.len; at += 8) {
            worksheet__merge(x->sheet, range_at(r.data, at));
        }
        break;
    case XLS_COL_INFO:
        if (workbook__is_hidden_column(binary__u16(r.data, 8))) {
            worksheet__hide_columns(x->sheet, binary__u16(r.data, 0), binary__u16(r.data, 2));
        }
        break;
    case XLS_HEADER: /* fall through */
    case XLS_FOOTER:
        worksheet__margin(x->sheet, take_plain(x, r, 0, x->texts.is_unicode ? 2 : 1));
        break;
    case XLS_HLINK: add_link(x, r.data); break;
    case XLS_FILTER_MODE: worksheet__filter(x->sheet); break;
    case XLS_OBJ: x->object = binary__u16(r.data, 4); break;
    case XLS_TXO: add_box(x, r); break;
    default: break;
    }
}

/* --- the rows --------------------------------------------------------------------------------- */

static bool is_of_row(uint32_t type)
{
    return type == XLS_ROW || type == XLS_FORMULA || type == XLS_MUL_RK || type == XLS_RK ||
           type == XLS_NUMBER || type == XLS_LABEL_SST || type == XLS_LABEL ||
           type == XLS_RSTRING || type == XLS_BOOL_ERR;
}

/* A result that is no number has all bits of the last two bytes set. A text follows in a record of
 * its own, perhaps behind that of a shared formula. */
static void put_result(struct xls *x, struct xls_record r, uint32_t column, size_t style)
{
    enum { IS_TEXT, IS_BOOL, IS_ERROR };
    const uint32_t kind = binary__u8(r.data, 6);
    if (binary__u16(r.data, 12) != 0xFFFF) {
        worksheet__number(x->sheet, column, style, binary__double(r.data, 6));
    } else if (kind == IS_BOOL || kind == IS_ERROR) {
        worksheet__flag(x->sheet, column, kind == IS_ERROR, binary__u8(r.data, 8));
    } else if (kind == IS_TEXT) {
        while (xls_record__next(&r) && r.type != XLS_STRING && !is_of_row(r.type)) {
        }
        if (r.type == XLS_STRING) {
            worksheet__text(x->sheet, column, style, xls_texts__take(&x->texts, &r, 2, 0));
        }
    }
}

static void put_cells(struct xls *x, struct xls_record r)
{
    const uint32_t column = binary__u16(r.data, 2);
    const size_t style = binary__u16(r.data, 4);
    switch (r.type) {
    case XLS_FORMULA: put_result(x, r, column, style); break;
    case XLS_NUMBER: worksheet__number(x->sheet, column, style, binary__double(r.data, 6)); break;
    case XLS_RK: /* fall through */
    case XLS_MUL_RK:
        for (uint32_t i = 0; 10 + 6 * i <= r.data.len; i++) {
            worksheet__packed(x->sheet, column + i, binary__u16(r.data, 4 + 6 * i),
                              binary__u32(r.data, 6 + 6 * i));
        }
        break;
    case XLS_BOOL_ERR:
        worksheet__flag(x->sheet, column, binary__u8(r.data, 7) != 0, binary__u8(r.data, 6));
        break;
    case XLS_LABEL_SST:
        worksheet__text(x->sheet, column, style, workbook__text(&x->book, binary__u32(r.data, 6)));
        break;
    case XLS_LABEL: /* fall through */
    case XLS_RSTRING:
        r.data = binary__from(r.data, 6);
        worksheet__text(x->sheet, column, style, xls_texts__take(&x->texts, &r, 2, 0));
        break;
    default: break;
    }
}

static int compare_entries(const void *a, const void *b)
{
    const struct xls_entry *p = a;
    const struct xls_entry *q = b;
    return p->row != q->row ? (p->row > q->row) - (p->row < q->row)
                            : (p->offset > q->offset) - (p->offset < q->offset);
}

static void put_rows(struct xls *x)
{
    struct xls_entry *entries = (void *)x->entries.data;
    const size_t len = x->entries.len / sizeof(*entries);
    bool is_hidden = false;
    if (len > 0) {
        qsort(entries, len, sizeof(*entries), compare_entries);
    }
    for (size_t i = 0; i < len; i++) {
        struct xls_record r = { .rest = binary__from(x->stream, entries[i].offset) };
        (void)xls_record__next(&r);
        put_cells(x, r);
        if (r.type == XLS_ROW) { /* its height is 0, and so is its level in an outline */
            is_hidden = (binary__u8(r.data, 12) & 0x27) == 0x20;
        }
        if (i + 1 == len || entries[i + 1].row != entries[i].row) {
            if (!worksheet__row(x->sheet, entries[i].row, is_hidden)) {
                return;
            }
            is_hidden = false;
        }
    }
}

/* A chart within the sheet has records of its own between a BOF and an EOF. Returns the bytes that
 * the sheet has. */
static size_t read_sheet(struct xls *x, size_t offset)
{
    struct xls_record r = { .rest = binary__from(x->stream, offset) };
    const size_t len = r.rest.len;
    size_t depth = 0;
    x->entries.len = 0;
    while (xls_record__next(&r)) {
        depth += r.type == XLS_BOF;
        if (depth == 0 || (r.type == XLS_EOF && --depth == 0)) {
            break;
        }
        if (depth == 1 && is_of_row(r.type)) {
            const struct xls_entry entry = {
                binary__u16(r.data, 0), (uint32_t)(x->stream.len - r.rest.len - r.data.len - 4)
            };
            buf_append(&x->entries, &entry, sizeof(entry));
        } else if (depth == 1) {
            read_beside(x, r);
        }
    }
    if (r.type != XLS_EOF) {
        markup_warn(x->out, "a sheet is damaged, and may lack rows");
    }
    put_rows(x);
    return len - r.rest.len;
}

static enum shoal_err read_sheets(struct xls *x)
{
    struct xls_record r = { .rest = x->stream };
    size_t bytes = 0;
    enum shoal_err rc = SHOAL_OK;
    while (rc == SHOAL_OK && xls_record__next(&r) && r.type != XLS_EOF) {
        const bool is_worksheet = r.type == XLS_BOUND_SHEET && binary__u8(r.data, 5) == 0;
        const bool is_hidden = (binary__u8(r.data, 4) & 0x03) != 0;
        if (!is_worksheet) {
            continue;
        }
        if (is_hidden) {
            sheet__warn_hidden(x->out);
            continue;
        }
        worksheet__begin(x->sheet, take_plain(x, r, 6, 1));
        bytes += read_sheet(x, binary__u32(r.data, 0));
        rc = worksheet__end(x->sheet);
        rc = bytes > x->stream.len ? SHOAL_ENOTFOUND : rc; /* sheets share their records */
    }
    return rc != SHOAL_OK ? rc : x->entries.failed;
}

enum shoal_err compound__xls(struct compound *c, struct markup *out, struct errbuf *why)
{
    struct xls x = { .out = out };
    struct buf stream;
    buf_init(&stream, COMPOUND_STREAM_BYTES_MAX);
    buf_init(&x.entries, COMPOUND_STREAM_BYTES_MAX);
    workbook__init(&x.book);
    xls_texts__init(&x.texts, &x.book);
    x.sheet = worksheet__new(&x.book, out);
    const char *name = compound__has(c, "Workbook") ? "Workbook" : "Book";
    enum shoal_err rc = x.sheet == NULL ? SHOAL_ENOMEM : compound__read(c, name, &stream, why);
    x.stream = buf_slice(&stream);
    rc = rc == SHOAL_OK ? read_workbook(&x, why) : rc;
    if (rc == SHOAL_OK) {
        compound__about(c, out);
        attachment__warn_embedded(out, compound__list(c, "/", "MBD", NULL));
        rc = read_sheets(&x);
    }
    worksheet__free(x.sheet);
    xls_texts__release(&x.texts);
    workbook__release(&x.book);
    buf_release(&x.entries);
    buf_release(&stream);
    return rc;
}
