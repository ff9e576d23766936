/* The properties of a Word 97 file's paragraphs and characters, and its styles ([MS-DOC], 2.4.6).
 */
#include "extract/letter.h"
#include "extract/office/binary.h"
#include "extract/office/doc_file.h"

#define PAGE_BYTES 512
#define PARENTS_MAX 16 /* a damaged file may have circles */
#define NAME_BYTES_MAX 1024
#define FONT_NAME_AT 40
#define FIELD_DATA_AT 68

enum sprm_code {
    SPRM_DELETED = 0x0800,
    SPRM_HAS_DATA = 0x0806,
    SPRM_BOLD = 0x0835,
    SPRM_STRUCK = 0x0837,
    SPRM_HIDDEN = 0x083C,
    SPRM_IN_TABLE = 0x2416,
    SPRM_ENDS_ROW = 0x2417,
    SPRM_ENDS_INNER_CELL = 0x244B,
    SPRM_ENDS_INNER_ROW = 0x244C,
    SPRM_LIST_LEVEL = 0x260A,
    SPRM_OUTLINE_LEVEL = 0x2640,
    SPRM_POSITION = 0x2A48,
    SPRM_STRUCK_TWICE = 0x2A53,
    SPRM_HEADER_ROW = 0x3404,
    SPRM_LIST = 0x460B,
    SPRM_CHARACTER_STYLE = 0x4A30,
    SPRM_FONT = 0x4A4F,
    SPRM_TABLE_IN_DATA = 0x646B,
    SPRM_MORE_IN_DATA = 0x6646,
    SPRM_TABLE_DEPTH = 0x6649,
    SPRM_DATA_OFFSET = 0x6A03,
    SPRM_SYMBOL = 0x6A09,
    SPRM_DEFINE_ROW = 0xD608,
};

struct doc_style {
    struct docx_style own;
    uint32_t parent;
};

struct sprm {
    uint32_t code;
    struct slice operand;
    struct slice rest;
};

/* The three highest bits of a code say how long its operand is. */
static bool next_sprm(struct sprm *s)
{
    static const size_t lens[] = { 1, 1, 2, 4, 2, 2, 0, 3 };
    if (s->rest.len < 3) {
        return false;
    }
    s->code = binary__u16(s->rest, 0);
    size_t at = 2;
    size_t len = lens[s->code >> 13];
    if (s->code == SPRM_DEFINE_ROW) {
        at = 4;
        len = binary__u16(s->rest, 2) - (binary__u16(s->rest, 2) > 0);
    } else if (len == 0) {
        at = 3;
        len = binary__u8(s->rest, 2);
    }
    s->operand = binary__part(s->rest, at, len);
    s->rest = binary__from(s->rest, at + len);
    return true;
}

static struct docx_style find_style(const struct doc_file *f, uint32_t number)
{
    const struct doc_style *styles = (const void *)f->styles.data;
    struct docx_style found = { .heading = -1, .list = -1, .level = -1 };
    for (size_t i = 0; i < PARENTS_MAX && number < f->styles.len / sizeof(*styles); i++) {
        docx_style__inherit(&found, &styles[number].own);
        number = styles[number].parent;
    }
    docx_style__inherit(&found, &(struct docx_style){ .role = DOCX_TEXT });
    found.run.bits &= ~RUN_BOLD; /* only bold that was set by hand makes a heading */
    return found;
}

/* Returns the properties of the character at an offset, and in *end_out the offset behind those
 * that have the same. They lie in pages, which begin with their offsets and end with their count.
 */
static struct slice find_properties(const struct doc_file *f, enum doc_table table, uint32_t offset,
                                    uint32_t *end_out)
{
    const struct slice pages = doc_file__table(f, table);
    const size_t count = pages.len / 8;
    const size_t number = doc_file__find(pages, count, offset);
    const size_t at = (binary__u32(pages, 4 * (count + 1 + number)) & 0x3FFFFF) *
                      (size_t)PAGE_BYTES;
    const struct slice page = binary__part(buf_slice(&f->main), at,
                                           number < count ? PAGE_BYTES : 0);
    const size_t runs = binary__u8(page, PAGE_BYTES - 1);
    const size_t run = doc_file__find(page, runs, offset);
    const size_t entry = 4 * (runs + 1) + run * (table == DOC_PARAGRAPH_PAGES ? 13 : 1);
    const size_t begin = run < runs ? 2 * binary__u8(page, entry) : 0;
    const size_t len = binary__u8(page, begin);
    *end_out = run < runs ? binary__u32(page, 4 * (run + 1)) : offset;
    if (begin == 0 || table == DOC_CHARACTER_PAGES) {
        return binary__part(page, begin + 1, begin == 0 ? 0 : len);
    }
    return len > 0 ? binary__part(page, begin + 1, 2 * len - 1)
                   : binary__part(page, begin + 2, 2 * binary__u8(page, begin + 1));
}

