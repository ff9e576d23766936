/* The options say how many rows name the columns. A csv-table may have the names in an option:
 *
 *     .. list-table:: Sizes        .. csv-table:: Sizes
 *        :header-rows: 1              :header: "App", "Size"
 *
 *        * - App                      "Mail", 17
 *          - Size
 *        * - Mail
 *          - 17
 */
#include "extract/markup/rst_table_directive.h"

#include "base/csv.h"
#include "extract/markup/rst_cell.h"
#include "extract/markup/rst_inline.h"
#include "extract/markup/rst_rows.h"

struct table_directive {
    struct rst_rows rows;
    size_t rows_len;    /* that have begun */
    size_t header_rows; /* that name the columns */
    struct slice header;
    char separator;
    char quote;
};

static void set_option(struct table_directive *t, struct slice name, struct slice value)
{
    if (slice_is(name, "header-rows") && value.len == 1 && line_has_only(value, "123456789")) {
        t->header_rows = (size_t)(value.data[0] - '0');
    } else if (slice_is(name, "header")) {
        t->header = value;
    } else if (slice_is(name, "delim") && value.len == 1) {
        t->separator = value.data[0];
    } else if (slice_is(name, "delim") && line_is_one_of(value, "tab space")) {
        t->separator = slice_is(value, "tab") ? '\t' : ' ';
    } else if (slice_is(name, "quote") && value.len == 1) {
        t->quote = value.data[0];
    } else if (line_is_one_of(name, "file url")) {
        markup_warn(t->rows.writer.paragraph->out,
                    "the table in %.*s is not read: add it as a document", (int)value.len,
                    value.data);
    }
}

/* Writes the row before. Several rows of names are gathered as one. */
static void begin_row(struct table_directive *t, uint32_t line)
{
    if (t->rows_len >= t->header_rows) {
        rst_rows__write(&t->rows, t->rows_len == t->header_rows);
        t->rows.line = 0;
    }
    t->rows.line = t->rows.line == 0 ? line : t->rows.line;
    t->rows_len++;
}

/* --- lists ------------------------------------------------------------------------------------ */

/* If an item of a list begins at *at, moves *at to its text. *indent is that of the list's bullets;
 * deeper ones belong to an inner list. */
static bool take_bullet(struct slice line, size_t *at, size_t *indent)
{
    if (!rst_cell__has_bullet(line, *at) || *at > *indent) {
        return false;
    }
    *indent = *at;
    *at += 1 + line_indent(line_from(line, *at + 1));
    return true;
}

static void read_list(struct table_directive *t, struct text_lines body)
{
    size_t row_indent = SIZE_MAX;
    size_t cell_indent = SIZE_MAX;
    size_t cells = 0; /* that have begun in the row */
    while (lines_next(&body)) {
        size_t at = line_indent(body.line);
        if (take_bullet(body.line, &at, &row_indent)) {
            begin_row(t, body.number);
            cell_indent = SIZE_MAX;
            cells = 0;
        }
        cells += take_bullet(body.line, &at, &cell_indent);
        if (at < body.line.len && t->rows.line == 0) {
            t->rows.line = body.number;
        }
        /* Bullets count as indent. A line without them keeps its own, which may have tabs. */
        const size_t skipped = at > line_indent(body.line) ? at : 0;
        rst_rows__add(&t->rows, cells > 0 ? cells - 1 : 0, skipped, line_from(body.line, skipped),
                      body.number);
    }
}

/* --- CSV -------------------------------------------------------------------------------------- */

/* The first line of `text` is line `first` of the file. Each line end in it is read as `end`. */
static void read_csv(struct table_directive *t, struct slice text, uint32_t first, char separator,
                     const char *end)
{
    struct buf trimmed;
    struct csv csv;
    buf_init(&trimmed, text.len + 1);
    for (struct text_lines lines = lines_of(text); lines_next(&lines);) {
        buf_append_slice(&trimmed, line_strip(lines.line, separator == '\t' ? " " : " \t"));
        buf_append_str(&trimmed, lines.rest.len > 0 ? end : "");
    }
    enum shoal_err rc = csv_open(&csv, buf_slice(&trimmed));
    rc = rc == SHOAL_OK ? trimmed.failed : rc;
    csv.separator = separator;
    csv.quote = t->quote;
    while (rc == SHOAL_OK && csv_next(&csv, &rc)) {
        if (csv.cells_len == 1 && line_is_blank(csv.cells[0])) {
            continue;
        }
        begin_row(t, first + csv.line - 1);
        for (size_t i = 0; i < csv.cells_len; i++) {
            rst_rows__add(&t->rows, i, 0, line_trim(csv.cells[i]), first + csv.line - 1);
        }
    }
    if (rc != SHOAL_OK) {
        markup_warn(t->rows.writer.paragraph->out, "a table is not read from line %u on: %s",
                    first + csv.line - 1, err_text(rc));
    }
    csv_close(&csv);
    buf_release(&trimmed);
}

void rst_table_directive__put(struct slice name, struct slice caption, struct text_lines body,
                              struct rst_writer writer)
{
    struct table_directive t = { .separator = ',', .quote = '"' };
    const uint32_t line = body.number;
    rst_rows__init(&t.rows, writer, 0);
    t.rows.caption = caption;
    markup_line(writer.paragraph->out, line);
    for (struct slice option, value; rst_inline__take_option(&body, 0, &option, &value);) {
        set_option(&t, option, value);
    }
    if (slice_is(name, "list-table")) {
        t.rows.joint = " ";
        read_list(&t, body);
    } else {
        /* The names may stand between commas even if the rows have another separator. */
        const bool has_separator = t.header.len > 0 &&
                                   memchr(t.header.data, t.separator, t.header.len) != NULL;
        t.header_rows += t.header.len > 0;
        read_csv(&t, t.header, line, has_separator ? t.separator : ',', " ");
        read_csv(&t, body.rest, body.number + 1, t.separator, "\n");
    }
    rst_rows__write(&t.rows, false);
    rst_rows__finish(&t.rows);
}
