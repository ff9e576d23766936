/* Scan: going through a text line by line, and what is asked of a line or a word. Threads: any. */
#ifndef SHOAL_BASE_SCAN_H
#define SHOAL_BASE_SCAN_H

#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <strings.h>

struct text_lines {
    struct slice rest; /* what comes behind the line; at first the whole text */
    struct slice line; /* without its end */
    uint32_t number;   /* of the line, from 1 */
};

static inline struct text_lines lines_of(struct slice text)
{
    return (struct text_lines){ .rest = text };
}

/* False when there is none left. */
static inline bool lines_next(struct text_lines *l)
{
    if (l->rest.len == 0) {
        return false;
    }
    const char *newline = (const char *)memchr(l->rest.data, '\n', l->rest.len);
    size_t len = newline == NULL ? l->rest.len : (size_t)(newline - l->rest.data);
    size_t next = newline == NULL ? len : len + 1;
    l->line = slice_make(l->rest.data, len);
    l->line.len -= len > 0 && l->line.data[len - 1] == '\r';
    l->rest = slice_make(l->rest.data + next, l->rest.len - next);
    l->number++;
    return true;
}

/* The next line, which lines_next() will give; an empty one at the end. */
static inline struct slice lines_peek(const struct text_lines *l)
{
    struct text_lines copy = *l;
    return lines_next(&copy) ? copy.line : slice_make("", 0);
}

static inline size_t lines_count_ends(struct slice text)
{
    size_t count = 0;
    for (size_t i = 0; i < text.len; i++) {
        count += text.data[i] == '\n';
    }
    return count;
}

/* Returns where the line ends that goes through `at`: at its newline, or at the end of the text. */
static inline size_t line_end(struct slice text, size_t at)
{
    const char *newline = at >= text.len
                              ? NULL
                              : (const char *)memchr(text.data + at, '\n', text.len - at);
    return newline == NULL ? text.len : (size_t)(newline - text.data);
}

static inline bool line_has_blank(struct slice line, size_t at)
{
    return (unsigned char)line.data[at] <= ' ';
}

static inline struct slice line_from(struct slice line, size_t at)
{
    return at < line.len ? slice_make(line.data + at, line.len - at) : slice_make("", 0);
}

/* Takes the part before the separator off `rest`, and drops the separator. Takes all without one.
 */
static inline struct slice line_take(struct slice *rest, char separator)
{
    const char *at = rest->len == 0 ? NULL : (const char *)memchr(rest->data, separator, rest->len);
    const struct slice part = at == NULL ? *rest
                                         : slice_make(rest->data, (size_t)(at - rest->data));
    *rest = line_from(*rest, part.len + 1);
    return part;
}

/* Bytes of white space at the beginning. */
static inline size_t line_indent(struct slice line)
{
    size_t len = 0;
    while (len < line.len && line_has_blank(line, len)) {
        len++;
    }
    return len;
}

/* Without white space at both ends. */
static inline struct slice line_trim(struct slice line)
{
    while (line.len > 0 && line_has_blank(line, line.len - 1)) {
        line.len--;
    }
    return line_from(line, line_indent(line));
}

/* Takes these characters, and NUL, off both ends. */
static inline struct slice line_strip(struct slice s, const char *chars)
{
    while (s.len > 0 && strchr(chars, s.data[0]) != NULL) {
        s = slice_make(s.data + 1, s.len - 1);
    }
    while (s.len > 0 && strchr(chars, s.data[s.len - 1]) != NULL) {
        s.len--;
    }
    return s;
}

/* Returns whether the line is not empty and has no other characters than these. */
static inline bool line_has_only(struct slice line, const char *chars)
{
    for (size_t i = 0; i < line.len; i++) {
        if (line.data[i] == '\0' || strchr(chars, line.data[i]) == NULL) {
            return false;
        }
    }
    return line.len > 0;
}

static inline bool line_is_blank(struct slice line)
{
    return line_indent(line) == line.len;
}

/* Case does not count. */
static inline bool line_begins(struct slice line, const char *word)
{
    size_t len = strlen(word);
    return line.len >= len && strncasecmp(line.data, word, len) == 0;
}

/* Case does not count. */
static inline bool line_is(struct slice line, const char *word)
{
    return line.len == strlen(word) && strncasecmp(line.data, word, line.len) == 0;
}

static inline bool line_ends_with_any(struct slice line, const char *chars)
{
    return line.len > 0 && line_has_only(line_from(line, line.len - 1), chars);
}

/* Is the word in the list, whose words have a blank between them? */
static inline bool line_is_one_of(struct slice word, const char *list)
{
    for (;;) {
        const char *blank = strchr(list, ' ');
        size_t len = blank == NULL ? strlen(list) : (size_t)(blank - list);
        if (len > 0 && len == word.len && memcmp(list, word.data, len) == 0) {
            return true;
        }
        if (blank == NULL) {
            return false;
        }
        list = blank + 1;
    }
}

/* Returns whether the word is in the array. Case does not count. */
#define WORD_IS_AMONG(word, array) word_is_among(word, array, sizeof(array) / sizeof((array)[0]))
static inline bool word_is_among(struct slice word, const char *const *list, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (strlen(list[i]) == word.len && strncasecmp(list[i], word.data, word.len) == 0) {
            return true;
        }
    }
    return false;
}

static inline bool char_is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* White space of ASCII, in every locale. */
static inline bool char_is_space(char c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

/* Returns the value of a hexadecimal digit, or -1. */
static inline int hex_value(char c)
{
    const char lower = (char)(c | 0x20);
    return c >= '0' && c <= '9' ? c - '0' : lower >= 'a' && lower <= 'f' ? lower - 'a' + 10 : -1;
}

/* Reads exactly 16 hexadecimal digits in lower case, as "%016" PRIx64 prints them. */
static inline bool hex_read_u64(struct slice text, uint64_t *out)
{
    *out = 0;
    for (size_t i = 0; i < text.len; i++) {
        *out = *out << 4 | ((uint64_t)hex_value(text.data[i]) & 0xFU);
    }
    return text.len == 16 && line_has_only(text, "0123456789abcdef");
}

/* How often the first character stands at the beginning. */
static inline size_t line_run(struct slice line)
{
    size_t len = 0;
    while (len < line.len && line.data[len] == line.data[0]) {
        len++;
    }
    return len;
}

/* From the first byte of `begin` to the last one of `end`, which stand in one text. */
static inline struct slice lines_between(struct slice begin, struct slice end)
{
    return slice_make(begin.data, (size_t)(end.data + end.len - begin.data));
}

#endif
