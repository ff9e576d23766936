#include "server/service/point_id_json.h"

#include "base/point/point_id.h"

static enum shoal_err no_id(struct json_reader *r, struct json_value v)
{
    if (json_kind(v) == JSON_ARRAY || json_kind(v) == JSON_OBJECT) {
        return json_wrong(r, v, "an unsigned integer or a UUID");
    }
    struct buf text;
    buf_init(&text, r->arena->max);
    enum shoal_err rc = json_print(v, &text);
    if (rc == SHOAL_OK) {
        rc = err_set(r->why, SHOAL_EPARSE,
                     "value %.*s is not a valid point ID, valid values are either an unsigned "
                     "integer or a UUID",
                     (int)(text.len < JSON_QUOTE_MAX ? text.len : JSON_QUOTE_MAX), text.data);
    }
    buf_release(&text);
    return rc == SHOAL_EPARSE ? rc : SHOAL_ENOMEM;
}

enum shoal_err request_take_id(struct json_reader *r, struct json_value v, void *id_out)
{
    struct point_id *out = id_out;
    struct slice text;
    uint64_t num = 0;
    if (json_u64(v, &num)) {
        *out = point_id_num(num);
        return SHOAL_OK;
    }
    if (json_string(v, &text) && point_id_parse_uuid(text, out) == SHOAL_OK) {
        return SHOAL_OK;
    }
    return no_id(r, v);
}

static void write_id(struct json_writer *w, const void *id)
{
    point_id_put(w, id);
}

const struct json_type point_id_type = { .size = sizeof(struct point_id),
                                         .schema = "{\"type\":[\"integer\",\"string\"]}",
                                         .write = write_id };
