#include "extract/mail/mime_text.h"

#include "base/scan.h"
#include "extract/encoding.h"
#include "extract/mail/mime.h"

#include <assert.h>
#include <ctype.h>

/* The byte that two digits stand for, at `at`; -1 when these are none. */
static int hex_byte(struct slice text, size_t at)
{
    int high = at + 1 < text.len ? hex_value(text.data[at]) : -1;
    int low = at + 1 < text.len ? hex_value(text.data[at + 1]) : -1;
    return high < 0 || low < 0 ? -1 : 16 * high + low;
}

void mime__base64(struct slice text, struct buf *out)
{
    static const char alphabet[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    unsigned char values[256];
    memset(values, 0xFF, sizeof(values));
    for (unsigned char i = 0; i < 64; i++) {
        values[(unsigned char)alphabet[i]] = i;
    }
    if (buf_reserve(out, text.len / 4 * 3 + 3) != SHOAL_OK) {
        return;
    }
    uint32_t bits = 0;
    unsigned len = 0;
    for (size_t i = 0; i < text.len; i++) {
        unsigned char value = values[(unsigned char)text.data[i]];
        if (value == 0xFF) {
            continue;
        }
        bits = bits << 6 | value;
        len += 6;
        if (len >= 8) {
            len -= 8;
            assert(out->len < out->cap);
            out->data[out->len++] = (char)(bits >> len);
        }
    }
}

void mime__quoted(struct slice text, bool in_header, struct buf *out)
{
    size_t begin = 0; /* of what is not written yet */
    for (size_t i = 0; i < text.len; i++) {
        bool is_blank = in_header && text.data[i] == '_';
        if (text.data[i] != '=' && !is_blank) {
            continue;
        }
        size_t end = i + 1; /* blanks before the end of a line were added on the way */
        while (end < text.len && (text.data[end] == ' ' || text.data[end] == '\t')) {
            end++;
        }
        end += end + 1 < text.len && text.data[end] == '\r' && text.data[end + 1] == '\n';
        int byte = is_blank ? ' ' : hex_byte(text, i + 1);
        bool is_soft = !is_blank && end < text.len && text.data[end] == '\n';
        if (byte < 0 && !is_soft) {
            continue;
        }
        buf_append(out, text.data + begin, i - begin);
        if (is_soft) {
            i = end;
        } else {
            buf_append_char(out, (char)byte);
            i += is_blank ? 0 : 2;
        }
        begin = i + 1;
    }
    buf_append(out, text.data + begin, text.len - begin);
}

void mime__percent(struct slice text, struct buf *out)
{
    for (size_t i = 0; i < text.len; i++) {
        int byte = text.data[i] == '%' ? hex_byte(text, i + 1) : -1;
        buf_append_char(out, byte < 0 ? text.data[i] : (char)byte);
        i += byte < 0 ? 0 : 2;
    }
}

void mime__append(struct slice bytes, struct slice charset, struct buf *out)
{
    struct buf room;
    struct slice text;
    buf_init(&room, ENCODING_TEXT_BYTES_MAX);
    if (encoding_decode(bytes, charset, &room, &text, NULL) == SHOAL_OK) {
        buf_append_slice(out, text);
    }
    buf_release(&room);
}

/* --- encoded words ---------------------------------------------------------------------------- */

struct encoded_word {
    struct slice charset;
    struct slice text;
    char form; /* 'b' or 'q' */
    size_t len;
};

static bool read_word(struct slice text, struct encoded_word *out)
{
    size_t marks[3]; /* where the other question marks stand */
    size_t at = 1;
    if (text.len < 8 || text.data[0] != '=' || text.data[1] != '?') {
        return false;
    }
    for (size_t i = 0; i < 3; i++) {
        const char *found = memchr(text.data + at + 1, '?', text.len - at - 1);
        if (found == NULL) {
            return false;
        }
        at = marks[i] = (size_t)(found - text.data);
    }
    char form = (char)tolower((unsigned char)text.data[marks[0] + 1]);
    if (marks[1] != marks[0] + 2 || (form != 'b' && form != 'q') || at + 1 >= text.len ||
        text.data[at + 1] != '=') {
        return false;
    }
    struct slice charset = slice_make(text.data + 2, marks[0] - 2);
    const char *star = memchr(charset.data, '*', charset.len); /* a language may follow */
    charset.len = star == NULL ? charset.len : (size_t)(star - charset.data);
    *out = (struct encoded_word){ .charset = charset,
                                  .text = slice_make(text.data + marks[1] + 1, at - marks[1] - 1),
                                  .form = form,
                                  .len = at + 2 };
    return true;
}

void mime__words(struct slice text, struct buf *out)
{
    struct buf bytes; /* of words side by side: a character may begin in one and end in the next */
    struct slice charset = slice_make("", 0);
    size_t begin = 0; /* of what is not written yet */
    buf_init(&bytes, MIME_HEADER_BYTES_MAX);
    for (size_t at = 0; at < text.len;) {
        struct encoded_word word;
        if (!read_word(line_from(text, at), &word)) {
            at++;
            continue;
        }
        struct slice between = slice_make(text.data + begin, at - begin);
        bool goes_on = bytes.len > 0 && line_is_blank(between) && word.charset.len == charset.len &&
                       strncasecmp(word.charset.data, charset.data, charset.len) == 0;
        if (!goes_on) {
            mime__append(buf_slice(&bytes), charset, out);
            if (bytes.len == 0 || !line_is_blank(between)) {
                mime__append(between, slice_make("", 0), out);
            }
            bytes.len = 0;
        }
        charset = word.charset;
        if (word.form == 'b') {
            mime__base64(word.text, &bytes);
        } else {
            mime__quoted(word.text, true, &bytes);
        }
        at += word.len;
        begin = at;
    }
    mime__append(buf_slice(&bytes), charset, out);
    mime__append(line_from(text, begin), slice_make("", 0), out);
    buf_release(&bytes);
}
