#include "extract/markup/rst_substitution.h"

#include "base/utf8.h"

#include <utf8proc.h>

#define CODE_DIGITS_MAX 7

struct slice rst_substitution__name(struct slice text)
{
    if (text.len < 3 || text.data[0] != '|' || line_has_blank(text, 1)) {
        return SLICE_LIT("");
    }
    const char *end = memchr(text.data + 1, '|', text.len - 1);
    return slice_make(text.data, end == NULL ? 0 : (size_t)(end - text.data) + 1);
}

/* Takes the first word off the text. It is empty if the text has none. */
static struct slice take_word(struct slice *text)
{
    const struct slice rest = line_from(*text, line_indent(*text));
    size_t len = 0;
    while (len < rest.len && !line_has_blank(rest, len)) {
        len++;
    }
    *text = line_from(rest, len);
    return slice_make(rest.data, len);
}

static bool is_option(struct slice word)
{
    return line_begins(word, ":") && line_ends_with_any(word, ":");
}

/* Joins the words with blanks, up to the next option of the directive. */
static void append_words(struct slice words, bool has_options, struct buf *text)
{
    const size_t begin = text->len;
    for (struct slice word = take_word(&words); word.len > 0 && !(has_options && is_option(word));
         word = take_word(&words)) {
        buf_append_str(text, text->len > begin ? " " : "");
        buf_append_slice(text, word);
    }
}

/* Returns the character that "U+A9", "0xA9", "&#xA9;" or "169" means, or -1. */
static int32_t code_of(struct slice word)
{
    static const char *const prefixes[] = { "0x", "x", "\\x", "U+", "u", "\\u", "&#x" };
    int base = 10;
    for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]) && base == 10; i++) {
        if (line_begins(word, prefixes[i])) {
            word = line_strip(line_from(word, strlen(prefixes[i])), ";");
            base = 16;
        }
    }
    if (word.len > CODE_DIGITS_MAX ||
        !line_has_only(word, base == 10 ? "0123456789" : "0123456789abcdefABCDEF")) {
        return -1;
    }
    int32_t code = 0;
    for (size_t i = 0; i < word.len; i++) {
        code = code * base + hex_value(word.data[i]);
    }
    return utf8proc_codepoint_valid(code) ? code : -1;
}

/* A word that is no code stands for itself, and ".." begins a comment. */
static void append_characters(struct slice codes, struct buf *text)
{
    for (struct slice word = take_word(&codes);
         word.len > 0 && !slice_is(word, "..") && !is_option(word); word = take_word(&codes)) {
        const int32_t code = code_of(word);
        if (code < 0) {
            buf_append_slice(text, word);
        } else {
            utf8proc_uint8_t bytes[4];
            buf_append(text, bytes, (size_t)utf8proc_encode_char(code, bytes));
        }
    }
}

/* The name is the alternative text of a picture that has no other, as in Docutils. */
static void append_alternative(struct slice name, struct slice body, struct buf *text)
{
    struct slice word = take_word(&body);
    while (word.len > 0 && !slice_is(word, ":alt:")) {
        word = take_word(&body);
    }
    append_words(word.len > 0 ? body : line_strip(name, "|"), true, text);
}

/* Reads on to the end of the lines that are indented below the line just read. */
static void read_indented(struct text_lines *lines)
{
    const size_t indent = line_indent(lines->line);
    for (struct text_lines next = *lines; lines_next(&next);) {
        if (line_is_blank(next.line)) {
            continue;
        }
        if (line_indent(next.line) <= indent) {
            return;
        }
        *lines = next;
    }
}

bool rst_substitution__read(struct text_lines *lines, struct slice *name, struct buf *text,
                            struct markup *out)
{
    const struct slice line = line_trim(lines->line);
    const struct slice found = rst_substitution__name(line_from(line, strlen(".. ")));
    if (!line_begins(line, ".. ") || found.len == 0) {
        return false;
    }
    *name = found;
    read_indented(lines);
    struct slice body = line_from(lines_between(found, lines->line), found.len);
    const struct slice directive = take_word(&body);
    const size_t begin = text->len;
    if (slice_is(directive, "replace::")) {
        append_words(body, false, text);
    } else if (slice_is(directive, "unicode::")) {
        append_characters(body, text);
    } else if (!slice_is(directive, "raw::")) {
        append_alternative(found, body, text);
    } else if (slice_is(found, "|br|") || memmem(body.data, body.len, "<br", 3) != NULL) {
        buf_append_char(text, '\n');
    } else {
        markup_warn(out, "the raw markup of %.*s is not read", (int)found.len, found.data);
    }
    if (text->len - begin > RST_SUBSTITUTION_BYTES_MAX) {
        text->len = begin + utf8_cut(line_from(buf_slice(text), begin), RST_SUBSTITUTION_BYTES_MAX);
        markup_warn(out, "the very long text of %.*s is cut", (int)found.len, found.data);
    }
    return true;
}
