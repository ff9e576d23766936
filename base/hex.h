/* Hex: bytes as two hexadecimal digits each. Threads: pure functions. */
#ifndef SHOAL_BASE_HEX_H
#define SHOAL_BASE_HEX_H

#include "base/scan.h"
#include "base/slice.h"

#include <stddef.h>
#include <stdint.h>

/* Writes 2 * len digits in lower case, and a terminator. */
static inline void hex_print(const void *bytes, size_t len, char *out)
{
    static const char digits[] = "0123456789abcdef";
    const uint8_t *in = bytes;
    for (size_t i = 0; i < len; i++) {
        out[2 * i] = digits[in[i] >> 4];
        out[(2 * i) + 1] = digits[in[i] & 15];
    }
    out[2 * len] = '\0';
}

/* Writes digits.len / 2 bytes. Returns false unless the text is pairs of digits, in either case. */
static inline bool hex_parse(struct slice digits, void *bytes)
{
    uint8_t *out = bytes;
    for (size_t i = 0; i + 1 < digits.len; i += 2) {
        const int high = hex_value(digits.data[i]);
        const int low = hex_value(digits.data[i + 1]);
        if (high < 0 || low < 0) {
            return false;
        }
        out[i / 2] = (uint8_t)((high << 4) | low);
    }
    return digits.len % 2 == 0;
}

#endif
