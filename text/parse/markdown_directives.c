#include "text/parse/markdown_directives.h"

#include "base/scan.h"
#include "text/admonition.h"
#include "text/parse/markdown_callout.h"
#include "text/sentence.h"

#include <ctype.h>
#include <string.h>

#define FENCE_MIN 3
#define DEPTH_MAX 8 /* A deeper directive stays code. */
#define CONTENT_INDENT 4

struct fence {
    char sign;
    size_t len; /* 0: the line is none */
    struct slice info;
};

static struct fence fence_of(struct slice line)
{
    const struct slice s = line_trim(line);
    const size_t len = line_run(s);
    if (len < FENCE_MIN || (s.data[0] != '`' && s.data[0] != '~') ||
        (s.data[0] == '`' && memchr(s.data + len, '`', s.len - len) != NULL &&
         s.data[len] != '{')) {
        return (struct fence){ .len = 0 };
    }
    return (struct fence){ s.data[0], len, line_trim(line_from(s, len)) };
}

/* An item of a list may begin with code. */
static struct fence fence_in_item(struct slice line)
{
    const char *blank = memchr(line.data, ' ', line.len);
    const struct slice marker = slice_make(line.data,
                                           blank == NULL ? 0 : (size_t)(blank - line.data));
    return fence_of(line_has_only(marker, "-*+0123456789.)") ? line_from(line, marker.len)
                                                             : SLICE_LIT(""));
}

static bool closes(struct fence f, struct fence open)
{
    return f.sign == open.sign && f.len >= open.len && f.info.len == 0;
}

