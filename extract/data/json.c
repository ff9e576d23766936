/* JSON and JSON Lines as records that can be read: a line for each value, "address.city: Oslo".
 *
 * An object that is small is one block. In a larger one the small members come first, together;
 * each large one follows under its name as a heading. The elements of an array are records of their
 * own, or the rows of a table if all are flat (json_table.h).
 *
 * A value longer than PARSE_BYTES_MAX is taken apart without being parsed, so that memory does not
 * grow with the file. What is no JSON, such as settings with comments, keeps its lines, with a
 * warning. */
#include "base/json/json.h"
#include "base/buf.h"
#include "base/scan.h"
#include "base/scope.h"
#include "extract/data/json_table.h"
#include "extract/encoding.h"
#include "extract/kind.h"

#include <inttypes.h>

#define PARSE_BYTES_MAX (4u << 20)
#define BLOCK_LEAVES_MAX 40  /* values of one block */
#define BLOCK_BYTES_MAX 4000 /* of their text */
#define LONG_TEXT_BYTES 300  /* from here on a text is a paragraph */
#define NUMBERS_MAX 32       /* of an array; of a longer one only their count says something */
#define HEADINGS_MAX 6
#define PATH_BYTES_MAX (64u << 10)
#define DEPTH_MAX 16

struct json_parts {
    struct markup *out;
    struct buf lines;          /* of the block under way */
    struct buf path;           /* of the value under way, "address.city" */
    unsigned depth;            /* of values that are taken apart without being parsed */
    struct json_columns table; /* of the last list that was looked at */
    bool is_in_list;
};

/* --- small values ----------------------------------------------------------------------------- */

static bool is_nested(struct json_value v)
{
    return json_kind(v) == JSON_OBJECT || json_kind(v) == JSON_ARRAY;
}

static bool is_number(struct json_value v)
{
    double number;
    return json_f64(v, &number);
}

/* Coordinates, embeddings, samples. */
static bool is_long_series(struct json_value v)
{
    struct json_value element;
    struct json_iter it = json_iter(v);
    if (json_kind(v) != JSON_ARRAY || json_len(v) <= NUMBERS_MAX) {
        return false;
    }
    while (json_next(&it, NULL, &element)) {
        if (!is_number(element)) {
            return false;
        }
    }
    return true;
}

static bool is_table(struct json_columns *t, struct json_value v)
{
    struct json_value element;
    bool is_flat = json_kind(v) == JSON_ARRAY;
    t->columns = t->rows = t->cells = 0;
    for (struct json_iter it = json_iter(v); is_flat && json_next(&it, NULL, &element);) {
        is_flat = json_table__learn(t, element);
    }
    return is_flat && json_table__is_full(t);
}

/* Takes the value's leaves and bytes off what is left for a block. False when there is not enough.
 */
static bool fits(struct json_value v, size_t *leaves, size_t *bytes)
{
    struct slice key;
    struct slice text;
    struct json_value member;
    struct json_iter it = json_iter(v);
    if (!is_nested(v) || is_long_series(v)) {
        size_t len = json_string(v, &text) ? text.len : 8;
        bool has_room = *leaves > 0 && len <= *bytes && len < LONG_TEXT_BYTES;
        *leaves -= has_room;
        *bytes -= has_room ? len : 0;
        return has_room;
    }
    while (json_next(&it, &key, &member)) {
        if (!fits(member, leaves, bytes)) {
            return false;
        }
    }
    return true;
}

static bool is_small(struct json_value v)
{
    size_t leaves = BLOCK_LEAVES_MAX;
    size_t bytes = BLOCK_BYTES_MAX;
    return fits(v, &leaves, &bytes);
}

/* A short list within an outermost object is a table too. Within a record it stays with that. */
static bool is_block(struct json_parts *w, struct json_value v)
{
    return is_small(v) && (w->is_in_list || !is_table(&w->table, v));
}

static void append_scalar(struct json_value v, struct buf *out)
{
    struct slice text;
    if (json_string(v, &text)) {
        buf_append_slice(out, text);
    } else if (is_long_series(v)) {
        buf_printf(out, "%zu numbers", json_len(v));
    } else {
        json_print(v, out);
    }
}

static void add_line(struct json_parts *w, struct json_value v)
{
    buf_append_slice(&w->lines, buf_slice(&w->path));
    buf_append_str(&w->lines, w->path.len > 0 ? ": " : "");
    append_scalar(v, &w->lines);
    buf_append_char(&w->lines, '\n');
}

