/* SVG: the labels of a drawing, each a paragraph. All else in it is lines and colours. */
#include "base/buf.h"
#include "base/scan.h"
#include "extract/kind.h"
#include "extract/markup/paragraph.h"

#define LABEL_BYTES_MAX (1u << 20)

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

/* Appends text with its entities; the reader of HTML knows them, and markup would escape them. */
static void append_label(struct slice text, struct buf *out)
{
    static const struct {
        const char *entity;
        const char *character;
    } rows[] = { { "&amp;", "&" },   { "&lt;", "<" },   { "&gt;", ">" },
                 { "&quot;", "\"" }, { "&apos;", "'" }, { "&#160;", " " } };
    for (size_t at = 0; at < text.len; at++) {
        struct slice rest = line_from(text, at);
        size_t i = 0;
        while (i < sizeof(rows) / sizeof(rows[0]) && !line_begins(rest, rows[i].entity)) {
            i++;
        }
        if (i < sizeof(rows) / sizeof(rows[0])) {
            buf_append_str(out, rows[i].character);
            at += strlen(rows[i].entity) - 1;
        } else {
            buf_append_char(out, text.data[at]);
        }
    }
}

enum shoal_err kind__svg(struct slice bytes, struct markup *out, struct errbuf *why)
{
    struct slice text = bytes;
    struct buf label; /* of one <text>, whose words may be elements of their own */
    size_t labels = 0;
    buf_init(&label, LABEL_BYTES_MAX);
    markup_title_file(out);
    while (text.len > 0) {
        const char *angle = memchr(text.data, '<', text.len);
        size_t len = angle == NULL ? text.len : (size_t)(angle - text.data);
        append_label(slice_make(text.data, len), &label);
        paragraph__warn_if_cut(out, &label);
        text = line_from(text, len);
        const char *skip = line_begins(text, "<style")      ? "</style"
                           : line_begins(text, "<script")   ? "</script"
                           : line_begins(text, "<metadata") ? "</metadata"
                           : line_begins(text, "<!--")      ? "--"
                                                            : ">";
        bool is_inner = line_begins(text, "<tspan") || line_begins(text, "</tspan");
        const char *end = text.len < 4 ? NULL
                                       : memmem(text.data + 4, text.len - 4, skip, strlen(skip));
        end = end == NULL ? NULL : memchr(end, '>', (size_t)(text.data + text.len - end));
        text = line_from(text, end == NULL ? text.len : (size_t)(end - text.data) + 1);
        if (is_inner) {
            buf_append_char(&label, ' ');
        } else if (!line_is_blank(buf_slice(&label))) {
            markup_paragraph(out, buf_slice(&label));
            labels++;
        }
        label.len = is_inner ? label.len : 0;
    }
    buf_release(&label);
    return labels > 0 ? SHOAL_OK
                      : err_set(why, SHOAL_EUNSUPPORTED, "this is an SVG drawing without text");
}
