/* A grid is drawn with "+", "-" and "|"; in a simple table "=" underline the columns. In both a
 * border says where the columns stand, counted in characters, and a second "=" border that the rows
 * above it are names. A cell may have several lines. */
#include "extract/markup/rst_table.h"

#include "base/scan.h"
#include "extract/markup/rst_rows.h"

#include <assert.h>

#define BORDER_BYTES_MIN 3

struct rst_table {
    size_t begins[RST_COLUMNS_MAX]; /* of the columns, in characters */
    size_t ends[RST_COLUMNS_MAX];
    size_t len;
    bool is_grid;
    struct rst_rows rows;
};

bool rst_table__begins(struct slice line)
{
    line = line_trim(line);
    if (line.len > 4 && line.data[0] == '+') {
        return line.data[line.len - 1] == '+' && line_has_only(line, "+-=");
    }
    return line_has_only(line, "= ") && memchr(line.data, ' ', line.len) != NULL;
}

/* The bytes of some characters; `begin` and `end` count these. */
static struct slice cut(struct slice line, size_t begin, size_t end)
{
    size_t at = 0;
    size_t from = line.len;
    for (size_t i = 0; i < line.len; i++) {
        if (((unsigned char)line.data[i] & 0xC0) == 0x80) {
            continue;
        }
        from = at == begin ? i : from;
        if (at == end) {
            return slice_make(line.data + from, i - from);
        }
        at++;
    }
    return line_from(line, from);
}

static void read_border(struct rst_table *t, struct slice line)
{
    char gap = t->is_grid ? '+' : ' ';
    size_t at = line_indent(line) + t->is_grid;
    t->len = 0;
    while (at < line.len) {
        size_t end = at;
        while (end < line.len && line.data[end] != gap) {
            end++;
        }
        if (end > at && t->len == RST_COLUMNS_MAX) {
            t->ends[t->len - 1] = end; /* The last column takes those beyond the limit. */
        } else if (end > at) {
            t->begins[t->len] = at;
            t->ends[t->len++] = end;
        }
        at = end + 1;
    }
    if (!t->is_grid && t->len > 0) {
        t->ends[t->len - 1] = SIZE_MAX; /* the text of the last column may be longer */
    }
}

static void add_line(struct rst_table *t, struct slice line, uint32_t number)
{
    for (size_t i = 0; i < t->len; i++) {
        size_t begin = t->begins[i];
        size_t end = t->ends[i];
        while (t->is_grid && i + 1 < t->len && !slice_is(cut(line, end, end + 1), "|")) {
            end = t->ends[++i]; /* a cell over several columns */
        }
        const struct slice text = cut(line, begin, end);
        size_t first = i;
        while (t->begins[first] != begin) {
            first--;
        }
        assert(first <= i && i < t->len);
        /* A border may lie within the row, but a lone "-" or "+" is a value. */
        if (line_trim(text).len < BORDER_BYTES_MIN || !line_has_only(line_trim(text), "+-")) {
            rst_rows__add(&t->rows, first, 0, text, number);
        }
    }
}

/* Are the rows below this border, up to the next one of "=", the body, and those above the names?
 */
static bool has_names(struct text_lines lines, bool is_grid)
{
    size_t borders = 1;
    while (lines_next(&lines)) {
        struct slice line = line_trim(lines.line);
        if (line.len == 0 && is_grid) {
            break;
        }
        if (is_grid && line_has_only(line, "+=")) {
            return true;
        }
        if (!is_grid && line_has_only(line, "= ")) {
            borders++;
            if (line_is_blank(lines_peek(&lines))) {
                break;
            }
        }
    }
    return borders > 2;
}

void rst_table__put(struct text_lines *lines, struct rst_writer writer)
{
    struct rst_table t = { .is_grid = line_trim(lines->line).data[0] == '+' };
    bool are_names = has_names(*lines, t.is_grid);
    read_border(&t, lines->line);
    rst_rows__init(&t.rows, writer, t.len);
    for (struct text_lines next = *lines; lines_next(&next); *lines = next) {
        struct slice line = line_trim(next.line);
        bool is_border = line_has_only(line, t.is_grid ? "+-=" : "= ");
        if (line.len == 0 && t.is_grid) {
            break;
        }
        if (is_border) {
            rst_rows__write(&t.rows, are_names);
            are_names = false;
            if (!t.is_grid && line_is_blank(lines_peek(&next))) {
                *lines = next;
                break;
            }
            continue;
        }
        bool goes_on = t.is_grid || line_is_blank(cut(next.line, t.begins[0], t.ends[0]));
        if (!goes_on && !are_names) {
            rst_rows__write(&t.rows, false);
        }
        t.rows.line = t.rows.line == 0 ? next.number : t.rows.line;
        add_line(&t, next.line, next.number);
    }
    rst_rows__write(&t.rows, are_names);
    rst_rows__finish(&t.rows);
}
