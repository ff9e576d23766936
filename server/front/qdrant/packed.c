#include "server/front/qdrant/packed.h"

#include "base/base64.h"

#include <string.h>

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "floats are copied as they are");

void rest_packed_put_reference(struct json_writer *w, struct slice packed, struct slice floats)
{
    json_begin_array(w);
    json_put_bool(w, true);
    json_put_u64(w, (uint64_t)(floats.data - packed.data));
    json_put_u64(w, floats.len / sizeof(float));
    json_end_array(w);
}

/* Returns false if the value is no reference to floats that are there. */
static bool follow(struct slice packed, struct json_value v, struct slice *out)
{
    struct json_value item;
    uint64_t offset = 0;
    uint64_t count = 0;
    if (packed.len == 0) {
        return false;
    }
    struct json_iter it = json_iter(v);
    if (!json_next(&it, NULL, &item) || json_kind(item) != JSON_BOOL ||
        !json_next(&it, NULL, &item) || !json_u64(item, &offset) || !json_next(&it, NULL, &item) ||
        !json_u64(item, &count) || offset > packed.len ||
        count > (packed.len - offset) / sizeof(float)) {
        return false;
    }
    *out = slice_make(packed.data + offset, count * sizeof(float));
    return true;
}

size_t rest_packed_len(struct slice packed, struct json_value v)
{
    struct slice floats;
    return follow(packed, v, &floats) ? floats.len / sizeof(float) : json_len(v);
}

bool rest_packed_floats(struct slice packed, struct json_value v, float *out, size_t len)
{
    struct slice floats;
    if (!follow(packed, v, &floats)) {
        return json_floats(v, out, len);
    }
    if (floats.len != len * sizeof(float)) {
        return false;
    }
    memcpy(out, floats.data, floats.len);
    return true;
}

void rest_packed_put_floats(struct json_writer *w, const float *floats, size_t len)
{
    json_put_raw(w, SLICE_LIT("[\""));
    base64_encode(slice_make(floats, len * sizeof(*floats)), w->out);
    (void)buf_append_str(w->out, "\"]");
}

bool rest_packed_take_floats(struct json_value v, struct buf *out)
{
    struct json_value item;
    struct slice text;
    struct slice bytes = { 0 };
    struct arena arena;
    struct json_iter it = json_iter(v);
    if (!json_next(&it, NULL, &item) || !json_string(item, &text)) {
        return false;
    }
    arena_init(&arena, SIZE_MAX);
    const enum shoal_err rc = base64_decode(text, &arena, &bytes, NULL);
    (void)buf_append_slice(out, bytes);
    arena_release(&arena);
    out->failed = rc == SHOAL_ENOMEM ? rc : out->failed;
    return rc != SHOAL_EPARSE;
}
