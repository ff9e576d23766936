#include "extract/letter.h"

#include "base/bytes.h"

#include <utf8proc.h>

size_t letter__put(char out[LETTER_BYTES_MAX], uint32_t letter)
{
    const uint32_t code = utf8proc_codepoint_valid((int32_t)letter) ? letter : LETTER_UNKNOWN;
    return (size_t)utf8proc_encode_char((int32_t)code, (utf8proc_uint8_t *)out);
}

uint32_t letter__take(struct slice *text)
{
    if (text->len == 0) {
        return 0;
    }
    const unsigned char *at = (const unsigned char *)text->data;
    size_t len = at[0] < 0xC0 ? 1 : at[0] < 0xE0 ? 2 : at[0] < 0xF0 ? 3 : 4;
    len = len < text->len ? len : text->len;
    uint32_t letter = len == 1 ? at[0] : at[0] & (0x7Fu >> len);
    for (size_t i = 1; i < len; i++) {
        letter = letter << 6 | (at[i] & 0x3F);
    }
    *text = slice_make(text->data + len, text->len - len);
    return letter;
}

uint32_t letter__last(struct slice text)
{
    size_t begin = text.len;
    if (text.len == 0) {
        return 0;
    }
    while (begin > 0) {
        begin--;
        if (((unsigned char)text.data[begin] & 0xC0) != 0x80) {
            break;
        }
    }
    struct slice last = slice_make(text.data + begin, text.len - begin);
    return letter__take(&last);
}

void letter__append_utf16(struct buf *out, struct slice utf16)
{
    for (size_t i = 0; i + 1 < utf16.len; i += 2) {
        uint32_t letter = bytes_get_le16(utf16.data + i);
        if (letter == 0) {
            return;
        }
        if (letter >= 0xD800 && letter < 0xDC00 && i + 3 < utf16.len) {
            uint32_t low = bytes_get_le16(utf16.data + i + 2);
            if (low >= 0xDC00 && low < 0xE000) {
                letter = 0x10000 + ((letter - 0xD800) << 10) + (low - 0xDC00);
                i += 2;
            }
        }
        char bytes[LETTER_BYTES_MAX];
        buf_append(out, bytes, letter__put(bytes, letter));
    }
}

bool letter__is_digit(uint32_t letter)
{
    return letter >= '0' && letter <= '9';
}

bool letter__is_lower(uint32_t letter)
{
    return (letter >= 'a' && letter <= 'z') ||
           (letter >= 0xDF && letter <= 0xFF && letter != 0xF7) ||
           (letter >= 0x100 && letter < 0x180 && (letter & 1) == 1) ||
           (letter >= 0x3AC && letter <= 0x3CE) || (letter >= 0x430 && letter <= 0x45F);
}

bool letter__is_unspaced(uint32_t letter)
{
    return (letter >= 0x2E80 && letter < 0xAC00) || (letter >= 0xF900 && letter < 0xFB00) ||
           (letter >= 0xFF00 && letter < 0xFFA0) || (letter >= 0x20000 && letter < 0x32000);
}

bool letter__is_right_to_left(uint32_t letter)
{
    return (letter >= 0x590 && letter < 0x900) || (letter >= 0xFB1D && letter < 0xFE00) ||
           (letter >= 0xFE70 && letter < 0xFEFF);
}
