/* Excel (.xlsx): each sheet is read twice, first for what stands behind its rows and changes them:
 * merged cells and links. */
#include "base/mem.h"
#include "extract/kind.h"
#include "extract/office/sheet.h"
#include "extract/office/xlsx_book.h"
#include "extract/office/xlsx_format.h"
#include "extract/xml.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ARENA_BYTES_MAX (256u << 20)
#define ROW_BYTES_MAX (64u << 20)
#define AREAS_MAX 100000
#define OPEN_AREAS_MAX 256 /* merged cells that one row crosses */

struct xlsx_place {
    uint32_t row; /* from 1 */
    uint32_t column;
};

/* Cells that were merged, or have a link. */
struct area {
    struct xlsx_place first;
    struct xlsx_place last;
    const char *link;  /* NULL: merged */
    struct slice text; /* of merged ones, once it is known; in the arena */
    bool is_number;
};

struct xlsx_cell {
    size_t begin; /* in the row's text */
    size_t len;
    bool is_number;
    bool is_bold;
    bool is_merged;
};

struct xlsx {
    struct zip *zip;
    struct arena arena;
    struct markup *out;
    struct xlsx_book book;
    struct office_links links;
    struct buf found;   /* of struct area, as they are found */
    struct area *areas; /* by first row */
    size_t areas_len;
    size_t next_area;
    struct area *open[OPEN_AREAS_MAX]; /* those that the present row crosses */
    size_t open_len;
    struct sheet sheet;
    struct buf text; /* of the present row */
    struct xlsx_cell *cells;
    struct sheet_cell *row;
    size_t cells_len;
    struct xlsx_place at;
    char type[16];
    struct xlsx_look look;
    struct buf value; /* as the file has it */
    struct buf shown; /* as people see it */
};

/* --- places ----------------------------------------------------------------------------------- */

/* "BC12" */
static const char *read_place(const char *text, struct xlsx_place *out)
{
    *out = (struct xlsx_place){ .row = 0 };
    for (; *text >= 'A' && *text <= 'Z' && out->column < SHEET_COLUMNS_MAX; text++) {
        out->column = 26 * out->column + (uint32_t)(*text - 'A' + 1);
    }
    for (; *text >= '0' && *text <= '9' && out->row < 100000000; text++) {
        out->row = 10 * out->row + (uint32_t)(*text - '0');
    }
    return text;
}

static void add_area(struct xlsx *x, const char *reference, const char *link)
{
    struct area area = { .link = link };
    const char *rest = reference == NULL ? "" : read_place(reference, &area.first);
    area.last = area.first;
    if (*rest == ':') {
        read_place(rest + 1, &area.last);
    }
    if (area.first.row > 0 && area.first.column > 0) {
        buf_append(&x->found, &area, sizeof(area));
    }
}

static void open_before(void *arg, struct xml *xml, const char *name)
{
    struct xlsx *x = arg;
    if (strcmp(name, "s:mergeCell") == 0) {
        add_area(x, xml__get(xml, "ref"), NULL);
    } else if (strcmp(name, "s:hyperlink") == 0) {
        const struct office_link *link = office__link(&x->links, xml__get(xml, "r:id"));
        if (link != NULL && link->is_outside) {
            add_area(x, xml__get(xml, "ref"), link->target);
        }
    }
}

static int compare_rows(const void *a, const void *b)
{
    const struct area *p = a;
    const struct area *q = b;
    return (p->first.row > q->first.row) - (p->first.row < q->first.row);
}

static enum shoal_err find_areas(struct xlsx *x, const char *part, struct errbuf *why)
{
    const struct xml_reader reader = { .open = open_before, .arg = x };
    struct slice areas;
    buf_init(&x->found, AREAS_MAX * sizeof(struct area)); /* those beyond are not looked at */
    enum shoal_err rc = xml__read(x->zip, part, &reader, why);
    x->found.failed = x->found.failed == SHOAL_ETOOBIG ? SHOAL_OK : x->found.failed;
    rc = rc == SHOAL_OK ? buf_keep(&x->found, &x->arena, &areas) : rc;
    buf_release(&x->found);
    if (rc != SHOAL_OK) {
        return rc;
    }
    x->areas = (void *)areas.data;
    x->areas_len = areas.len / sizeof(*x->areas);
    x->next_area = 0;
    x->open_len = 0;
    qsort(x->areas, x->areas_len, sizeof(*x->areas), compare_rows);
    return SHOAL_OK;
}

