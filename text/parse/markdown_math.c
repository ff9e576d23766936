/* A formula stands between $ and $, $$ and $$, \( and \), or \[ and \]. To CommonMark its
 * underscores and stars are emphasis, and its backslashes escapes. A formula does not reach over an
 * empty line, and a dollar sign is money unless the text within begins and ends right at the signs.
 */
#include "text/parse/markdown_math.h"

#include "base/scan.h"

#include <stdbool.h>
#include <string.h>

#define FORMULA_BYTES_MAX 4000

static size_t next_line(struct slice s, size_t at)
{
    const size_t end = line_end(s, at);
    return end + (end < s.len);
}

/* Where the block of code ends that begins with the line at `at`; `at` when there is none. */
static size_t code_end(struct slice s, size_t at)
{
    size_t fence = at;
    while (fence < s.len && fence < at + 4 && s.data[fence] == ' ') {
        fence++;
    }
    if (fence == at + 4 || (at < s.len && s.data[at] == '\t')) {
        return next_line(s, at);
    }
    const char *marks = slice_begins(line_from(s, fence), "```") ? "```" : "~~~";
    if (!slice_begins(line_from(s, fence), marks)) {
        return at;
    }
    for (at = next_line(s, at); at < s.len; at = next_line(s, at)) {
        size_t inner = at;
        while (inner < s.len && s.data[inner] == ' ') {
            inner++;
        }
        if (slice_begins(line_from(s, inner), marks)) {
            return next_line(s, at);
        }
    }
    return s.len;
}

/* Behind the code span that the backtick at `at` opens; behind the ticks when nothing closes it. */
static size_t span_end(struct slice s, size_t at)
{
    size_t ticks = at;
    while (ticks < s.len && s.data[ticks] == '`') {
        ticks++;
    }
    size_t len = ticks - at;
    size_t last = s.len - at > FORMULA_BYTES_MAX ? at + FORMULA_BYTES_MAX : s.len;
    for (size_t i = ticks; i < last;) {
        size_t run = i;
        while (run < last && s.data[run] == '`') {
            run++;
        }
        if (run - i == len) {
            return run;
        }
        i = run + 1;
    }
    return ticks;
}

static const char *const signs[][2] = {
    { "$$", "$$" }, { "\\(", "\\)" }, { "\\[", "\\]" }, { "$", "$" }
};
#define SIGNS (sizeof(signs) / sizeof(signs[0]))

/* Does the formula from `begin` on, behind its sign, end with the sign at `at`? */
static bool is_closed(struct slice s, size_t begin, size_t at, const char *sign)
{
    if (at == begin || !slice_begins(line_from(s, at), sign)) {
        return false;
    }
    bool before_digit = at + 1 < s.len && s.data[at + 1] >= '0' && s.data[at + 1] <= '9';
    return strlen(sign) > 1 ||
           ((unsigned char)s.data[at - 1] > ' ' && s.data[at - 1] != '\\' && !before_digit);
}

/* Behind the formula that begins at `at`; `at` when there is none. none[k]: no formula that begins
 * before it is closed by the k-th sign, so that nothing is searched twice. */
static size_t formula_end(struct slice s, size_t at, bool is_in_row, size_t none[SIGNS])
{
    size_t k = 0;
    while (k < SIGNS && !slice_begins(line_from(s, at), signs[k][0])) {
        k++;
    }
    if (k == SIGNS || at < none[k]) {
        return at;
    }
    size_t begin = at + strlen(signs[k][0]);
    size_t last = s.len - at > FORMULA_BYTES_MAX ? at + FORMULA_BYTES_MAX : s.len;
    if (begin == s.len || (begin == at + 1 && (unsigned char)s.data[begin] <= ' ')) {
        return at;
    }
    size_t i = begin;
    const char *border = is_in_row && begin == at + 1 ? " |" : "`"; /* "$M | US$" are two cells. */
    while (i < last && s.data[i] != '`' && !slice_begins(line_from(s, i), "\n\n") &&
           !slice_begins(line_from(s, i), border)) {
        if (is_closed(s, begin, i, signs[k][1])) {
            return i + strlen(signs[k][1]);
        }
        i++;
    }
    none[k] = i;
    return at;
}

static void put_escaped(struct slice formula, struct buf *out)
{
    for (size_t i = 0; i < formula.len; i++) {
        if (strchr("!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~", formula.data[i]) != NULL) {
            buf_append_char(out, '\\');
        }
        buf_append_char(out, formula.data[i]);
    }
}

void markdown__guard_math(struct slice source, struct buf *out)
{
    size_t none[SIGNS] = { 0 };
    size_t done = 0; /* copied so far */
    bool is_in_row = false;
    for (size_t at = 0; at < source.len;) {
        bool new_line = at == 0 || source.data[at - 1] == '\n';
        size_t code = new_line ? code_end(source, at) : at;
        char c = source.data[at];
        is_in_row = new_line ? c == '|' : is_in_row;
        if (code > at) {
            at = code;
        } else if (c == '`') {
            at = span_end(source, at);
        } else if (c == '$' || c == '\\') {
            size_t end = formula_end(source, at, is_in_row, none);
            if (end > at) {
                buf_append(out, source.data + done, at - done);
                put_escaped(slice_make(source.data + at, end - at), out);
                done = end;
            }
            at = end > at ? end : at + (c == '\\' ? 2 : 1);
        } else {
            at++;
        }
    }
    buf_append(out, source.data + done, source.len - done);
}
