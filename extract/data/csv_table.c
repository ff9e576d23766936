/* Tables as text: a record becomes a row under its column names.
 *
 * Above the column names people write titles and dates, and programs notes: lines of one cell,
 * which become paragraphs. The first record with several cells has the column names, unless it
 * looks like the records below it. */
#include "base/scan.h"
#include "extract/data/csv.h"
#include "extract/kind.h"

#include <ctype.h>

#define SAMPLE_RECORDS 50

static size_t count_filled(const struct csv *c)
{
    size_t filled = 0;
    for (size_t i = 0; i < c->cells_len; i++) {
        filled += !line_is_blank(c->cells[i]);
    }
    return filled;
}

/* --- column names or not ---------------------------------------------------------------------- */

/* A number, an amount, a date or a time: what no column is called. */
static bool is_value(struct slice cell)
{
    size_t digits = 0;
    size_t letters = 0;
    for (size_t i = 0; i < cell.len; i++) {
        digits += isdigit((unsigned char)cell.data[i]) != 0;
        letters += isalpha((unsigned char)cell.data[i]) != 0;
    }
    return digits > 0 && letters <= 3 && letters < digits;
}

static bool is_year(struct slice cell)
{
    cell = line_trim(cell);
    return cell.len == 4 && is_value(cell) && (cell.data[0] == '1' || cell.data[0] == '2') &&
           isdigit((unsigned char)cell.data[1]) && isdigit((unsigned char)cell.data[2]) &&
           isdigit((unsigned char)cell.data[3]);
}

/* Cells with values: years side by side are names of columns, one year is a value. */
static size_t count_values(const struct slice *cells, size_t len)
{
    size_t values = 0;
    size_t years = 0;
    for (size_t i = 0; i < len; i++) {
        values += is_value(cells[i]);
        years += is_year(cells[i]);
    }
    return years > 1 ? values - years : values;
}

/* Does a text of the first record come again below, in its own column? Then it is one of a few
 * categories, and no name. `ahead` stands behind the first record. */
static bool comes_again(const struct csv *first, struct csv *ahead)
{
    enum shoal_err rc;
    for (size_t n = 0; n < SAMPLE_RECORDS && csv_next(ahead, &rc); n++) {
        for (size_t i = 0; i < first->cells_len && i < ahead->cells_len; i++) {
            if (first->cells[i].len > 0 && slice_equal(first->cells[i], ahead->cells[i])) {
                return true;
            }
        }
    }
    return false;
}

/* Are there two lines of names, groups above columns, as in "2021;;2022;" over
 * "plan;real;plan;real"? `ahead` stands behind the first record. */
static bool has_groups(const struct csv *first, struct csv *ahead)
{
    enum shoal_err rc;
    if (2 * count_filled(first) > first->cells_len + 1 || !csv_next(ahead, &rc)) {
        return false;
    }
    bool are_names = count_filled(ahead) == ahead->cells_len &&
                     ahead->cells_len >= first->cells_len &&
                     count_values(ahead->cells, ahead->cells_len) == 0;
    return are_names && csv_next(ahead, &rc) && count_values(ahead->cells, ahead->cells_len) > 0;
}

/* Puts the name of its group before that of each column that `c` has read. */
static enum shoal_err join_groups(struct csv *c, const struct csv *groups)
{
    struct slice group = slice_make("", 0);
    for (size_t i = 0; i < c->cells_len; i++) {
        if (i < groups->cells_len && !line_is_blank(groups->cells[i])) {
            group = line_trim(groups->cells[i]);
        }
        struct slice name = line_trim(c->cells[i]);
        char *joined = arena_alloc(&c->room, group.len + 1 + name.len);
        if (joined == NULL) {
            return SHOAL_ENOMEM;
        }
        memcpy(joined, group.data, group.len);
        joined[group.len] = ' ';
        memcpy(joined + group.len + 1, name.data, name.len);
        c->cells[i] = slice_make(joined, group.len + 1 + name.len);
    }
    return SHOAL_OK;
}

/* `c` has read the first record of the table. Begins it with the column names, if it has any, and
 * leaves `c` behind them. */
static enum shoal_err begin_table(struct csv *c, struct markup *out)
{
    const struct slice no_name = slice_make("", 0);
    struct csv ahead;
    enum shoal_err rc = csv_fork(c, &ahead);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (c->rest.len == 0 || count_values(c->cells, c->cells_len) > 0 || comes_again(c, &ahead)) {
        markup_table_begin(out, no_name, NULL, 0);
        markup_row(out, c->cells, c->cells_len);
        goto done;
    }
    csv_seek(&ahead, c);
    if (!has_groups(c, &ahead)) {
        markup_table_begin(out, no_name, c->cells, c->cells_len);
        goto done;
    }
    csv_seek(&ahead, c);
    if (csv_next(&ahead, &rc)) {
        rc = join_groups(&ahead, c);
        markup_table_begin(out, no_name, ahead.cells, ahead.cells_len);
    }
    csv_seek(c, &ahead);
done:
    csv_close(&ahead);
    return rc;
}

/* --- all -------------------------------------------------------------------------------------- */

/* Many programs end each record with separators. */
static void drop_empty_end(struct csv *c)
{
    while (c->cells_len > 0 && line_is_blank(c->cells[c->cells_len - 1])) {
        c->cells_len--;
    }
}

/* Finds the first record with several cells. What stands above it are paragraphs. */
static bool find_table(struct csv *c, struct markup *out, enum shoal_err *rc)
{
    while (csv_next(c, rc)) {
        drop_empty_end(c);
        if (count_filled(c) > 1) {
            return true;
        }
        markup_line(out, c->line);
        for (size_t i = 0; i < c->cells_len; i++) {
            markup_paragraph(out, c->cells[i]);
        }
    }
    return false;
}

static enum shoal_err put_table(struct csv *c, struct markup *out)
{
    enum shoal_err rc;
    if (!find_table(c, out, &rc)) {
        return rc;
    }
    markup_line(out, c->line);
    rc = begin_table(c, out);
    if (rc != SHOAL_OK) {
        return rc;
    }
    while (markup_is_wanted(out) && csv_next(c, &rc)) {
        drop_empty_end(c);
        markup_line(out, c->line);
        markup_row(out, c->cells, c->cells_len);
    }
    markup_table_end(out);
    return rc;
}

enum shoal_err kind__csv(struct slice bytes, struct markup *out, struct errbuf *why)
{
    struct csv c;
    enum shoal_err rc = csv_open(&c, bytes);
    if (rc != SHOAL_OK) {
        return rc;
    }
    markup_title_file(out);
    if (csv_find_form(&c) > 1) {
        rc = put_table(&c, out);
    } else {
        markup_lines(out, bytes); /* a list without columns */
    }
    if (rc == SHOAL_ETOOBIG) {
        err_set(why, rc, "line %u has more than %d columns", c.line, CSV_COLUMNS_MAX);
    }
    csv_close(&c);
    return rc;
}
