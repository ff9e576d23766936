#include "extract/markup/epub_page.h"

#include "base/scan.h"

static const char *find_tag(struct slice page, const char *tag)
{
    size_t len = strlen(tag);
    for (size_t i = 0; i + len < page.len; i++) {
        if (page.data[i] == '<' && strncasecmp(page.data + i, tag, len) == 0 &&
            strchr(" \t\r\n/>", page.data[i + len]) != NULL) {
            return page.data + i;
        }
    }
    return NULL;
}

static void append_tag(struct slice tag, struct buf *out)
{
    static const char *const voids[] = {
        "area",  "base", "br",   "col",   "embed",  "hr",    "img",
        "input", "link", "meta", "param", "source", "track", "wbr"
    };
    if (!slice_is(line_from(tag, tag.len - 2), "/>")) {
        buf_append_slice(out, tag);
        return;
    }
    struct slice name = slice_make(tag.data + 1, 0);
    while (strchr(" \t\r\n/>", name.data[name.len]) == NULL) {
        name.len++;
    }
    buf_printf(out, "%.*s>", (int)tag.len - 2, tag.data);
    if (!WORD_IS_AMONG(name, voids)) {
        buf_printf(out, "</%.*s>", (int)name.len, name.data);
    }
}

static struct slice find_body(struct slice page)
{
    const char *begin = find_tag(page, "<body");
    if (begin == NULL) {
        return page;
    }
    struct slice rest = slice_make(begin, page.len - (size_t)(begin - page.data));
    const char *end = find_tag(rest, "</body");
    return end == NULL ? rest : slice_make(rest.data, (size_t)(end - rest.data));
}

void epub_page__append(struct slice page, html_sheet_finder *find, void *arg, struct buf *out)
{
    struct slice rest = find_body(page);
    if (rest.len > 0) {
        html_scan__styles(slice_make(page.data, (size_t)(rest.data - page.data)), find, arg, out);
    }
    while (rest.len > 0) {
        const char *tag = memchr(rest.data, '<', rest.len);
        size_t text = tag == NULL ? rest.len : (size_t)(tag - rest.data);
        buf_append(out, rest.data, text);
        rest = line_from(rest, text);
        if (rest.len >= 4 && memcmp(rest.data, "<!--", 4) == 0) {
            const char *end = memmem(rest.data, rest.len, "-->", 3);
            size_t len = end == NULL ? rest.len : (size_t)(end + 3 - rest.data);
            rest = line_from(rest, len);
        } else if (slice_begins(rest, "<![CDATA[")) { /* What looks like a tag in it is none. */
            const char *end = memmem(rest.data, rest.len, "]]>", 3);
            size_t len = end == NULL ? rest.len : (size_t)(end + 3 - rest.data);
            buf_append(out, rest.data, len);
            rest = line_from(rest, len);
        } else if (rest.len > 0) {
            size_t len = html_scan__tag_len(rest);
            append_tag(slice_make(rest.data, len), out);
            rest = line_from(rest, len);
        }
    }
}
