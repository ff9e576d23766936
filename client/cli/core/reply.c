#include "client/cli/core/reply.h"

#include "base/scan.h"
#include "client/cli/core/terminal.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The largest double has 309 digits. */
#define NUMBER_MAX 352

static bool find(struct json_value v, struct slice path, struct json_value *out)
{
    while (path.len > 0) {
        if (!json_get_slice(v, line_take(&path, '.'), &v)) {
            return false;
        }
    }
    *out = v;
    return true;
}

bool cli_find(struct json_value v, const char *path, struct json_value *out)
{
    return find(v, slice_from_str(path), out);
}

struct slice cli_text(struct json_value v, const char *path, const char *fallback)
{
    struct slice text;
    return cli_find(v, path, &v) && json_string(v, &text) ? text : slice_from_str(fallback);
}

double cli_number(struct json_value v, const char *path)
{
    double number;
    return cli_find(v, path, &v) && json_f64(v, &number) ? number : 0;
}

size_t cli_len(struct json_value v, const char *path)
{
    return cli_find(v, path, &v) ? json_len(v) : 0;
}

struct json_iter cli_iter(struct json_value v, const char *path)
{
    return cli_find(v, path, &v) ? json_iter(v) : (struct json_iter){ 0 };
}

const char *cli_size(double bytes, char out[CLI_SIZE_MAX])
{
    static const char *const units[] = { "B", "KiB", "MiB", "GiB", "TiB" };
    size_t unit = 0;
    for (; bytes >= 1024 && unit < 4; unit++) {
        bytes /= 1024;
    }
    (void)snprintf(out, CLI_SIZE_MAX, "%.*f %s", unit > 0, bytes, units[unit]);
    return out;
}

/* --- templates -------------------------------------------------------------------------------- */

/* In the functions below, `out` is NULL for standard output. */
static void put_raw(struct buf *out, struct slice text)
{
    if (out != NULL) {
        (void)buf_append_slice(out, text);
    } else if (text.len > 0) {
        (void)fwrite(text.data, 1, text.len, stdout);
    }
}

static void put_text(struct buf *out, struct slice text)
{
    if (out != NULL) {
        put_raw(out, text);
    } else {
        cli_put_line(text);
    }
}

static void put_number(struct buf *out, double number, struct slice format)
{
    char text[NUMBER_MAX];
    if (slice_is(format, "s")) {
        (void)snprintf(text, sizeof(text), "%s", terminal_plural(number));
    } else if (slice_is(format, "size")) {
        (void)cli_size(number, text);
    } else if (line_begins(format, ".")) {
        char *end = NULL;
        const int digits = (int)strtol(format.data + 1, &end, 10);
        (void)snprintf(text, sizeof(text), *end == 'g' ? "%.*g" : "%.*f", digits, number);
    } else {
        assert(slice_is(format, "n") || slice_is(format, "len"));
        (void)snprintf(text, sizeof(text), "%.0f", number);
    }
    put_raw(out, slice_from_str(text));
}

/* `at` is behind the opening brace. */
static void put_member(struct buf *out, struct json_value v, const char *at)
{
    const struct slice path = slice_make(at, strcspn(at, ":|}"));
    at += path.len + (at[path.len] == ':');
    const struct slice format = slice_make(at, strcspn(at, "|}"));
    at += format.len + (at[format.len] == '|');
    struct slice text = slice_make(at, strcspn(at, "}"));
    const bool is_there = find(v, path, &v);
    if (format.len == 0 || slice_is(format, "raw")) {
        (void)(is_there && json_string(v, &text));
        (format.len == 0 ? put_text : put_raw)(out, text);
    } else if (line_begins(format, "join") && is_there && json_len(v) > 0) {
        struct slice separator = SLICE_LIT("");
        CLI_EACH (item, v, "") {
            put_raw(out, separator);
            put_text(out, cli_text(item, "", ""));
            separator = line_from(format, strlen("join"));
        }
    } else if (line_begins(format, "join")) {
        put_raw(out, text);
    } else if (slice_is(format, "len")) {
        put_number(out, is_there ? (double)json_len(v) : 0, format);
    } else if (!slice_is(format, "if")) {
        put_number(out, is_there ? cli_number(v, "") : 0, format);
    }
}

static bool has_first_member(struct json_value v, const char *at)
{
    bool is_true = false;
    at = strchr(at, '{');
    assert(at != NULL);
    return find(v, slice_make(at + 1, strcspn(at + 1, ":|}")), &v) &&
           ((json_bool(v, &is_true) && is_true) || cli_number(v, "") > 0 ||
            cli_text(v, "", "").len > 0 || json_len(v) > 0);
}

/* Returns the end of the template, or of the branch that begins at `at`. */
static const char *expand(struct buf *out, struct json_value v, const char *at, bool is_shown)
{
    for (;; at++) {
        const size_t len = strcspn(at, "{[|]");
        put_raw(out, slice_make(at, is_shown ? len : 0));
        at += len;
        if (*at == '{') {
            if (is_shown) {
                put_member(out, v, at + 1);
            }
            at += strcspn(at, "}");
            assert(*at == '}');
        } else if (*at == '[') {
            const bool holds = has_first_member(v, at);
            at = expand(out, v, at + 1, is_shown && holds);
            at = *at == '|' ? expand(out, v, at + 1, is_shown && !holds) : at;
            assert(*at == ']');
        } else {
            return at;
        }
    }
}

void cli_format(struct buf *out, struct json_value v, const char *template)
{
    const char *end = expand(out, v, template, true);
    assert(*end == '\0');
    (void)end;
}

void cli_print(struct json_value v, const char *template)
{
    cli_format(NULL, v, template);
}

void cli_print_each(struct json_value v, const char *path, const char *template)
{
    CLI_EACH (item, v, path) {
        cli_print(item, template);
    }
}