/* --- cells ------------------------------------------------------------------------------------ */

static void put_text(struct xlsx *x, uint32_t column, struct slice text, bool is_number,
                     bool is_bold, bool is_merged)
{
    if (column == 0 || column > SHEET_COLUMNS_MAX || text.len == 0) {
        return;
    }
    while (x->cells_len < column) {
        x->cells[x->cells_len++] = (struct xlsx_cell){ .len = 0 };
    }
    x->cells[column - 1] = (struct xlsx_cell){ .begin = x->text.len,
                                               .len = text.len,
                                               .is_number = is_number,
                                               .is_bold = is_bold,
                                               .is_merged = is_merged };
    buf_append_slice(&x->text, text);
    assert(x->cells_len <= SHEET_COLUMNS_MAX);
}

static void end_cell(struct xlsx *x)
{
    struct slice value = buf_slice(&x->value);
    bool is_number = x->type[0] == '\0' || strcmp(x->type, "n") == 0;
    if (value.len == 0) {
        return;
    }
    if (strcmp(x->type, "s") == 0) {
        value = xlsx_book__text(&x->book, value);
    } else if (strcmp(x->type, "b") == 0) {
        value = slice_from_str(value.data[0] == '1' ? "TRUE" : "FALSE");
    }
    if (!is_number) {
        put_text(x, x->at.column, value, false, x->look.is_bold, false);
        return;
    }
    char *end = NULL;
    const char *text = buf_cstr(&x->value);
    double number = text == NULL ? 0 : strtod(text, &end);
    buf_reset(&x->shown);
    if (end == NULL || *end != '\0') {
        buf_append_slice(&x->shown, value);
    } else {
        xlsx_format__write(x->look.format, number, x->book.from_1904, &x->shown);
    }
    put_text(x, x->at.column, buf_slice(&x->shown), true, x->look.is_bold, false);
}

/* --- merged cells and links ------------------------------------------------------------------- */

static void open_areas(struct xlsx *x)
{
    size_t kept = 0;
    for (size_t i = 0; i < x->open_len; i++) {
        if (x->open[i]->last.row >= x->at.row) {
            x->open[kept++] = x->open[i];
        }
    }
    x->open_len = kept;
    while (x->next_area < x->areas_len && x->areas[x->next_area].first.row <= x->at.row) {
        struct area *area = &x->areas[x->next_area++];
        if (area->last.row >= x->at.row && x->open_len < OPEN_AREAS_MAX) {
            x->open[x->open_len++] = area;
        }
    }
}

/* What the first cell of a merged area says holds for all rows of it, and across the first. */
static void fill_merged(struct xlsx *x, struct area *area)
{
    uint32_t column = area->first.column;
    const struct xlsx_cell *first = column <= x->cells_len ? &x->cells[column - 1] : NULL;
    if (area->first.row == x->at.row && first != NULL && first->len > 0) {
        const char *copy = arena_strndup(&x->arena, x->text.data + first->begin, first->len);
        area->text = slice_make(copy, copy == NULL ? 0 : first->len);
        area->is_number = first->is_number;
    } else {
        put_text(x, column, area->text, area->is_number, false, false);
    }
    for (uint32_t i = column + 1; i <= area->last.column && i <= SHEET_COLUMNS_MAX; i++) {
        put_text(x, i, area->text, area->is_number, false, true);
    }
}

static void add_link(struct xlsx *x, const struct area *area)
{
    uint32_t column = area->first.column;
    struct xlsx_cell cell = column <= x->cells_len ? x->cells[column - 1]
                                                   : (struct xlsx_cell){ .len = 0 };
    if (cell.len == 0 ||
        memmem(x->text.data + cell.begin, cell.len, area->link, strlen(area->link)) != NULL) {
        return;
    }
    buf_reset(&x->shown);
    buf_printf(&x->shown, "%.*s (%s)", (int)cell.len, x->text.data + cell.begin, area->link);
    put_text(x, column, buf_slice(&x->shown), false, cell.is_bold, false);
}

static void end_row(struct xlsx *x)
{
    open_areas(x);
    for (size_t i = 0; i < x->open_len; i++) {
        if (x->open[i]->link == NULL) {
            fill_merged(x, x->open[i]);
        } else {
            add_link(x, x->open[i]);
        }
    }
    for (size_t i = 0; i < x->cells_len && x->text.failed == SHOAL_OK; i++) {
        const struct xlsx_cell *cell = &x->cells[i];
        x->row[i] = (struct sheet_cell){ .text = buf_part(&x->text, cell->begin, cell->len),
                                         .is_number = cell->is_number,
                                         .is_bold = cell->is_bold,
                                         .is_merged = cell->is_merged };
    }
    if (x->text.failed == SHOAL_OK) {
        sheet__row(&x->sheet, x->at.row, x->row, x->cells_len);
        buf_reset(&x->text);
    }
    x->cells_len = 0;
}

