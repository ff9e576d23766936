/* Excel's binary workbook (.xlsb), after [MS-XLSB]: the parts of an .xlsx file, with records in
 * place of XML. */
#include "extract/attachment.h"
#include "extract/kind.h"
#include "extract/letter.h"
#include "extract/office/binary.h"
#include "extract/office/office.h"
#include "extract/office/sheet.h"
#include "extract/office/worksheet.h"

#define PART_BYTES_MAX (512u << 20)
#define TEXT_BYTES_MAX (16u << 20)
#define SHORT_CELL 11 /* is added to the type of a cell that stands right behind the last one */

enum xlsb_type {
    XLSB_ROW = 0,
    XLSB_BLANK = 1,
    XLSB_RK = 2,
    XLSB_ERROR = 3,
    XLSB_BOOL = 4,
    XLSB_REAL = 5,
    XLSB_TEXT = 6,
    XLSB_SHARED_TEXT = 7,
    XLSB_FORMULA_TEXT = 8,
    XLSB_FORMULA_REAL = 9,
    XLSB_FORMULA_BOOL = 10,
    XLSB_FORMULA_ERROR = 11,
    XLSB_SST_ITEM = 19,
    XLSB_FONT = 43,
    XLSB_FORMAT = 44,
    XLSB_XF = 47,
    XLSB_COLUMN = 60,
    XLSB_RICH_TEXT = 62,
    XLSB_PROPERTIES = 153,
    XLSB_SHEET = 156,
    XLSB_FILTER = 161,
    XLSB_MERGE = 176,
    XLSB_LINK = 494,
    XLSB_CELL_XFS = 617,
    XLSB_TABLE = 661,
};

struct xlsb_record {
    uint32_t type;
    struct slice data;
    struct slice rest; /* of the part */
};

struct xlsb {
    struct markup *out;
    struct zip *zip;
    struct workbook book;
    struct worksheet *sheet;
    struct buf main_part;
    struct buf part;
    struct buf plain;
    struct buf runs;
    size_t embedded;
};

/* Seven bits in each byte, whose highest says that another follows. */
static uint32_t take_varint(struct slice *rest)
{
    uint32_t number = 0;
    uint32_t byte = 0x80;
    for (unsigned shift = 0; shift < 28 && (byte & 0x80) != 0; shift += 7) {
        byte = binary__u8(*rest, 0);
        number |= (byte & 0x7F) << shift;
        *rest = binary__from(*rest, 1);
    }
    return number;
}

static bool next_record(struct xlsb_record *r)
{
    if (r->rest.len == 0) {
        return false;
    }
    r->type = take_varint(&r->rest);
    const size_t len = take_varint(&r->rest);
    r->data = binary__part(r->rest, 0, len);
    r->rest = binary__from(r->rest, len);
    return true;
}

/* Returns the UTF-16 of a text that follows its length. */
static struct slice units_at(struct slice data, size_t at)
{
    const uint32_t len = binary__u32(data, at);
    return binary__part(data, at + 4, len == UINT32_MAX ? 0 : 2 * (size_t)len);
}

/* Borrowed until the next text. */
static struct slice text_at(struct xlsb *x, struct slice data, size_t at)
{
    x->plain.len = 0;
    letter__append_utf16(&x->plain, units_at(data, at));
    return buf_slice(&x->plain);
}

static struct cell_text rich_text(struct xlsb *x, struct slice data)
{
    const struct slice units = units_at(data, 1);
    const size_t count = (binary__u8(data, 0) & 1) != 0 ? binary__u32(data, 5 + units.len) : 0;
    const struct slice runs = binary__part(data, 9 + units.len, 4 * count);
    size_t begin = 0;
    x->plain.len = 0;
    x->runs.len = 0;
    for (size_t at = 0; at <= runs.len; at += 4) {
        const size_t next = at + 4 > runs.len ? units.len : 2 * (size_t)binary__u16(runs, at);
        const size_t end = next > begin ? next : begin;
        run__append_utf16(at == 0 ? &x->plain : &x->runs,
                          at == 0 ? 0 : workbook__font(&x->book, binary__u16(runs, at - 2)),
                          binary__part(units, begin, end - begin));
        begin = end;
    }
    return (struct cell_text){ buf_slice(&x->plain), buf_slice(&x->runs) };
}

