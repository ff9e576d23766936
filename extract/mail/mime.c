#include "extract/mail/mime.h"

#include "base/scan.h"
#include "extract/mail/mime_text.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>

struct mime mime_open(struct slice bytes)
{
    struct text_lines lines = lines_of(bytes);
    while (lines_next(&lines)) {
        if (lines.line.len == 0) {
            return (struct mime){ slice_make(bytes.data, (size_t)(lines.line.data - bytes.data)),
                                  lines.rest, false };
        }
    }
    return (struct mime){ bytes, slice_make("", 0), false };
}

/* --- headers ---------------------------------------------------------------------------------- */

/* Puts the value as it stands into *out, its lines joined. */
static bool raw_header(const struct mime *m, const char *name, struct buf *out)
{
    struct text_lines lines = lines_of(m->headers);
    size_t len = strlen(name);
    out->len = 0;
    while (lines_next(&lines)) {
        if (lines.line.len <= len || lines.line.data[len] != ':' ||
            !line_begins(lines.line, name)) {
            continue;
        }
        buf_append_slice(out, line_from(lines.line, len + 1));
        while (lines_next(&lines) && lines.line.len > 0 && line_has_blank(lines.line, 0)) {
            buf_append_char(out, ' ');
            buf_append_slice(out, line_from(lines.line, line_indent(lines.line)));
        }
        return out->failed == SHOAL_OK;
    }
    return false;
}

bool mime_header(const struct mime *m, const char *name, struct buf *out)
{
    struct buf raw;
    buf_init(&raw, MIME_HEADER_BYTES_MAX);
    bool found = raw_header(m, name, &raw);
    out->len = 0;
    if (found) {
        mime__words(line_trim(buf_slice(&raw)), out);
    }
    buf_release(&raw);
    return found;
}

/* Takes "name=value" off the front of *rest, without quotes and escapes. */
static bool next_parameter(struct slice *rest, struct slice *name, struct buf *value)
{
    const char *semicolon = memchr(rest->data, ';', rest->len);
    if (semicolon == NULL) {
        return false;
    }
    struct slice at = line_from(*rest, (size_t)(semicolon - rest->data) + 1);
    at = line_from(at, line_indent(at));
    size_t len = 0;
    while (len < at.len && strchr("=; \t", at.data[len]) == NULL) {
        len++;
    }
    *name = slice_make(at.data, len);
    at = line_from(at, len);
    at = line_from(at, line_indent(at));
    value->len = 0;
    *rest = at;
    if (at.len == 0 || at.data[0] != '=') {
        return true;
    }
    at = line_from(at, 1);
    at = line_from(at, line_indent(at));
    bool is_quoted = at.len > 0 && at.data[0] == '"';
    size_t i = is_quoted;
    while (i < at.len && at.data[i] != (is_quoted ? '"' : ';')) {
        i += is_quoted && at.data[i] == '\\' && i + 1 < at.len;
        buf_append_char(value, at.data[i++]);
    }
    *rest = line_from(at, i);
    return true;
}

/* "name", "name*", "name*0" or "name*1*": is it this one, and is its value written with percents?
 */
static bool is_named(struct slice found, const char *name, bool *has_percents)
{
    size_t len = strlen(name);
    *has_percents = found.len > len && found.data[found.len - 1] == '*';
    return line_begins(found, name) && (found.len == len || found.data[len] == '*');
}

/* Of a value with percents the first piece begins with its encoding and language: utf-8'de'. */
static void append_percents(struct slice value, struct buf *charset, struct buf *bytes)
{
    const char *first = memchr(value.data, '\'', value.len);
    size_t left = first == NULL ? 0 : value.len - (size_t)(first - value.data) - 1;
    const char *second = first == NULL ? NULL : memchr(first + 1, '\'', left);
    if (bytes->len == 0 && charset->len == 0 && second != NULL) {
        buf_append(charset, value.data, (size_t)(first - value.data));
        value = line_from(value, (size_t)(second - value.data) + 1);
    }
    mime__percent(value, bytes);
}

