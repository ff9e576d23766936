/* Excel (.xlsx): each sheet is read twice, first for what stands behind its rows and changes them:
 * merged cells, links and declared tables. */
#include "extract/attachment.h"
#include "extract/kind.h"
#include "extract/office/office.h"
#include "extract/office/office_drawing.h"
#include "extract/office/pasted.h"
#include "extract/office/worksheet.h"
#include "extract/office/xlsx_book.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ARENA_BYTES_MAX (256u << 20)
#define SHEETS_MAX 10000
#define NUMBER_BYTES_MAX 64

struct xlsx {
    struct markup *out;
    struct zip *zip;
    struct arena arena;
    struct workbook book;
    struct office_links links; /* of the sheet, and then of its drawing */
    struct worksheet *sheet;
    size_t embedded;
    bool goes_on;
    uint32_t row; /* from 1 */
    bool is_hidden;
    uint32_t column; /* from 1 */
    char type[16];
    size_t style;
    bool has_formula;
    bool has_value; /* even an empty one */
    struct xlsx_text text;
    struct buf box; /* a paragraph of a drawing, or a header */
    struct drawing_state drawing;
    struct pasted_pictures pictures;
    const struct office_link *picture; /* under way; may be NULL */
    struct slice table_name;           /* of the table or pivot table under way */
};

/* --- before the rows -------------------------------------------------------------------------- */

/* "BC12"; both count from 1, and are 0 if they are missing. */
static const char *read_place(const char *text, uint32_t *row, uint32_t *column)
{
    *row = *column = 0;
    for (; *text >= 'A' && *text <= 'Z' && *column < SHEET_COLUMNS_MAX; text++) {
        *column = 26 * *column + (uint32_t)(*text - 'A' + 1);
    }
    for (; *text >= '0' && *text <= '9' && *row < 100000000; text++) {
        *row = 10 * *row + (uint32_t)(*text - '0');
    }
    return text;
}

/* A place that is missing lies beyond the sheet. */
static struct cell_range read_range(const char *reference)
{
    uint32_t rows[2];
    uint32_t columns[2];
    reference = reference == NULL ? "" : reference;
    const char *rest = read_place(reference, &rows[0], &columns[0]);
    read_place(*rest == ':' ? rest + 1 : reference, &rows[1], &columns[1]);
    return (struct cell_range){ rows[0] - 1, rows[1] - 1, columns[0] - 1, columns[1] - 1 };
}

static uint32_t number_of(struct xml *xml, const char *name)
{
    const char *value = xml__get(xml, name);
    return value == NULL ? 0 : (uint32_t)strtoul(value, NULL, 10);
}

static bool is_hidden(struct xml *xml)
{
    return xml__is_true(xml, "hidden") && number_of(xml, "outlineLevel") == 0;
}

static bool is_margin(const char *name)
{
    return strcmp(name, "s:oddHeader") == 0 || strcmp(name, "s:oddFooter") == 0;
}

static void open_before(void *arg, struct xml *xml, const char *name)
{
    struct xlsx *x = arg;
    if (strcmp(name, "s:sheetData") == 0 || strcmp(name, "mc:Fallback") == 0) {
        xml__skip(xml);
        return;
    }
    pasted__open_crop(&x->pictures, xml, name);
    office_drawing__open_run(&x->drawing, xml, name, &x->box);
    if (office_drawing__skip_hidden(&x->drawing, xml, name, x->out)) {
        x->picture = NULL;
    } else if (strcmp(name, "s:mergeCell") == 0) {
        worksheet__merge(x->sheet, read_range(xml__get(xml, "ref")));
    } else if (strcmp(name, "s:hyperlink") == 0) {
        const struct office_link *link = office__link(&x->links, xml__get(xml, "r:id"));
        if (link != NULL && link->is_outside) {
            worksheet__link(x->sheet, read_range(xml__get(xml, "ref")),
                            slice_from_str(link->target));
        }
    } else if (strcmp(name, "s:col") == 0 && is_hidden(xml)) {
        worksheet__hide_columns(x->sheet, number_of(xml, "min") - 1, number_of(xml, "max") - 1);
    } else if (strcmp(name, "s:autoFilter") == 0 || strcmp(name, "s:tablePart") == 0) {
        worksheet__filter(x->sheet);
    } else if (strcmp(name, "?:from") == 0) { /* Between two cells it need not tell its size. */
        x->pictures.frame_cm2 = INFINITY;
    } else if (pasted__extent(xml) > 0) {
        x->pictures.frame_cm2 = pasted__extent(xml);
    } else if (strcmp(name, "a:blip") == 0) {
        x->picture = office__link(&x->links, xml__get(xml, "r:embed"));
    } else if (is_margin(name) || strcmp(name, "a:t") == 0) {
        xml__gather(xml, &x->box);
    }
}