static const struct office_link *link_at(struct xlsb *x, const struct office_links *links,
                                         struct slice data, size_t at)
{
    (void)text_at(x, data, at);
    return office__link(links, buf_cstr(&x->plain));
}

/* --- the workbook ----------------------------------------------------------------------------- */

/* The styles, or the shared texts. */
static enum shoal_err read_shared(struct xlsb *x, const struct office_link *link,
                                  struct errbuf *why)
{
    buf_reset(&x->part);
    const enum shoal_err rc = link == NULL ? SHOAL_OK
                                           : zip__read(x->zip, link->target, &x->part, why);
    bool in_cell_styles = false;
    for (struct xlsb_record r = { .rest = buf_slice(&x->part) }; next_record(&r);) {
        in_cell_styles = in_cell_styles || r.type == XLSB_CELL_XFS;
        if (r.type == XLSB_SST_ITEM) {
            workbook__add_text(&x->book, rich_text(x, r.data));
        } else if (r.type == XLSB_FORMAT) {
            workbook__add_format(&x->book, binary__u16(r.data, 0), text_at(x, r.data, 2));
        } else if (r.type == XLSB_FONT) {
            workbook__add_font(&x->book, workbook__binary_font(r.data, 4) |
                                             run__font(text_at(x, r.data, 21)));
        } else if (r.type == XLSB_XF && in_cell_styles) {
            workbook__add_style(&x->book, binary__u16(r.data, 2), binary__u16(r.data, 4));
        }
    }
    return rc != SHOAL_OK ? rc : workbook__failure(&x->book);
}

/* --- a sheet ---------------------------------------------------------------------------------- */

static void read_beside(struct xlsb *x, const struct office_links *links, struct xlsb_record r)
{
    const struct cell_range range = { binary__u32(r.data, 0), binary__u32(r.data, 4),
                                      binary__u32(r.data, 8), binary__u32(r.data, 12) };
    const struct office_link *link = r.type == XLSB_LINK ? link_at(x, links, r.data, 16) : NULL;
    if (link != NULL && link->is_outside) {
        worksheet__link(x->sheet, range, slice_from_str(link->target));
    } else if (r.type == XLSB_MERGE) {
        worksheet__merge(x->sheet, range);
    } else if (r.type == XLSB_FILTER || r.type == XLSB_TABLE) {
        worksheet__filter(x->sheet);
    } else if (r.type == XLSB_COLUMN && workbook__is_hidden_column(binary__u16(r.data, 16))) {
        worksheet__hide_columns(x->sheet, binary__u32(r.data, 0), binary__u32(r.data, 4));
    }
}

/* `data` begins with the cell's style. */
static void put_cell(struct xlsb *x, uint32_t type, uint32_t column, struct slice data)
{
    const size_t style = binary__u32(data, 0) & 0xFFFFFF;
    switch (type) {
    case XLSB_RK: worksheet__packed(x->sheet, column, style, binary__u32(data, 4)); break;
    case XLSB_REAL: /* fall through */
    case XLSB_FORMULA_REAL:
        worksheet__number(x->sheet, column, style, binary__double(data, 4));
        break;
    case XLSB_BOOL: /* fall through */
    case XLSB_FORMULA_BOOL: worksheet__flag(x->sheet, column, false, binary__u8(data, 4)); break;
    case XLSB_ERROR: /* fall through */
    case XLSB_FORMULA_ERROR: worksheet__flag(x->sheet, column, true, binary__u8(data, 4)); break;
    case XLSB_TEXT: /* fall through */
    case XLSB_FORMULA_TEXT:
        worksheet__text(x->sheet, column, style,
                        (struct cell_text){ .plain = text_at(x, data, 4) });
        break;
    case XLSB_SHARED_TEXT:
        worksheet__text(x->sheet, column, style, workbook__text(&x->book, binary__u32(data, 4)));
        break;
    case XLSB_RICH_TEXT:
        worksheet__text(x->sheet, column, style, rich_text(x, binary__from(data, 4)));
        break;
    default: break;
    }
}

