#include "text/parse/markdown_callout.h"

#include "base/scan.h"
#include "text/admonition.h"

#include <ctype.h>

#define SIGNS_MIN 3

/* Takes the word off the beginning of the text. In "::: tip.models" that is the whole path. */
static struct slice take_name(struct slice *text)
{
    size_t len = 0;
    while (len < text->len && !line_has_blank(*text, len) &&
           strchr("[}\"", text->data[len]) == NULL) {
        len++;
    }
    const struct slice name = slice_make(text->data, len);
    *text = line_trim(line_from(*text, len));
    return name;
}

/* Returns the text within these marks, or an empty one if the line lacks them. */
static struct slice between(struct slice line, const char *open, const char *close)
{
    const size_t marks = strlen(open) + strlen(close);
    if (line.len <= marks || !line_begins(line, open) ||
        !line_begins(line_from(line, line.len - strlen(close)), close)) {
        return SLICE_LIT("");
    }
    return line_trim(slice_make(line.data + strlen(open), line.len - marks));
}

/* Returns the text within the first quotation marks behind the key, or an empty one. */
static struct slice value_of(struct slice text, const char *key)
{
    const char *at = memmem(text.data, text.len, key, strlen(key));
    const struct slice rest = line_from(text, at == NULL ? text.len
                                                         : (size_t)(at - text.data) + strlen(key));
    const char *end = memchr(rest.data, '"', rest.len);
    return slice_make(rest.data, end == NULL ? 0 : (size_t)(end - rest.data));
}

/* A title gets a stop, or it would run into the text of the next line. */
static bool put_titled(struct slice name, struct slice title, struct buf *out)
{
    if (!admonition_put_title(name, title, out)) {
        return false;
    }
    const bool is_open = title.len > 0 && !line_ends_with_any(buf_slice(out), ".!?:");
    (void)buf_append_str(out, is_open ? "." : "");
    return true;
}

static bool put_colons(struct slice line, struct buf *out)
{
    struct slice rest = line_trim(line_from(line, line_run(line)));
    if (rest.len == 0) {
        return true;
    }
    if (rest.data[0] == '{') { /* In MyST the text itself may begin behind the name. */
        rest = line_from(rest, 1);
        const struct slice name = take_name(&rest);
        return line_begins(rest, "}") &&
               admonition_put_title(name, line_trim(line_from(rest, 1)), out);
    }
    const struct slice name = take_name(&rest);
    const struct slice title = between(rest, "[", "]");
    return put_titled(name, title.len > 0 ? title : rest, out);
}

/* MkDocs takes any name. One that is not known has no words of its own. */
static bool put_mkdocs(struct slice line, struct buf *out)
{
    struct slice rest = line_trim(line_from(line, SIGNS_MIN + line_begins(line, "???+")));
    const struct slice name = take_name(&rest);
    const struct slice title = between(rest, "\"", "\"");
    if (title.len == 0 && rest.len > 0 && !slice_is(rest, "\"\"")) {
        return false;
    }
    if (line.data[0] == '=') {
        return name.len == 0 && title.len > 0 && put_titled(SLICE_LIT("tab"), title, out);
    }
    return name.len > 0 && (put_titled(name, title, out) ||
                            (title.len > 0 && put_titled(SLICE_LIT("admonition"), title, out)));
}

static bool put_gitbook(struct slice tag, struct buf *out)
{
    static const char known[] = "hint tab code embed file tabs content-ref stepper step";
    const struct slice name = take_name(&tag);
    if (line_begins(name, "end")) {
        return line_is_one_of(line_from(name, strlen("end")), known);
    }
    if (slice_is(name, "hint")) {
        return put_titled(value_of(tag, "style=\""), SLICE_LIT(""), out);
    }
    if (slice_is(name, "tab") || slice_is(name, "code")) {
        return put_titled(SLICE_LIT("tab"), value_of(tag, "title=\""), out);
    }
    if (slice_is(name, "embed") || slice_is(name, "file")) {
        const struct slice address = value_of(tag, slice_is(name, "file") ? "src=\"" : "url=\"");
        (void)buf_append_slice(out, address);
        return address.len > 0;
    }
    return line_is_one_of(name, known);
}

static bool put_hugo(struct slice tag, struct buf *out)
{
    const bool is_end = line_begins(tag, "/");
    const size_t begin = out->len;
    tag = line_trim(line_from(tag, is_end));
    const struct slice name = take_name(&tag);
    const bool is_known = put_titled(name, value_of(tag, "\""), out);
    out->len = is_end ? begin : out->len;
    return is_known;
}

/* Obsidian takes any name, and shows it. A sign behind it says that the box folds. */
static bool put_quoted(struct slice line, struct buf *out)
{
    const struct slice text = line_strip(line, "> \t");
    const char *end = line_begins(text, "[!") ? memchr(text.data, ']', text.len) : NULL;
    if (end == NULL || !isalpha((unsigned char)text.data[2])) {
        return false;
    }
    const struct slice name = slice_make(text.data + 2, strcspn(text.data + 2, "|]"));
    struct slice title = line_from(line, (size_t)(end + 1 - line.data));
    if (line_begins(title, "(")) {
        return false;
    }
    title = line_trim(line_from(title, line_begins(title, "-") || line_begins(title, "+")));
    title.len -= line_ends_with_any(title, "\\"); /* a line break */
    (void)buf_append(out, line.data, (size_t)(text.data - line.data));
    if (!put_titled(name, title, out)) {
        (void)buf_printf(out, "%c%.*s: ", toupper(name.data[0]), (int)name.len - 1, name.data + 1);
        (void)buf_append_slice(out, title);
        (void)buf_append_str(out, title.len == 0 || line_ends_with_any(title, ".!?:") ? "" : ".");
    }
    return true;
}

enum callout markdown__put_callout(struct slice line, struct buf *out)
{
    if (line.len < SIGNS_MIN) {
        return CALLOUT_NONE;
    }
    bool is_flat = false;
    switch (line.data[0]) {
    case '!':
    case '?':
    case '=':
        return line_run(line) == SIGNS_MIN && put_mkdocs(line, out) ? CALLOUT_INDENTED
                                                                    : CALLOUT_NONE;
    case ':': is_flat = line_run(line) >= SIGNS_MIN && put_colons(line, out); break;
    case '>': is_flat = put_quoted(line, out); break;
    case '{':
        is_flat = put_gitbook(between(line, "{%", "%}"), out) ||
                  put_hugo(between(line, "{{<", ">}}"), out) ||
                  put_hugo(between(line, "{{%", "%}}"), out);
        break;
    default: break;
    }
    return is_flat ? CALLOUT_FLAT : CALLOUT_NONE;
}
