/* Rows of JSON. A file has one of these forms, and the first three stream:
 *
 *     lines     an object on each line
 *     values    objects one after the other, which may be indented
 *     list      one list of objects
 *     wrapped   one object that holds the rows: as a list of objects at any depth, as an object of
 *               objects there, as columns, which are members of equal length, or as nothing but
 *               vectors by their keys */
#include "base/array.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/scan.h"
#include "client/cli/transfer/cell.h"

#include <inttypes.h>
#include <stdio.h>

#define SEARCHED_DEPTH_MAX 8
#define NAME_BYTES_MAX 200
/* The column that has the key under which a row stood. */
#define KEY_COLUMN "row_key"
#define KEYED_NOTE "each member is a row, and its key the column " KEY_COLUMN

struct json_column {
    struct slice name;
    struct json_iter cells;
};

struct json_rows_reader {
    struct row_reader base;
    struct input *input;
    uint64_t lines_before;    /* the first value */
    struct json_doc *whole;   /* of a wrapped file */
    struct json_iter wrapped; /* its rows, unless it has columns */
    struct json_column *columns;
    size_t columns_len, columns_cap;
    bool keeps_keys; /* under which the columns list their rows */
    struct buf text; /* of a row that is made of columns or of a bare list */
};

/* --- the stream ------------------------------------------------------------------------------- */

/* Skips white space, and gives the next byte, or EOF. */
static enum shoal_err peek_token(struct input *in, int *out, uint64_t *lines, struct errbuf *why)
{
    for (struct slice rest;; input_skip(in, 1)) {
        TRY(input_peek(in, 1, &rest, why));
        *out = rest.len == 0 ? EOF : (unsigned char)rest.data[0];
        if (rest.len == 0 || !char_is_space(rest.data[0])) {
            return SHOAL_OK;
        }
        *lines += rest.data[0] == '\n';
    }
}

/* Gives the next value, of which only brackets and quotes are looked at. It ends before a comma or
 * a bracket that is not its own. SHOAL_ENOTFOUND: the input ends within it. */
static enum shoal_err peek_value(struct input *in, struct slice *out, struct errbuf *why)
{
    struct slice rest = { .len = 0 };
    size_t depth = 0;
    bool is_in_string = false;
    for (size_t i = 0; i < INPUT_WINDOW_MAX; i++) {
        if (i >= rest.len) {
            TRY(input_peek(in, i + 1, &rest, why));
            TRY(i < rest.len ? SHOAL_OK : SHOAL_ENOTFOUND);
        }
        const char c = rest.data[i];
        const bool closes = c == '}' || c == ']';
        if (is_in_string || c == '"') {
            is_in_string ^= c == '"';
            i += c == '\\';
        } else if (c == '{' || c == '[') {
            depth++;
        } else if (depth == 0 ? closes || c == ',' : closes && --depth == 0) {
            *out = slice_make(rest.data, i + (rest.data[0] == '{' || rest.data[0] == '['));
            return SHOAL_OK;
        }
    }
    return SHOAL_ETOOBIG;
}

/* A bare list is a row with only a vector. */
static enum shoal_err take_row(struct json_rows_reader *r, struct slice text, struct errbuf *why)
{
    if (slice_begins(text, "[")) {
        buf_reset(&r->text);
        TRY(JSON_BUILD(&r->text, KV_RAW(TRANSFER_VECTOR, text)));
        text = buf_slice(&r->text);
    }
    TRY(rows_parse(&r->base, text, why));
    return json_kind(r->base.fields) == JSON_OBJECT
               ? SHOAL_OK
               : err_set(why, SHOAL_EVALIDATION,
                         "a row is an object, such as {\"id\": 1, \"vector\": [0.1, 0.2]}");
}

static enum shoal_err next_line(struct row_reader *base, struct errbuf *why)
{
    struct json_rows_reader *r = (struct json_rows_reader *)base;
    struct slice rest;
    int first = EOF;
    TRY(peek_token(r->input, &first, &r->lines_before, why));
    TRY(first == EOF ? SHOAL_ENOTFOUND : SHOAL_OK);
    base->number = r->lines_before + 1;
    size_t len = 0;
    do {
        TRY(input_peek(r->input, len + 1, &rest, why));
        len = line_end(rest, len);
    } while (len == rest.len && r->input->stream != NULL);
    input_skip(r->input, len);
    return take_row(r, slice_make(rest.data, len), why);
}

static enum shoal_err take_value(struct json_rows_reader *r, const char *within, struct errbuf *why)
{
    struct slice text;
    r->base.number++;
    const enum shoal_err rc = peek_value(r->input, &text, why);
    if (rc == SHOAL_ENOTFOUND) {
        return err_set(why, SHOAL_EPARSE, "the file ends in the middle of %s", within);
    }
    TRY(rc);
    TRY(text.len > 0 ? SHOAL_OK : err_set(why, SHOAL_EPARSE, "a comma or a bracket is astray"));
    input_skip(r->input, text.len);
    return take_row(r, text, why);
}

