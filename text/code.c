#include "text/code.h"

#include <ctype.h>
#include <string.h>

/* "1.1.1", "X.25", "RFC-2616": a digit, and something else within. */
static bool is_code(struct slice word)
{
    bool digit = false;
    bool other = false;
    for (size_t i = 0; i < word.len; i++) {
        const bool is_digit = word.data[i] >= '0' && word.data[i] <= '9';
        digit = digit || is_digit;
        other = other || !is_digit;
    }
    return digit && other && word.len >= 3;
}

static bool runs_on(unsigned char a, unsigned char b)
{
    return (isdigit(a) && isdigit(b)) || (isalpha(a) && isalpha(b));
}

/* "2.4" stands in "v2.4.1", but neither in "2.41" nor in "1.2.4". */
static bool has_code(struct slice text, struct slice code)
{
    const unsigned char *s = (const unsigned char *)text.data;
    for (size_t at = 0, end = code.len; end <= text.len; at++, end++) {
        if (text.data[at] == code.data[0] && memcmp(s + at, code.data, code.len) == 0 &&
            !(at > 0 && runs_on(s[at - 1], s[at])) &&
            !(at > 1 && s[at - 1] == '.' && isdigit(s[at - 2]) && isdigit(s[at])) &&
            !(end < text.len && runs_on(s[end - 1], s[end]))) {
            return true;
        }
    }
    return false;
}

bool code_is_in(struct slice question, struct slice text)
{
    bool any = false;
    for (size_t at = 0; at < question.len;) {
        size_t end = at;
        while (end < question.len && strchr(" \t\n?!,;:()\"'", question.data[end]) == NULL) {
            end++;
        }
        struct slice word = slice_make(question.data + at, end - at);
        while (word.len > 0 && word.data[word.len - 1] == '.') {
            word.len--;
        }
        if (is_code(word)) {
            any = true;
            if (!has_code(text, word)) {
                return false;
            }
        }
        at = end + 1;
    }
    return any;
}

bool code_is_identifier(struct slice text)
{
    const unsigned char *s = (const unsigned char *)text.data;
    bool is_marked = text.len > 1 && s[0] == '-' && s[1] != ' ';
    if (is_marked) {
        return true;
    }
    for (size_t i = 1; i < text.len; i++) {
        if (s[i] == '(') {
            return true;
        }
        if (s[i] == ' ') {
            return false;
        }
        is_marked = is_marked || s[i] == '_' || (islower(s[i - 1]) && isupper(s[i]));
    }
    return is_marked;
}
