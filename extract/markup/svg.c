/* SVG: the labels of a drawing, each a paragraph. It has the styles of a web page, so what may hold
 * text is handed to the reader of HTML. All else in it is lines and colours. */
#include "base/buf.h"
#include "base/scan.h"
#include "base/scope.h"
#include "extract/html_scan.h"
#include "extract/kind.h"
#include "text/parse/css.h"
#include "text/render_html.h"

#include <stdio.h>

/* Behind the declaration and comments the outermost element is <svg>. */
bool kind__is_svg(struct slice bytes)
{
    struct slice text = line_from(bytes, line_indent(bytes));
    while (line_begins(text, "<?") || line_begins(text, "<!")) {
        bool is_comment = line_begins(text, "<!--");
        const char *end = is_comment ? memmem(text.data, text.len, "-->", 3)
                                     : memchr(text.data, '>', text.len);
        text = line_from(text,
                         end == NULL ? text.len : (size_t)(end - text.data) + (is_comment ? 3 : 1));
        text = line_from(text, line_indent(text));
    }
    return line_begins(text, "<svg");
}

/* Takes the tag that *rest begins with, and appends its form in HTML. */
static void put_tag(struct slice *rest, struct buf *html)
{
    const struct slice tag = slice_make(rest->data, html_scan__tag_len(*rest));
    const bool is_end = line_begins(tag, "</");
    struct slice behind = line_from(tag, 1 + (size_t)is_end);
    behind = line_from(behind, line_begins(behind, "svg:") ? strlen("svg:") : 0);
    struct slice name = slice_make(behind.data, 0);
    while (name.len < behind.len && strchr(" \t\r\n/>", name.data[name.len]) == NULL) {
        name.len++;
    }
    behind = line_from(behind, name.len);
    *rest = line_from(*rest, tag.len);
    if (tag.len > 2 && tag.data[tag.len - 2] == '/') {
        buf_append_str(html, line_is_one_of(name, "tspan br") ? " " : "");
    } else if (!is_end && line_begins(*rest, "</")) {
        (void)line_take(rest, '>');
    } else if (!is_end && slice_is(name, "style")) {
        buf_append_str(html, "<style>");
        css_reduce(html_scan__until(rest, "</"), html);
        buf_append_str(html, "</style>");
    } else if (!is_end && line_is_one_of(name, "script metadata")) {
        char end[sizeof("</svg:metadata")];
        (void)snprintf(end, sizeof(end), "</%.*s", (int)(name.data + name.len - tag.data - 1),
                       tag.data + 1);
        (void)html_scan__until(rest, end);
    } else {
        const char *gap = line_is_one_of(name, "text foreignObject") ? "<hr>"
                          : slice_is(name, "tspan")                  ? " "
                                                                     : "";
        name = line_is_one_of(name, "svg title desc") ? SLICE_LIT("div") : name;
        buf_printf(html, "%s<%s%.*s%.*s", gap, is_end ? "/" : "", (int)name.len, name.data,
                   (int)behind.len, behind.data);
    }
}

enum shoal_err kind__svg(struct slice bytes, struct markup *out, struct errbuf *why)
{
    SCOPED(buf_release) struct buf html = buf_make(8 * bytes.len + 256);
    bool has_text = false;
    /* Definitions are drawn only where they are used. No label stands on a known colour. */
    buf_append_str(&html,
                   slice_contains(bytes, "use ") ? "" : "<style>defs,symbol{display:none}</style>");
    buf_append_str(&html, "<div style=position:relative>");
    for (struct slice rest = bytes; rest.len > 0;) {
        const char *angle = memchr(rest.data, '<', rest.len);
        struct slice text = slice_make(rest.data,
                                       angle == NULL ? rest.len : (size_t)(angle - rest.data));
        if (text.len > 0) {
            buf_append_slice(&html, line_is_blank(text) ? SLICE_LIT(" ") : text);
            rest = line_from(rest, text.len);
        } else if (line_begins(rest, "<![CDATA[")) {
            rest = line_from(rest, strlen("<![CDATA["));
            text = html_scan__until(&rest, "]]>");
            render_html_text(text, " ", &html);
        } else if (line_begins(rest, "<!") || line_begins(rest, "<?")) {
            (void)html_scan__until(&rest, line_begins(rest, "<!--") ? "-->" : ">");
            rest = line_from(rest, line_indent(rest));
            rest = line_from(rest, line_begins(rest, "]>") ? 2 : 0); /* of a document type */
        } else {
            put_tag(&rest, &html);
        }
        has_text = has_text || !line_is_blank(text);
    }
    TRY(html.failed);
    if (!has_text) {
        return err_set(why, SHOAL_EUNSUPPORTED, "this is an SVG drawing without text");
    }
    markup_title_file(out);
    markup_html(out, buf_slice(&html));
    return SHOAL_OK;
}
