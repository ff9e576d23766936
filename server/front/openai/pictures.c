#include "server/front/openai/pictures.h"

#include "base/image_url.h"
#include "base/json/json_members.h"
#include "wire/frame.h"

static void put_text(struct json_writer *w, struct slice text)
{
    json_begin_object(w);
    json_member_str(w, "type", "text");
    json_member_string(w, "text", text);
    json_end_object(w);
}

/* Leaves two objects open. */
static void begin_part(struct json_writer *w, const char *type)
{
    json_begin_object(w);
    json_member_str(w, "type", type);
    json_key(w, type);
    json_begin_object(w);
}

static void end_part(struct json_writer *w)
{
    json_end_object(w);
    json_end_object(w);
}

static void copy_member(struct json_writer *w, struct json_value from, const char *key,
                        const char *as)
{
    struct json_value v;
    if (json_given(from, key, &v)) {
        json_member_value(w, as, v);
    }
}

/* Returns false if a chat has no such part. */
static bool put_part(struct json_writer *w, struct json_value part, bool *has_others)
{
    struct slice text;
    if (json_get_string(part, "text", &text) || json_get_string(part, "refusal", &text)) {
        put_text(w, text);
        return true;
    }
    *has_others = true;
    if (json_has_string(part, "type", "input_image") && json_get_string(part, "image_url", &text)) {
        begin_part(w, "image_url");
        json_member_string(w, "url", text);
        copy_member(w, part, "detail", "detail");
    } else if (json_has_string(part, "type", "input_file") &&
               json_get_string(part, "file_data", &text)) {
        begin_part(w, "file");
        json_member_string(w, "file_data", text);
        copy_member(w, part, "filename", "filename");
    } else {
        return false;
    }
    end_part(w);
    return true;
}

static enum shoal_err put_images(struct json_writer *w, struct json_value images)
{
    struct json_value image;
    struct slice base64;
    struct buf url;
    enum shoal_err rc = json_kind(images) == JSON_ARRAY ? SHOAL_OK : SHOAL_EINVAL;
    buf_init(&url, WIRE_MESSAGE_MAX);
    for (struct json_iter it = json_iter(images); rc == SHOAL_OK && json_next(&it, NULL, &image);) {
        if (!json_string(image, &base64)) {
            rc = SHOAL_EINVAL;
            break;
        }
        buf_reset(&url);
        image_url_from_base64(base64, &url);
        rc = url.failed;
        begin_part(w, "image_url");
        json_member_string(w, "url", buf_slice(&url));
        end_part(w);
    }
    buf_release(&url);
    return rc;
}

enum shoal_err openai_read_pictures(struct json_reader *r, struct json_value object,
                                    const char *key, struct slice *out)
{
    struct json_writer w;
    struct json_value v;
    struct slice text;
    struct buf parts;
    bool has_others = false;
    enum shoal_err rc = SHOAL_OK;
    buf_init(&parts, WIRE_MESSAGE_MAX);
    json_writer_init(&w, &parts);
    json_begin_array(&w);
    if (json_get_string(object, key, &text)) {
        if (text.len > 0) {
            put_text(&w, text);
        }
    } else if (json_given(object, key, &v)) {
        for (struct json_iter it = json_iter(v); rc == SHOAL_OK && json_next(&it, NULL, &v);) {
            rc = put_part(&w, v, &has_others) ? SHOAL_OK : SHOAL_EUNSUPPORTED;
        }
    }
    if (rc == SHOAL_OK && json_given(object, "images", &v) && json_len(v) > 0) {
        has_others = true;
        rc = put_images(&w, v);
    }
    json_end_array(&w);
    if (rc == SHOAL_OK && has_others) {
        return buf_keep(&parts, r->arena, out);
    }
    buf_release(&parts);
    return rc;
}