/* "tags: red, blue" */
static bool add_list(struct json_parts *w, struct json_value v)
{
    struct json_value element;
    struct json_iter it = json_iter(v);
    while (json_next(&it, NULL, &element)) {
        if (is_nested(element)) {
            return false;
        }
    }
    buf_append_slice(&w->lines, buf_slice(&w->path));
    buf_append_str(&w->lines, w->path.len > 0 ? ": " : "");
    it = json_iter(v);
    for (bool is_first = true; json_next(&it, NULL, &element); is_first = false) {
        buf_append_str(&w->lines, is_first ? "" : ", ");
        append_scalar(element, &w->lines);
    }
    buf_append_char(&w->lines, '\n');
    return true;
}

static void add_value(struct json_parts *w, struct json_value v)
{
    struct slice key;
    struct json_value member;
    struct json_iter it = json_iter(v);
    size_t begin = w->path.len;
    if (!is_nested(v) || is_long_series(v)) {
        add_line(w, v);
        return;
    }
    if (json_kind(v) == JSON_ARRAY && add_list(w, v)) {
        return;
    }
    for (size_t i = 0; json_next(&it, &key, &member); i++) {
        if (json_kind(v) == JSON_ARRAY) {
            buf_printf(&w->path, "[%zu]", i);
        } else {
            buf_append_str(&w->path, begin > 0 ? "." : "");
            buf_append_slice(&w->path, key);
        }
        add_value(w, member);
        w->path.len = begin;
    }
}

static void end_block(struct json_parts *w)
{
    markup_lines(w->out, buf_slice(&w->lines));
    w->lines.len = 0;
    w->path.len = 0;
}

/* --- large values ----------------------------------------------------------------------------- */

/* A text longer than a line, behind its name. */
static void put_long_text(struct json_parts *w, struct slice name, struct slice text)
{
    buf_append_slice(&w->lines, name);
    buf_append_str(&w->lines, name.len > 0 ? ": " : "");
    buf_append_slice(&w->lines, text);
    markup_paragraph(w->out, buf_slice(&w->lines));
    w->lines.len = 0;
}

static void put_value(struct json_parts *w, struct json_value v, struct slice name, unsigned level);

static void put_object(struct json_parts *w, struct json_value v, unsigned level)
{
    struct slice key;
    struct slice text;
    struct json_value member;
    struct json_iter it = json_iter(v);
    while (json_next(&it, &key, &member)) {
        if (is_block(w, member)) {
            buf_append_slice(&w->path, key);
            add_value(w, member);
            w->path.len = 0;
        }
    }
    end_block(w);
    it = json_iter(v);
    while (json_next(&it, &key, &member)) {
        if (json_string(member, &text) && !is_small(member)) {
            put_long_text(w, key, text);
        }
    }
    it = json_iter(v);
    while (json_next(&it, &key, &member)) {
        if (!json_string(member, &text) && !is_block(w, member)) {
            put_value(w, member, key, level);
        }
    }
}

/* `name` becomes a heading, if there is one. */
static void put_value(struct json_parts *w, struct json_value v, struct slice name, unsigned level)
{
    struct slice text;
    struct json_value element;
    struct json_iter it = json_iter(v);
    if (name.len > 0) {
        markup_heading(w->out, level < HEADINGS_MAX ? level : HEADINGS_MAX, name);
        level++;
    }
    if (is_table(&w->table, v)) {
        json_table__open(&w->table, name, w->out);
        while (json_next(&it, NULL, &element)) {
            json_table__row(&w->table, element, w->out);
        }
        markup_table_end(w->out);
    } else if (is_small(v) && json_kind(v) != JSON_OBJECT) {
        add_value(w, v);
        end_block(w);
    } else if (json_kind(v) == JSON_OBJECT) {
        put_object(w, v, level);
    } else if (json_kind(v) == JSON_ARRAY) {
        const bool was_in_list = w->is_in_list;
        w->is_in_list = true;
        while (markup_is_wanted(w->out) && json_next(&it, NULL, &element)) {
            put_value(w, element, slice_make("", 0), level);
        }
        w->is_in_list = was_in_list;
    } else if (json_string(v, &text)) {
        put_long_text(w, slice_make("", 0), text);
    }
}

/* --- text of any length ----------------------------------------------------------------------- */

/* Bytes up to the end of the value that the text begins with: a comma or bracket outside of it. */
static size_t value_len(struct slice text)
{
    size_t depth = 0;
    bool in_string = false;
    for (size_t i = 0; i < text.len; i++) {
        char c = text.data[i];
        if (in_string) {
            i += c == '\\';
            in_string = c != '"';
        } else if (c == '"') {
            in_string = true;
        } else if (c == '[' || c == '{') {
            depth++;
        } else if (depth == 0 && (c == ',' || c == ']' || c == '}' || c == ':')) {
            return i;
        } else if (c == ']' || c == '}') {
            depth--;
        }
    }
    return text.len;
}

