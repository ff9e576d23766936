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
            if (memmem(text.data, text.len, word.data, word.len) == NULL) {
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
