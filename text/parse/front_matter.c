/* Only a few keys are of interest, and people write what no parser of YAML accepts ("title: Larch:
 * a manual"), so this reads lines and not the language: a key at the begin of a line, and behind it
 * a text, a list in brackets, or indented lines. A key that was given indented lines with keys of
 * their own has the value of the first ("author:", "  name: Ada"). What cannot be understood is
 * left out; it is never text. */
#include "text/parse/front_matter.h"

#include "base/json/json.h"
#include "base/scan.h"
#include "text/clean.h"

#include <string.h>

#define FRONT_MATTER_BYTES_MAX (64u << 10)

struct front_matter_reader {
    struct block_writer *writer;
    struct slice text;
    size_t at;
    struct slice key; /* whose lines are read */
    bool is_skipped;  /* a table of TOML that is not about the document */
    struct buf value; /* of several lines */
};

static struct slice line_at(struct slice text, size_t at)
{
    return slice_make(text.data + at, line_end(text, at) - at);
}

/* "key: .." or "key = ..": *key and what stands behind the sign. */
static bool split_key(struct slice line, struct slice *key, struct slice *rest)
{
    size_t end = 0;
    while (end < line.len && strchr(":= \t\r", line.data[end]) == NULL) {
        end++;
    }
    size_t sign = end;
    while (sign < line.len && (line.data[sign] == ' ' || line.data[sign] == '\t')) {
        sign++;
    }
    bool is_key = sign < line.len && end > 0 && strchr("#[{-\"'", line.data[0]) == NULL &&
                  (line.data[sign] == '=' ||
                   (line.data[sign] == ':' &&
                    (sign + 1 == line.len || (unsigned char)line.data[sign + 1] <= ' ')));
    *key = slice_make(line.data, end);
    *rest = is_key ? line_trim(slice_make(line.data + sign + 1, line.len - sign - 1)) : line;
    return is_key;
}

/* --- values --------------------------------------------------------------------------------- */

static void put(struct front_matter_reader *r, struct slice value)
{
    if (slice_is(r->key, "title")) {
        struct buf clean;
        buf_init(&clean, 4 * value.len + 1);
        clean_line(value, &clean);
        r->writer->failed = r->writer->failed != SHOAL_OK ? r->writer->failed : clean.failed;
        block_writer_title(r->writer, buf_slice(&clean));
        buf_release(&clean);
    } else {
        metadata__put(&r->writer->metadata, r->key, value);
    }
}

/* Escapes between double quotes are those of JSON. Between single ones two stand for one. */
static void put_quoted(struct front_matter_reader *r, struct slice quoted)
{
    struct json_doc *doc = NULL;
    struct slice value = slice_make(quoted.data + 1, quoted.len - 2);
    struct buf single;
    buf_init(&single, quoted.len);
    if (quoted.data[0] == '"' && json_parse(quoted, &doc, NULL) == SHOAL_OK) {
        json_string(json_root(doc), &value);
    } else if (quoted.data[0] == '\'') {
        for (size_t i = 0; i < value.len; i++) {
            buf_append_char(&single, value.data[i]);
            i += value.data[i] == '\'' && i + 1 < value.len && value.data[i + 1] == '\'';
        }
        value = buf_slice(&single);
    }
    put(r, value);
    r->value.failed = r->value.failed != SHOAL_OK ? r->value.failed : single.failed;
    buf_release(&single);
    json_free(doc);
}

/* Where the quoted text that `s` begins with ends; 0: it does not begin with one. */
static size_t quoted_len(struct slice s)
{
    if (s.len < 2 || (s.data[0] != '"' && s.data[0] != '\'')) {
        return 0;
    }
    size_t at = 1;
    while (at < s.len) {
        bool doubled = s.data[0] == '\'' && at + 1 < s.len && memcmp(s.data + at, "\'\'", 2) == 0;
        bool escapes = s.data[0] == '"' && s.data[at] == '\\' && at + 1 < s.len;
        if (s.data[at] == s.data[0] && !doubled) {
            break;
        }
        at += doubled || escapes ? 2 : 1;
    }
    return at < s.len ? at + 1 : 0;
}

static void put_scalar(struct front_matter_reader *r, struct slice value)
{
    value = line_trim(value);
    if (value.len == 0) {
        return;
    }
    size_t quoted = quoted_len(value);
    const char *comment = memmem(value.data, value.len, " #", 2);
    if (quoted > 0) {
        put_quoted(r, slice_make(value.data, quoted));
    } else if (value.data[0] != '#') {
        put(r, comment == NULL ? value : slice_make(value.data, (size_t)(comment - value.data)));
    }
}

/* "a, 'b, c', d]" */
static void put_list(struct front_matter_reader *r, struct slice list)
{
    while (list.len > 0 && list.data[0] != ']') {
        size_t end = quoted_len(list);
        while (end < list.len && list.data[end] != ',' && list.data[end] != ']') {
            end++;
        }
        put_scalar(r, slice_make(list.data, end));
        end += end < list.len && list.data[end] == ',';
        list = line_trim(slice_make(list.data + end, list.len - end));
    }
}

/* --- lines ---------------------------------------------------------------------------------- */