/* For the part of a table, or of a pivot table, whose last row of heads has the names. */
static void open_declared(void *arg, struct xml *xml, const char *name)
{
    struct xlsx *x = arg;
    const bool is_table = strcmp(name, "s:table") == 0;
    if (is_table || strcmp(name, "s:pivotTableDefinition") == 0) {
        const struct slice own = slice_from_str(xml__get(xml, is_table ? "displayName" : "name"));
        x->table_name = slice_from_str(arena_strndup(&x->arena, own.data, own.len));
    }
    if (is_table || strcmp(name, "s:location") == 0) {
        const uint32_t heads = is_table ? xml__get(xml, "headerRowCount") == NULL ||
                                              number_of(xml, "headerRowCount") > 0
                                        : number_of(xml, "firstDataRow");
        struct declared_table table = { .range = read_range(xml__get(xml, "ref")),
                                        .name = x->table_name,
                                        .has_head = heads > 0,
                                        .has_total = number_of(xml, "totalsRowCount") > 0 };
        table.range.first_row += heads > 0 ? heads - 1 : 0;
        worksheet__declare(x->sheet, &table);
    }
}

/* For a sheet, and for its drawing with the text boxes and pictures. */
static void close_before(void *arg, const char *name)
{
    struct xlsx *x = arg;
    office_drawing__close_run(&x->drawing, name, &x->box);
    if (is_margin(name) || strcmp(name, "a:p") == 0) {
        (is_margin(name) ? worksheet__margin : worksheet__box)(x->sheet, buf_slice(&x->box));
        buf_reset(&x->box);
    } else if (strcmp(name, "?:pic") == 0 && x->picture != NULL) {
        pasted__add(&x->pictures, x->picture->target, x->pictures.frame_cm2);
    }
}

/* --- the rows --------------------------------------------------------------------------------- */

static void end_cell(struct xlsx *x)
{
    struct cell_text text = xlsx_text__take(&x->text);
    const uint32_t column = x->column - 1;
    char digits[NUMBER_BYTES_MAX] = "";
    char *end = digits;
    if (text.plain.len > 0 && text.plain.len < sizeof(digits)) {
        memcpy(digits, text.plain.data, text.plain.len);
    }
    /* Only a formula that gives a text can have an empty result. */
    if (x->has_formula && text.plain.len + text.runs.len == 0 &&
        !(x->has_value && strcmp(x->type, "str") == 0)) {
        text.plain = sheet__no_result(x->out);
    }
    const bool is_number = x->type[0] == '\0' || strcmp(x->type, "n") == 0;
    const double number = is_number ? strtod(digits, &end) : 0;
    if (strcmp(x->type, "s") == 0 && digits[0] != '\0') {
        worksheet__text(x->sheet, column, x->style,
                        workbook__text(&x->book, strtoul(digits, NULL, 10)));
    } else if (strcmp(x->type, "b") == 0 && digits[0] != '\0') {
        worksheet__flag(x->sheet, column, false, digits[0] == '1');
    } else if (end != digits && *end == '\0') {
        worksheet__number(x->sheet, column, x->style, number);
    } else {
        worksheet__text(x->sheet, column, x->style, text);
    }
}

static void open_element(void *arg, struct xml *xml, const char *name)
{
    struct xlsx *x = arg;
    if (strcmp(name, "s:row") == 0) {
        x->row = xml__get(xml, "r") == NULL ? x->row + 1 : number_of(xml, "r");
        x->is_hidden = is_hidden(xml);
        x->column = 0;
        if (!x->goes_on) {
            xml__stop(xml, SHOAL_OK);
        }
    } else if (strcmp(name, "s:c") == 0) {
        const char *reference = xml__get(xml, "r");
        const char *type = xml__get(xml, "t");
        uint32_t row;
        x->column++;
        if (reference != NULL) {
            read_place(reference, &row, &x->column);
        }
        x->style = number_of(xml, "s");
        x->has_formula = x->has_value = false;
        (void)snprintf(x->type, sizeof(x->type), "%s", type == NULL ? "" : type);
    } else {
        x->has_formula = x->has_formula || strcmp(name, "s:f") == 0;
        x->has_value = x->has_value || strcmp(name, "s:v") == 0;
        xlsx_text__open(&x->text, xml, name);
    }
}

