#include "extract/markup/rst_inline.h"

#include "base/scan.h"

#include <ctype.h>

#define MARKED_BYTES_MAX 2000 /* between two signs for emphasis */

/* `text <target>` shows its text, and the target if that is an address. */
static void append_link(struct slice text, struct buf *out)
{
    const char *angle = text.len > 0 && text.data[text.len - 1] == '>'
                            ? memrchr(text.data, '<', text.len)
                            : NULL;
    if (angle == NULL) {
        text = text.len > 0 && (text.data[0] == '~' || text.data[0] == '!') ? line_from(text, 1)
                                                                            : text;
        buf_append_slice(out, text);
        return;
    }
    struct slice shown = line_trim(slice_make(text.data, (size_t)(angle - text.data)));
    struct slice target = slice_make(angle + 1, (size_t)(text.data + text.len - angle) - 2);
    buf_append_slice(out, shown.len > 0 ? shown : target);
    if (shown.len > 0 && memmem(target.data, target.len, "://", 3) != NULL) {
        buf_append_str(out, " (");
        buf_append_slice(out, target);
        buf_append_char(out, ')');
    }
}

/* Bytes of ":role:" before a backquote; else 0. */
static size_t role_len(struct slice text)
{
    size_t len = 1;
    while (len < text.len &&
           (isalnum((unsigned char)text.data[len]) ||
            (text.data[len] != '\0' && strchr("-_+.:", text.data[len]) != NULL))) {
        len++;
    }
    return text.data[0] == ':' && len > 2 && text.data[len - 1] == ':' && len < text.len &&
                   text.data[len] == '`'
               ? len
               : 0;
}

/* A page shows ":pep:`8`" as "PEP 8". Returns what stands before the content of such a role. */
static const char *role_prefix(struct slice role)
{
    return slice_is(role, ":pep:")                       ? "PEP "
           : slice_is(role, ":rfc:")                     ? "RFC "
           : line_is_one_of(role, ":issue: :pr: :pull:") ? "#"
                                                         : "";
}

/* Goes past what stands between `mark` and the next one like it; 0 when there is no such. */
static size_t marked_len(struct slice text, const char *mark)
{
    size_t len = strlen(mark);
    if (text.len <= 2 * len || memcmp(text.data, mark, len) != 0 || line_has_blank(text, len)) {
        return 0;
    }
    size_t limit = text.len - len < MARKED_BYTES_MAX ? text.len - len : MARKED_BYTES_MAX;
    const char *end = memmem(text.data + len, limit, mark, len);
    return end == NULL || end == text.data + len ? 0 : (size_t)(end - text.data) + len;
}

void rst_inline__clean(struct slice text, struct buf *out, const void *arg)
{
    (void)arg;
    static const char *const marks[] = { "``", "**", "*" };
    for (size_t at = 0; at < text.len;) {
        struct slice rest = line_from(text, at);
        const struct slice role = slice_make(rest.data, role_len(rest));
        if (role.len > 0 && role.len + 1 < rest.len &&
            isdigit((unsigned char)rest.data[role.len + 1])) {
            buf_append_str(out, role_prefix(role));
        }
        at += role.len;
        rest = line_from(text, at);
        size_t len = 0;
        for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]) && len == 0; i++) {
            size_t mark = strlen(marks[i]);
            len = marked_len(rest, marks[i]);
            if (len > 0) {
                buf_append(out, rest.data + mark, len - 2 * mark);
            }
        }
        if (len == 0 && (len = marked_len(rest, "`")) > 0) {
            append_link(slice_make(rest.data + 1, len - 2), out);
            while (len < rest.len && rest.data[len] == '_') {
                len++;
            }
        }
        if (len == 0 && rest.len > 1 && memcmp(rest.data, "]_", 2) == 0) { /* [1]_ */
            buf_append_char(out, ']');
            len = 2;
        }
        if (len == 0) {
            bool is_escape = rest.data[0] == '\\' && rest.len > 1;
            if (!is_escape || !line_has_blank(rest, 1)) {
                buf_append_char(out, rest.data[is_escape]);
            }
            len = 1 + (size_t)is_escape;
        }
        at += len;
    }
}
