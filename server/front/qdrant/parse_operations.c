/* Bodies of several updates in one request: {"operations": [{"upsert": ..}, {"delete": ..}]}. */
#include "server/front/qdrant/take.h"

static enum shoal_err parse_set(struct json_reader *r, struct json_value v, struct op *out)
{
    return rest_parse_payload(r, v, OP_SET_PAYLOAD, out);
}

static enum shoal_err parse_overwrite(struct json_reader *r, struct json_value v, struct op *out)
{
    return rest_parse_payload(r, v, OP_OVERWRITE_PAYLOAD, out);
}

static const struct {
    const char *name;
    enum shoal_err (*parse)(struct json_reader *r, struct json_value v, struct op *out);
} operations[] = {
    { "upsert", rest_parse_upsert },
    { "delete", rest_parse_delete },
    { "set_payload", parse_set },
    { "overwrite_payload", parse_overwrite },
    { "delete_payload", rest_parse_delete_payload },
    { "clear_payload", rest_parse_clear_payload },
    { "update_vectors", rest_parse_update_vectors },
    { "delete_vectors", rest_parse_delete_vectors },
};

static const struct json_type operation_type = {
    .name = "UpdateOperation",
    .description = "It has exactly one of these.",
    .is_closed = true,
    JSON_MEMBERS(
        { JSON_MAY_HAVE("upsert", &qdrant_upsert_type), .description = "Stores points." },
        { JSON_MAY_HAVE("delete", &qdrant_selector_type), .description = "Deletes points." },
        { JSON_MAY_HAVE("set_payload", &qdrant_set_payload_type),
          .description = "Merges fields into payloads." },
        { JSON_MAY_HAVE("overwrite_payload", &qdrant_set_payload_type),
          .description = "Replaces payloads." },
        { JSON_MAY_HAVE("delete_payload", &qdrant_delete_payload_type),
          .description = "Deletes fields from payloads." },
        { JSON_MAY_HAVE("clear_payload", &qdrant_selector_type),
          .description = "Empties payloads." },
        { JSON_MAY_HAVE("update_vectors", &qdrant_update_vectors_type),
          .description = "Replaces some vectors of points." },
        { JSON_MAY_HAVE("delete_vectors", &qdrant_delete_vectors_type),
          .description = "Removes named vectors from points." }),
};

static enum shoal_err parse_operation(struct json_reader *r, struct json_value v, struct op *out,
                                      const struct collection **among)
{
    struct slice name;
    struct json_value body;
    enum shoal_err rc = json_only_member(r, v, &name, &body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const size_t len = sizeof(operations) / sizeof(operations[0]);
    size_t i = 0;
    while (i < len && !slice_is(name, operations[i].name)) {
        i++;
    }
    if (i == len) {
        return json_unknown_key(r, name);
    }
    rc = operations[i].parse(r, body, out);
    if (rc != SHOAL_OK) {
        return json_at(r, rc, name);
    }
    rc = request_read_part(r, body, rest_scope(r)->collection, among);
    return rc == SHOAL_OK ? rc : json_at(r, rc, name);
}

static enum shoal_err take_operations(struct json_reader *r, struct json_value v, void *out)
{
    struct rest_updates *updates = out;
    void *room = NULL;
    void *among = NULL;
    size_t len = 0;
    enum shoal_err rc = json_room(r, v, "operations", REST_BATCH_MAX, sizeof(struct op), &room,
                                  &len);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = json_room(r, v, "operations", REST_BATCH_MAX, sizeof(*updates->among), &among, &len);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct op *ops = room;
    const struct collection **parts = among;
    struct json_value item;
    size_t i = 0;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item); i++) {
        rc = parse_operation(r, item, &ops[i], &parts[i]);
        if (rc != SHOAL_OK) {
            return json_at_index(r, rc, i);
        }
    }
    *updates = (struct rest_updates){ .ops = ops, .among = parts, .len = len };
    return SHOAL_OK;
}

static const struct json_key batch_keys[] = {
    { JSON_BY("operations", take_operations), .required = true,
      .type = JSON_ARRAY_OF(&operation_type),
      .description = "Up to 16,384 writes, which are applied in this order." },
};
const struct json_type qdrant_update_batch_type = { JSON_KEYS(batch_keys) };

enum shoal_err rest_parse_update_batch(struct json_reader *r, struct json_value body,
                                       struct rest_updates *out)
{
    *out = (struct rest_updates){ 0 };
    return JSON_READ(r, body, batch_keys, out);
}
