#include "text/parse/markdown_directives.h"

#include "base/scan.h"

#include <ctype.h>
#include <string.h>

#define FENCE_MIN 3
#define DEPTH_MAX 8 /* A deeper directive stays code. */

/* The title is `before`, the argument and `behind`. Other names, such as "{python}", are code. */
static const struct directive {
    const char *name, *before, *behind;
} directives[] = {
    { "{admonition}", "", ":" },
    { "{attention}", "Attention: ", "" },
    { "{caution}", "Caution: ", "" },
    { "{danger}", "Danger: ", "" },
    { "{deprecated}", "Deprecated since version ", "." },
    { "{dropdown}", "", ":" },
    { "{hint}", "Hint: ", "" },
    { "{important}", "Important: ", "" },
    { "{note}", "Note: ", "" },
    { "{seealso}", "See also: ", "" },
    { "{tab}", "", ":" },
    { "{tab-item}", "", ":" },
    { "{tab-set}", "", "" },
    { "{tip}", "Tip: ", "" },
    { "{versionadded}", "Added in version ", "." },
    { "{versionchanged}", "Changed in version ", "." },
    { "{warning}", "Warning: ", "" },
};

struct fence {
    char sign;
    size_t len; /* 0: the line is none */
    struct slice info;
};

static struct fence fence_of(struct slice line)
{
    const struct slice s = line_trim(line);
    const size_t len = line_run(s);
    if (len < FENCE_MIN || (s.data[0] != '`' && s.data[0] != '~')) {
        return (struct fence){ .len = 0 };
    }
    return (struct fence){ s.data[0], len, line_trim(line_from(s, len)) };
}

static bool closes(struct fence f, struct fence open)
{
    return f.sign == open.sign && f.len >= open.len && f.info.len == 0;
}

/* Returns false, and appends nothing, if the fence opens no directive of prose. */
static bool put_title(struct slice line, struct fence f, struct buf *out)
{
    for (size_t i = 0; i < sizeof(directives) / sizeof(directives[0]); i++) {
        const struct directive *d = &directives[i];
        const size_t len = strlen(d->name);
        if (f.info.len >= len && memcmp(f.info.data, d->name, len) == 0) {
            const struct slice argument = line_trim(line_from(f.info, len));
            (void)buf_append(out, line.data, line_indent(line));
            (void)buf_append_str(out, d->before);
            (void)buf_append_slice(out, argument);
            (void)buf_append_str(out, argument.len > 0 ? d->behind : "");
            return true;
        }
    }
    return false;
}

/* The text begins with a brace. Returns the length of the "{func}" in "{func}`open`", or 0. */
static size_t role_len(struct slice text)
{
    size_t end = 1;
    while (end < text.len && (islower((unsigned char)text.data[end]) || text.data[end] == ':')) {
        end++;
    }
    const struct slice rest = line_from(text, end);
    const bool opens_span = line_begins(rest, "}`") && rest.len > 2 && !line_has_blank(rest, 2);
    return end > 1 && opens_span ? end + 1 : 0;
}

/* A backtick in a span of code may end it, as in "`{name}`s", so no role begins there. */
static void put_without_roles(struct slice line, struct buf *out)
{
    size_t span = 0; /* the number of backticks that have opened one */
    size_t from = 0;
    for (size_t at = 0; at < line.len;) {
        const struct slice rest = line_from(line, at);
        const size_t ticks = rest.data[0] == '`' ? line_run(rest) : 0;
        const size_t role = span == 0 && rest.data[0] == '{' ? role_len(rest) : 0;
        if (role > 0) {
            (void)buf_append(out, line.data + from, at - from);
            from = at + role;
        }
        span = span == 0 ? ticks : ticks == span ? 0 : span;
        at += ticks > 0 ? ticks : 1;
    }
    (void)buf_append_slice(out, line_from(line, from));
}

void markdown__open_directives(struct slice source, struct buf *out)
{
    struct fence open[DEPTH_MAX];
    struct fence code = { .len = 0 };
    size_t depth = 0;
    for (size_t at = 0; at < source.len;) {
        const size_t end = line_end(source, at);
        const struct slice line = slice_make(source.data + at, end - at);
        const struct fence f = fence_of(line);
        if (code.len > 0) {
            code.len = closes(f, code) ? 0 : code.len;
            (void)buf_append_slice(out, line);
        } else if (depth > 0 && closes(f, open[depth - 1])) {
            depth--;
        } else if (f.len > 0 && depth < DEPTH_MAX && put_title(line, f, out)) {
            open[depth++] = f;
        } else {
            code = f;
            put_without_roles(line, out);
        }
        (void)buf_append_str(out, end < source.len ? "\n" : "");
        at = end + 1;
    }
}