static void close_element(void *arg, const char *name)
{
    struct xlsx *x = arg;
    if (strcmp(name, "s:c") == 0) {
        end_cell(x);
    } else if (strcmp(name, "s:row") == 0) {
        x->goes_on = worksheet__row(x->sheet, x->row - 1, x->is_hidden);
    } else {
        xlsx_text__close(&x->text, name);
    }
}

/* --- the file --------------------------------------------------------------------------------- */

static enum shoal_err read_sheet(struct xlsx *x, const char *part, struct errbuf *why)
{
    const struct xml_reader before = { .open = open_before, .close = close_before, .arg = x };
    const struct xml_reader rows = { .open = open_element, .close = close_element, .arg = x };
    TRY(office__links(x->zip, part, &x->arena, &x->links, why));
    x->embedded += office__count_embedded(&x->links);
    TRY(xml__read(x->zip, part, &before, why));
    const struct xml_reader declared = { .open = open_declared, .arg = x };
    for (const struct office_link *l = x->links.links; l < x->links.links + x->links.len; l++) {
        if ((strcmp(l->type, "table") == 0 || strcmp(l->type, "pivotTable") == 0) &&
            xml__read(x->zip, l->target, &declared, NULL) != SHOAL_OK) {
            markup_warn(x->out, "the declaration of a table is damaged, so its range is guessed");
        }
    }
    const struct office_link *drawing = office__link_of_type(&x->links, "drawing");
    if (drawing != NULL &&
        (office__links(x->zip, drawing->target, &x->arena, &x->links, NULL) != SHOAL_OK ||
         xml__read(x->zip, drawing->target, &before, NULL) != SHOAL_OK)) {
        markup_warn(x->out, "the pictures and text boxes of a sheet are damaged, and not read");
    }
    x->row = 0;
    x->goes_on = true;
    return xml__read(x->zip, part, &rows, why);
}

static enum shoal_err read_sheets(struct xlsx *x, struct errbuf *why)
{
    struct buf list;
    buf_init(&list, SHEETS_MAX * sizeof(struct xlsx_sheet));
    enum shoal_err rc = xlsx_book__read(x->zip, &x->book, &list, why);
    rc = rc == SHOAL_OK ? office__about(x->zip, x->out, why) : rc;
    const struct xlsx_sheet *sheets = (const void *)list.data;
    for (size_t i = 0; i < list.len / sizeof(*sheets) && rc == SHOAL_OK; i++) {
        if (sheets[i].is_hidden) {
            sheet__warn_hidden(x->out);
            continue;
        }
        worksheet__begin(x->sheet, slice_from_str(sheets[i].name));
        rc = read_sheet(x, sheets[i].part, why);
        const enum shoal_err ended = worksheet__end(x->sheet);
        pasted__write(&x->pictures, x->zip, x->out);
        rc = rc == SHOAL_OK ? ended : rc;
    }
    attachment__warn_embedded(x->out, x->embedded);
    buf_release(&list);
    return rc;
}

bool kind__is_xlsx(struct slice bytes)
{
    return office__holds(bytes, "xl/");
}

enum shoal_err kind__xlsx(struct slice bytes, struct markup *out, struct errbuf *why)
{
    struct xlsx x = { .out = out };
    arena_init(&x.arena, ARENA_BYTES_MAX);
    workbook__init(&x.book);
    xlsx_text__init(&x.text);
    buf_init(&x.box, ARENA_BYTES_MAX);
    x.sheet = worksheet__new(&x.book, out);
    enum shoal_err rc = x.sheet == NULL ? SHOAL_ENOMEM : zip__open(bytes, &x.zip, why);
    rc = rc == SHOAL_OK ? read_sheets(&x, why) : rc;
    zip__close(x.zip);
    worksheet__free(x.sheet);
    buf_release(&x.box);
    xlsx_text__release(&x.text);
    workbook__release(&x.book);
    arena_release(&x.arena);
    return rc;
}
