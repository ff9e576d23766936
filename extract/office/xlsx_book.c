#include "extract/office/xlsx_book.h"

#include "extract/office/xlsx_format.h"
#include "extract/xml.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define TEXTS_BYTES_MAX (512u << 20)
#define SHEETS_MAX 10000
#define LOOKS_MAX 100000
#define FORMATS_MAX 1000 /* Excel takes some 250 */

void xlsx_book__release(struct xlsx_book *book)
{
    buf_release(&book->texts);
    buf_release(&book->text_ends);
}

/* --- the workbook ----------------------------------------------------------------------------- */

struct sheet_listing {
    struct xlsx_book *book;
    struct arena *arena;
    struct office_links links;
    struct buf sheets; /* of struct xlsx_sheet */
};

static void open_in_workbook(void *arg, struct xml *xml, const char *name)
{
    struct sheet_listing *l = arg;
    if (strcmp(name, "s:workbookPr") == 0) {
        const char *value = xml__get(xml, "date1904");
        l->book->from_1904 = value != NULL && (value[0] == '1' || value[0] == 't');
        return;
    }
    if (strcmp(name, "s:sheet") != 0) {
        return;
    }
    const char *title = xml__get(xml, "name");
    const char *state = xml__get(xml, "state"); /* "hidden", "veryHidden" */
    const struct office_link *link = office__link(&l->links, xml__get(xml, "r:id"));
    if (title == NULL || link == NULL || strcmp(link->type, "worksheet") != 0 ||
        (state != NULL && strcmp(state, "visible") != 0)) {
        return;
    }
    const struct xlsx_sheet sheet = { .name = arena_strndup(l->arena, title, strlen(title)),
                                      .part = link->target };
    if (sheet.name != NULL) {
        buf_append(&l->sheets, &sheet, sizeof(sheet));
    }
}

static enum shoal_err read_workbook(struct zip *zip, const char *part, struct sheet_listing *l,
                                    struct errbuf *why)
{
    const struct xml_reader reader = { .open = open_in_workbook, .arg = l };
    struct slice sheets;
    buf_init(&l->sheets, SHEETS_MAX * sizeof(struct xlsx_sheet));
    enum shoal_err rc = xml__read(zip, part, &reader, why);
    rc = rc == SHOAL_OK ? buf_keep(&l->sheets, l->arena, &sheets) : rc;
    buf_release(&l->sheets);
    if (rc != SHOAL_OK) {
        return rc;
    }
    l->book->sheets = (void *)sheets.data;
    l->book->sheets_len = sheets.len / sizeof(struct xlsx_sheet);
    return SHOAL_OK;
}

/* --- shared texts ----------------------------------------------------------------------------- */

struct shared_texts {
    struct xlsx_book *book;
};

static void open_in_texts(void *arg, struct xml *xml, const char *name)
{
    struct shared_texts *t = arg;
    if (strcmp(name, "s:t") == 0) {
        xml__gather(xml, &t->book->texts);
    } else if (strcmp(name, "s:rPh") == 0) { /* how to pronounce it */
        xml__skip(xml);
    }
}

static void close_in_texts(void *arg, const char *name)
{
    struct shared_texts *t = arg;
    if (strcmp(name, "s:si") == 0) {
        buf_append(&t->book->text_ends, &t->book->texts.len, sizeof(size_t));
    }
}

static enum shoal_err read_texts(struct zip *zip, const char *part, struct xlsx_book *book,
                                 struct errbuf *why)
{
    struct shared_texts texts = { .book = book };
    const struct xml_reader reader = { .open = open_in_texts,
                                       .close = close_in_texts,
                                       .arg = &texts };
    enum shoal_err rc = xml__read(zip, part, &reader, why);
    rc = rc == SHOAL_OK ? book->texts.failed : rc;
    return rc == SHOAL_OK ? book->text_ends.failed : rc;
}

struct slice xlsx_book__text(const struct xlsx_book *book, struct slice number)
{
    size_t index = 0;
    for (size_t i = 0; i < number.len && index < SIZE_MAX / 20; i++) {
        if (number.data[i] < '0' || number.data[i] > '9') {
            return slice_make(NULL, 0);
        }
        index = 10 * index + (size_t)(number.data[i] - '0');
    }
    const size_t *ends = (const void *)book->text_ends.data;
    if (number.len == 0 || index >= book->text_ends.len / sizeof(size_t)) {
        return slice_make(NULL, 0);
    }
    size_t begin = index == 0 ? 0 : ends[index - 1];
    assert(begin <= ends[index]); /* each text begins where the last one ended */
    return buf_part(&book->texts, begin, ends[index] - begin);
}

