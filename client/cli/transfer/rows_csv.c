/* Rows of CSV. The first line names the columns.
 *
 * A column has numbers or truth values only if all its cells in the whole file are such. So a
 * column of postal codes stays text if one begins with a zero. An empty cell is no value. */
#include "base/csv.h"
#include "base/hash_map.h"
#include "base/mem.h"
#include "base/scan.h"
#include "client/cli/transfer/rows.h"

#include <inttypes.h>
#include <stdio.h>

#define NAMES_BYTES_MAX (16u << 20)
/* Each integer of so many digits fits 63 bits. */
#define INTEGER_DIGITS_MAX 18

struct csv_column {
    struct slice name;
    bool has_no_number, has_no_truth; /* Some cell is none. */
    bool has_number;
    uint32_t text_line; /* of the first cell that is no number */
};

struct csv_rows {
    struct row_reader base;
    struct csv csv;
    struct csv_column *columns;
    size_t columns_len;
    bool has_padding; /* A blank follows each separator. */
    struct arena names;
    struct buf text;
};

static size_t count_digits(struct slice text, size_t at)
{
    size_t end = at;
    while (end < text.len && char_is_digit(text.data[end])) {
        end++;
    }
    return end - at;
}

static bool is_at(struct slice text, size_t at, const char *chars)
{
    return at < text.len && line_has_only(slice_make(text.data + at, 1), chars);
}

/* It has the form of JSON. A longer integer would lose digits, and a longer exponent overflow. */
static bool is_number(struct slice text)
{
    size_t at = is_at(text, 0, "-");
    const size_t whole = count_digits(text, at);
    if (whole == 0 || (whole > 1 && text.data[at] == '0')) {
        return false;
    }
    at += whole;
    if (whole > INTEGER_DIGITS_MAX) {
        const struct slice most = SLICE_LIT("9223372036854775807");
        return at == text.len && whole == most.len &&
               slice_compare(line_from(text, at - whole), most) <= 0;
    }
    if (is_at(text, at, ".") && count_digits(text, at + 1) > 0) {
        at += 1 + count_digits(text, at + 1);
    }
    if (is_at(text, at, "eE") && is_at(text, at + 1, "+-")) {
        const size_t digits = count_digits(text, at + 2);
        at += digits == 1 || digits == 2 ? 2 + digits : 0;
    }
    return at == text.len;
}

static size_t count_filled(const struct csv *c)
{
    size_t len = c->cells_len;
    while (len > 0 && line_is_blank(c->cells[len - 1])) {
        len--;
    }
    return len;
}

/* Passes over empty records. SHOAL_ENOTFOUND at the end. */
static enum shoal_err next_record(struct csv *c)
{
    enum shoal_err rc = SHOAL_OK;
    while (csv_next(c, &rc)) {
        if (count_filled(c) > 0) {
            return SHOAL_OK;
        }
    }
    return rc == SHOAL_OK ? SHOAL_ENOTFOUND : rc;
}

static bool fits_head(const struct csv_rows *r)
{
    return r->csv.cells_len >= r->columns_len && count_filled(&r->csv) <= r->columns_len;
}

static enum shoal_err next_row(struct row_reader *base, struct errbuf *why)
{
    struct csv_rows *r = (struct csv_rows *)base;
    struct json_writer w;
    TRY(next_record(&r->csv));
    base->number = r->csv.line;
    if (!fits_head(r)) {
        return err_set(why, SHOAL_EVALIDATION,
                       "it has %zu cells, but the first line names %zu columns", r->csv.cells_len,
                       r->columns_len);
    }
    buf_reset(&r->text);
    json_writer_init(&w, &r->text);
    json_begin_object(&w);
    for (size_t i = 0; i < r->columns_len; i++) {
        const struct csv_column *column = &r->columns[i];
        const struct slice cell = line_trim(r->csv.cells[i]);
        if (cell.len == 0) {
            continue;
        }
        json_key_slice(&w, column->name);
        if (!column->has_no_number) {
            json_put_raw(&w, cell);
        } else if (!column->has_no_truth) {
            json_put_bool(&w, line_is(cell, "true"));
        } else {
            const struct slice whole = r->csv.cells[i];
            json_put_string(&w, line_from(whole, r->has_padding && slice_begins(whole, " ")));
        }
    }
    json_end_object(&w);
    TRY(r->text.failed);
    return rows_parse(base, buf_slice(&r->text), why);
}

