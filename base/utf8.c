#include "base/utf8.h"

#include <assert.h>
#include <utf8proc.h>

static bool continues(unsigned char c)
{
    return (c & 0xC0) == 0x80;
}

struct utf8_step utf8_step(const char *p, size_t n)
{
    assert(n > 0);
    /* by length: the smallest code that may be written so long */
    static const uint32_t least[] = { 0, 0, 0x80, 0x800, 0x10000 };
    const unsigned char *s = (const unsigned char *)p;
    struct utf8_step invalid = { .kind = UTF8_INVALID, .len = 1 };
    if (s[0] < 0x80) {
        return (struct utf8_step){ .kind = UTF8_CHAR, .code = s[0], .len = 1 };
    }
    size_t len = s[0] >= 0xF0 ? 4 : s[0] >= 0xE0 ? 3 : 2;
    if (s[0] < 0xC2 || s[0] > 0xF4) {
        return invalid;
    }
    uint32_t code = s[0] & (0x7Fu >> len);
    for (size_t i = 1; i < len; i++) {
        if (i == n) {
            return (struct utf8_step){ .kind = UTF8_INCOMPLETE, .len = n };
        }
        if (!continues(s[i])) {
            return invalid;
        }
        code = code << 6 | (s[i] & 0x3Fu);
        /* A second byte out of range is known at once, so that no such beginning is waited for. */
        uint32_t low = code << 6 * (len - 1 - i);
        uint32_t high = low | ((1u << 6 * (len - 1 - i)) - 1);
        if (high < least[len] || low > 0x10FFFF || (low >= 0xD800 && high <= 0xDFFF)) {
            return invalid;
        }
    }
    return (struct utf8_step){ .kind = UTF8_CHAR, .code = code, .len = len };
}

bool utf8_valid(struct slice s)
{
    for (size_t i = 0; i < s.len;) {
        struct utf8_step step = utf8_step(s.data + i, s.len - i);
        if (step.kind != UTF8_CHAR) {
            return false;
        }
        i += step.len;
    }
    return true;
}

bool utf8_is_blank(uint32_t code)
{
    return code == ' ' || (code >= '\t' && code <= '\r') || code == 0x85 || code == 0xA0 ||
           code == 0x1680 || (code >= 0x2000 && code <= 0x200A) || code == 0x2028 ||
           code == 0x2029 || code == 0x202F || code == 0x205F || code == 0x3000;
}

bool utf8_is_ideograph(uint32_t code)
{
    return (code >= 0x2E80 && code <= 0x2FDF) || (code >= 0x3001 && code <= 0x312F) ||
           (code >= 0x3190 && code <= 0x31FF) || (code >= 0x3400 && code <= 0x4DBF) ||
           (code >= 0x4E00 && code <= 0x9FFF) || (code >= 0xF900 && code <= 0xFAFF) ||
           (code >= 0xFE30 && code <= 0xFE4F) || (code >= 0xFF01 && code <= 0xFF9F) ||
           (code >= 0x20000 && code <= 0x3FFFF);
}

uint32_t utf8_fold(uint32_t code)
{
    utf8proc_int32_t parts[8];
    int last = 0;
    if (code < 0x80) {
        return code >= 'A' && code <= 'Z' ? code + ('a' - 'A') : code;
    }
    const utf8proc_ssize_t n = utf8proc_decompose_char(
        (utf8proc_int32_t)code, parts, 8, UTF8PROC_DECOMPOSE | UTF8PROC_CASEFOLD, &last);
    return n > 0 && n <= 8 ? (uint32_t)parts[0] : code;
}

void utf8_put_case(struct slice text, enum letter_case to, struct buf *out)
{
    for (size_t at = 0; at < text.len;) {
        const struct utf8_step step = utf8_step(text.data + at, text.len - at);
        int32_t code = (int32_t)step.code;
        uint8_t bytes[4];
        code = to == CASE_LOWER || code == 0xDF ? code : utf8proc_toupper(code); /* "ß" stays. */
        code = to == CASE_UPPER ? code : utf8proc_tolower(code);
        (void)(step.kind == UTF8_CHAR
                   ? buf_append(out, bytes, (size_t)utf8proc_encode_char(code, bytes))
                   : buf_append(out, text.data + at, step.len));
        at += step.len;
    }
}

size_t utf8_cut(struct slice s, size_t max)
{
    if (s.len <= max) {
        return s.len;
    }
    size_t at = max;
    while (at > 0 && continues((unsigned char)s.data[at])) {
        at--;
    }
    return at;
}
