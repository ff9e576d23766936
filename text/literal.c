#include "text/literal.h"

#include "base/identifier.h"
#include "base/scan.h"
#include "base/utf8.h"

#include <ctype.h>
#include <utf8proc.h>

#define QUOTE_BYTES_MAX 512

static bool is_in_name(struct slice text, size_t at)
{
    return at < text.len && (isalnum((unsigned char)text.data[at]) || text.data[at] == '_');
}

/* A mark that a letter follows is an apostrophe, and closes nothing. */
static bool take_quoted(struct slice *query, struct slice *out)
{
    static const char *const marks[][2] = { { "\"", "\"" }, { "`", "`" },  { "'", "'" },
                                            { "“", "”" },   { "‘", "’" },  { "„", "“" },
                                            { "«", "»" },   { "「", "」" } };
    for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++) {
        const size_t begin = strlen(marks[i][0]);
        const bool opens = line_begins(*query, marks[i][0]);
        for (size_t end = begin + 1; opens && end < query->len && end < QUOTE_BYTES_MAX; end++) {
            const size_t behind = end + strlen(marks[i][1]);
            if (line_begins(line_from(*query, end), marks[i][1]) && !is_in_name(*query, behind)) {
                *out = line_trim(slice_make(query->data + begin, end - begin));
                *query = line_from(*query, behind);
                return true;
            }
        }
    }
    return false;
}

/* Ordinary words have only letters, and hyphens or apostrophes behind them. */
static bool is_name(struct slice word)
{
    bool has_letter = false;
    bool is_odd = identifier_has_parts(word);
    for (size_t i = 0; i < word.len; i++) {
        const unsigned char c = (unsigned char)word.data[i];
        has_letter = has_letter || isalpha(c);
        is_odd = is_odd || (c < 0x80 && !isalpha(c) && (i == 0 || (c != '-' && c != '\'')));
    }
    return has_letter && is_odd;
}

bool literal_next(struct slice *query, struct literal *out)
{
    while (query->len > 0) {
        out->is_quoted = take_quoted(query, &out->text);
        if (out->is_quoted && out->text.len > 0) {
            return true;
        }
        /* From U+2000 on come punctuation and ideographs, which end a name as a blank does. */
        size_t len = 0;
        while (len < query->len && (unsigned char)query->data[len] > ' ' &&
               (unsigned char)query->data[len] < 0xe2 && query->data[0] != '(') {
            len++;
        }
        out->text = slice_make(query->data, len);
        len = len > 0 || query->len == 0 ? len : utf8_step(query->data, query->len).len;
        *query = line_from(*query, len);
        while (line_ends_with_any(out->text, "?!.,;:()")) {
            out->text.len--;
        }
        if (is_name(out->text)) {
            return true;
        }
    }
    return false;
}

bool literal_has_capital(struct slice text)
{
    for (size_t at = 0; at < text.len;) {
        const struct utf8_step s = utf8_step(text.data + at, text.len - at);
        if (utf8proc_category((utf8proc_int32_t)s.code) == UTF8PROC_CATEGORY_LU) {
            return true;
        }
        at += s.len;
    }
    return false;
}

bool literal_is_in(struct slice literal, struct slice text)
{
    const bool is_cased = literal_has_capital(literal);
    for (size_t at = 0, end = literal.len; end <= text.len; at++, end++) {
        if (literal.len > 0 && (text.data[at] | 0x20) != (literal.data[0] | 0x20)) {
            continue;
        }
        const bool runs_on = (is_in_name(literal, 0) && at > 0 && is_in_name(text, at - 1)) ||
                             (is_in_name(literal, literal.len - 1) && is_in_name(text, end));
        if (!runs_on && (is_cased ? memcmp(text.data + at, literal.data, literal.len)
                                  : strncasecmp(text.data + at, literal.data, literal.len)) == 0) {
            return true;
        }
    }
    return false;
}
