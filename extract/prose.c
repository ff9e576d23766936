#include "extract/prose.h"

#include "base/buf.h"
#include "base/scan.h"

#define WRAP_BYTES_MIN 50
#define WRAP_BYTES_MAX 132 /* nobody wraps at more; then each line is a paragraph's own */
#define PARAGRAPH_BYTES_MAX (64u << 20)

/* Where the text was wrapped: the length of its longest line. 0: nowhere. */
static size_t find_width(struct slice text)
{
    size_t width = 0;
    struct text_lines lines = lines_of(text);
    while (lines_next(&lines)) {
        width = lines.line.len > width ? lines.line.len : width;
    }
    return width >= WRAP_BYTES_MIN && width <= WRAP_BYTES_MAX ? width : 0;
}

/* Are there columns, parted by tabs or several blanks? */
static bool is_aligned(struct slice line)
{
    line = line_trim(line);
    return memchr(line.data, '\t', line.len) != NULL ||
           memmem(line.data, line.len, "   ", 3) != NULL;
}

static bool begins_item(struct slice line)
{
    line = line_trim(line);
    if (line.len < 3) {
        return false;
    }
    size_t digits = 0;
    while (digits < line.len && line.data[digits] >= '0' && line.data[digits] <= '9') {
        digits++;
    }
    bool is_number = digits > 0 && digits < 4 && line.len > digits + 1 &&
                     (line.data[digits] == '.' || line.data[digits] == ')') &&
                     line.data[digits + 1] == ' ';
    return is_number || (strchr("-*+", line.data[0]) != NULL && line.data[1] == ' ') ||
           line_begins(line, "\xE2\x80\xA2"); /* a bullet */
}

/* Would the next line's first word have fitted behind this line? Then somebody ended it. */
static bool is_wrapped(struct slice line, struct slice next, size_t width)
{
    next = line_trim(next);
    size_t word = 0;
    while (word < next.len && !line_has_blank(next, word)) {
        word++;
    }
    return width > 0 && line.len + 1 + word > width && !begins_item(next);
}

static void put_paragraph(struct markup *m, struct slice text, size_t width, struct buf *room,
                          const char *before)
{
    struct text_lines lines = lines_of(text);
    size_t aligned = 0;
    while (lines_next(&lines)) {
        aligned += is_aligned(lines.line);
    }
    if (aligned > 1 && 2 * aligned >= lines.number) {
        markup_lines(m, text);
        return;
    }
    buf_reset(room);
    buf_append_str(room, before);
    lines = lines_of(text);
    while (lines_next(&lines)) {
        buf_append_slice(room, line_trim(lines.line));
        if (lines.rest.len > 0) {
            bool joins = is_wrapped(lines.line, lines_peek(&lines), width);
            buf_append_char(room, joins ? ' ' : '\n');
        }
    }
    markup_paragraph(m, room->failed == SHOAL_OK ? buf_slice(room) : text);
}

void prose__put(struct markup *m, struct slice text, const char *before)
{
    struct buf room;
    struct text_lines lines = lines_of(text);
    size_t width = find_width(text);
    const char *begin = text.data;
    buf_init(&room, PARAGRAPH_BYTES_MAX);
    while (lines_next(&lines)) {
        if (line_is_blank(lines.line)) {
            struct slice paragraph = slice_make(begin, (size_t)(lines.line.data - begin));
            if (!line_is_blank(paragraph)) {
                put_paragraph(m, paragraph, width, &room, before);
            }
            begin = lines.rest.data;
        }
    }
    struct slice last = slice_make(begin, (size_t)(text.data + text.len - begin));
    if (!line_is_blank(last)) {
        put_paragraph(m, last, width, &room, before);
    }
    buf_release(&room);
}
