#include "extract/office/odf.h"

#include "base/mem.h"
#include "extract/office/odf_text.h"
#include "extract/office/sheet.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define TEXT_BYTES_MAX (64u << 20)
/* A cell that is repeated more often fills the sheet to its edge. */
#define REPEATED_MAX 1000

/* What a merged cell says, for the rows below it. */
struct above {
    char *text; /* owned */
    size_t len;
    uint32_t rows; /* that are still to come */
    bool is_number;
};

struct sheets {
    struct markup *out;
    struct odf_styles *styles;
    struct sheet sheet;
    bool in_sheet;
    uint32_t row;
    uint32_t repeated_row;
    bool is_row_hidden;
    uint32_t columns;         /* that were declared */
    unsigned groups;          /* of rows or columns, which a click unfolds */
    struct sheet_cell *cells; /* their texts are places in `texts` until the row ends */
    size_t *begins;
    size_t len;
    struct buf texts;
    struct above *above; /* for each column */
    /* The cell under way. */
    struct odf_text text;
    bool in_cell;
    bool is_covered;
    bool is_number;
    bool is_bold;
    uint32_t repeated;
    uint32_t rows_spanned;
    enum shoal_err rc;
};

static uint32_t number_of(struct xml *xml, const char *name)
{
    const char *value = xml__get(xml, name);
    unsigned long n = value == NULL ? 1 : strtoul(value, NULL, 10);
    return n == 0 || n > 10000000 ? 1 : (uint32_t)n;
}

static void begin_cell(struct sheets *s, struct xml *xml, bool is_covered)
{
    const char *type = xml__get(xml, "office:value-type");
    const struct odf_style style = odf_styles__find(s->styles, xml__get(xml, "table:style-name"));
    odf_text__reset(&s->text, style.run);
    s->in_cell = true;
    s->is_covered = is_covered;
    s->is_number = type != NULL && strcmp(type, "string") != 0 && strcmp(type, "boolean") != 0;
    s->is_bold = style.is_bold;
    s->repeated = number_of(xml, "table:number-columns-repeated");
    s->rows_spanned = number_of(xml, "table:number-rows-spanned");
}

static void put_cell(struct sheets *s, struct slice text, bool is_merged)
{
    assert(s->len < SHEET_COLUMNS_MAX);
    s->cells[s->len] = (struct sheet_cell){ .text = { .len = text.len },
                                            .is_number = s->is_number,
                                            .is_bold = s->is_bold,
                                            .is_merged = is_merged };
    s->begins[s->len++] = s->texts.len;
    buf_append_slice(&s->texts, text);
}

/* Covered cells say what the one above or on the left says, which covers them. */
static void put_covered(struct sheets *s)
{
    struct above *above = &s->above[s->len];
    if (above->rows > 0) {
        above->rows--;
        s->is_number = above->is_number;
        put_cell(s, slice_make(above->text, above->len), false);
    } else if (s->len > 0) {
        size_t left = s->len - 1;
        size_t len = s->cells[left].text.len;
        s->is_number = s->cells[left].is_number;
        if (buf_reserve(&s->texts, len) == SHOAL_OK) { /* the text is copied behind the others */
            put_cell(s, buf_part(&s->texts, s->begins[left], len), true);
        }
    } else {
        put_cell(s, slice_make(NULL, 0), false);
    }
}

static void keep_above(struct sheets *s, struct slice text)
{
    struct above *above = &s->above[s->len];
    mem_free(above->text);
    above->text = mem_strndup(text.data, text.len);
    above->len = above->text == NULL ? 0 : text.len;
    above->rows = s->rows_spanned - 1;
    above->is_number = s->is_number;
}

static void end_cell(struct sheets *s)
{
    styled_resolve(&s->text.text, 0);
    struct slice text = buf_slice(&s->text.text);
    uint32_t times = s->repeated < REPEATED_MAX || text.len == 0 ? s->repeated : 1;
    s->in_cell = false;
    for (uint32_t i = 0; i < times && s->len < SHEET_COLUMNS_MAX; i++) {
        if (s->is_covered) {
            put_covered(s);
            continue;
        }
        if (s->rows_spanned > 1 && text.len > 0) {
            keep_above(s, text);
        }
        put_cell(s, text, false);
    }
}

static void end_row(struct sheets *s)
{
    if (s->texts.failed != SHOAL_OK) {
        s->rc = s->texts.failed;
        return;
    }
    for (size_t i = 0; i < s->len; i++) {
        s->cells[i].text = buf_part(&s->texts, s->begins[i], s->cells[i].text.len);
    }
    const uint32_t times = s->repeated_row < REPEATED_MAX && s->texts.len > 0 ? s->repeated_row : 1;
    for (uint32_t i = 0; i < times; i++) {
        sheet__row(&s->sheet, s->row + i, s->is_row_hidden, s->cells, s->len);
    }
    s->row += s->repeated_row - 1;
}

