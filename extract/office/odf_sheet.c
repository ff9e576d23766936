#include "extract/office/odf.h"

#include "base/mem.h"
#include "extract/office/odf_text.h"
#include "extract/office/pasted.h"
#include "extract/office/sheet.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TEXT_BYTES_MAX (64u << 20)
/* A cell that is repeated more often fills the sheet to its edge. */
#define REPEATED_MAX 1000

/* A merged cell, for the rows below it. */
struct above {
    struct input_cell cell;
    uint32_t rows; /* that are still to come */
};

struct sheets {
    struct markup *out;
    struct odf_styles *styles;
    struct sheet sheet;
    bool in_sheet;
    uint32_t row;
    uint32_t repeated_row;
    bool is_row_hidden;
    unsigned box_format; /* of the paragraph in a drawing */
    unsigned span_format;
    size_t box_begin;
    uint32_t columns; /* that were declared */
    unsigned groups;  /* of rows or columns, which a click unfolds */
    struct input_cell *cells;
    size_t len;
    bool has_text;
    struct arena row_texts, merged_texts;
    struct above *above; /* for each column */
    /* Drawings follow their sheet. */
    struct zip *files;
    struct pasted_pictures pictures;
    struct buf boxes;
    unsigned drawn; /* elements that are open within one */
    /* The cell under way. */
    struct odf_text text;
    bool in_cell;
    bool is_covered;
    bool lacks_result; /* It has a formula, and so far not even an empty paragraph. */
    struct input_cell cell;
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

static struct slice keep(struct sheets *s, struct arena *arena, struct slice text)
{
    const char *copy = text.len == 0 ? "" : arena_strndup(arena, text.data, text.len);
    s->rc = copy == NULL ? SHOAL_ENOMEM : s->rc;
    return slice_make(copy, copy == NULL ? 0 : text.len);
}

/* Reads a duration of ISO 8601, such as "-P1DT12H30M". */
static double read_hours(const char *text)
{
    const double sign = text[0] == '-' ? -1 : 1;
    double seconds = 0;
    for (char *end; *(text += strcspn(text, "0123456789")) != '\0'; text = end) {
        const double n = strtod(text, &end);
        seconds += n * (*end == 'D' ? 86400 : *end == 'H' ? 3600 : *end == 'M' ? 60 : 1);
    }
    return sign * seconds / 3600;
}

static void read_value(struct sheets *s, struct xml *xml, struct slice type)
{
    const char *date = xml__get(xml, "office:date-value");
    const char *time = xml__get(xml, "office:time-value");
    const char *truth = xml__get(xml, "office:boolean-value");
    const char *value = xml__get(xml, "office:value");
    char digits[32];
    if (slice_is(type, "date") && date != NULL) {
        s->cell.type = CELL_DATE;
        value = date;
    } else if (slice_is(type, "time") && time != NULL) {
        s->cell.type = CELL_DURATION;
        (void)snprintf(digits, sizeof(digits), "%.15g", read_hours(time));
        value = digits;
    } else if (slice_is(type, "boolean") && truth != NULL) {
        s->cell.type = CELL_BOOLEAN;
        value = truth[0] == 't' ? "1" : "0";
    } else if (slice_is(type, "percentage") && value != NULL) {
        s->cell.type = CELL_NUMBER;
        s->cell.unit = SLICE_LIT("%");
        (void)snprintf(digits, sizeof(digits), "%.15g", 100 * strtod(value, NULL));
        value = digits;
    } else if (!slice_is(type, "string") && value != NULL) {
        s->cell.type = CELL_NUMBER;
    } else {
        return;
    }
    s->cell.value = keep(s, &s->row_texts, slice_from_str(value));
}

static void begin_cell(struct sheets *s, struct xml *xml, bool is_covered)
{
    const char *type = xml__get(xml, "office:value-type");
    const struct odf_style style = odf_styles__find(s->styles, xml__get(xml, "table:style-name"));
    odf_text__reset(&s->text, style.run);
    s->in_cell = true;
    s->is_covered = is_covered;
    s->lacks_result = xml__get(xml, "table:formula") != NULL && type == NULL;
    s->cell = (struct input_cell){ .is_bold = style.is_bold };
    if (type != NULL && (style.run.bits & STYLED_STRUCK) == 0) {
        read_value(s, xml, slice_from_str(type));
    }
    s->repeated = number_of(xml, "table:number-columns-repeated");
    s->rows_spanned = number_of(xml, "table:number-rows-spanned");
}

/* Covered cells say what the one above or on the left says, which covers them. */
static struct input_cell covering_cell(struct sheets *s)
{
    struct above *above = &s->above[s->len];
    struct input_cell cell = { .type = CELL_TEXT };
    if (above->rows > 0) {
        above->rows--;
        cell = above->cell;
        cell.is_carried = true;
    } else if (s->len > 0) {
        cell = s->cells[s->len - 1];
        cell.is_merged = true;
    }
    return cell;
}

static void end_cell(struct sheets *s)
{
    styled_resolve(&s->text.text, 0);
    const struct slice text = s->lacks_result && s->text.text.len == 0 ? sheet__no_result(s->out)
                                                                       : buf_slice(&s->text.text);
    const uint32_t times = s->repeated < REPEATED_MAX || text.len == 0 ? s->repeated : 1;
    const bool spans = s->rows_spanned > 1 && text.len > 0 && !s->is_covered;
    s->in_cell = false;
    s->has_text = s->has_text || text.len > 0;
    s->cell.text = keep(s, spans ? &s->merged_texts : &s->row_texts, text);
    s->cell.value = spans ? keep(s, &s->merged_texts, s->cell.value) : s->cell.value;
    for (uint32_t i = 0; i < times && s->len < SHEET_COLUMNS_MAX; i++, s->len++) {
        s->cells[s->len] = s->is_covered ? covering_cell(s) : s->cell;
        if (spans) {
            s->above[s->len] = (struct above){ s->cell, s->rows_spanned - 1 };
        }
    }
}

static void end_row(struct sheets *s)
{
    const uint32_t times = s->repeated_row < REPEATED_MAX && s->has_text ? s->repeated_row : 1;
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
    return s->groups == 0 && xml__is(xml, "table:visibility", "collapse");
}

static bool is_group(const char *name)
{
    return strcmp(name, "table:table-row-group") == 0 ||
           strcmp(name, "table:table-column-group") == 0;
}

static void open_in_drawing(struct sheets *s, struct xml *xml, const char *name)
{
    if (odf_styles__skip_hidden(s->styles, xml, name)) {
        return;
    }
    s->drawn++;
    pasted__open_odf(&s->pictures, s->styles, xml, name);
    const struct run_style style =
        odf_styles__find(s->styles, xml__get(xml, "text:style-name")).run;
    if (strcmp(name, "text:p") == 0) {
        buf_append_char(&s->boxes, '\n');
        s->box_begin = s->boxes.len;
        s->span_format = s->box_format = style.bits;
    } else if (strcmp(name, "text:span") == 0) {
        s->span_format = run_style__apply(style, s->span_format);
    } else if (strcmp(name, "text:a") != 0) {
        buf_append_char(&s->boxes, ' ');
    }
}

static void open_element(void *arg, struct xml *xml, const char *name)
{
    struct sheets *s = arg;
    if (s->rc != SHOAL_OK || !markup_is_wanted(s->out)) {
        xml__stop(xml, s->rc);
    } else if (strcmp(name, "office:annotation") == 0 ||
               strcmp(name, "table:tracked-changes") == 0 ||
               strcmp(name, "office:binary-data") == 0) {
        xml__skip(xml);
    } else if (s->drawn > 0 || strncmp(name, "draw:", 5) == 0) {
        open_in_drawing(s, xml, name);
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
        s->has_text = false;
        s->cell = (struct input_cell){ .type = CELL_TEXT };
        arena_reset(&s->row_texts);
    } else if (strcmp(name, "table:table-cell") == 0) {
        begin_cell(s, xml, false);
    } else if (strcmp(name, "table:covered-table-cell") == 0) {
        begin_cell(s, xml, true);
    } else if (s->in_cell && strcmp(name, "text:p") == 0 && s->text.text.len > 0) {
        buf_append_char(&s->text.text, '\n');
    } else if (s->in_cell) {
        s->lacks_result = false;
        (void)odf_text__open(&s->text, xml, name);
    } else {
        odf_styles__open(s->styles, xml, name);
    }
}

static void read_text(void *arg, struct slice text)
{
    struct sheets *s = arg;
    if (s->drawn > 0) {
        run__warn_if_hidden(s->out, s->span_format, text);
        run__append(&s->boxes, s->span_format, text);
        markup_fail(s->out, s->boxes.failed);
    } else if (s->in_cell) {
        odf_text__append(&s->text, text);
    }
}

static void close_element(void *arg, const char *name)
{
    struct sheets *s = arg;
    if (s->drawn > 0) {
        s->drawn--;
        s->span_format = strcmp(name, "text:span") == 0 ? s->box_format : s->span_format;
        if (strcmp(name, "text:p") == 0) {
            styled_resolve(&s->boxes, s->box_begin);
            s->span_format = 0;
        }
        return;
    }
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
        markup_paragraphs(s->out, &s->boxes);
        pasted__write(&s->pictures, s->files, s->out);
    }
}