/* --- looks ------------------------------------------------------------------------------------ */

struct own_format {
    long number;
    const char *format;
};

struct looks {
    struct arena *arena;
    struct buf formats; /* of struct own_format */
    struct buf fonts;   /* of bool: is it bold? */
    struct buf looks;   /* of struct xlsx_look */
    bool in_looks;
};

static long number_of(struct xml *xml, const char *name)
{
    const char *value = xml__get(xml, name);
    return value == NULL ? 0 : strtol(value, NULL, 10);
}

static const char *find_format(const struct looks *l, long number)
{
    const struct own_format *own = (const void *)l->formats.data;
    for (size_t i = 0; i < l->formats.len / sizeof(*own); i++) {
        if (own[i].number == number) {
            return own[i].format;
        }
    }
    const char *format = xlsx_format__of_number(number);
    return format == NULL ? "General" : format;
}

static void open_in_styles(void *arg, struct xml *xml, const char *name)
{
    struct looks *l = arg;
    if (strcmp(name, "s:numFmt") == 0) {
        const char *code = xml__get(xml, "formatCode");
        const struct own_format own = {
            .number = number_of(xml, "numFmtId"),
            .format = code == NULL ? NULL : arena_strndup(l->arena, code, strlen(code))
        };
        if (own.format != NULL) {
            buf_append(&l->formats, &own, sizeof(own));
        }
    } else if (strcmp(name, "s:font") == 0) {
        buf_append_char(&l->fonts, false);
    } else if (strcmp(name, "s:b") == 0 && l->fonts.len > 0) {
        const char *value = xml__get(xml, "val");
        l->fonts.data[l->fonts.len - 1] = value == NULL || value[0] == '1' || value[0] == 't';
    } else if (strcmp(name, "s:cellXfs") == 0) {
        l->in_looks = true;
    } else if (strcmp(name, "s:dxfs") == 0 || strcmp(name, "s:cellStyleXfs") == 0) {
        xml__skip(xml);
    } else if (strcmp(name, "s:xf") == 0 && l->in_looks) {
        size_t font = (size_t)number_of(xml, "fontId");
        const struct xlsx_look look = { .format = find_format(l, number_of(xml, "numFmtId")),
                                        .is_bold = font < l->fonts.len && l->fonts.data[font] };
        buf_append(&l->looks, &look, sizeof(look));
    }
}

static enum shoal_err read_looks(struct zip *zip, const char *part, struct arena *arena,
                                 struct xlsx_book *book, struct errbuf *why)
{
    struct looks l = { .arena = arena };
    const struct xml_reader reader = { .open = open_in_styles, .arg = &l };
    struct slice looks;
    buf_init(&l.formats, FORMATS_MAX * sizeof(struct own_format));
    buf_init(&l.fonts, LOOKS_MAX);
    buf_init(&l.looks, LOOKS_MAX * sizeof(struct xlsx_look));
    enum shoal_err rc = xml__read(zip, part, &reader, why);
    rc = rc == SHOAL_OK ? buf_keep(&l.looks, arena, &looks) : rc;
    buf_release(&l.formats);
    buf_release(&l.fonts);
    buf_release(&l.looks);
    if (rc != SHOAL_OK) {
        return rc;
    }
    book->looks = (void *)looks.data;
    book->looks_len = looks.len / sizeof(struct xlsx_look);
    return SHOAL_OK;
}

struct xlsx_look xlsx_book__look(const struct xlsx_book *book, const char *number)
{
    unsigned long index = number == NULL ? 0 : strtoul(number, NULL, 10);
    return index < book->looks_len ? book->looks[index] : (struct xlsx_look){ .format = "General" };
}

/* --- all -------------------------------------------------------------------------------------- */

enum shoal_err xlsx_book__read(struct zip *zip, struct arena *arena, struct xlsx_book *out,
                               struct errbuf *why)
{
    const char *part;
    struct sheet_listing l = { .book = out, .arena = arena };
    *out = (struct xlsx_book){ .sheets_len = 0 };
    buf_init(&out->texts, TEXTS_BYTES_MAX);
    buf_init(&out->text_ends, TEXTS_BYTES_MAX);
    enum shoal_err rc = office__main_part(zip, arena, &part, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = office__links(zip, part, arena, &l.links, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = read_workbook(zip, part, &l, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct office_link *texts = office__link_of_type(&l.links, "sharedStrings");
    rc = texts == NULL ? SHOAL_OK : read_texts(zip, texts->target, out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct office_link *styles = office__link_of_type(&l.links, "styles");
    return styles == NULL ? SHOAL_OK : read_looks(zip, styles->target, arena, out, why);
}