/* Takes the next element or member off *rest, which begins behind the opening bracket. */
static bool next_element(struct slice *rest, struct slice *key, struct slice *element)
{
    struct slice at = line_from(*rest, line_indent(*rest));
    if (at.len > 0 && at.data[0] == ',') {
        at = line_from(at, 1);
        at = line_from(at, line_indent(at));
    }
    size_t len = value_len(at);
    *key = slice_make("", 0);
    if (len < at.len && at.data[len] == ':') {
        struct slice name = line_trim(slice_make(at.data, len));
        *key = name.len > 2 ? slice_make(name.data + 1, name.len - 2) : *key;
        at = line_from(at, len + 1);
        at = line_from(at, line_indent(at));
        len = value_len(at);
    }
    *element = slice_make(at.data, len);
    *rest = line_from(at, len);
    return len > 0;
}

/* Keeps what does not parse. */
static void put_invalid(struct markup *out, struct slice text)
{
    markup_warn(out, "some of it is not valid JSON, and is read as lines of text, not as records");
    markup_lines(out, text);
}

/* Returns whether no more than the closing bracket follows the elements that were taken. */
static bool is_closed(struct slice rest)
{
    return slice_is(line_trim(rest), "]") || slice_is(line_trim(rest), "}");
}

/* Counts the lines up to a place behind the last one. */
static void go_to(struct text_lines *place, const char *where)
{
    const size_t len = (size_t)(where - place->rest.data);
    place->number += (uint32_t)lines_count_ends(slice_make(place->rest.data, len));
    place->rest = line_from(place->rest, len);
}

/* Goes through the elements of an array, or through lines. It learns them, or with a `place`
 * writes them. False: one is no flat record. */
static bool pass_records(struct json_parts *w, struct slice text, struct text_lines *place)
{
    struct slice key;
    struct text_lines l = lines_of(line_from(text, text.data[0] == '['));
    bool is_flat = true;
    while (is_flat &&
           (text.data[0] == '[' ? next_element(&l.rest, &key, &l.line) : lines_next(&l))) {
        struct json_doc *doc = NULL;
        if (line_is_blank(l.line)) {
            continue;
        }
        is_flat = l.line.len <= PARSE_BYTES_MAX && json_parse(l.line, &doc, NULL) == SHOAL_OK &&
                  (place != NULL || json_table__learn(&w->table, json_root(doc)));
        if (is_flat && place != NULL) {
            go_to(place, l.line.data);
            markup_line(w->out, place->number);
            json_table__row(&w->table, json_root(doc), w->out);
        }
        json_free(doc);
    }
    return is_flat && (text.data[0] != '[' || is_closed(l.rest));
}

static bool put_table(struct json_parts *w, struct slice text, struct slice name,
                      struct text_lines *place)
{
    w->table.columns = w->table.rows = w->table.cells = 0;
    if (!pass_records(w, text, NULL) || !json_table__is_full(&w->table)) {
        return false;
    }
    markup_line(w->out, place->number);
    json_table__open(&w->table, name, w->out);
    markup_fail(w->out, pass_records(w, text, place) ? SHOAL_OK : SHOAL_ENOMEM);
    markup_table_end(w->out);
    return true;
}

static void put_text(struct json_parts *w, struct slice text, struct slice name,
                     struct text_lines *place, unsigned level);

static void put_elements(struct json_parts *w, struct slice text, struct slice name,
                         struct text_lines *place, unsigned level)
{
    struct slice key;
    struct slice element;
    struct slice rest = line_from(text, 1);
    if (name.len > 0) {
        markup_heading(w->out, level < HEADINGS_MAX ? level : HEADINGS_MAX, name);
        level++;
    }
    if (text.data[0] == '[' && put_table(w, text, name, place)) {
        return;
    }
    w->is_in_list = true;
    while (markup_is_wanted(w->out) && next_element(&rest, &key, &element)) {
        put_text(w, element, key, place, level);
    }
    if (!is_closed(rest)) {
        put_invalid(w->out, rest);
    }
}

