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

/* Bytes of the tag at the beginning: a '>' in quotes does not end it. */
static size_t tag_len(struct slice text)
{
    char quote = '\0';
    for (size_t i = 0; i < text.len; i++) {
        char c = text.data[i];
        if (quote != '\0') {
            quote = c == quote ? '\0' : quote;
        } else if (c == '"' || c == '\'') {
            quote = c;
        } else if (c == '>') {
            return i + 1;
        }
    }
    return text.len;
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
    size_t len = tag_len(rest);
    rest = line_from(rest, len);
    const char *end = find_tag(rest, "</body");
    return end == NULL ? rest : slice_make(rest.data, (size_t)(end - rest.data));
}

void epub_page__append(struct slice page, struct buf *out)
{
    struct slice rest = find_body(page);
    while (rest.len > 0) {
        const char *tag = memchr(rest.data, '<', rest.len);
        size_t text = tag == NULL ? rest.len : (size_t)(tag - rest.data);
        buf_append(out, rest.data, text);
        rest = line_from(rest, text);
        if (rest.len >= 4 && memcmp(rest.data, "<!--", 4) == 0) {
            const char *end = memmem(rest.data, rest.len, "-->", 3);
            size_t len = end == NULL ? rest.len : (size_t)(end + 3 - rest.data);
            rest = line_from(rest, len);
        } else if (rest.len > 0) {
            size_t len = tag_len(rest);
            append_tag(slice_make(rest.data, len), out);
            rest = line_from(rest, len);
        }
    }
}