/* Returns false, and appends nothing, if the fence opens no directive of prose, as "{python}". */
static bool put_title(struct fence f, struct buf *out)
{
    const char *end = line_begins(f.info, "{") ? memchr(f.info.data, '}', f.info.len) : NULL;
    const size_t len = end == NULL ? 0 : (size_t)(end - f.info.data);
    return end != NULL && admonition_put_title(slice_make(f.info.data + 1, len - 1),
                                               line_trim(line_from(f.info, len + 1)), out);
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

/* Returns what stands within the "[[" at `at` and its "]]". It is empty if that is no link to a
 * note, as in "x[[1]]", "[[ -f x ]]" and "[[1]](url)". */
static struct slice wiki_link(struct slice line, size_t at)
{
    if (!line_begins(line_from(line, at), "[[") ||
        (at > 0 && (isalnum((unsigned char)line.data[at - 1]) ||
                    strchr("\\$[", line.data[at - 1]) != NULL))) {
        return SLICE_LIT("");
    }
    size_t end = at + 2;
    while (end < line.len && line.data[end] != '[' && line.data[end] != ']') {
        end++;
    }
    const struct slice rest = line_from(line, end);
    const bool is_link = line_begins(rest, "]]") && !line_begins(rest, "]](") &&
                         !line_begins(rest, "]]</code") && !line_has_blank(line, at + 2);
    return slice_make(line.data + at + 2, is_link ? end - at - 2 : 0);
}

/* It becomes a link or, behind "!", a picture of CommonMark, whose label may be a size. */
static void put_wiki_link(struct slice link, bool is_embedded, struct buf *out)
{
    const char *bar = memchr(link.data, '|', link.len);
    const struct slice target = slice_make(link.data,
                                           bar == NULL ? link.len : (size_t)(bar - link.data));
    const struct slice label = line_from(link, target.len + 1);
    const bool has_label = label.len > 0 && !(is_embedded && line_has_only(label, "0123456789x "));
    (void)buf_append_char(out, '[');
    (void)buf_append_slice(out, has_label ? label : line_strip(target, "#\\"));
    (void)buf_append_str(out, "]()");
}

/* A backtick in a span of code may end it, as in "`{name}`s", so no role begins there. */
static void put_words(struct slice line, struct buf *out)
{
    size_t span = 0; /* the number of backticks that have opened one */
    size_t from = 0;
    for (size_t at = 0; at < line.len;) {
        const struct slice rest = line_from(line, at);
        const size_t ticks = rest.data[0] == '`' ? line_run(rest) : 0;
        const size_t role = span == 0 && rest.data[0] == '{' ? role_len(rest) : 0;
        const struct slice link = span == 0 && rest.data[0] == '[' ? wiki_link(line, at)
                                                                   : SLICE_LIT("");
        if (link.len > 0) {
            (void)buf_append(out, line.data + from, at - from);
            put_wiki_link(link, at > 0 && line.data[at - 1] == '!', out);
            from = at += link.len + strlen("[[]]");
            continue;
        }
        if (role > 0) {
            (void)buf_append(out, line.data + from, at - from);
            from = at + role;
        }
        span = span == 0 ? ticks : ticks == span ? 0 : span;
        at += ticks > 0 ? ticks : 1;
    }
    (void)buf_append_slice(out, line_from(line, from));
}

/* "## Setup {#setup}" names its anchor. */
static struct slice without_anchor(struct slice line)
{
    const struct slice text = line_trim(line);
    const char *open = line_begins(text, "#") && line_ends_with_any(text, "}")
                           ? memrchr(text.data, '{', text.len)
                           : NULL;
    const bool is_anchor = open != NULL && open[-1] == ' ' && open[1] == '#' &&
                           memchr(open, ' ', (size_t)(text.data + text.len - open)) == NULL;
    return is_anchor ? slice_make(line.data, (size_t)(open - line.data)) : line;
}

struct directive_reading {
    struct fence open[DEPTH_MAX];
    size_t depth;
    struct fence code;
    struct buf title;          /* of a callout */
    size_t indents[DEPTH_MAX]; /* of the content of each callout that is open and indents it */
    size_t indents_len;
    size_t item_indent; /* of the content of the last item of a list; 0: there is no list */
};

/* CommonMark would take the indented content of a callout for code. */
static struct slice without_content_indent(struct directive_reading *r, struct slice line)
{
    if (line_is_blank(line)) {
        return line;
    }
    while (r->indents_len > 0 && line_indent(line) < r->indents[r->indents_len - 1]) {
        r->indents_len--;
    }
    return line_from(line, CONTENT_INDENT * r->indents_len);
}

/* Tells whether the line is indented as code is. Within a list that takes more blanks. */
static bool may_be_code(struct directive_reading *r, struct slice line)
{
    const size_t indent = line_indent(line);
    const bool is_deep = indent >= r->item_indent + CONTENT_INDENT;
    const bool is_item = indent < line.len && strchr("#|", line.data[indent]) == NULL &&
                         sentence_block_begins(line, indent);
    if (is_item && !is_deep) {
        r->item_indent = indent + CONTENT_INDENT;
    } else if (indent == 0 && line.len > 0) {
        r->item_indent = 0;
    }
    return is_deep;
}

static void put_line(struct directive_reading *r, struct slice whole, struct buf *out)
{
    const struct slice line = without_content_indent(r, whole);
    const struct slice text = line_from(line, line_indent(line));
    const struct fence f = fence_of(line);
    (void)buf_append(out, line.data, line_indent(line));
    if (r->code.len > 0) {
        r->code.len = closes(f, r->code) ? 0 : r->code.len;
        (void)buf_append_slice(out, text);
    } else if (r->depth > 0 && closes(f, r->open[r->depth - 1])) {
        r->depth--;
    } else if (f.len > 0 && r->depth < DEPTH_MAX && put_title(f, out)) {
        r->open[r->depth++] = f;
    } else {
        r->title.len = 0;
        const enum callout callout = may_be_code(r, line)
                                         ? CALLOUT_NONE
                                         : markdown__put_callout(line_trim(text), &r->title);
        if (callout == CALLOUT_INDENTED && r->indents_len < DEPTH_MAX) {
            r->indents[r->indents_len++] = line_indent(whole) + CONTENT_INDENT;
        }
        put_words(callout == CALLOUT_NONE ? without_anchor(text) : buf_slice(&r->title), out);
        r->code = f.len > 0 ? f : fence_in_item(text);
    }
}

void markdown__open_directives(struct slice source, struct buf *out)
{
    struct directive_reading r = { .depth = 0 };
    buf_init(&r.title, out->max);
    for (size_t at = 0; at < source.len;) {
        const size_t end = line_end(source, at);
        put_line(&r, slice_make(source.data + at, end - at), out);
        (void)buf_append_str(out, end < source.len ? "\n" : "");
        at = end + 1;
    }
    out->failed = out->failed == SHOAL_OK ? r.title.failed : out->failed;
    buf_release(&r.title);
}