/* Reads up to the line with the names. */
static enum shoal_err begin(struct csv_rows *r, struct slice text, struct errbuf *why)
{
    csv_close(&r->csv);
    TRY(csv_open(&r->csv, text));
    const size_t usual = csv_find_form(&r->csv);
    const enum shoal_err rc = next_record(&r->csv);
    TRY(rc == SHOAL_ENOTFOUND ? err_set(why, SHOAL_EPARSE, "the file is empty") : rc);
    return r->csv.cells_len >= usual
               ? SHOAL_OK
               : err_set(
                     why, SHOAL_EPARSE,
                     "its first line must name the columns, but has %zu cells where most have %zu; "
                     "remove any title, and quote cells that have the separator",
                     r->csv.cells_len, usual);
}

/* A column without a name gets one by its place. */
static enum shoal_err take_names(struct csv_rows *r, struct errbuf *why)
{
    struct hash_map known;
    r->columns_len = count_filled(&r->csv);
    TRY_ALLOC(r->columns = arena_array(&r->names, r->columns_len, sizeof(*r->columns)));
    TRY(hash_map_init(&known, &r->names, r->columns_len));
    r->has_padding = r->columns_len > 1 && slice_begins(r->csv.cells[1], " ");
    for (size_t i = 0; i < r->columns_len; i++) {
        SCOPED(buf_release) struct buf text = buf_make(NAMES_BYTES_MAX);
        const struct slice cell = line_trim(r->csv.cells[i]);
        struct slice *name = &r->columns[i].name;
        if (slice_begins(cell, "[") || (is_number(cell) && slice_contains(cell, "."))) {
            return err_set(why, SHOAL_EPARSE,
                           "its first line must name the columns, but has values");
        }
        (void)(cell.len > 0 ? buf_append_slice(&text, cell)
                            : buf_printf(&text, "column_%zu", i + 1));
        TRY(buf_keep(&text, &r->names, name));
        for (struct hash_cursor c = hash_map_find(&known, hash_slice(*name)); hash_map_next(&c);) {
            if (slice_equal(r->columns[c.position].name, *name)) {
                return err_set(why, SHOAL_EPARSE, "two columns are named %.*s", SLICE_ARGS(*name));
            }
        }
        hash_map_add(&known, hash_slice(*name), i);
    }
    return SHOAL_OK;
}

static enum shoal_err find_types(struct csv_rows *r)
{
    enum shoal_err rc = SHOAL_OK;
    while ((rc = next_record(&r->csv)) == SHOAL_OK) {
        const size_t len = fits_head(r) ? r->columns_len : 0;
        for (size_t i = 0; i < len; i++) {
            struct csv_column *column = &r->columns[i];
            const struct slice cell = line_trim(r->csv.cells[i]);
            if (cell.len > 0) {
                const bool is_text = !is_number(cell);
                column->text_line = is_text && !column->has_no_number ? r->csv.line
                                                                      : column->text_line;
                column->has_no_number |= is_text;
                column->has_number |= !is_text;
                column->has_no_truth |= !line_is(cell, "true") && !line_is(cell, "false");
            }
        }
    }
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

/* A filter by a range would miss the numbers of such a column. */
static void note_mixed_columns(struct csv_rows *r)
{
    char text[ROWS_NOTE_MAX];
    size_t len = 0;
    for (const struct csv_column *c = r->columns; c < r->columns + r->columns_len; c++) {
        if (c->has_number && c->has_no_number) {
            (void)snprintf(text, sizeof(text),
                           "%s%.*s is text, since line %" PRIu32 " has no plain number there",
                           len > 0 ? "; " : "", SLICE_ARGS(c->name), c->text_line);
            len = slice_put(r->base.note, ROWS_NOTE_MAX, len, slice_from_str(text));
        }
    }
}

static void release(struct row_reader *base)
{
    struct csv_rows *r = (struct csv_rows *)base;
    csv_close(&r->csv);
    arena_release(&r->names);
    buf_release(&r->text);
}

enum shoal_err rows_open_csv(const struct rows_source *source, struct row_reader **out,
                             struct errbuf *why)
{
    struct csv_rows *r = mem_calloc(1, sizeof(*r));
    struct slice text;
    TRY_ALLOC(r);
    *out = &r->base;
    r->base = (struct row_reader){
        .next = next_row, .release = release, .unit = "line", .has_json_in_texts = true
    };
    r->names = arena_make(NAMES_BYTES_MAX);
    r->text = buf_make(TRANSFER_LINE_MAX);
    TRY(input_decode(source->input, source->encoding, why));
    TRY(input_load(source->input, &text, why));
    TRY(begin(r, text, why));
    TRY(take_names(r, why));
    TRY(find_types(r));
    note_mixed_columns(r);
    return begin(r, text, why);
}