static void begin_sheet(struct sheets *s, struct xml *xml)
{
    const char *name = xml__get(xml, "table:name");
    if (s->in_sheet) {
        xml__skip(xml); /* a table in a cell */
        return;
    }
    if (odf_styles__find(s->styles, xml__get(xml, "table:style-name")).is_hidden) {
        sheet__warn_hidden(s->out);
        xml__skip(xml);
        return;
    }
    sheet__begin(&s->sheet, s->out, slice_from_str(name == NULL ? "" : name));
    s->in_sheet = true;
    s->row = 0;
    s->columns = 0;
    for (size_t i = 0; i < SHEET_COLUMNS_MAX; i++) {
        s->above[i].rows = 0;
    }
}

static bool is_hidden(const struct sheets *s, struct xml *xml)
{
    const char *visibility = xml__get(xml, "table:visibility");
    return s->groups == 0 && visibility != NULL && strcmp(visibility, "collapse") == 0;
}

static bool is_group(const char *name)
{
    return strcmp(name, "table:table-row-group") == 0 ||
           strcmp(name, "table:table-column-group") == 0;
}

static void open_element(void *arg, struct xml *xml, const char *name)
{
    struct sheets *s = arg;
    if (s->rc != SHOAL_OK || !markup_is_wanted(s->out)) {
        xml__stop(xml, s->rc);
    } else if (strcmp(name, "table:table") == 0) {
        begin_sheet(s, xml);
    } else if (is_group(name)) {
        s->groups++;
    } else if (strcmp(name, "table:table-column") == 0 && s->in_sheet) {
        const uint32_t first = s->columns;
        s->columns += number_of(xml, "table:number-columns-repeated");
        if (is_hidden(s, xml)) {
            sheet__hide_columns(&s->sheet, first, s->columns - 1);
        }
    } else if (strcmp(name, "table:table-row") == 0) {
        s->is_row_hidden = is_hidden(s, xml);
        s->row++;
        s->repeated_row = number_of(xml, "table:number-rows-repeated");
        s->len = 0;
        buf_reset(&s->texts);
    } else if (strcmp(name, "table:table-cell") == 0) {
        begin_cell(s, xml, false);
    } else if (strcmp(name, "table:covered-table-cell") == 0) {
        begin_cell(s, xml, true);
    } else if (strcmp(name, "office:annotation") == 0 || strcmp(name, "table:shapes") == 0 ||
               strcmp(name, "table:tracked-changes") == 0 || strcmp(name, "draw:frame") == 0) {
        xml__skip(xml);
    } else if (s->in_cell && strcmp(name, "text:p") == 0 && s->text.text.len > 0) {
        buf_append_char(&s->text.text, '\n');
    } else if (s->in_cell) {
        (void)odf_text__open(&s->text, xml, name);
    } else {
        odf_styles__open(s->styles, xml, name);
    }
}

static void read_text(void *arg, struct slice text)
{
    struct sheets *s = arg;
    if (s->in_cell) {
        odf_text__append(&s->text, text);
    }
}

static void close_element(void *arg, const char *name)
{
    struct sheets *s = arg;
    odf_text__close(&s->text, name);
    s->groups -= s->groups > 0 && is_group(name);
    if (strcmp(name, "table:table-cell") == 0 || strcmp(name, "table:covered-table-cell") == 0) {
        end_cell(s);
    } else if (strcmp(name, "table:table-row") == 0 && s->in_sheet) {
        end_row(s);
    } else if (strcmp(name, "table:table") == 0 && s->in_sheet) {
        enum shoal_err rc = sheet__end(&s->sheet);
        s->rc = s->rc == SHOAL_OK ? rc : s->rc;
        s->in_sheet = false;
    }
}

enum shoal_err odf_sheets__read(struct zip *zip, struct odf_styles *styles, struct markup *out,
                                struct errbuf *why)
{
    struct sheets s = { .out = out, .styles = styles };
    const struct xml_reader reader = {
        .open = open_element, .text = read_text, .close = close_element, .arg = &s
    };
    odf_text__init(&s.text, styles);
    buf_init(&s.texts, TEXT_BYTES_MAX);
    s.cells = mem_calloc(SHEET_COLUMNS_MAX, sizeof(*s.cells));
    s.begins = mem_calloc(SHEET_COLUMNS_MAX, sizeof(*s.begins));
    s.above = mem_calloc(SHEET_COLUMNS_MAX, sizeof(*s.above));
    enum shoal_err rc = s.cells == NULL || s.begins == NULL || s.above == NULL
                            ? SHOAL_ENOMEM
                            : xml__read(zip, "content.xml", &reader, why);
    if (s.in_sheet) {
        enum shoal_err ended = sheet__end(&s.sheet);
        rc = rc == SHOAL_OK ? ended : rc;
    }
    for (size_t i = 0; s.above != NULL && i < SHEET_COLUMNS_MAX; i++) {
        mem_free(s.above[i].text);
    }
    mem_free(s.cells);
    mem_free(s.begins);
    mem_free(s.above);
    buf_release(&s.texts);
    odf_text__release(&s.text);
    return rc != SHOAL_OK ? rc : s.rc;
}
