#include "rag/front/openai/pictures.h"

#include "base/image_url.h"
#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "wire/frame.h"

/* Returns false if a chat has no such part. */
static bool put_part(struct json_writer *w, struct json_value part, bool *has_others)
{
    struct slice text;
    struct json_value v;
    if (json_get_string(part, "text", &text) || json_get_string(part, "refusal", &text)) {
        JSON_PUT(w, KV("type", "text"), KV("text", text));
        return true;
    }
    *has_others = true;
    if (json_has_string(part, "type", "input_image") && json_get_string(part, "image_url", &text)) {
        JSON_PUT(w, KV("type", "image_url"),
                 KV_OBJECT("image_url", KV("url", text),
                           KV_IF(json_given(part, "detail", &v), KV("detail", v))));
        return true;
    }
    if (json_has_string(part, "type", "input_file") && json_get_string(part, "file_data", &text)) {
        JSON_PUT(w, KV("type", "file"),
                 KV_OBJECT("file", KV("file_data", text),
                           KV_IF(json_given(part, "filename", &v), KV("filename", v))));
        return true;
    }
    return false;
}

static enum shoal_err put_image(struct json_writer *w, struct json_value image)
{
    SCOPED(buf_release) struct buf url = buf_make(WIRE_MESSAGE_MAX);
    struct slice base64;
    if (!json_string(image, &base64)) {
        return SHOAL_EINVAL;
    }
    image_url_from_base64(base64, &url);
    JSON_PUT(w, KV("type", "image_url"), KV_OBJECT("image_url", KV("url", buf_slice(&url))));
    return url.failed;
}

enum shoal_err openai_read_pictures(struct json_reader *r, struct json_value object,
                                    const char *key, struct slice *out)
{
    SCOPED(buf_release) struct buf parts = buf_make(WIRE_MESSAGE_MAX);
    struct json_writer w;
    struct json_value v;
    struct slice text;
    bool has_others = false;
    json_writer_init(&w, &parts);
    json_begin_array(&w);
    if (json_get_string(object, key, &text) && text.len > 0) {
        JSON_PUT(&w, KV("type", "text"), KV("text", text));
    } else if (json_given(object, key, &v)) {
        for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
            TRY(put_part(&w, v, &has_others) ? SHOAL_OK : SHOAL_EUNSUPPORTED);
        }
    }
    if (json_given(object, "images", &v) && json_len(v) > 0) {
        TRY(json_kind(v) == JSON_ARRAY ? SHOAL_OK : SHOAL_EINVAL);
        has_others = true;
        for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
            TRY(put_image(&w, v));
        }
    }
    json_end_array(&w);
    return has_others ? buf_keep(&parts, r->arena, out) : SHOAL_OK;
}