static enum shoal_err next_value(struct row_reader *base, struct errbuf *why)
{
    struct json_rows_reader *r = (struct json_rows_reader *)base;
    int c = EOF;
    TRY(peek_token(r->input, &c, &r->lines_before, why));
    return c == EOF ? SHOAL_ENOTFOUND : take_value(r, "a value", why);
}

static enum shoal_err next_element(struct row_reader *base, struct errbuf *why)
{
    struct json_rows_reader *r = (struct json_rows_reader *)base;
    int c = EOF;
    TRY(peek_token(r->input, &c, &r->lines_before, why));
    if (c == ',' && base->number > 0) {
        input_skip(r->input, 1);
        TRY(peek_token(r->input, &c, &r->lines_before, why));
    }
    if (c != ']') {
        return take_value(r, "the list", why);
    }
    input_skip(r->input, 1);
    TRY(peek_token(r->input, &c, &r->lines_before, why));
    return c == EOF ? SHOAL_ENOTFOUND : err_set(why, SHOAL_EPARSE, "there is more behind the list");
}

/* --- rows within one object ------------------------------------------------------------------- */

static bool first_of(struct json_value v, struct json_value *out)
{
    struct json_iter it = json_iter(v);
    return json_next(&it, NULL, out);
}

static bool is_list_of_numbers(struct json_value v)
{
    double x = 0;
    return json_kind(v) == JSON_ARRAY && first_of(v, &v) && json_f64(v, &x);
}

static bool holds_numbers(struct json_value v)
{
    struct json_value member;
    bool holds = is_list_of_numbers(v);
    for (struct json_iter it = json_iter(v); !holds && json_next(&it, NULL, &member);) {
        holds = holds_numbers(member);
    }
    return holds;
}

static bool has_one_id(struct json_value object)
{
    struct json_value id;
    struct slice name;
    return rows_find_id(object, &name, &id);
}

/* A point of this program's own form has "vector". Any other row has floats as a member. */
static bool is_row(struct json_value object)
{
    struct json_value v;
    if (has_one_id(object) && json_get(object, TRANSFER_VECTOR, &v)) {
        return true;
    }
    for (struct json_iter it = json_iter(object); json_next(&it, NULL, &v);) {
        if (is_list_of_numbers(v) && first_of(v, &v) && json_kind(v) == JSON_F64) {
            return true;
        }
    }
    return false;
}

/* A list of rows begins with an object. An object of rows has several, and nothing else. */
static bool holds_rows(struct json_value container)
{
    struct json_value v;
    if (json_kind(container) == JSON_ARRAY) {
        return first_of(container, &v) && json_kind(v) == JSON_OBJECT && holds_numbers(container);
    }
    bool holds = json_len(container) > 1;
    for (struct json_iter it = json_iter(container); holds && json_next(&it, NULL, &v);) {
        holds = json_kind(v) == JSON_OBJECT && is_row(v);
    }
    return holds;
}

struct found_lists {
    size_t len;
    struct json_value first;
    char name[NAME_BYTES_MAX]; /* of the first */
};

static void find_lists(struct json_value container, const char *name, unsigned depth,
                       struct found_lists *out)
{
    struct slice key;
    struct json_value v;
    char inner[NAME_BYTES_MAX];
    if (holds_rows(container)) {
        if (out->len++ == 0) {
            out->first = container;
            (void)snprintf(out->name, sizeof(out->name), "%s", depth == 0 ? "." : name);
        }
    } else if (json_kind(container) == JSON_OBJECT && depth < SEARCHED_DEPTH_MAX) {
        for (struct json_iter it = json_iter(container); json_next(&it, &key, &v);) {
            (void)snprintf(inner, sizeof(inner), "%s.%.*s", name, SLICE_ARGS(key));
            find_lists(v, inner, depth + 1, out);
        }
    }
}

static enum shoal_err next_wrapped(struct row_reader *base, struct errbuf *why)
{
    struct json_rows_reader *r = (struct json_rows_reader *)base;
    struct slice key;
    TRY(json_next(&r->wrapped, &key, &base->fields) ? SHOAL_OK : SHOAL_ENOTFOUND);
    base->number++;
    if (json_kind(base->fields) != JSON_OBJECT) {
        return err_set(why, SHOAL_EVALIDATION, "it is no object");
    }
    if (key.len == 0) {
        return SHOAL_OK;
    }
    buf_reset(&r->text);
    TRY(json_print(base->fields, &r->text));
    TRY(rows_add_field(&r->text, KV(KEY_COLUMN, key)));
    return rows_parse(base, buf_slice(&r->text), why);
}