bool mime_parameter(const struct mime *m, const char *header, const char *name, struct buf *out)
{
    struct buf raw;
    struct buf value;
    struct buf bytes;
    struct buf charset;
    struct slice found;
    bool has_any = false;
    bool had_percents = false;
    bool had_star = false;
    buf_init(&raw, MIME_HEADER_BYTES_MAX);
    buf_init(&value, MIME_HEADER_BYTES_MAX);
    buf_init(&bytes, MIME_HEADER_BYTES_MAX);
    buf_init(&charset, MIME_HEADER_BYTES_MAX);
    out->len = 0;
    struct slice rest = slice_make("", 0);
    if (raw_header(m, header, &raw)) {
        rest = buf_slice(&raw);
    }
    while (next_parameter(&rest, &found, &value)) {
        bool has_percents;
        if (!is_named(found, name, &has_percents)) {
            continue;
        }
        /* A name may come twice, plain for old programs and with a star for the others. */
        const bool has_star = found.len > strlen(name);
        if (!has_star && had_star) {
            continue;
        }
        bytes.len = had_star ? bytes.len : 0;
        had_star = has_star;
        has_any = true;
        had_percents = had_percents || has_percents;
        if (has_percents) {
            append_percents(buf_slice(&value), &charset, &bytes);
        } else {
            buf_append_slice(&bytes, buf_slice(&value));
        }
    }
    if (had_percents) {
        mime__append(buf_slice(&bytes), buf_slice(&charset), out);
    } else { /* against the RFC, but usual */
        mime__words(line_trim(buf_slice(&bytes)), out);
    }
    buf_release(&charset);
    buf_release(&bytes);
    buf_release(&value);
    buf_release(&raw);
    return has_any;
}

void mime_type(const struct mime *m, char *out, size_t size)
{
    struct buf raw;
    buf_init(&raw, MIME_HEADER_BYTES_MAX);
    snprintf(out, size, "%s", m->is_in_digest ? "message/rfc822" : "text/plain");
    if (raw_header(m, "Content-Type", &raw)) {
        struct slice type = line_trim(buf_slice(&raw));
        size_t len = 0;
        while (len < type.len && len + 1 < size && strchr("; \t", type.data[len]) == NULL) {
            out[len] = (char)tolower((unsigned char)type.data[len]);
            len++;
        }
        if (memchr(type.data, '/', len) != NULL) {
            out[len] = '\0';
        } else {
            snprintf(out, size, "text/plain");
        }
    }
    buf_release(&raw);
}

/* --- bodies ----------------------------------------------------------------------------------- */

struct slice mime_body(const struct mime *m, struct buf *room)
{
    struct buf encoding;
    buf_init(&encoding, MIME_HEADER_BYTES_MAX);
    buf_reset(room);
    (void)raw_header(m, "Content-Transfer-Encoding", &encoding);
    struct slice name = line_trim(buf_slice(&encoding));
    bool is_base64 = line_begins(name, "base64");
    bool is_quoted = line_begins(name, "quoted-printable");
    buf_release(&encoding);
    if (is_base64) {
        mime__base64(m->body, room);
    } else if (is_quoted) {
        mime__quoted(m->body, false, room);
    } else {
        return m->body;
    }
    return buf_slice(room);
}

/* Is the line "--boundary" or "--boundary--"? */
static bool is_border(struct slice line, struct slice boundary, bool *is_last)
{
    if (line.len < boundary.len + 2 || line.data[0] != '-' || line.data[1] != '-' ||
        memcmp(line.data + 2, boundary.data, boundary.len) != 0) {
        return false;
    }
    struct slice end = line_from(line, boundary.len + 2);
    *is_last = line_begins(end, "--");
    return *is_last || line_is_blank(end);
}

bool mime_next(struct slice *rest, struct slice boundary, struct mime *out)
{
    struct text_lines lines = lines_of(*rest);
    const char *begin = NULL;
    bool is_last = false;
    while (lines_next(&lines)) {
        if (!is_border(lines.line, boundary, &is_last)) {
            continue;
        }
        if (begin != NULL) {
            break; /* the next part begins here */
        }
        if (is_last) {
            return false;
        }
        begin = lines.rest.data;
    }
    if (begin == NULL || begin == rest->data + rest->len) {
        return false;
    }
    bool is_cut = lines.rest.len == 0 && !is_border(lines.line, boundary, &is_last);
    const char *end = is_cut ? rest->data + rest->len : lines.line.data;
    assert(end >= begin);
    *out = mime_open(slice_make(begin, (size_t)(end - begin)));
    *rest = slice_make(end, (size_t)(rest->data + rest->len - end));
    return true;
}