static void put_text(struct json_parts *w, struct slice text, struct slice name,
                     struct text_lines *place, unsigned level)
{
    struct json_doc *doc = NULL;
    bool has_elements = text.data[0] == '[' || text.data[0] == '{';
    go_to(place, text.data);
    markup_line(w->out, place->number);
    if (text.len > PARSE_BYTES_MAX && has_elements && w->depth < DEPTH_MAX) {
        w->depth++;
        put_elements(w, text, name, place, level);
        w->depth--;
    } else if (text.len <= PARSE_BYTES_MAX && json_parse(text, &doc, NULL) == SHOAL_OK) {
        put_value(w, json_root(doc), name, level);
    } else {
        put_invalid(w->out, text);
    }
    json_free(doc);
}

static bool is_json(struct slice text)
{
    struct json_doc *doc = NULL;
    bool is_valid = json_parse(text, &doc, NULL) == SHOAL_OK;
    json_free(doc);
    return is_valid;
}

/* A value on each line. */
static void put_json_lines(struct json_parts *w, struct slice bytes)
{
    struct text_lines lines = lines_of(bytes);
    if (bytes.data[0] != '[' &&
        put_table(w, bytes, SLICE_LIT(""), &(struct text_lines){ .rest = bytes, .number = 1 })) {
        return;
    }
    w->is_in_list = true;
    while (markup_is_wanted(w->out) && lines_next(&lines)) {
        struct json_doc *doc = NULL;
        if (line_is_blank(lines.line)) {
            continue;
        }
        markup_line(w->out, lines.number);
        if (json_parse(lines.line, &doc, NULL) == SHOAL_OK) {
            put_value(w, json_root(doc), slice_make("", 0), 1);
        } else {
            put_invalid(w->out, lines.line);
        }
        json_free(doc);
    }
}

/* Python writes NaN and Infinity, which JSON lacks. NaN is how data sets write a missing number,
 * so it becomes null. Infinity becomes a text, which no sum passes over. Returns the text itself if
 * it has neither. */
static struct slice with_valid_numbers(struct slice text, struct buf *room)
{
    static const struct {
        const char *written, *valid;
    } words[] = { { "NaN", "null" },
                  { "Infinity", "\"Infinity\"" },
                  { "-Infinity", "\"-Infinity\"" } };
    size_t copied = 0;
    bool in_string = false;
    if (!slice_contains(text, "NaN") && !slice_contains(text, "Infinity")) {
        return text;
    }
    for (size_t i = 0; i < text.len; i++) {
        const char c = text.data[i];
        i += in_string && c == '\\';
        in_string = c != '\n' && in_string != (c == '"');
        for (size_t k = 0; !in_string && k < sizeof(words) / sizeof(words[0]); k++) {
            if (c == words[k].written[0] && slice_begins(line_from(text, i), words[k].written)) {
                (void)buf_append(room, text.data + copied, i - copied);
                (void)buf_append_str(room, words[k].valid);
                copied = i + strlen(words[k].written);
                i = copied - 1;
            }
        }
    }
    if (copied == 0) {
        return text;
    }
    (void)buf_append_slice(room, line_from(text, copied));
    return buf_slice(room);
}

enum shoal_err kind__json(struct slice written, struct markup *out, struct errbuf *why)
{
    SCOPED(buf_release) struct buf room = buf_make(ENCODING_TEXT_BYTES_MAX);
    const struct slice bytes = with_valid_numbers(written, &room);
    TRY(room.failed);
    struct json_parts w = { .out = out };
    struct slice text = line_trim(bytes);
    struct slice first = line_trim(lines_peek(&(struct text_lines){ .rest = text }));
    bool is_large = text.len > PARSE_BYTES_MAX;
    bool has_lines = first.len < text.len && first.len <= PARSE_BYTES_MAX && is_json(first);
    if (text.len == 0 || (!has_lines && !is_large && !is_json(text))) {
        if (text.len > 0) {
            markup_warn(out, "it is not valid JSON, and is read as lines of text, not as records");
        }
        return kind__source(written, out, why);
    }
    if (room.len > 0) {
        markup_warn(out, "JSON has no NaN or Infinity: NaN is read as null, and Infinity as text");
    }
    buf_init(&w.lines, 2 * PARSE_BYTES_MAX);
    buf_init(&w.path, PATH_BYTES_MAX);
    markup_title_file(out);
    if (has_lines) {
        put_json_lines(&w, bytes);
    } else {
        struct text_lines place = { .rest = bytes, .number = 1 };
        if (text.data[0] == '[') { /* records, each with its line */
            put_elements(&w, text, slice_make("", 0), &place, 1);
        } else {
            put_text(&w, text, slice_make("", 0), &place, 1);
        }
    }
    enum shoal_err rc = w.lines.failed != SHOAL_OK ? w.lines.failed : w.path.failed;
    buf_release(&w.lines);
    buf_release(&w.path);
    return rc;
}
