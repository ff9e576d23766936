#include "extract/markup/epub_page.h"

#include <stdbool.h>
#include <string.h>
#include <strings.h>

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

static bool is_void(struct slice name)
{
    static const char *const names[] = {
        "area",  "base", "br",   "col",   "embed",  "hr",    "img",
        "input", "link", "meta", "param", "source", "track", "wbr"
    };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (name.len == strlen(names[i]) && strncasecmp(name.data, names[i], name.len) == 0) {
            return true;
        }
    }
    return false;
}

/* One chapter may mark its main part, and another have no such mark: side by side the mark would
 * leave the other out. */
static void append_without_main(struct slice attributes, struct buf *out)
{
    static const char mark[] = "role=\"main\"";
    const char *at = memmem(attributes.data, attributes.len, mark, sizeof(mark) - 1);
    size_t len = at == NULL ? attributes.len : (size_t)(at - attributes.data);
    buf_append(out, attributes.data, len);
    if (at != NULL) {
        len += sizeof(mark) - 1;
        buf_append(out, attributes.data + len, attributes.len - len);
    }
}

static void append_tag(struct slice tag, struct buf *out)
{
    size_t begin = tag.len > 1 && tag.data[1] == '/' ? 2 : 1;
    size_t end = begin;
    while (end < tag.len && strchr(" \t\r\n/>", tag.data[end]) == NULL) {
        end++;
    }
    struct slice name = slice_make(tag.data + begin, end - begin);
    struct slice rest = slice_make(tag.data + end, tag.len - end);
    bool is_empty = rest.len >= 2 && memcmp(rest.data + rest.len - 2, "/>", 2) == 0;
    if (is_empty) {
        rest.len -= 2;
    }
    name = name.len == 4 && strncasecmp(name.data, "main", 4) == 0 ? SLICE_LIT("div") : name;
    buf_append(out, tag.data, begin);
    buf_append_slice(out, name);
    append_without_main(rest, out);
    if (is_empty) {
        buf_append_char(out, '>');
    }
    if (is_empty && !is_void(name)) {
        buf_append_str(out, "</");
        buf_append_slice(out, name);
        buf_append_char(out, '>');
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
    rest = slice_make(rest.data + len, rest.len - len);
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
        rest = slice_make(rest.data + text, rest.len - text);
        if (rest.len >= 4 && memcmp(rest.data, "<!--", 4) == 0) {
            const char *end = memmem(rest.data, rest.len, "-->", 3);
            size_t len = end == NULL ? rest.len : (size_t)(end + 3 - rest.data);
            rest = slice_make(rest.data + len, rest.len - len);
        } else if (rest.len > 0) {
            size_t len = tag_len(rest);
            append_tag(slice_make(rest.data, len), out);
            rest = slice_make(rest.data + len, rest.len - len);
        }
    }
}
