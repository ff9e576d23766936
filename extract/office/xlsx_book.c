#include "extract/office/xlsx_book.h"

#include "base/scan.h"
#include "extract/letter.h"
#include "extract/office/office.h"

#include <stdlib.h>
#include <string.h>

#define TEXT_BYTES_MAX (64u << 20)
#define ESCAPE_LEN 7 /* "_x000D_" */

struct book_reading {
    struct workbook *book;
    struct office_links links;
    struct buf *sheets;
    struct xlsx_text text;
    unsigned font;
};

/* --- texts ------------------------------------------------------------------------------------ */

/* The elements of a font are the same in the styles and in a run. */
static void open_in_font(unsigned *font, struct xml *xml, const char *name)
{
    const char *value = xml__get(xml, "val");
    if (strcmp(name, "s:b") == 0 || strcmp(name, "s:strike") == 0) {
        *font |= value != NULL && !xml__is_true(xml, "val") ? 0
                 : name[2] == 'b'                           ? RUN_BOLD
                                                            : STYLED_STRUCK;
    } else if (value == NULL) {
        return;
    } else if (strcmp(name, "s:vertAlign") == 0) {
        *font |= strcmp(value, "superscript") == 0 ? STYLED_RAISED
                 : strcmp(value, "subscript") == 0 ? STYLED_LOWERED
                                                   : 0;
    } else if (strcmp(name, "s:name") == 0 || strcmp(name, "s:rFont") == 0) {
        *font |= run__font(slice_from_str(value));
    }
}

void xlsx_text__init(struct xlsx_text *t)
{
    *t = (struct xlsx_text){ .has_font = false };
    buf_init(&t->plain, TEXT_BYTES_MAX);
    buf_init(&t->runs, TEXT_BYTES_MAX);
    buf_init(&t->piece, TEXT_BYTES_MAX);
}

void xlsx_text__release(struct xlsx_text *t)
{
    buf_release(&t->plain);
    buf_release(&t->runs);
    buf_release(&t->piece);
}

void xlsx_text__open(struct xlsx_text *t, struct xml *xml, const char *name)
{
    if (strcmp(name, "s:v") == 0 || strcmp(name, "s:t") == 0) {
        xml__gather(xml, &t->piece);
    } else if (strcmp(name, "s:rPh") == 0) { /* how to pronounce it */
        xml__skip(xml);
    } else if (strcmp(name, "s:r") == 0 || strcmp(name, "s:rPr") == 0) {
        t->has_font = name[3] != '\0';
        t->font = 0;
    } else if (t->has_font) {
        open_in_font(&t->font, xml, name);
    }
}

/* "_x000D_" stands for a character that XML cannot hold. None is longer than its escape. */
static void unescape(struct buf *text)
{
    size_t len = 0;
    for (size_t i = 0; i < text->len;) {
        const char *at = text->data + i;
        if (at[0] != '_' || text->len - i < ESCAPE_LEN || at[1] != 'x' || at[6] != '_' ||
            !line_has_only(slice_make(at + 2, 4), "0123456789ABCDEFabcdef")) {
            text->data[len++] = text->data[i++];
            continue;
        }
        const char digits[] = { at[2], at[3], at[4], at[5], '\0' };
        const uint32_t letter = (uint32_t)strtoul(digits, NULL, 16);
        const bool is_control = letter < ' ' && letter != '\n' && letter != '\r';
        len += letter__put(text->data + len, is_control ? ' ' : letter);
        i += ESCAPE_LEN;
    }
    text->len = len;
}

void xlsx_text__close(struct xlsx_text *t, const char *name)
{
    if (strcmp(name, "s:v") == 0 || strcmp(name, "s:t") == 0) {
        unescape(&t->piece);
        run__append(t->has_font || t->runs.len > 0 ? &t->runs : &t->plain, t->font,
                    buf_slice(&t->piece));
        buf_reset(&t->piece);
    }
}

struct cell_text xlsx_text__take(struct xlsx_text *t)
{
    const struct cell_text text = { buf_slice(&t->plain), buf_slice(&t->runs) };
    t->plain.len = 0;
    t->runs.len = 0;
    t->has_font = false;
    t->font = 0;
    return text;
}

