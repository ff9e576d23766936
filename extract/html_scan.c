#include "extract/html_scan.h"

#include "base/scan.h"
#include "base/scope.h"
#include "text/parse/css.h"

size_t html_scan__tag_len(struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        const char c = text.data[i];
        if (c == '>') {
            return i + 1;
        }
        if (c == '"' || c == '\'') {
            const char *end = memchr(text.data + i + 1, c, text.len - i - 1);
            i = end == NULL ? i : (size_t)(end - text.data);
        }
    }
    return text.len;
}

struct slice html_scan__until(struct slice *rest, const char *end)
{
    const struct slice all = *rest;
    while (rest->len > 0) {
        const char *at = memchr(rest->data, end[0], rest->len);
        *rest = line_from(*rest, at == NULL ? rest->len : (size_t)(at - rest->data));
        if (line_begins(*rest, end)) {
            const struct slice before = slice_make(all.data, all.len - rest->len);
            (void)line_take(rest, '>');
            return before;
        }
        *rest = line_from(*rest, 1);
    }
    return all;
}

static bool opens(struct slice text, const char *tag)
{
    const struct slice behind = line_from(text, strlen(tag));
    return line_begins(text, tag) && (line_indent(behind) > 0 || line_begins(behind, ">"));
}

/* Returns the value of an attribute, which is empty if the tag has none of this name. */
static struct slice attribute(struct slice tag, const char *name)
{
    while (tag.len > 0) {
        struct slice key = line_trim(line_take(&tag, '='));
        tag = line_trim(tag);
        const bool is_quoted = line_begins(tag, "\"") || line_begins(tag, "'");
        const char end = is_quoted ? tag.data[0] : ' ';
        tag = line_from(tag, is_quoted);
        const struct slice value = line_take(&tag, end);
        size_t begin = key.len;
        while (begin > 0 && !line_has_blank(key, begin - 1)) {
            begin--;
        }
        if (line_is(line_from(key, begin), name)) {
            return line_strip(value, "> ");
        }
    }
    return SLICE_LIT("");
}

static void put_sheet(struct slice tag, struct slice reduced, struct buf *out)
{
    const struct slice media = attribute(tag, "media");
    buf_append_str(out, "<style media=\"");
    for (size_t i = 0; i < media.len; i++) {
        buf_append_char(out,
                        line_has_blank(media, i) || media.data[i] == '"' ? ' ' : media.data[i]);
    }
    buf_append_str(out, "\">");
    buf_append_slice(out, reduced);
    buf_append_str(out, "</style>");
}

void html_scan__styles(struct slice page, html_sheet_finder *find, void *arg, struct buf *out)
{
    SCOPED(buf_release) struct buf reduced = buf_make(out->max);
    bool has_script = false;
    bool lacks_sheets = false;
    while (page.len > 0 && reduced.failed == SHOAL_OK) {
        const char *angle = memchr(page.data, '<', page.len);
        page = line_from(page, angle == NULL ? page.len : (size_t)(angle - page.data));
        const char first = page.len > 1 ? (char)(page.data[1] | 0x20) : '\0';
        if (first == '!' && line_begins(page, "<!--")) {
            (void)html_scan__until(&page, "-->");
            continue;
        }
        const bool is_style = first == 's' && opens(page, "<style");
        const bool is_script = first == 's' && opens(page, "<script");
        const bool is_link = first == 'l' && opens(page, "<link");
        const struct slice tag = slice_make(
            page.data, is_style || is_script || is_link ? html_scan__tag_len(page) : page.len > 0);
        const bool is_empty = tag.len > 2 && tag.data[tag.len - 2] == '/';
        struct slice sheet;
        page = line_from(page, tag.len);
        if (is_script && !is_empty) {
            has_script |= !slice_contains(attribute(tag, "type"), "json");
            (void)html_scan__until(&page, "</script");
        } else if (is_style && !is_empty) {
            buf_reset(&reduced);
            css_reduce(html_scan__until(&page, "</style"), &reduced);
            put_sheet(tag, buf_slice(&reduced), out);
        } else if (is_link && line_is(attribute(tag, "rel"), "stylesheet")) {
            if (find != NULL && find(arg, attribute(tag, "href"), &sheet)) {
                put_sheet(tag, sheet, out);
            } else {
                lacks_sheets = true;
            }
        } else if (first == 'n' && line_begins(page, "noscript")) {
            (void)html_scan__until(&page, "</noscript");
        } else if (first == 't' && line_begins(page, "template")) {
            (void)html_scan__until(&page, "</template");
        }
    }
    buf_append_str(out, lacks_sheets ? "<link rel=stylesheet>" : "");
    buf_append_str(out, has_script ? "<script></script>" : "");
    out->failed = out->failed == SHOAL_OK ? reduced.failed : out->failed;
}