static void put_rows(struct xlsb *x)
{
    struct slice row = slice_make("", 0); /* the record of the row under way */
    uint32_t column = 0;
    for (struct xlsb_record r = { .rest = buf_slice(&x->part) };;) {
        const bool has_record = next_record(&r);
        if (!has_record || r.type == XLSB_ROW) {
            /* Hidden: its height is 0, and so is its level in an outline. */
            const bool is_hidden = (binary__u8(row, 11) & 0x17) == 0x10;
            if ((row.len > 0 && !worksheet__row(x->sheet, binary__u32(row, 0), is_hidden)) ||
                !has_record) {
                return;
            }
            row = r.data;
            column = 0;
        } else if (r.type <= XLSB_FORMULA_ERROR || r.type == XLSB_RICH_TEXT) {
            column = binary__u32(r.data, 0);
            put_cell(x, r.type, column++, binary__from(r.data, 4));
        } else if (r.type <= SHORT_CELL + XLSB_SHARED_TEXT) {
            put_cell(x, r.type - SHORT_CELL, column++, r.data);
        }
    }
}

static enum shoal_err read_sheet(struct xlsb *x, const char *part, struct slice name,
                                 struct errbuf *why)
{
    struct office_links links;
    buf_reset(&x->part);
    TRY(office__links(x->zip, part, &x->book.arena, &links, why));
    TRY(zip__read(x->zip, part, &x->part, why));
    x->embedded += office__count_embedded(&links);
    worksheet__begin(x->sheet, name);
    for (struct xlsb_record r = { .rest = buf_slice(&x->part) }; next_record(&r);) {
        read_beside(x, &links, r);
    }
    put_rows(x);
    return worksheet__end(x->sheet);
}

/* --- the file --------------------------------------------------------------------------------- */

static enum shoal_err read_parts(struct xlsb *x, struct errbuf *why)
{
    const char *part;
    struct office_links links;
    enum shoal_err rc = office__main_part(x->zip, &x->book.arena, &part, why);
    rc = rc == SHOAL_OK ? office__links(x->zip, part, &x->book.arena, &links, why) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = zip__read(x->zip, part, &x->main_part, why);
    rc = rc == SHOAL_OK ? read_shared(x, office__link_of_type(&links, "styles"), why) : rc;
    rc = rc == SHOAL_OK ? read_shared(x, office__link_of_type(&links, "sharedStrings"), why) : rc;
    rc = rc == SHOAL_OK ? office__about(x->zip, x->out, why) : rc;
    struct xlsb_record r = { .rest = buf_slice(&x->main_part) };
    while (rc == SHOAL_OK && next_record(&r)) {
        const bool is_sheet = r.type == XLSB_SHEET;
        /* Early versions of Excel 2007 wrote one number more before the link. */
        const size_t at = link_at(x, &links, r.data, 8) != NULL ? 8 : 12;
        const struct office_link *link = is_sheet ? link_at(x, &links, r.data, at) : NULL;
        const bool is_worksheet = link != NULL && strcmp(link->type, "worksheet") == 0;
        if (r.type == XLSB_PROPERTIES) {
            x->book.from_1904 = (binary__u8(r.data, 0) & 1) != 0;
        } else if (is_worksheet && binary__u32(r.data, 0) != 0) {
            sheet__warn_hidden(x->out);
        } else if (is_worksheet) {
            rc = read_sheet(x, link->target, text_at(x, r.data, at + 4 + units_at(r.data, at).len),
                            why);
        }
    }
    attachment__warn_embedded(x->out, x->embedded);
    return rc;
}

bool kind__is_xlsb(struct slice bytes)
{
    return office__holds(bytes, "xl/workbook.bin");
}

enum shoal_err kind__xlsb(struct slice bytes, struct markup *out, struct errbuf *why)
{
    struct xlsb x = { .out = out };
    workbook__init(&x.book);
    buf_init(&x.main_part, PART_BYTES_MAX);
    buf_init(&x.part, PART_BYTES_MAX);
    buf_init(&x.plain, TEXT_BYTES_MAX);
    buf_init(&x.runs, TEXT_BYTES_MAX);
    x.sheet = worksheet__new(&x.book, out);
    enum shoal_err rc = x.sheet == NULL ? SHOAL_ENOMEM : zip__open(bytes, &x.zip, why);
    rc = rc == SHOAL_OK ? read_parts(&x, why) : rc;
    zip__close(x.zip);
    worksheet__free(x.sheet);
    buf_release(&x.main_part);
    buf_release(&x.part);
    buf_release(&x.plain);
    buf_release(&x.runs);
    workbook__release(&x.book);
    return rc;
}