/* Columns that are objects must list their rows under the same keys. */
static enum shoal_err next_of_columns(struct row_reader *base, struct errbuf *why)
{
    struct json_rows_reader *r = (struct json_rows_reader *)base;
    struct json_writer w;
    struct slice first_key = { .len = 0 };
    TRY(base->number < base->total ? SHOAL_OK : SHOAL_ENOTFOUND);
    base->number++;
    buf_reset(&r->text);
    json_writer_init(&w, &r->text);
    json_begin_object(&w);
    for (size_t i = 0; i < r->columns_len; i++) {
        struct slice key;
        struct json_value cell;
        (void)json_next(&r->columns[i].cells, &key, &cell);
        first_key = i == 0 ? key : first_key;
        if (!slice_equal(key, first_key)) {
            return err_set(why, SHOAL_EPARSE, "the columns list their rows in different orders");
        }
        json_key_slice(&w, r->columns[i].name);
        json_put_value(&w, cell);
    }
    JSON_ADD(&w, KV_IF(r->keeps_keys, KV(KEY_COLUMN, first_key)));
    json_end_object(&w);
    TRY(r->text.failed);
    return rows_parse(base, buf_slice(&r->text), why);
}

/* Keys that only count from 0 say no more than the order of the rows does. */
static bool has_telling_keys(struct json_value column)
{
    char room[SLICE_DECIMAL_MAX];
    struct slice key;
    struct json_value v;
    size_t i = 0;
    for (struct json_iter it = json_iter(column);
         json_kind(column) == JSON_OBJECT && json_next(&it, &key, &v); i++) {
        if (!slice_equal(key, slice_decimal(i, room))) {
            return true;
        }
    }
    return false;
}

/* Such an object could be one row with several vectors, and is that if one of them is wanted. */
static bool is_vectors_by_keys(struct json_value object, const struct rows_source *source)
{
    struct json_value first;
    struct json_value v;
    bool is = json_len(object) > 1 && first_of(object, &first) && cell_has_float(first) &&
              !json_get(object, TRANSFER_VECTOR, &v);
    for (size_t i = 0; is && i < source->arrays_len; i++) {
        is = !json_get_slice(object, source->arrays[i], &v);
    }
    for (struct json_iter it = json_iter(object); is && json_next(&it, NULL, &v);) {
        is = is_list_of_numbers(v) && json_len(v) == json_len(first);
    }
    return is;
}

static enum shoal_err take_vectors_by_keys(struct json_rows_reader *r)
{
    (void)slice_put(r->base.note, ROWS_NOTE_MAX, 0, SLICE_LIT(KEYED_NOTE));
    r->whole = TAKE(r->base.doc);
    r->keeps_keys = true;
    r->base.unit = "member";
    r->base.next = next_of_columns;
    r->base.total = json_len(r->base.fields);
    return ARRAY_PUSH(
        NULL, r->columns, r->columns_len, &r->columns_cap,
        (struct json_column){ SLICE_LIT(TRANSFER_VECTOR), json_iter(r->base.fields) });
}

/* Takes the members that are as long as a column of vectors, if there is one. */
static enum shoal_err take_columns(struct json_rows_reader *r, struct json_value object)
{
    struct slice key;
    struct json_value v;
    struct json_value first;
    struct json_value vectors = object;
    for (struct json_iter it = json_iter(object); json_next(&it, &key, &v);) {
        if (first_of(v, &first) && is_list_of_numbers(first) && json_len(v) > r->base.total) {
            r->base.total = json_len(v);
            vectors = v;
        }
    }
    /* Beside other members, an object of lists is more likely a part of one row. */
    for (struct json_iter it = json_iter(object); json_next(&it, NULL, &v);) {
        if (json_kind(vectors) == JSON_OBJECT && json_len(v) != r->base.total) {
            r->base.total = 0;
        }
    }
    r->keeps_keys = has_telling_keys(vectors) && !json_get(object, KEY_COLUMN, &v);
    size_t len = slice_put(r->base.note, ROWS_NOTE_MAX, 0, SLICE_LIT("the file has columns"));
    bool has_left_out = false;
    for (struct json_iter it = json_iter(object); json_next(&it, &key, &v);) {
        if (r->base.total > 0 && json_kind(v) == json_kind(vectors) &&
            json_len(v) == r->base.total) {
            TRY(ARRAY_PUSH(NULL, r->columns, r->columns_len, &r->columns_cap,
                           (struct json_column){ key, json_iter(v) }));
        } else if (json_kind(v) != JSON_NULL) {
            len = slice_put(r->base.note, ROWS_NOTE_MAX, len,
                            slice_from_str(has_left_out ? ", "
                                                        : "; not stored, since they have "
                                                          "no value for each row: "));
            len = slice_put(r->base.note, ROWS_NOTE_MAX, len, key);
            has_left_out = true;
        }
    }
    return SHOAL_OK;
}

