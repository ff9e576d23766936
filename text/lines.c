#include "text/lines.h"

#include "base/scan.h"
#include "base/utf8.h"

#include <string.h>
#include <utf8proc.h>

#define INDENT 2           /* so much deeper, a line is part of something else */
#define JUSTIFIED 60       /* from this width on, gaps of two blanks may only fill the line */
#define WRAPPED_COLUMNS 50 /* no text is wrapped at less */

enum begins { BEGINS_OTHERWISE, BEGINS_LOWER, BEGINS_UPPER, BEGINS_CASELESS };

size_t text_lines_indent(struct slice line)
{
    size_t at = 0;
    while (at < line.len && (line.data[at] == ' ' || line.data[at] == '\t')) {
        at++;
    }
    return at;
}

static struct slice trimmed(struct slice line)
{
    size_t begin = text_lines_indent(line);
    while (line.len > begin && (unsigned char)line.data[line.len - 1] <= ' ') {
        line.len--;
    }
    return slice_make(line.data + begin, line.len - begin);
}

size_t text_lines_columns(struct slice text)
{
    size_t columns = 0;
    for (size_t i = 0; i < text.len;) {
        struct utf8_step step = utf8_step(text.data + i, text.len - i);
        columns += step.kind == UTF8_CHAR && step.code >= 0x80
                       ? (size_t)utf8proc_charwidth((utf8proc_int32_t)step.code)
                       : 1;
        i += step.len;
    }
    return columns;
}

/* Of the shortest piece that could have stood on the line before. */
static size_t first_word_columns(struct slice line)
{
    size_t end = 0;
    while (end < line.len && (unsigned char)line.data[end] > ' ') {
        struct utf8_step step = utf8_step(line.data + end, line.len - end);
        end += step.len;
        if (step.kind == UTF8_CHAR && utf8_is_ideograph(step.code)) {
            break;
        }
    }
    return text_lines_columns(slice_make(line.data, end));
}

/* The first letter or digit decides, behind quotes and brackets. */
static enum begins how_begins(struct slice line)
{
    for (size_t i = 0; i < line.len;) {
        struct utf8_step step = utf8_step(line.data + i, line.len - i);
        switch (utf8proc_category(step.kind == UTF8_CHAR ? (utf8proc_int32_t)step.code : 0)) {
        case UTF8PROC_CATEGORY_LL: return BEGINS_LOWER;
        case UTF8PROC_CATEGORY_LU: /* fall through */
        case UTF8PROC_CATEGORY_LT: return BEGINS_UPPER;
        case UTF8PROC_CATEGORY_LO: return BEGINS_CASELESS;
        case UTF8PROC_CATEGORY_PS: /* fall through */
        case UTF8PROC_CATEGORY_PI: break;
        default:
            if (strchr("\"'*_`", line.data[i]) == NULL) {
                return BEGINS_OTHERWISE;
            }
        }
        i += step.len;
    }
    return BEGINS_OTHERWISE;
}

bool text_lines_begins_lower(struct slice line)
{
    return how_begins(trimmed(line)) == BEGINS_LOWER;
}

bool text_lines_has_columns(struct slice line)
{
    size_t gap = 0;
    size_t widest = 0;
    line = trimmed(line);
    for (size_t i = 0; i < line.len; i++) {
        if (line.data[i] == '\t') {
            return true;
        }
        gap = line.data[i] == ' ' ? gap + 1 : 0;
        bool behind_stop = gap > 0 && i >= gap && strchr(".!?:", line.data[i - gap]) != NULL;
        widest = gap > widest && (!behind_stop || gap > 2) ? gap : widest;
    }
    return widest > 2 || (widest == 2 && line.len < JUSTIFIED);
}

/* Is it code, a row, a rule, or a mail's quote? Takes a line without blanks around it. Prose may
 * end with a semicolon, too. */
static bool is_of_its_own(struct slice line, bool is_prose)
{
    bool has_word = false;
    for (size_t i = 0; i < line.len && !has_word; i++) {
        unsigned char c = (unsigned char)line.data[i];
        has_word = c >= 0x80 || (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');
    }
    return !has_word || strchr("$>|+#<", line.data[0]) != NULL ||
           (!is_prose && strchr(";{}\\", line.data[line.len - 1]) != NULL) ||
           line.data[line.len - 1] == '|' || memmem(line.data, line.len, " | ", 3) != NULL ||
           text_lines_has_columns(line);
}

/* "port = 7733", "Name: Ada": one word and its value. */
static bool is_setting(struct slice line)
{
    size_t end = 0;
    while (end < line.len && strchr(" =:/?&()", line.data[end]) == NULL) {
        end++;
    }
    size_t sign = end;
    while (sign < line.len && line.data[sign] == ' ') {
        sign++;
    }
    bool equals = sign < line.len && line.data[sign] == '=';
    bool colon = end + 1 < line.len && line.data[end] == ':' && line.data[end + 1] == ' ';
    return end > 0 && (equals || colon);
}

static bool ends_sentence(struct slice line)
{
    return strchr(".!?", line.data[line.len - 1]) != NULL;
}

struct lines text_lines_of(struct slice paragraph)
{
    struct lines lines = { .columns = 0 };
    struct slice first = slice_make(NULL, 0);
    struct slice last = first;
    size_t len = 0;
    for (size_t at = 0; at < paragraph.len;) {
        size_t end = line_end(paragraph, at);
        struct slice line = trimmed(slice_make(paragraph.data + at, end - at));
        size_t columns = text_lines_columns(line);
        enum begins begins = how_begins(line);
        if (line.len > 0 && len++ == 0) {
            first = line;
            lines.opens_sentence = begins == BEGINS_UPPER || begins == BEGINS_CASELESS;
        } else if (line.len > 0) {
            lines.is_prose = lines.is_prose || begins == BEGINS_LOWER || begins == BEGINS_CASELESS;
        }
        lines.columns = columns > lines.columns ? columns : lines.columns;
        last = line.len > 0 ? line : last;
        at = end + 1;
    }
    if (len > 1 && ends_sentence(last)) {
        lines.opens_sentence = true; /* "thank you for your letter" */
        lines.is_prose = lines.is_prose || (len == 2 && !ends_sentence(first));
    }
    return lines;
}

bool text_lines_go_on(const struct lines *lines, struct slice line, struct slice next)
{
    bool is_deeper = text_lines_indent(next) >= text_lines_indent(line) + INDENT;
    line = trimmed(line);
    next = trimmed(next);
    if (line.len == 0 || next.len == 0 || is_deeper) {
        return false;
    }
    size_t columns = text_lines_columns(line);
    bool is_lower = how_begins(next) == BEGINS_LOWER;
    bool is_open = is_lower && columns >= WRAPPED_COLUMNS && !ends_sentence(line);
    if (is_of_its_own(line, is_open) || is_of_its_own(next, is_open) ||
        (is_setting(next) && !is_open)) {
        return false;
    }
    if (is_lower && lines->opens_sentence) {
        return true;
    }
    if (line.data[line.len - 1] == '?') {
        return false; /* The next line may be the answer. */
    }
    if (lines->is_rendered) {
        return columns >= WRAPPED_COLUMNS;
    }
    return lines->is_prose && lines->columns >= WRAPPED_COLUMNS &&
           columns + 1 + first_word_columns(next) > lines->columns;
}
