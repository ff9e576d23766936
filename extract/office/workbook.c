#include "extract/office/workbook.h"

#include "extract/office/binary.h"
#include "extract/office/xlsx_format.h"

#include <stdint.h>

#define TEXTS_BYTES_MAX (512u << 20)
#define FORMATS_BYTES_MAX (64u << 20)
#define FORMATS_MAX 10000 /* Excel takes some 250 */
#define STYLES_MAX 1000000
#define FONT_STRUCK 0x08u
#define WEIGHT_BOLD 700
#define COLUMN_HIDDEN 0x001u
#define COLUMN_LEVEL 0x700u

struct number_format {
    long number;
    const char *code;
};

struct text_end {
    uint32_t plain;
    uint32_t runs;
};

void workbook__init(struct workbook *book)
{
    *book = (struct workbook){ .from_1904 = false };
    arena_init(&book->arena, FORMATS_BYTES_MAX);
    buf_init(&book->formats, FORMATS_MAX * sizeof(struct number_format));
    buf_init(&book->fonts, STYLES_MAX * sizeof(unsigned));
    buf_init(&book->styles, STYLES_MAX * sizeof(struct cell_style));
    buf_init(&book->texts, TEXTS_BYTES_MAX);
    buf_init(&book->text_ends, TEXTS_BYTES_MAX);
}

void workbook__release(struct workbook *book)
{
    arena_release(&book->arena);
    buf_release(&book->formats);
    buf_release(&book->fonts);
    buf_release(&book->styles);
    buf_release(&book->texts);
    buf_release(&book->text_ends);
}

enum shoal_err workbook__failure(const struct workbook *book)
{
    const struct buf *const bufs[] = { &book->formats, &book->fonts, &book->styles, &book->texts,
                                       &book->text_ends };
    for (size_t i = 0; i < sizeof(bufs) / sizeof(bufs[0]); i++) {
        if (bufs[i]->failed != SHOAL_OK) {
            return bufs[i]->failed;
        }
    }
    return SHOAL_OK;
}

void workbook__add_format(struct workbook *book, long number, struct slice code)
{
    if (code.len == 0) {
        return;
    }
    const struct number_format format = { number,
                                          arena_strndup(&book->arena, code.data, code.len) };
    if (format.code == NULL) {
        book->formats.failed = SHOAL_ENOMEM;
    } else {
        buf_append(&book->formats, &format, sizeof(format));
    }
}

void workbook__add_font(struct workbook *book, unsigned font)
{
    buf_append(&book->fonts, &font, sizeof(font));
}

void workbook__add_style(struct workbook *book, long format, size_t font)
{
    const struct number_format *own = (const void *)book->formats.data;
    struct cell_style style = { .font = workbook__font(book, font) };
    for (size_t i = 0; i < book->formats.len / sizeof(*own) && style.format == NULL; i++) {
        style.format = own[i].number == format ? own[i].code : NULL;
    }
    style.format = style.format != NULL ? style.format : xlsx_format__of_number(format);
    style.format = style.format != NULL ? style.format : "General";
    buf_append(&book->styles, &style, sizeof(style));
}

void workbook__add_text(struct workbook *book, struct cell_text text)
{
    struct text_end end;
    buf_append_slice(&book->texts, text.plain);
    end.plain = (uint32_t)book->texts.len;
    buf_append_slice(&book->texts, text.runs);
    end.runs = (uint32_t)book->texts.len;
    buf_append(&book->text_ends, &end, sizeof(end));
}

unsigned workbook__binary_font(struct slice record, size_t weight_at)
{
    return ((binary__u16(record, 2) & FONT_STRUCK) != 0 ? STYLED_STRUCK : 0) |
           (binary__u16(record, weight_at) >= WEIGHT_BOLD ? RUN_BOLD : 0) |
           run__position(binary__u16(record, weight_at + 2));
}

bool workbook__is_hidden_column(unsigned flags)
{
    return (flags & (COLUMN_HIDDEN | COLUMN_LEVEL)) == COLUMN_HIDDEN;
}

unsigned workbook__font(const struct workbook *book, size_t number)
{
    const unsigned *fonts = (const void *)book->fonts.data;
    return number < book->fonts.len / sizeof(*fonts) ? fonts[number] : 0;
}

struct cell_style workbook__style(const struct workbook *book, size_t number)
{
    const struct cell_style *styles = (const void *)book->styles.data;
    return number < book->styles.len / sizeof(*styles) ? styles[number]
                                                       : (struct cell_style){ .format = "General" };
}

struct cell_text workbook__text(const struct workbook *book, size_t number)
{
    const struct text_end *ends = (const void *)book->text_ends.data;
    if (number >= book->text_ends.len / sizeof(*ends)) {
        return (struct cell_text){ .plain = { NULL, 0 } };
    }
    const size_t begin = number == 0 ? 0 : ends[number - 1].runs;
    const struct text_end end = ends[number];
    return (struct cell_text){ buf_part(&book->texts, begin, end.plain - begin),
                               buf_part(&book->texts, end.plain, end.runs - end.plain) };
}
