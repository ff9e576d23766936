#include "base/percent.h"

#include "base/json/json.h"
#include "base/scan.h"
#include "base/scope.h"

void percent_encode(struct buf *out, struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        const unsigned char c = (unsigned char)text.data[i];
        const bool is_letter = (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
        if (is_letter || line_has_only(slice_make(&c, 1), "0123456789-._~")) {
            (void)buf_append_char(out, (char)c);
        } else {
            (void)buf_printf(out, "%%%02X", c);
        }
    }
}

struct slice percent_split(struct slice *rest, char separator)
{
    const char *at = rest->len == 0 ? NULL : memchr(rest->data, separator, rest->len);
    const struct slice head = at == NULL ? *rest
                                         : slice_make(rest->data, (size_t)(at - rest->data));
    *rest = at == NULL ? (struct slice){ 0 } : slice_make(at + 1, rest->len - head.len - 1);
    return head;
}

enum shoal_err percent_decode(struct slice in, bool is_form, struct arena *arena, struct slice *out,
                              struct errbuf *why)
{
    *out = in;
    if (in.len > 0 && (memchr(in.data, '%', in.len) != NULL ||
                       (is_form && memchr(in.data, '+', in.len) != NULL))) {
        char *text = arena_alloc(arena, in.len);
        TRY_ALLOC(text);
        *out = slice_make(text, 0);
        for (size_t i = 0; i < in.len; i++) {
            int c = is_form && in.data[i] == '+' ? ' ' : in.data[i];
            if (c == '%') {
                const int high = i + 2 < in.len ? hex_value(in.data[++i]) : -1;
                const int low = high < 0 ? -1 : hex_value(in.data[++i]);
                c = (high * 16) + low;
                if (low < 0 || c == 0) {
                    return err_set(why, SHOAL_EPARSE, "the address %s",
                                   low < 0 ? "has a broken percent sequence" : "holds a NUL");
                }
            }
            text[out->len++] = (char)c;
        }
    }
    return json_is_utf8(*out) ? SHOAL_OK : err_set(why, SHOAL_EPARSE, "the address is not UTF-8");
}
