#include "base/base64.h"

#include "base/scope.h"

#include <string.h>

#define COMMON_DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
#define NO_DIGIT 0xff

void base64_encode_to(struct slice bytes, char *out)
{
    static const char digits[] = COMMON_DIGITS "+/";
    const uint8_t *in = (const uint8_t *)bytes.data;
    for (size_t i = 0; i < bytes.len; i += 3, out += 4) {
        const size_t left = bytes.len - i;
        const int word = in[i] << 16 | (left > 1 ? in[i + 1] << 8 : 0) | (left > 2 ? in[i + 2] : 0);
        const char four[] = { digits[word >> 18], digits[word >> 12 & 63],
                              left > 1 ? digits[word >> 6 & 63] : '=',
                              left > 2 ? digits[word & 63] : '=' };
        memcpy(out, four, sizeof(four));
    }
}

void base64_encode(struct slice bytes, struct buf *out)
{
    if (bytes.len > 0 && buf_reserve(out, BASE64_LEN(bytes.len)) == SHOAL_OK) {
        base64_encode_to(bytes, out->data + out->len);
        out->len += BASE64_LEN(bytes.len);
    }
}

/* Each '=' stands for two bits that are left over, and these must be zero. */
static enum shoal_err decode(const char *digits, struct slice text, struct arena *arena,
                             struct slice *out)
{
    uint8_t values[256];
    memset(values, NO_DIGIT, sizeof(values));
    for (uint8_t i = 0; i < 64; i++) {
        values[(uint8_t)digits[i]] = i;
    }
    uint8_t *bytes = arena_alloc(arena, (text.len + 1) * 6 / 8);
    TRY_ALLOC(bytes);
    size_t len = 0;
    unsigned word = 0;
    unsigned bits = 0;
    bool is_padded = false;
    for (size_t i = 0; i < text.len; i++) {
        const uint8_t c = (uint8_t)text.data[i];
        if (values[c] != NO_DIGIT && !is_padded) {
            word = word << 6 | values[c];
            bits += 6;
            if (bits >= 8) {
                bits -= 8;
                bytes[len++] = (uint8_t)(word >> bits);
            }
        } else if (c == '=' && bits > 0 && (word & ((1U << bits) - 1)) == 0) {
            is_padded = true;
            bits -= 2;
        } else if (c != ' ' && (c < '\t' || c > '\r')) {
            return SHOAL_EPARSE;
        }
    }
    if (bits > 0) {
        return SHOAL_EPARSE;
    }
    *out = slice_make(bytes, len);
    return SHOAL_OK;
}

enum shoal_err base64_decode(struct slice text, struct arena *arena, struct slice *out,
                             struct errbuf *why)
{
    const enum shoal_err rc = decode(COMMON_DIGITS "+/", text, arena, out);
    return rc == SHOAL_EPARSE ? err_set(why, rc, "is not base64") : rc;
}

enum shoal_err base64url_decode(struct slice text, struct arena *arena, struct slice *out)
{
    const size_t padded = (text.len + 3) / 4 * 4;
    char *copy = arena_alloc(arena, padded);
    if (copy == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < padded; i++) {
        copy[i] = i < text.len ? text.data[i] : '=';
        if (copy[i] <= ' ') {
            return SHOAL_EPARSE;
        }
    }
    return decode(COMMON_DIGITS "-_", slice_make(copy, padded), arena, out);
}
