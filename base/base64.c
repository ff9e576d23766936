#include "base/base64.h"

#include <nettle/base64.h>

void base64_encode(struct slice bytes, struct buf *out)
{
    const size_t len = BASE64_ENCODE_RAW_LENGTH(bytes.len);
    if (len > 0 && buf_reserve(out, len) == SHOAL_OK) {
        base64_encode_raw(out->data + out->len, bytes.len, (const uint8_t *)bytes.data);
        out->len += len;
    }
}

static enum shoal_err decode(struct base64_decode_ctx *ctx, struct slice text, struct arena *arena,
                             struct slice *out)
{
    size_t len = BASE64_DECODE_LENGTH(text.len);
    uint8_t *bytes = arena_alloc(arena, len);
    if (bytes == NULL) {
        return SHOAL_ENOMEM;
    }
    if (base64_decode_update(ctx, &len, bytes, text.len, text.data) != 1 ||
        base64_decode_final(ctx) != 1) {
        return SHOAL_EPARSE;
    }
    *out = slice_make(bytes, len);
    return SHOAL_OK;
}

enum shoal_err base64_decode(struct slice text, struct arena *arena, struct slice *out,
                             struct errbuf *why)
{
    struct base64_decode_ctx ctx;
    base64_decode_init(&ctx);
    const enum shoal_err rc = decode(&ctx, text, arena, out);
    return rc == SHOAL_EPARSE ? err_set(why, rc, "is not base64") : rc;
}

enum shoal_err base64url_decode(struct slice text, struct arena *arena, struct slice *out)
{
    struct base64_decode_ctx ctx;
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
    base64url_decode_init(&ctx);
    return decode(&ctx, slice_make(copy, padded), arena, out);
}
