/* Bodies of updates. */
#include "server/front/qdrant/take.h"

#include "base/json/json_literal.h"
#include "base/scope.h"
#include "shard/filter/filter_audit.h"
#include "shard/filter/filter_short.h"
#include "shard/state/payload.h"

#include <assert.h>

static enum shoal_err need_one_of(struct json_reader *r, bool has_points, bool has_other,
                                  const char *other)
{
    if (has_points != has_other) {
        return SHOAL_OK;
    }
    return has_points ? err_set(r->why, SHOAL_EPARSE, "give \"points\" or \"%s\", not both", other)
                      : err_set(r->why, SHOAL_EPARSE, "key \"points\" or \"%s\" is missing", other);
}

/* --- upsert --------------------------------------------------------------------------------- */

struct point {
    struct point_id id;
    struct vectors vectors;
    struct json_value payload;
    bool has_payload;
};

/* All payloads go through one buffer, since a batch may have many small ones. */
static enum shoal_err print_payloads(struct json_reader *r, const struct point *points, size_t len,
                                     struct slice *out)
{
    SCOPED(buf_release) struct buf text = buf_make(r->arena->max);
    for (size_t i = 0; i < len; i++) {
        size_t begin = text.len;
        if (points[i].has_payload) {
            (void)json_print(points[i].payload, &text);
        }
        out[i].len = text.len - begin;
    }
    if (text.failed != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    const char *at = arena_strndup(r->arena, text.data, text.len);
    TRY_ALLOC(at);
    for (size_t i = 0; i < len; i++) {
        out[i].data = at;
        at += out[i].len;
    }
    return SHOAL_OK;
}

/* Makes the op of what was found. */
static enum shoal_err fill_points(struct json_reader *r, const struct point *points, size_t len,
                                  struct op *out)
{
    struct point_id *ids = arena_array(r->arena, len, sizeof(*ids));
    struct slice *payloads = arena_array(r->arena, len, sizeof(*payloads));
    struct vectors *vectors = arena_array(r->arena, len, sizeof(*vectors));
    if (ids == NULL || payloads == NULL || vectors == NULL) {
        return SHOAL_ENOMEM;
    }
    TRY(print_payloads(r, points, len, payloads));
    for (size_t i = 0; i < len; i++) {
        ids[i] = points[i].id;
        vectors[i] = points[i].vectors;
    }
    out->points_len = (uint32_t)len;
    out->points = ids;
    out->vectors = vectors;
    out->payloads = payloads;
    return SHOAL_OK;
}

static enum shoal_err point_payload(struct json_reader *r, struct json_value v, void *out)
{
    struct point *point = out;
    point->payload = v;
    point->has_payload = true;
    return json_take_object_hint(r, v, NULL);
}

/* What the two forms fill. */
struct upsert {
    struct op op;
    bool points, batch;
};

/* The points of an array, each read by `take`. */
static enum shoal_err take_list(struct json_reader *r, struct json_value v, json_take_fn *take,
                                struct op *op)
{
    const struct json_list list = {
        .nouns = "points", .max = OP_POINTS_MAX, .size = sizeof(struct point), .take = take
    };
    void *points = NULL;
    size_t len = 0;
    TRY(json_read_list(r, v, &list, &points, &len));
    return fill_points(r, points, len, op);
}

static const struct json_key point_keys[] = {
    { JSON_FIELD_AS("id", struct point, id, request_id_type), .take = request_take_id,
      .required = true, .description = "The point's id." },
    { JSON_FIELD_AS("vector", struct point, vectors, qdrant_vectors_type),
      .take = rest_take_vectors, .required = true,
      .description = "Its vector, or its vectors by name. With `{}` it has none." },
    { JSON_FIELD_AS("vectors", struct point, vectors, qdrant_vectors_type),
      .take = rest_take_vectors, .alias = true },
    { JSON_BY("payload", point_payload), .type = &qdrant_payload_type,
      .description = "Any JSON object, which filters can test." },
};
static const struct json_type point_type = { .name = "NewPoint", JSON_KEYS(point_keys) };

static enum shoal_err take_point(struct json_reader *r, struct json_value v, void *point_out)
{
    return JSON_READ(r, v, point_keys, point_out);
}

static enum shoal_err take_points(struct json_reader *r, struct json_value v, void *out)
{
    struct upsert *u = out;
    u->points = true;
    return take_list(r, v, take_point, &u->op);
}

/* --- upsert by columns ------------------------------------------------------------------------ */

struct point_columns {
    struct rest_ids ids;
    struct json_value vectors;
    struct json_value payloads;
    bool has_payloads;
};

static enum shoal_err batch_vectors(struct json_reader *r, struct json_value v, void *out)
{
    struct point_columns *b = out;
    b->vectors = v;
    return json_kind(v) == JSON_ARRAY || json_kind(v) == JSON_OBJECT
               ? SHOAL_OK
               : json_wrong(r, v, "an array of vectors, or a map of names to such");
}

static enum shoal_err batch_payloads(struct json_reader *r, struct json_value v, void *out)
{
    struct point_columns *b = out;
    b->payloads = v;
    b->has_payloads = true;
    return json_kind(v) == JSON_ARRAY ? SHOAL_OK : json_wrong(r, v, "an array");
}

/* The space of a column. As with points by themselves, a vector that fits none is the first thing
 * to be wrong. */
static enum shoal_err find_column(struct json_reader *r, struct slice name,
                                  struct json_value column, uint32_t *space)
{
    struct json_value item;
    size_t i = 0;
    if (schema_find(rest_scope(r)->schema, name, space)) {
        return SHOAL_OK;
    }
    for (struct json_iter it = json_iter(column);
         json_kind(column) == JSON_ARRAY && json_next(&it, NULL, &item); i++) {
        TRY(json_at_index(r, rest_check_vector(r, item), i));
    }
    return rest_find_space(r, name, space);
}

/* The vectors of one name, one for each point. */
static enum shoal_err join_column(struct json_reader *r, struct slice name,
                                  struct json_value column, struct point *out, size_t len)
{
    uint32_t space = 0;
    struct json_value item;
    size_t i = 0;
    TRY(find_column(r, name, column, &space));
    if (json_kind(column) != JSON_ARRAY) {
        return json_wrong(r, column, "an array of vectors");
    }
    if (json_len(column) != len) {
        return err_set(r->why, SHOAL_EVALIDATION,
                       "number of ids and vectors must be equal (%zu != %zu)", len,
                       json_len(column));
    }
    for (struct json_iter it = json_iter(column); json_next(&it, NULL, &item); i++) {
        struct vectors *to = &out[i].vectors;
        const float *vector = NULL;
        TRY(json_at_index(r, rest_keep_vector(r, item, space, &vector, &to->len[space]), i));
        to->of[space] = vector;
    }
    return SHOAL_OK;
}

static enum shoal_err join_vectors(struct json_reader *r, const struct point_columns *b,
                                   struct point *out)
{
    struct slice name;
    struct json_value column;
    uint32_t space;
    if (json_kind(b->vectors) == JSON_ARRAY) {
        return join_column(r, SLICE_LIT(""), b->vectors, out, b->ids.len);
    }
    for (struct json_iter it = json_iter(b->vectors); json_next(&it, &name, &column);) {
        enum shoal_err rc = join_column(r, name, column, out, b->ids.len);
        if (rc != SHOAL_OK) {
            const bool known = name.len > 0 && schema_find(rest_scope(r)->schema, name, &space);
            return known ? json_at(r, rc, name) : rc;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err join_payloads(struct json_reader *r, const struct point_columns *b,
                                    struct point *out)
{
    struct json_value item;
    size_t i = 0;
    for (struct json_iter it = json_iter(b->payloads); json_next(&it, NULL, &item); i++) {
        TRY(json_at_index(
            r, json_kind(item) == JSON_NULL ? SHOAL_OK : point_payload(r, item, &out[i]), i));
    }
    return SHOAL_OK;
}

static const struct json_key batch_keys[] = {
    { JSON_FIELD_AS("ids", struct point_columns, ids, qdrant_ids_type), .take = rest_take_ids,
      .required = true, .description = "The id of each point; up to 65,536." },
    { JSON_BY("vectors", batch_vectors), .required = true,
      .type = JSON_ANY_OF(JSON_ARRAY_OF(&qdrant_vector_type),
                          JSON_MAP_OF(JSON_ARRAY_OF(&qdrant_vector_type))),
      .description = "The vector of each point, or such a list for each name." },
    { JSON_BY("payloads", batch_payloads),
      .type = JSON_ARRAY_OF(JSON_OR_NULL(&qdrant_payload_type)),
      .description = "The payload of each point." },
};
static const struct json_type batch_type = {
    .name = "PointColumns",
    .description = "Points as columns of the same length.",
    JSON_KEYS(batch_keys),
};

static enum shoal_err take_batch(struct json_reader *r, struct json_value v, void *out)
{
    struct upsert *u = out;
    struct point_columns b = { .has_payloads = false };
    u->batch = true;
    TRY(JSON_READ(r, v, batch_keys, &b));
    if (b.has_payloads && json_len(b.payloads) != b.ids.len) {
        return err_set(r->why, SHOAL_EVALIDATION,
                       "number of ids and payloads must be equal (%zu != %zu)", b.ids.len,
                       json_len(b.payloads));
    }
    struct point *points = arena_array(r->arena, b.ids.len, sizeof(*points));
    TRY_ALLOC(points);
    for (size_t i = 0; i < b.ids.len; i++) {
        points[i].id = b.ids.list[i];
    }
    TRY(json_at(r, join_vectors(r, &b, points), SLICE_LIT("vectors")));
    if (b.has_payloads) {
        TRY(json_at(r, join_payloads(r, &b, points), SLICE_LIT("payloads")));
    }
    return fill_points(r, points, b.ids.len, &u->op);
}

static enum shoal_err take_update_mode(struct json_reader *r, struct json_value v, void *out)
{
    static const enum op_mode modes[] = { OP_MODE_UPSERT, OP_MODE_INSERT, OP_MODE_UPDATE };
    struct upsert *u = out;
    unsigned word = 0;
    if (json_kind(v) != JSON_STRING) {
        return json_wrong(r, v, "a string");
    }
    if (!rest_find_word(r->key->type, v, &word)) {
        return err_set(r->why, SHOAL_EPARSE, "must be upsert, insert_only or update_only");
    }
    u->op.mode = modes[word];
    return SHOAL_OK;
}

static const struct json_key upsert_keys[] = {
    { JSON_BY("points", take_points), .type = JSON_ARRAY_OF(&point_type),
      .description = "Up to 65,536 points. If two have the same id, the last wins." },
    { JSON_BY("batch", take_batch), .type = &batch_type },
    { JSON_BY("update_mode", take_update_mode),
      .type = JSON_ENUM("upsert", "insert_only", "update_only"),
      .description =
          "`insert_only` skips points that exist, `update_only` new ones; `upsert` by default." },
    { REQUEST_POINT_FILTER("update_filter", struct upsert, op.filter),
      .description = "A point that exists is replaced only if it matches." },
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_upsert_type = {
    .name = "Upsert",
    .description = "It has either `points` or `batch`.",
    JSON_KEYS(upsert_keys),
};

enum shoal_err rest_parse_upsert(struct json_reader *r, struct json_value body, void *op_out)
{
    struct upsert u = { .op.kind = OP_UPSERT };
    rest_fill_dims(r, &u.op);
    TRY(JSON_READ(r, body, upsert_keys, &u));
    *(struct op *)op_out = u.op;
    return need_one_of(r, u.points, u.batch, "batch");
}

/* --- vectors alone ---------------------------------------------------------------------------- */

static enum shoal_err new_vectors(struct json_reader *r, struct json_value v, void *vectors_out)
{
    TRY(rest_take_vectors(r, v, vectors_out));
    return vectors_spaces(vectors_out) != 0
               ? SHOAL_OK
               : err_set(r->why, SHOAL_EVALIDATION, "must specify vectors to update for point");
}

static const struct json_key new_point_keys[] = {
    { JSON_FIELD_AS("id", struct point, id, request_id_type), .take = request_take_id,
      .required = true, .description = "The point's id." },
    { JSON_FIELD_AS("vector", struct point, vectors, qdrant_vectors_type), .take = new_vectors,
      .required = true, .description = "The vectors to replace; at least one." },
};
static const struct json_type new_point_type = { .name = "PointVectors",
                                                 JSON_KEYS(new_point_keys) };

static enum shoal_err new_point(struct json_reader *r, struct json_value v, void *point_out)
{
    return JSON_READ(r, v, new_point_keys, point_out);
}

static enum shoal_err take_new_vectors(struct json_reader *r, struct json_value v, void *op_out)
{
    return take_list(r, v, new_point, op_out);
}

static const struct json_key update_vectors_keys[] = {
    { JSON_BY("points", take_new_vectors), .required = true, .type = JSON_ARRAY_OF(&new_point_type),
      .description = "Up to 65,536 points. With `wait=true`, a missing one gives status 404." },
    { REQUEST_POINT_FILTER("update_filter", struct op, filter),
      .description = "A point is changed only if it matches." },
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_update_vectors_type = { .name = "UpdateVectors",
                                                      JSON_KEYS(update_vectors_keys) };

enum shoal_err rest_parse_update_vectors(struct json_reader *r, struct json_value body,
                                         void *op_out)
{
    struct op *op = op_out;
    *op = (struct op){ .kind = OP_UPDATE_VECTORS };
    rest_fill_dims(r, op);
    TRY(JSON_READ(r, body, update_vectors_keys, op));
    op->payloads = NULL;
    return SHOAL_OK;
}

/* --- the points that an update is about ------------------------------------------------------- */

struct selection {
    struct op *op;
    struct slice *payload; /* op's, in the arena */
    bool points, filter;
};

static enum shoal_err select_points(struct json_reader *r, struct json_value v, void *out)
{
    struct selection *s = out;
    struct rest_ids ids;
    s->points = true;
    TRY(rest_take_ids(r, v, &ids));
    s->op->points = ids.list;
    s->op->points_len = (uint32_t)ids.len;
    return SHOAL_OK;
}

static bool has_only_nulls(struct json_value object)
{
    struct json_value v;
    for (struct json_iter it = json_iter(object); json_next(&it, NULL, &v);) {
        if (json_kind(v) != JSON_NULL) {
            return false;
        }
    }
    return true;
}

static enum shoal_err select_filter(struct json_reader *r, struct json_value v, void *out)
{
    struct selection *s = out;
    s->filter = true;
    TRY(request_take_point_filter(r, v, &s->op->filter));
    /* Clients send null for the clauses that they do not use, and no point has a mistyped one. */
    if (filter_is_short(v) && has_only_nulls(v)) {
        return err_refuse(r->why,
                          "filter: a write selects by a missing field with {\"$eq\": null}");
    }
    /* Qdrant's clients select all points by a clause without a condition, so only that may. */
    struct filter_keys keys = { .known = (const char *const[]){ NULL } };
    return filter_is_short(v) && filter_always_holds(s->op->filter, &keys)
               ? err_refuse(r->why, "filter: must have a condition; this one matches all points")
               : SHOAL_OK;
}

/* What every such body has. Exactly one of "points" and "filter" is to be given. */
#define SELECTED_POINTS                                         \
    JSON_BY("points", select_points), .type = &qdrant_ids_type, \
                                      .description = "The ids of the points; up to 65,536."
#define SELECTED_FILTER JSON_BY("filter", select_filter), .type = &request_filter_type

static enum shoal_err read_selection(struct json_reader *r, struct json_value body,
                                     const struct json_type *t, enum op_kind kind, struct op *out)
{
    struct selection s = { .op = out };
    *out = (struct op){ .kind = kind };
    s.payload = arena_array(r->arena, 1, sizeof(*s.payload));
    TRY_ALLOC(s.payload);
    TRY(json_read(r, body, t->keys, t->keys_len, &s));
    out->payloads = s.payload->len > 0 ? s.payload : NULL;
    return need_one_of(r, s.points, s.filter, "filter");
}

static const struct json_key selector_keys[] = {
    { SELECTED_POINTS },
    { SELECTED_FILTER },
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_selector_type = {
    .name = "PointSelector",
    .description = "It has either `points` or `filter`.",
    JSON_KEYS(selector_keys),
};

enum shoal_err rest_parse_delete(struct json_reader *r, struct json_value body, void *op_out)
{
    return read_selection(r, body, &qdrant_selector_type, OP_DELETE, op_out);
}

enum shoal_err rest_parse_clear_payload(struct json_reader *r, struct json_value body, void *op_out)
{
    return read_selection(r, body, &qdrant_selector_type, OP_CLEAR_PAYLOAD, op_out);
}

static enum shoal_err take_spaces(struct json_reader *r, struct json_value v, void *out)
{
    struct selection *s = out;
    TRY(rest_take_names(r, v, &s->op->spaces));
    return s->op->spaces != 0 ? SHOAL_OK : err_set(r->why, SHOAL_EINVAL, "no vector is named");
}

static const struct json_key delete_vectors_keys[] = {
    { JSON_BY("vector", take_spaces), .required = true, .type = JSON_ARRAY_OF(&json_slice_type),
      .description = "The names of the vectors to remove." },
    { JSON_BY("vectors", take_spaces), .alias = true, .type = JSON_ARRAY_OF(&json_slice_type) },
    { SELECTED_POINTS },
    { SELECTED_FILTER },
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_delete_vectors_type = {
    .name = "DeleteVectors",
    .description = "It has either `points` or `filter`.",
    JSON_KEYS(delete_vectors_keys),
};

enum shoal_err rest_parse_delete_vectors(struct json_reader *r, struct json_value body,
                                         void *op_out)
{
    return read_selection(r, body, &qdrant_delete_vectors_type, OP_DELETE_VECTORS, op_out);
}

/* --- payloads --------------------------------------------------------------------------------- */

static enum shoal_err take_payload(struct json_reader *r, struct json_value v, void *out)
{
    struct selection *s = out;
    return json_kind(v) == JSON_OBJECT ? json_keep(r, v, s->payload)
                                       : json_wrong(r, v, "an object");
}

static enum shoal_err take_payload_keys(struct json_reader *r, struct json_value v, void *out)
{
    struct selection *s = out;
    struct payload_keys *keys = NULL;
    TRY(json_keep(r, v, s->payload));
    return payload_keys_parse(*s->payload, r->arena, &keys, r->why);
}

static enum shoal_err check_place(struct json_reader *r, struct json_value v, void *out)
{
    struct slice path;
    (void)out;
    return rest_take_path(r, v, &path);
}

static const struct json_key payload_keys[] = {
    { JSON_BY("payload", take_payload), .required = true, .type = &qdrant_payload_type,
      .description = "The fields to set." },
    { SELECTED_POINTS },
    { SELECTED_FILTER },
    { JSON_BY("key", check_place), .type = &filter_path_type,
      .description = "Sets the fields below this path. It has no effect in an overwrite." },
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_set_payload_type = {
    .name = "SetPayload",
    .description = "It has either `points` or `filter`.",
    JSON_KEYS(payload_keys),
};

/* Below a key, the op has a patch with that key. */
enum shoal_err rest_parse_set_payload(struct json_reader *r, struct json_value body, void *op_out)
{
    struct op *op = op_out;
    struct json_value key;
    TRY(read_selection(r, body, &qdrant_set_payload_type, OP_SET_PAYLOAD, op));
    if (!json_given(body, "key", &key)) {
        return SHOAL_OK;
    }
    assert(op->payloads != NULL); /* The member is required. */
    struct slice *patch = arena_array(r->arena, 1, sizeof(*patch));
    if (patch == NULL || JSON_BUILD_IN(r->arena, patch, KV("key", key),
                                       KV_RAW("payload", *op->payloads)) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    op->kind = OP_MERGE_PAYLOAD;
    op->payloads = patch;
    return SHOAL_OK;
}

enum shoal_err rest_parse_overwrite_payload(struct json_reader *r, struct json_value body,
                                            void *op_out)
{
    return read_selection(r, body, &qdrant_set_payload_type, OP_OVERWRITE_PAYLOAD, op_out);
}

static const struct json_key delete_payload_keys[] = {
    { JSON_BY("keys", take_payload_keys), .required = true,
      .type = JSON_ARRAY_OF(&filter_path_type), .description = "The fields to delete." },
    { SELECTED_POINTS },
    { SELECTED_FILTER },
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_delete_payload_type = {
    .name = "DeletePayload",
    .description = "It has either `points` or `filter`.",
    JSON_KEYS(delete_payload_keys),
};

enum shoal_err rest_parse_delete_payload(struct json_reader *r, struct json_value body,
                                         void *op_out)
{
    return read_selection(r, body, &qdrant_delete_payload_type, OP_DELETE_PAYLOAD, op_out);
}
