#include "text/clean.h"

#include "base/scan.h"
#include "base/utf8.h"

#include <ctype.h>
#include <string.h>

static bool is_control(uint32_t code)
{
    return code < 0x20 || (code >= 0x7F && code < 0xA0);
}

static bool has_no_width(uint32_t code)
{
    return code == 0xAD || code == 0x200B || code == 0x2060 || code == 0xFEFF;
}

/* How many plain ASCII characters, blanks not included, stand at the beginning. */
static size_t plain_run(struct slice text, size_t at)
{
    size_t i = at;
    while (i < text.len && (unsigned char)text.data[i] > ' ' &&
           (unsigned char)text.data[i] < 0x7F) {
        i++;
    }
    return i - at;
}

static void put_char(struct slice text, size_t at, struct utf8_step step, struct buf *out)
{
    struct slice bytes = slice_make(text.data + at, step.len);
    buf_append_slice(out, step.kind == UTF8_CHAR ? bytes : SLICE_LIT(UTF8_REPLACEMENT));
}

/* Whether an ideograph ends the text. */
static bool ends_with_ideograph(struct slice text)
{
    size_t begin = text.len;
    while (begin > 0 && text.len - begin < 4 &&
           ((unsigned char)text.data[begin - 1] & 0xC0) == 0x80) {
        begin--;
    }
    if (begin == 0 || begin == text.len) {
        return false;
    }
    struct utf8_step last = utf8_step(text.data + begin - 1, text.len - begin + 1);
    return last.kind == UTF8_CHAR && utf8_is_ideograph(last.code);
}

enum gap { GAP_NONE, GAP_BLANK, GAP_LINE_END };

/* Appends the blank that a gap stands for, before a character with this code. */
static void put_gap(enum gap gap, uint32_t next, size_t begin, struct buf *out)
{
    bool joins = gap == GAP_LINE_END && utf8_is_ideograph(next) &&
                 ends_with_ideograph(buf_slice(out));
    if (gap != GAP_NONE && out->len > begin && !joins) {
        buf_append_char(out, ' ');
    }
}

/* `begin` is where in *out the line begins that the text belongs to. */
static void put_words(struct slice text, enum gap gap, size_t begin, struct buf *out)
{
    for (size_t i = 0; i < text.len;) {
        size_t run = plain_run(text, i);
        struct utf8_step step = run > 0 ? (struct utf8_step){ .kind = UTF8_CHAR, .len = run }
                                        : utf8_step(text.data + i, text.len - i);
        bool odd = run == 0 && step.kind == UTF8_CHAR;
        if (odd && (utf8_is_blank(step.code) || is_control(step.code))) {
            gap = step.code == '\n' || gap == GAP_LINE_END ? GAP_LINE_END : GAP_BLANK;
        } else if (!odd || !has_no_width(step.code)) {
            put_gap(gap, step.code, begin, out);
            gap = GAP_NONE;
            put_char(text, i, step, out);
        }
        i += step.len;
    }
}

void clean_line(struct slice text, struct buf *out)
{
    put_words(text, GAP_NONE, out->len, out);
}

void clean_next_line(struct slice text, struct buf *out)
{
    put_words(text, GAP_LINE_END, 0, out);
}

/* One line, its end not included. */
static void put_line(struct slice line, struct buf *out)
{
    size_t begin = out->len;
    for (size_t i = 0; i < line.len;) {
        size_t run = plain_run(line, i);
        struct utf8_step step = run > 0 ? (struct utf8_step){ .kind = UTF8_CHAR, .len = run }
                                        : utf8_step(line.data + i, line.len - i);
        bool odd = run == 0 && step.kind == UTF8_CHAR;
        if (odd && step.code != '\t' && (utf8_is_blank(step.code) || is_control(step.code))) {
            buf_append_char(out, ' ');
        } else if (!odd || !has_no_width(step.code)) {
            put_char(line, i, step, out);
        }
        i += step.len;
    }
    while (out->len > begin &&
           (out->data[out->len - 1] == ' ' || out->data[out->len - 1] == '\t')) {
        out->len--;
    }
}

void clean_lines(struct slice text, struct buf *out)
{
    size_t begin = out->len;
    size_t end = begin; /* of the last line that is not empty */
    for (size_t i = 0; i < text.len;) {
        const char *newline = memchr(text.data + i, '\n', text.len - i);
        size_t len = newline == NULL ? text.len - i : (size_t)(newline - text.data) - i;
        if (out->len > begin) {
            buf_append_char(out, '\n');
        }
        size_t line = out->len;
        put_line(slice_make(text.data + i, len), out);
        end = out->len > line ? out->len : end;
        i += len + 1;
    }
    out->len = end;
}

bool clean_says_something(struct slice text)
{
    for (size_t i = 0; i < text.len;) {
        struct utf8_step step = utf8_step(text.data + i, text.len - i);
        bool empty = step.kind == UTF8_CHAR &&
                     (utf8_is_blank(step.code) || is_control(step.code) ||
                      has_no_width(step.code) || step.code == ',' || step.code == ';');
        if (!empty) {
            return true;
        }
        i += step.len;
    }
    return false;
}

/* Bytes of what tells a terminal the colour of the text behind it; it begins with an escape. */
static size_t colour_len(struct slice text)
{
    size_t len = text.len > 1 && text.data[1] == '[' ? 2 : 1;
    while (len > 1 && len < text.len && (unsigned char)text.data[len] < '@') {
        len++;
    }
    return len > 1 && len < text.len && isascii(text.data[len]) ? len + 1 : 1;
}

struct slice clean_colours(struct slice text, struct buf *room)
{
    size_t begin = 0; /* of what is not copied yet */
    room->len = 0;
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] == '\x1B') {
            buf_append(room, text.data + begin, i - begin);
            begin = i + colour_len(line_from(text, i));
            i = begin - 1;
        }
    }
    if (begin == 0) {
        return text;
    }
    buf_append_slice(room, line_from(text, begin));
    return buf_slice(room);
}

void clean_paragraph(struct text_lines *l, struct buf *out)
{
    const size_t begin = out->len;
    while (lines_next(l) && !line_is_blank(l->line)) {
        const size_t end = out->len;
        buf_append_str(out, end > begin ? "\n" : "");
        const size_t line = out->len;
        clean_line(l->line, out);
        out->len = out->len > line ? out->len : end;
    }
}