static void open_in_texts(void *arg, struct xml *xml, const char *name)
{
    struct book_reading *r = arg;
    xlsx_text__open(&r->text, xml, name);
}

static void close_in_texts(void *arg, const char *name)
{
    struct book_reading *r = arg;
    xlsx_text__close(&r->text, name);
    if (strcmp(name, "s:si") == 0) {
        workbook__add_text(r->book, xlsx_text__take(&r->text));
    }
}

/* --- styles ----------------------------------------------------------------------------------- */

static void open_in_styles(void *arg, struct xml *xml, const char *name)
{
    struct book_reading *r = arg;
    const char *code = xml__get(xml, "formatCode");
    if (strcmp(name, "s:numFmt") == 0 && code != NULL) {
        workbook__add_format(r->book, xml__number(xml, "numFmtId", 0), slice_from_str(code));
    } else if (strcmp(name, "s:font") == 0) {
        r->font = 0;
    } else if (strcmp(name, "s:dxfs") == 0 || strcmp(name, "s:cellStyleXfs") == 0 ||
               strcmp(name, "mc:Fallback") == 0) {
        xml__skip(xml);
    } else if (strcmp(name, "s:xf") == 0) {
        workbook__add_style(r->book, xml__number(xml, "numFmtId", 0),
                            (size_t)xml__number(xml, "fontId", 0));
    } else {
        open_in_font(&r->font, xml, name);
    }
}

static void close_in_styles(void *arg, const char *name)
{
    struct book_reading *r = arg;
    if (strcmp(name, "s:font") == 0) {
        workbook__add_font(r->book, r->font);
    }
}

/* --- the workbook ----------------------------------------------------------------------------- */

static void open_in_workbook(void *arg, struct xml *xml, const char *name)
{
    struct book_reading *r = arg;
    if (strcmp(name, "s:workbookPr") == 0) {
        r->book->from_1904 = xml__is_true(xml, "date1904");
        return;
    }
    if (strcmp(name, "s:sheet") != 0) {
        return;
    }
    const char *title = xml__get(xml, "name");
    const char *state = xml__get(xml, "state"); /* "hidden", "veryHidden" */
    const struct office_link *link = office__link(&r->links, xml__get(xml, "r:id"));
    if (title == NULL || link == NULL || strcmp(link->type, "worksheet") != 0) {
        return;
    }
    const struct xlsx_sheet sheet = { arena_strndup(&r->book->arena, title, strlen(title)),
                                      link->target,
                                      state != NULL && strcmp(state, "visible") != 0 };
    if (sheet.name == NULL) {
        xml__stop(xml, SHOAL_ENOMEM);
    } else if (buf_append(r->sheets, &sheet, sizeof(sheet)) != SHOAL_OK) {
        xml__stop(xml, r->sheets->failed);
    }
}

static enum shoal_err read_parts(struct zip *zip, struct book_reading *r, struct errbuf *why)
{
    const struct xml_reader workbook = { .open = open_in_workbook, .arg = r };
    const struct xml_reader texts = { .open = open_in_texts, .close = close_in_texts, .arg = r };
    const struct xml_reader styles = { .open = open_in_styles, .close = close_in_styles, .arg = r };
    const char *part;
    TRY(office__main_part(zip, &r->book->arena, &part, why));
    TRY(office__links(zip, part, &r->book->arena, &r->links, why));
    TRY(xml__read(zip, part, &workbook, why));
    const struct office_link *link = office__link_of_type(&r->links, "sharedStrings");
    if (link != NULL) {
        TRY(xml__read(zip, link->target, &texts, why));
    }
    link = office__link_of_type(&r->links, "styles");
    if (link != NULL) {
        TRY(xml__read(zip, link->target, &styles, why));
    }
    return workbook__failure(r->book);
}

enum shoal_err xlsx_book__read(struct zip *zip, struct workbook *book, struct buf *sheets,
                               struct errbuf *why)
{
    struct book_reading r = { .book = book, .sheets = sheets };
    xlsx_text__init(&r.text);
    const enum shoal_err rc = read_parts(zip, &r, why);
    xlsx_text__release(&r.text);
    return rc;
}
