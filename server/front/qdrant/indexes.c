/* Routes of payload indexes. The field and its definition are checked by every shard alike
 * (shard/field/field.h), before anything is written. */
#include "base/json/json_literal.h"
#include "base/scope.h"
#include "server/collection/strict_hold.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/points.h"
#include "server/front/qdrant/take.h"
#include "shard/field/field.h"

/* Definitions are at most FIELD_SCHEMA_MAX long; the shards say so. */
#define BODY_MAX (4u * FIELD_SCHEMA_MAX)

struct index_body {
    struct slice name;
    bool has_schema;
    struct json_value schema;
};

static enum shoal_err take_schema(struct json_reader *r, struct json_value v, void *out)
{
    struct index_body *b = out;
    (void)r;
    b->schema = v;
    b->has_schema = true;
    return SHOAL_OK;
}

static const struct json_key keys[] = {
    { JSON_FIELD("field_name", struct index_body, name), .required = true,
      .description = "The path of the payload field." },
    { JSON_BY("field_schema", take_schema), .required = true, .type = &qdrant_field_schema_type,
      .description = "The type of the index, or the type with its parameters." },
    { JSON_BY("field_type", take_schema), .alias = true, .type = &qdrant_field_schema_type },
};
const struct json_type qdrant_index_type = { JSON_KEYS(keys) };

/* The shards accept any "nested", so the reply says what it does not do. */
static enum shoal_err warn_of_nested(struct call *call, struct slice definition)
{
    struct field field;
    TRY(field_define_json(definition, true, call->arena, &field, &call->why));
    if (field.nested_steps == 0) {
        return call_warn(call, "nested: has no effect, since the field lies in no such array");
    }
    return field.scores ? call_warn(call, "nested: BM25 scores all elements of a point together")
                        : SHOAL_OK;
}

/* The operation on all shards. */
static enum shoal_err write_index(struct rest_call *call, enum op_kind kind,
                                  const struct index_body *b)
{
    SCOPED(buf_release) struct buf text = buf_make(BODY_MAX);
    struct json_value nested;
    TRY(JSON_BUILD(&text, KV("field_name", b->name),
                   KV_IF(b->has_schema, KV("field_schema", b->schema))));
    if (b->has_schema && json_given(b->schema, "nested", &nested)) {
        TRY(warn_of_nested(&call->base, buf_slice(&text)));
    }
    return rest_write_payload(call, kind, buf_slice(&text));
}

enum shoal_err rest_create_index(struct rest_call *call)
{
    struct rest_points points;
    struct index_body b = { .has_schema = false };
    TRY(rest_points_begin(call, &points));
    TRY(JSON_READ(&points.reader, points.body, keys, &b));
    TRY(strict_hold_index(call_strict(&call->base), b.name));
    return write_index(call, OP_CREATE_INDEX, &b);
}

enum shoal_err rest_delete_index(struct rest_call *call)
{
    const struct index_body b = { .name = call->base.names[1] };
    return write_index(call, OP_DELETE_INDEX, &b);
}