/* Leaves the reader as it is if the file's only object is a row itself. */
static enum shoal_err unwrap(struct json_rows_reader *r, const struct rows_source *source,
                             struct slice text, struct errbuf *why)
{
    struct found_lists lists = { .len = 0 };
    const enum shoal_err rc = rows_parse(&r->base, text, why);
    if (rc == SHOAL_OK && is_vectors_by_keys(r->base.fields, source)) {
        return take_vectors_by_keys(r);
    }
    if (rc != SHOAL_OK || is_row(r->base.fields)) {
        return rc == SHOAL_EVALIDATION ? SHOAL_OK : rc; /* The first row reports that. */
    }
    const struct json_value object = r->base.fields;
    r->whole = TAKE(r->base.doc);
    find_lists(object, "", 0, &lists);
    TRY(has_one_id(object) ? SHOAL_OK : take_columns(r, object));
    if (r->columns_len > 0) {
        r->base.unit = "row";
        r->base.next = next_of_columns;
        return SHOAL_OK;
    }
    r->base.note[0] = '\0';
    if (lists.len > 1) {
        return err_set(why, SHOAL_EPARSE,
                       "it has %zu lists of rows; pipe one: jq -c '%s[]' FILE | shoal import NAME",
                       lists.len, lists.name);
    }
    if (lists.len == 1 && (!has_one_id(object) || json_len(lists.first) > 1)) {
        (void)snprintf(r->base.note, ROWS_NOTE_MAX,
                       "the rows are those in %s; what lies around them is not stored", lists.name);
        if (strcmp(lists.name, ".") == 0) {
            (void)slice_put(r->base.note, ROWS_NOTE_MAX, 0, SLICE_LIT(KEYED_NOTE));
        }
        r->base.unit = "element";
        r->base.next = next_wrapped;
        r->base.total = json_len(lists.first);
        r->wrapped = json_iter(lists.first);
    }
    return SHOAL_OK;
}

/* --- opening ---------------------------------------------------------------------------------- */

/* Looks at the first object, and at whether anything follows it. */
static enum shoal_err choose_form(struct json_rows_reader *r, const struct rows_source *source,
                                  struct errbuf *why)
{
    struct slice first;
    struct slice rest;
    const enum shoal_err rc = peek_value(r->input, &first, why);
    if (rc == SHOAL_ETOOBIG) {
        return err_set(why, rc,
                       "its first object has over %u MiB; write its rows as lines or as one list",
                       INPUT_WINDOW_MAX >> 20U);
    }
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc; /* The first line reports that. */
    }
    const size_t len = first.len;
    size_t end = len;
    do {
        TRY(input_peek(r->input, end + 1, &rest, why));
    } while (end < rest.len && char_is_space(rest.data[end]) && ++end > 0);
    const bool is_last = end == rest.len;
    if (line_end(rest, 0) < len || (!is_last && line_end(rest, len) > end)) {
        r->base.unit = "object";
        r->base.next = next_value;
    }
    return is_last ? unwrap(r, source, slice_make(rest.data, len), why) : SHOAL_OK;
}

static void release(struct row_reader *base)
{
    struct json_rows_reader *r = (struct json_rows_reader *)base;
    json_free(r->whole);
    mem_free(r->columns);
    buf_release(&r->text);
}

enum shoal_err rows_open_json(const struct rows_source *source, struct row_reader **out,
                              struct errbuf *why)
{
    struct json_rows_reader *r = mem_calloc(1, sizeof(*r));
    struct slice bytes;
    int first = EOF;
    TRY_ALLOC(r);
    *out = &r->base;
    r->base = (struct row_reader){ .next = next_line, .release = release, .unit = "line" };
    r->input = source->input;
    r->text = buf_make(TRANSFER_LINE_MAX);

    /* JSON begins with ASCII, so the wide encodings have a zero among its first bytes. */
    TRY(input_peek(r->input, 4, &bytes, why));
    if (source->encoding != NULL || memchr(bytes.data, '\0', min_u64(bytes.len, 4)) != NULL) {
        TRY(input_decode(r->input, source->encoding, why));
    } else if (slice_begins(bytes, "\xef\xbb\xbf")) {
        input_skip(r->input, 3);
    }
    TRY(peek_token(r->input, &first, &r->lines_before, why));
    if (first == '[') {
        input_skip(r->input, 1);
        r->base.unit = "element";
        r->base.next = next_element;
    }
    return first == '{' ? choose_form(r, source, why) : SHOAL_OK;
}
