#include "extract/office/rtf_token.h"

#include "base/scan.h"

#include <assert.h>
#include <string.h>

static struct rtf_token take_word(const char *at, const char *end, const char **rest)
{
    struct rtf_token token = { .kind = RTF_WORD, .number = 1 };
    size_t len = 0;
    for (; at < end && ((*at | 0x20) >= 'a' && (*at | 0x20) <= 'z'); at++) {
        if (len + 1 < RTF_WORD_MAX) {
            token.word[len++] = *at;
        }
    }
    bool is_negative = at + 1 < end && *at == '-' && at[1] >= '0' && at[1] <= '9';
    at += is_negative;
    long number = 0;
    for (; at < end && *at >= '0' && *at <= '9'; at++) {
        number = number < 100000000 ? 10 * number + (*at - '0') : number;
        token.has_number = true;
    }
    if (token.has_number) {
        token.number = is_negative ? -number : number;
    }
    at += at < end && *at == ' ';
    if (strcmp(token.word, "bin") == 0 && token.has_number && token.number > 0) {
        at = token.number < end - at ? at + token.number : end;
    }
    *rest = at;
    return token;
}

static struct rtf_token take_control(const char *at, const char *end, const char **rest)
{
    if (at < end && ((*at | 0x20) >= 'a' && (*at | 0x20) <= 'z')) {
        return take_word(at, end, rest);
    }
    if (at == end) {
        *rest = end;
        return (struct rtf_token){ .kind = RTF_END };
    }
    *rest = at + 1;
    if (*at == '\'' && end - at > 2 && hex_value(at[1]) >= 0 && hex_value(at[2]) >= 0) {
        *rest = at + 3;
        return (struct rtf_token){ .kind = RTF_BYTE,
                                   .byte = (char)(hex_value(at[1]) << 4 | hex_value(at[2])) };
    }
    if (*at == '\\' || *at == '{' || *at == '}') {
        return (struct rtf_token){ .kind = RTF_BYTE, .byte = *at };
    }
    struct rtf_token token = { .kind = RTF_WORD, .number = 1 };
    if (*at == '\n' || *at == '\r') {
        memcpy(token.word, "par", 4);
    } else {
        token.word[0] = *at;
    }
    return token;
}

struct rtf_token rtf_token__take(struct slice *text)
{
    const char *at = text->data;
    const char *end = text->data + text->len;
    struct rtf_token token = { .kind = RTF_END };
    while (at < end && (*at == '\n' || *at == '\r' || *at == '\0')) {
        at++;
    }
    if (at < end && *at == '\\') {
        token = take_control(at + 1, end, &at);
    } else if (at < end) {
        token.kind = *at == '{' ? RTF_OPEN : *at == '}' ? RTF_CLOSE : RTF_BYTE;
        token.byte = *at++;
    }
    assert(at <= end && (at > text->data || token.kind == RTF_END)); /* a loop over tokens ends */
    *text = slice_make(at, (size_t)(end - at));
    return token;
}