/* Does the line belong to the key above? */
static bool is_below(struct slice line)
{
    return line.len == 0 || (unsigned char)line.data[0] <= ' ' || line.data[0] == '-' ||
           line.data[0] == ']';
}

/* Items ("- a"), keys of its own ("name: Ada"), or more words of the value. */
static void read_below(struct front_matter_reader *r, bool is_text)
{
    r->value.len = 0;
    while (r->at < r->text.len && is_below(line_at(r->text, r->at))) {
        struct slice line = line_at(r->text, r->at);
        struct slice inner = line_trim(line);
        struct slice key;
        r->at += line.len + 1;
        bool is_item = !is_text && inner.len > 1 && inner.data[0] == '-' && inner.data[1] == ' ';
        if (is_item) {
            inner = line_trim(slice_make(inner.data + 1, inner.len - 1));
        }
        if (!is_text && split_key(inner, &key, &inner) && !slice_is(key, "name")) {
            continue;
        }
        if (is_item) {
            put_scalar(r, inner);
        } else {
            buf_append_char(&r->value, ' ');
            buf_append_slice(&r->value, inner);
        }
    }
}

static void read_value(struct front_matter_reader *r, struct slice rest)
{
    bool is_block = rest.len > 0 && (rest.data[0] == '|' || rest.data[0] == '>');
    bool is_long = rest.len > 2 &&
                   (memcmp(rest.data, "\"\"\"", 3) == 0 || memcmp(rest.data, "'''", 3) == 0);
    if (rest.len > 0 && rest.data[0] == '[') {
        const char *end = memchr(rest.data, ']', (size_t)(r->text.data + r->text.len - rest.data));
        size_t len = end == NULL ? rest.len : (size_t)(end + 1 - rest.data);
        put_list(r, line_trim(slice_make(rest.data + 1, len - 1)));
        while (end != NULL && r->text.data + r->at <= end) {
            r->at += line_at(r->text, r->at).len + 1;
        }
    } else if (is_long) {
        struct slice all = slice_make(rest.data + 3,
                                      (size_t)(r->text.data + r->text.len - rest.data) - 3);
        const char *end = memmem(all.data, all.len, rest.data, 3);
        put(r, slice_make(all.data, end == NULL ? all.len : (size_t)(end - all.data)));
        while (end != NULL && r->text.data + r->at <= end) {
            r->at += line_at(r->text, r->at).len + 1;
        }
    } else {
        size_t quoted = quoted_len(rest);
        read_below(r, is_block || rest.len > 0);
        if (is_block || rest.len == 0) {
            put_scalar(r, buf_slice(&r->value));
        } else if (r->value.len == 0 || quoted > 0) {
            put_scalar(r, rest);
        } else {
            struct buf all;
            buf_init(&all, 2 * FRONT_MATTER_BYTES_MAX);
            buf_append_slice(&all, rest);
            buf_append_slice(&all, buf_slice(&r->value));
            put_scalar(r, buf_slice(&all));
            buf_release(&all);
        }
    }
}

static void read_all(struct front_matter_reader *r)
{
    while (r->at < r->text.len) {
        struct slice line = line_at(r->text, r->at);
        struct slice rest;
        r->at += line.len + 1;
        if (line.len > 0 && line.data[0] == '[') { /* Zola's tags are in a table of their own */
            r->is_skipped = !slice_is(line_trim(line), "[taxonomies]");
        } else if (split_key(line, &r->key, &rest) && !r->is_skipped) {
            read_value(r, rest);
        }
    }
}

/* --- where it ends -------------------------------------------------------------------------- */

/* Has the text a key at the begin of its first line that is neither empty nor a comment? */
static bool begins_with_key(struct slice text)
{
    struct slice key;
    struct slice rest;
    for (size_t at = 0; at < text.len;) {
        struct slice line = line_at(text, at);
        if (line_trim(line).len > 0 && line.data[0] != '#') {
            return split_key(line, &key, &rest) || line.data[0] == '[';
        }
        at += line.len + 1;
    }
    return false;
}

struct slice front_matter__take(struct slice source, struct block_writer *o)
{
    struct slice mark = line_trim(line_at(source, 0));
    size_t begin = line_at(source, 0).len + 1;
    size_t end = begin;
    uint32_t lines = 1;
    if (!slice_is(mark, "---") && !slice_is(mark, "+++")) {
        return source;
    }
    for (struct slice line = mark; end < source.len; end += line.len + 1) {
        line = line_at(source, end);
        lines++;
        bool is_end = slice_equal(line_trim(line), mark) ||
                      (mark.data[0] == '-' && slice_is(line_trim(line), "..."));
        if (is_end || end > FRONT_MATTER_BYTES_MAX) {
            break;
        }
    }
    struct front_matter_reader r = { .writer = o,
                                     .text = slice_make(source.data + begin, end - begin) };
    if (end >= source.len || end > FRONT_MATTER_BYTES_MAX || !begins_with_key(r.text)) {
        return source;
    }
    buf_init(&r.value, 2 * FRONT_MATTER_BYTES_MAX);
    read_all(&r);
    o->failed = o->failed != SHOAL_OK ? o->failed : r.value.failed;
    buf_release(&r.value);
    o->lines_before = lines - 1; /* the rest begins with the end of the last one */
    end += line_at(source, end).len;
    return slice_make(source.data + end, source.len - end);
}
