#include "text/encoded.h"

#include "base/scan.h"

#include <ctype.h>

#define WIDTH_MIN 60 /* Encoders wrap their lines at 60, 64, 76 or more characters. */

/* JSON may write a slash as "\/". */
static size_t word_end(struct slice text, size_t at)
{
    for (; at < text.len; at++) {
        const unsigned char c = (unsigned char)text.data[at];
        if (!isalnum(c) && c != '+' && c != '/' && c != '-' && c != '_' &&
            !(c == '\\' && line_begins(line_from(text, at), "\\/"))) {
            break;
        }
    }
    return at;
}

/* Returns the end of the lines that follow a word of this width and are as wide. The last may be
 * shorter, but then it must have padding, or else it could be a word of the text. */
static size_t wrapped_end(struct slice text, size_t end, size_t width)
{
    for (;;) {
        const struct slice rest = line_from(text, end);
        const size_t begin = end + (line_begins(rest, "\\n") ? 2 : line_indent(rest));
        const size_t next = word_end(text, begin);
        if (next - begin != width) {
            const bool is_padded = next > begin && next < text.len && text.data[next] == '=';
            return next - begin < width && (is_padded || next - begin >= WIDTH_MIN) ? next : end;
        }
        end = next;
    }
}

/* A gene has no digits, and a long number no letters. A list of hashes or paths has lines of one
 * width too, but not the mix of cases that base64 has. */
static bool is_encoded(struct slice run, bool is_wrapped)
{
    size_t upper = 0;
    size_t lower = 0;
    size_t digits = 0;
    for (size_t i = 0; i < run.len; i++) {
        const unsigned char c = (unsigned char)run.data[i];
        upper += isupper(c) != 0;
        lower += islower(c) != 0;
        digits += isdigit(c) != 0;
        if (is_wrapped && (c == '-' || c == '_')) {
            return false;
        }
    }
    return digits > 0 &&
           (is_wrapped ? upper > run.len / 4 && lower > run.len / 32 : upper + lower > run.len / 8);
}

struct slice encoded_omit(struct slice text, struct buf *room)
{
    size_t copied = 0;
    for (size_t at = 0, end = 0; at + ENCODED_BYTES_MIN <= text.len; at = end) {
        const size_t width = word_end(text, at) - at;
        if (width == 0) { /* An escape stays whole. */
            end = at + (text.data[at] != '\\' ? 1 : text.data[at + 1] == 'u' ? 6 : 2);
            continue;
        }
        if (width < WIDTH_MIN) {
            end = at + width;
            continue;
        }
        const bool is_wrapped = width < ENCODED_BYTES_MIN;
        end = is_wrapped ? wrapped_end(text, at + width, width) : at + width;
        while (end < text.len && text.data[end] == '=') {
            end++;
        }
        /* Hyphens around it may be those of a comment in HTML. */
        const struct slice run = line_strip(slice_make(text.data + at, end - at), "-");
        if (run.len < ENCODED_BYTES_MIN || !is_encoded(run, is_wrapped)) {
            continue;
        }
        buf_append(room, text.data + copied, (size_t)(run.data - text.data) - copied);
        buf_printf(room, "(encoded-data:%zu-bytes)", run.len);
        for (size_t lines = lines_count_ends(run); lines > 0; lines--) {
            buf_append_char(room, '\n');
        }
        copied = (size_t)(run.data - text.data) + run.len;
    }
    if (copied == 0) {
        return text;
    }
    buf_append_slice(room, line_from(text, copied));
    return buf_slice(room);
}
