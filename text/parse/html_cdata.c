#include "text/parse/html_cdata.h"

#include "base/scan.h"

#define OPEN "<![CDATA["
#define CLOSE "]]>"

/* Returns the length of the text before `end`, or all of it. */
static size_t len_before(struct slice text, const char *end)
{
    size_t len = 0;
    while (len < text.len &&
           !(text.data[len] == end[0] && line_begins(line_from(text, len), end))) {
        len++;
    }
    return len;
}

/* Returns the length of the comment or element at the beginning if it holds no markup, or else 1.
 */
static size_t opaque_len(struct slice text)
{
    static const char *const pairs[][2] = {
        { "<!--", "-->" },   { "<script", "</script" },     { "<style", "</style" },
        { "<xmp", "</xmp" }, { "<textarea", "</textarea" }, { "<title", "</title" }
    };
    for (size_t i = 0; text.data[0] == '<' && i < sizeof(pairs) / sizeof(pairs[0]); i++) {
        const struct slice rest = line_from(text, strlen(pairs[i][0]));
        if (line_begins(text, pairs[i][0]) &&
            (i == 0 || rest.len == 0 || strchr(" \t\r\n/>", rest.data[0]) != NULL)) {
            return len_before(text, pairs[i][1]);
        }
    }
    return 1;
}

static void append_section(struct slice text, struct buf *out)
{
    const bool has_lines = lines_count_ends(line_trim(text)) > 0;
    (void)buf_append_str(out, has_lines ? "<pre>" : "");
    for (const char *c = text.data; c < text.data + text.len; c++) {
        (void)(*c == '<' || *c == '&' ? buf_append_str(out, *c == '<' ? "&lt;" : "&amp;")
                                      : buf_append_char(out, *c));
    }
    (void)buf_append_str(out, has_lines ? "</pre>" : "");
}

struct slice html_cdata__escape(struct slice source, struct buf *room)
{
    if (!slice_contains(source, OPEN)) {
        return source;
    }
    for (struct slice rest = source; rest.len > 0;) {
        if (!slice_begins(rest, OPEN)) {
            const size_t len = opaque_len(rest);
            (void)buf_append(room, rest.data, len);
            rest = line_from(rest, len);
            continue;
        }
        const size_t len = len_before(rest, CLOSE);
        if (len == rest.len) { /* Without an end it is no section. */
            (void)buf_append_slice(room, rest);
            break;
        }
        append_section(line_from(slice_make(rest.data, len), strlen(OPEN)), room);
        rest = line_from(rest, len + strlen(CLOSE));
    }
    return buf_slice(room);
}