/* --- characters ------------------------------------------------------------------------------- */

static unsigned find_font(const struct doc_file *f, uint32_t number)
{
    const unsigned *fonts = (const void *)f->fonts.data;
    return number < f->fonts.len / sizeof(*fonts) ? fonts[number] : 0;
}

/* A switch is 0 or 1, or with 0x80 added it says whether it differs from the style's. */
static void change_run(const struct doc_file *f, struct run_style *style, struct sprm s)
{
    static const struct {
        enum sprm_code code;
        unsigned bit;
    } switches[] = { { SPRM_DELETED, RUN_DELETED },
                     { SPRM_BOLD, RUN_BOLD },
                     { SPRM_STRUCK, STYLED_STRUCK },
                     { SPRM_STRUCK_TWICE, RUN_STRUCK_TWICE },
                     { SPRM_HIDDEN, RUN_HIDDEN } };
    const uint32_t value = binary__u8(s.operand, 0);
    for (size_t i = 0; i < sizeof(switches) / sizeof(switches[0]); i++) {
        if (s.code == switches[i].code) {
            const unsigned before = (value & 0x80) != 0 ? style->bits : 0;
            run_style__set(style, switches[i].bit, (value & 1) != 0 ? ~before : before);
        }
    }
    if (s.code == SPRM_POSITION) {
        run_style__set(style, RUN_POSITION, run__position(value));
    } else if (s.code == SPRM_FONT) {
        run_style__set(style, RUN_FONT, find_font(f, binary__u16(s.operand, 0)));
    } else if (s.code == SPRM_CHARACTER_STYLE) {
        const struct run_style named = find_style(f, binary__u16(s.operand, 0)).run;
        run_style__set(style, named.mask, named.bits);
    }
}

struct doc_run doc_format__run(const struct doc_file *f, uint32_t character,
                               struct run_style inherited)
{
    struct doc_run run = { .field = { "", 0 } };
    uint32_t width;
    uint32_t end;
    const uint32_t offset = doc_file__offset(f, character, &width, &run.end);
    struct sprm s = { .rest = find_properties(f, DOC_CHARACTER_PAGES, offset, &end) };
    const uint32_t len = end > offset ? (end - offset) / width : 0;
    run.end = len > 0 && len < run.end - character ? character + len
              : len > 0                            ? run.end
                                                   : character + 1;
    unsigned symbol_font = 0;
    size_t data = SIZE_MAX - FIELD_DATA_AT;
    bool has_data = false;
    while (next_sprm(&s)) {
        change_run(f, &inherited, s);
        if (s.code == SPRM_SYMBOL) {
            symbol_font = find_font(f, binary__u16(s.operand, 0));
            run.symbol = binary__u16(s.operand, 2);
        }
        data = s.code == SPRM_DATA_OFFSET ? binary__u32(s.operand, 0) : data;
        has_data = has_data || (s.code == SPRM_HAS_DATA && binary__u8(s.operand, 0) != 0);
    }
    run.format = run.symbol != 0 ? (inherited.bits & ~RUN_FONT) | symbol_font : inherited.bits;
    if (has_data) {
        run.field = binary__from(buf_slice(&f->data), data + FIELD_DATA_AT);
    }
    return run;
}

/* --- paragraphs ------------------------------------------------------------------------------- */

/* Properties that do not fit into a page lie in the stream of data. */
static void change_paragraph(const struct doc_file *f, struct doc_paragraph_format *p,
                             struct slice sprms, unsigned depth)
{
    for (struct sprm s = { .rest = sprms }; next_sprm(&s);) {
        const uint32_t value = binary__u8(s.operand, 0);
        const size_t data = binary__u32(s.operand, 0);
        switch (s.code) {
        case SPRM_IN_TABLE: p->tables = p->tables > 1 ? p->tables : value != 0; break;
        case SPRM_TABLE_DEPTH: p->tables = value; break;
        case SPRM_ENDS_ROW: /* fall through */
        case SPRM_ENDS_INNER_ROW: p->ends_row = value != 0; break;
        case SPRM_ENDS_INNER_CELL: p->ends_inner_cell = value != 0; break;
        case SPRM_HEADER_ROW: p->is_header_row = value != 0; break;
        case SPRM_DEFINE_ROW: p->row = s.operand; break;
        case SPRM_LIST: p->style.list = binary__u16(s.operand, 0); break;
        case SPRM_LIST_LEVEL: p->style.level = value < DOCX_LEVELS ? (int)value : 0; break;
        case SPRM_OUTLINE_LEVEL: p->style.heading = value < 9 ? (int)value + 1 : 0; break;
        case SPRM_TABLE_IN_DATA: /* fall through */
        case SPRM_MORE_IN_DATA:
            if (depth < 2) { /* one page may lead to any number of these, so only one counts */
                const struct slice more = binary__from(buf_slice(&f->data), data);
                change_paragraph(f, p, binary__part(more, 2, binary__u16(more, 0)), depth + 1);
                depth = 2;
            }
            break;
        default: break;
        }
    }
}