enum shoal_err odf_sheets__read(struct zip *zip, struct zip *files, struct odf_styles *styles,
                                struct markup *out, struct errbuf *why)
{
    struct sheets s = { .out = out, .styles = styles, .files = files };
    const struct xml_reader reader = {
        .open = open_element, .text = read_text, .close = close_element, .arg = &s
    };
    buf_init(&s.boxes, TEXT_BYTES_MAX);
    odf_text__init(&s.text, styles);
    arena_init(&s.row_texts, TEXT_BYTES_MAX);
    arena_init(&s.merged_texts, 4 * (size_t)TEXT_BYTES_MAX);
    s.cells = mem_calloc(SHEET_COLUMNS_MAX, sizeof(*s.cells));
    s.above = mem_calloc(SHEET_COLUMNS_MAX, sizeof(*s.above));
    enum shoal_err rc = s.cells == NULL || s.above == NULL
                            ? SHOAL_ENOMEM
                            : xml__read(zip, "content.xml", &reader, why);
    if (s.in_sheet) {
        enum shoal_err ended = sheet__end(&s.sheet);
        rc = rc == SHOAL_OK ? ended : rc;
    }
    mem_free(s.cells);
    mem_free(s.above);
    arena_release(&s.row_texts);
    arena_release(&s.merged_texts);
    buf_release(&s.boxes);
    odf_text__release(&s.text);
    return rc != SHOAL_OK ? rc : s.rc;
}