/* --- a sheet ---------------------------------------------------------------------------------- */

static void open_element(void *arg, struct xml *xml, const char *name)
{
    struct xlsx *x = arg;
    if (strcmp(name, "s:row") == 0) {
        const char *number = xml__get(xml, "r");
        x->at.row = number == NULL ? x->at.row + 1 : (uint32_t)strtoul(number, NULL, 10);
        x->at.column = 0;
        if (x->text.failed != SHOAL_OK || !markup_is_wanted(x->out)) {
            xml__stop(xml, x->text.failed);
        }
    } else if (strcmp(name, "s:c") == 0) {
        const char *reference = xml__get(xml, "r");
        const char *type = xml__get(xml, "t");
        struct xlsx_place place = { .column = x->at.column + 1 };
        if (reference != NULL) {
            read_place(reference, &place);
        }
        x->at.column = place.column;
        x->look = xlsx_book__look(&x->book, xml__get(xml, "s"));
        snprintf(x->type, sizeof(x->type), "%s", type == NULL ? "" : type);
        buf_reset(&x->value);
    } else if (strcmp(name, "s:rPh") == 0) {
        xml__skip(xml);
    } else if (strcmp(name, "s:v") == 0 || strcmp(name, "s:t") == 0) {
        xml__gather(xml, &x->value);
    }
}

static void close_element(void *arg, const char *name)
{
    struct xlsx *x = arg;
    if (strcmp(name, "s:c") == 0) {
        end_cell(x);
    } else if (strcmp(name, "s:row") == 0) {
        end_row(x);
    }
}

static enum shoal_err read_sheet(struct xlsx *x, const struct xlsx_sheet *sheet, struct errbuf *why)
{
    const struct xml_reader reader = { .open = open_element, .close = close_element, .arg = x };
    enum shoal_err rc = office__links(x->zip, sheet->part, &x->arena, &x->links, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = find_areas(x, sheet->part, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    x->at = (struct xlsx_place){ .row = 0 };
    sheet__begin(&x->sheet, x->out, slice_from_str(sheet->name));
    rc = xml__read(x->zip, sheet->part, &reader, why);
    enum shoal_err ended = sheet__end(&x->sheet);
    return rc != SHOAL_OK ? rc : ended;
}

static enum shoal_err read_sheets(struct xlsx *x, struct errbuf *why)
{
    enum shoal_err rc = xlsx_book__read(x->zip, &x->arena, &x->book, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = office__about(x->zip, x->out, why);
    for (size_t i = 0; i < x->book.sheets_len && rc == SHOAL_OK; i++) {
        rc = read_sheet(x, &x->book.sheets[i], why);
    }
    return rc;
}

bool kind__is_xlsx(struct slice bytes)
{
    return zip__holds(bytes, "xl/");
}

enum shoal_err kind__xlsx(struct slice bytes, struct markup *out, struct errbuf *why)
{
    struct xlsx *x = mem_calloc(1, sizeof(*x));
    if (x == NULL) {
        return SHOAL_ENOMEM;
    }
    x->out = out;
    arena_init(&x->arena, ARENA_BYTES_MAX);
    buf_init(&x->text, ROW_BYTES_MAX);
    buf_init(&x->value, ROW_BYTES_MAX);
    buf_init(&x->shown, ROW_BYTES_MAX);
    x->cells = arena_array(&x->arena, SHEET_COLUMNS_MAX, sizeof(*x->cells));
    x->row = arena_array(&x->arena, SHEET_COLUMNS_MAX, sizeof(*x->row));
    enum shoal_err rc = x->cells == NULL || x->row == NULL ? SHOAL_ENOMEM
                                                           : zip__open(bytes, &x->zip, why);
    rc = rc == SHOAL_OK ? read_sheets(x, why) : rc;
    zip__close(x->zip);
    xlsx_book__release(&x->book);
    buf_release(&x->text);
    buf_release(&x->value);
    buf_release(&x->shown);
    arena_release(&x->arena);
    mem_free(x);
    return rc;
}