struct doc_paragraph_format doc_format__paragraph(const struct doc_file *f, uint32_t mark)
{
    uint32_t width;
    uint32_t end;
    const uint32_t offset = doc_file__offset(f, mark, &width, &end);
    const struct slice properties = find_properties(f, DOC_PARAGRAPH_PAGES, offset, &end);
    struct doc_paragraph_format p = { .style = find_style(f, binary__u16(properties, 0)),
                                      .row = { "", 0 } };
    change_paragraph(f, &p, binary__from(properties, 2), 0);
    return p;
}

/* --- fonts and styles ------------------------------------------------------------------------- */

static void read_fonts(struct doc_file *f, struct buf *name)
{
    struct slice rest = binary__from(doc_file__table(f, DOC_FONTS), 4);
    while (rest.len > 0) {
        const struct slice entry = binary__part(rest, 0, 1 + binary__u8(rest, 0));
        buf_reset(name);
        letter__append_utf16(name, binary__from(entry, FONT_NAME_AT));
        const unsigned font = run__font(buf_slice(name));
        buf_append(&f->fonts, &font, sizeof(font));
        rest = binary__from(rest, entry.len);
    }
}

/* Word's own styles have the same number in each language. The properties of a paragraph, if it is
 * the style of one, and those of its characters follow the name. */
static struct doc_style read_style(const struct doc_file *f, struct slice entry, size_t name_at,
                                   struct buf *name)
{
    enum { HEADING_9 = 9, CONTENTS_1 = 19, CONTENTS_9 = 27, TITLE = 62, OF_PARAGRAPH = 1 };
    const uint32_t number = binary__u16(entry, 0) & 0xFFF;
    const uint32_t kind = binary__u16(entry, 2) & 0xF;
    struct doc_paragraph_format p = { .style = { .heading = -1, .list = -1, .level = -1 } };
    struct slice rest = binary__from(entry, name_at + 4 + 2 * (size_t)binary__u16(entry, name_at));
    buf_reset(name);
    letter__append_utf16(name, binary__from(entry, name_at + 2));
    if (buf_cstr(name) != NULL) {
        docx_style__read_name(&p.style, name->data);
    }
    if (kind == OF_PARAGRAPH) {
        const size_t len = binary__u16(rest, 0);
        change_paragraph(f, &p, binary__from(binary__part(rest, 2, len), 2), 2);
        rest = binary__from(rest, 2 + len + len % 2);
    }
    struct sprm s = { .rest = binary__part(rest, 2, kind <= 2 ? binary__u16(rest, 0) : 0) };
    while (next_sprm(&s)) {
        change_run(f, &p.style.run, s);
    }
    if ((number >= 1 && number <= HEADING_9) || number == TITLE) {
        p.style.heading = number == TITLE ? 1 : (int)number;
    } else if (number >= CONTENTS_1 && number <= CONTENTS_9) {
        p.style.role = DOCX_CONTENTS;
    }
    return (struct doc_style){ p.style, entry.len == 0 ? UINT32_MAX : binary__u16(entry, 2) >> 4 };
}

enum shoal_err doc_format__read_styles(struct doc_file *f)
{
    const struct slice table = doc_file__table(f, DOC_STYLES);
    struct slice rest = binary__from(table, 2 + binary__u16(table, 0));
    struct buf name;
    buf_init(&name, NAME_BYTES_MAX);
    read_fonts(f, &name);
    for (size_t i = 0; i < binary__u16(table, 2) && rest.len > 0; i++) {
        const struct slice entry = binary__part(rest, 2, binary__u16(rest, 0));
        const struct doc_style style = read_style(f, entry, binary__u16(table, 4), &name);
        buf_append(&f->styles, &style, sizeof(style));
        rest = binary__from(rest, 2 + entry.len);
    }
    buf_release(&name);
    return f->fonts.failed != SHOAL_OK ? f->fonts.failed : f->styles.failed;
}
