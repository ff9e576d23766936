/* Bodies of updates. */
#include "server/front/qdrant/take.h"

#include "base/mem.h"
#include "shard/state/payload.h"

#include <assert.h>

/* --- upsert --------------------------------------------------------------------------------- */

struct point {
    struct point_id id;
    struct vectors vectors;
    struct json_value payload;
    bool has_payload;
};

/* All payloads go through one buffer, since a batch may have many small ones. */
static enum shoal_err print_payloads(struct json_reader *r, const struct point *points, size_t len,
                                     struct buf *text, struct slice *out)
{
    for (size_t i = 0; i < len; i++) {
        size_t begin = text->len;
        if (points[i].has_payload) {
            (void)json_print(points[i].payload, text);
        }
        out[i].len = text->len - begin;
    }
    if (text->failed != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    const char *at = arena_strndup(r->arena, text->data, text->len);
    if (at == NULL) {
        return SHOAL_ENOMEM;
    }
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
    struct buf text;
    buf_init(&text, r->arena->max);
    enum shoal_err rc = print_payloads(r, points, len, &text, payloads);
    buf_release(&text);
    if (rc != SHOAL_OK) {
        return rc;
    }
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
    struct op *op;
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
    enum shoal_err rc = json_read_list(r, v, &list, &points, &len);
    return rc == SHOAL_OK ? fill_points(r, points, len, op) : rc;
}

static const struct json_key point_keys[] = {
    { JSON_TO(struct point_id, "id", struct point, id, request_take_id), .required = true,
      .type = &request_id_type, .description = "The point's id." },
    { JSON_TO(struct vectors, "vector", struct point, vectors, rest_take_vectors), .required = true,
      .type = &qdrant_vectors_type,
      .description = "Its vector, or its vectors by name. With `{}` it has none." },
    { JSON_TO(struct vectors, "vectors", struct point, vectors, rest_take_vectors), .alias = true,
      .type = &qdrant_vectors_type },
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
    return take_list(r, v, take_point, u->op);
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
        enum shoal_err rc = rest_check_vector(r, item);
        if (rc != SHOAL_OK) {
            return json_at_index(r, rc, i);
        }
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
    enum shoal_err rc = find_column(r, name, column, &space);
    if (rc != SHOAL_OK) {
        return rc;
    }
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
        rc = rest_keep_vector(r, item, space, &vector, &to->len[space]);
        to->of[space] = vector;
        if (rc != SHOAL_OK) {
            return json_at_index(r, rc, i);
        }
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
        enum shoal_err rc = json_kind(item) == JSON_NULL ? SHOAL_OK
                                                         : point_payload(r, item, &out[i]);
        if (rc != SHOAL_OK) {
            return json_at_index(r, rc, i);
        }
    }
    return SHOAL_OK;
}

static const struct json_key batch_keys[] = {
    { JSON_TO(struct rest_ids, "ids", struct point_columns, ids, rest_take_ids), .required = true,
      .type = &qdrant_ids_type, .description = "The id of each point; up to 65,536." },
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
    enum shoal_err rc = JSON_READ(r, v, batch_keys, &b);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (b.has_payloads && json_len(b.payloads) != b.ids.len) {
        return err_set(r->why, SHOAL_EVALIDATION,
                       "number of ids and payloads must be equal (%zu != %zu)", b.ids.len,
                       json_len(b.payloads));
    }
    struct point *points = arena_array(r->arena, b.ids.len, sizeof(*points));
    if (points == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < b.ids.len; i++) {
        points[i].id = b.ids.list[i];
    }
    rc = join_vectors(r, &b, points);
    if (rc != SHOAL_OK) {
        return json_at(r, rc, SLICE_LIT("vectors"));
    }
    if (b.has_payloads) {
        rc = join_payloads(r, &b, points);
        if (rc != SHOAL_OK) {
            return json_at(r, rc, SLICE_LIT("payloads"));
        }
    }
    return fill_points(r, points, b.ids.len, u->op);
}

static enum shoal_err take_update_mode(struct json_reader *r, struct json_value v, void *out)
{
    static const char *const names[] = {
        [OP_MODE_UPSERT] = "upsert",
        [OP_MODE_INSERT] = "insert_only",
        [OP_MODE_UPDATE] = "update_only",
    };
    struct upsert *u = out;
    struct slice mode;
    if (!json_string(v, &mode)) {
        return json_wrong(r, v, "a string");
    }
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (slice_is(mode, names[i])) {
            u->op->mode = (enum op_mode)i;
            return SHOAL_OK;
        }
    }
    return err_set(r->why, SHOAL_EPARSE, "must be upsert, insert_only or update_only");
}

static enum shoal_err take_update_filter(struct json_reader *r, struct json_value v, void *out)
{
    struct upsert *u = out;
    return request_take_filter(r, v, &u->op->filter);
}

static const struct json_key upsert_keys[] = {
    { JSON_BY("points", take_points), .type = JSON_ARRAY_OF(&point_type),
      .description = "Up to 65,536 points. If two have one id, the last counts." },
    { JSON_BY("batch", take_batch), .type = &batch_type },
    { JSON_BY("update_mode", take_update_mode),
      .type = JSON_ENUM("upsert", "insert_only", "update_only"),
      .description =
          "`insert_only` skips points that exist, `update_only` new ones; `upsert` by default." },
    { JSON_BY("update_filter", take_update_filter), .type = &request_filter_type,
      .description = "A point that exists is replaced only if it matches." },
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_upsert_type = {
    .name = "Upsert",
    .description = "It has either `points` or `batch`.",
    JSON_KEYS(upsert_keys),
};

enum shoal_err rest_parse_upsert(struct json_reader *r, struct json_value body, struct op *out)
{
    struct upsert u = { .op = out };
    *out = (struct op){ .kind = OP_UPSERT };
    rest_fill_dims(r, out);
    const enum shoal_err rc = JSON_READ(r, body, upsert_keys, &u);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (u.points == u.batch) {
        return err_set(r->why, SHOAL_EPARSE, "%s",
                       u.points ? "give \"points\" or \"batch\", not both"
                                : "key \"points\" or \"batch\" is missing");
    }
    return SHOAL_OK;
}

/* --- vectors alone ---------------------------------------------------------------------------- */

static enum shoal_err new_vectors(struct json_reader *r, struct json_value v, void *vectors_out)
{
    enum shoal_err rc = rest_take_vectors(r, v, vectors_out);
    return rc != SHOAL_OK || vectors_spaces(vectors_out) != 0
               ? rc
               : err_set(r->why, SHOAL_EVALIDATION, "must specify vectors to update for point");
}

static const struct json_key new_point_keys[] = {
    { JSON_TO(struct point_id, "id", struct point, id, request_take_id), .required = true,
      .type = &request_id_type, .description = "The point's id." },
    { JSON_TO(struct vectors, "vector", struct point, vectors, new_vectors), .required = true,
      .type = &qdrant_vectors_type, .description = "The vectors to replace; at least one." },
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
    { REQUEST_FILTER("update_filter", struct op, filter),
      .description = "A point is changed only if it matches." },
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_update_vectors_type = { .name = "UpdateVectors",
                                                      JSON_KEYS(update_vectors_keys) };

enum shoal_err rest_parse_update_vectors(struct json_reader *r, struct json_value body,
                                         struct op *out)
{
    *out = (struct op){ .kind = OP_UPDATE_VECTORS };
    rest_fill_dims(r, out);
    enum shoal_err rc = JSON_READ(r, body, update_vectors_keys, out);
    out->payloads = NULL;
    return rc;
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
    const enum shoal_err rc = rest_take_ids(r, v, &ids);
    if (rc != SHOAL_OK) {
        return rc;
    }
    s->op->points = ids.list;
    s->op->points_len = (uint32_t)ids.len;
    return SHOAL_OK;
}

static enum shoal_err select_filter(struct json_reader *r, struct json_value v, void *out)
{
    struct selection *s = out;
    s->filter = true;
    return request_take_filter(r, v, &s->op->filter);
}

/* Walks `keys`, of which two are "points" and "filter": exactly one of them is to be given. */
static enum shoal_err walk_selection(struct json_reader *r, struct json_value body,
                                     const struct json_key *keys, size_t keys_len,
                                     enum op_kind kind, struct op *out)
{
    struct selection s = { .op = out };
    *out = (struct op){ .kind = kind };
    s.payload = arena_array(r->arena, 1, sizeof(*s.payload));
    if (s.payload == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = json_read(r, body, keys, keys_len, &s);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (s.points == s.filter) {
        return err_set(r->why, SHOAL_EPARSE, "%s",
                       s.points ? "give \"points\" or \"filter\", not both"
                                : "key \"points\" or \"filter\" is missing");
    }
    out->payloads = s.payload->len > 0 ? s.payload : NULL;
    return SHOAL_OK;
}

static const struct json_key selector_keys[] = {
    { JSON_BY("points", select_points), .type = &qdrant_ids_type,
      .description = "The ids of the points; up to 65,536." },
    { JSON_BY("filter", select_filter), .type = &request_filter_type },
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_selector_type = {
    .name = "PointSelector",
    .description = "It has either `points` or `filter`.",
    JSON_KEYS(selector_keys),
};

static enum shoal_err parse_selector(struct json_reader *r, struct json_value body,
                                     enum op_kind kind, struct op *out)
{
    return walk_selection(r, body, selector_keys, sizeof(selector_keys) / sizeof(selector_keys[0]),
                          kind, out);
}

enum shoal_err rest_parse_delete(struct json_reader *r, struct json_value body, struct op *out)
{
    return parse_selector(r, body, OP_DELETE, out);
}

enum shoal_err rest_parse_clear_payload(struct json_reader *r, struct json_value body,
                                        struct op *out)
{
    return parse_selector(r, body, OP_CLEAR_PAYLOAD, out);
}

static enum shoal_err take_spaces(struct json_reader *r, struct json_value v, void *out)
{
    struct selection *s = out;
    enum shoal_err rc = rest_take_names(r, v, &s->op->spaces);
    return rc == SHOAL_OK && s->op->spaces == 0
               ? err_set(r->why, SHOAL_EINVAL, "no vector is named")
               : rc;
}

static const struct json_key delete_vectors_keys[] = {
    { JSON_BY("vector", take_spaces), .required = true, .type = JSON_ARRAY_OF(&json_slice_type),
      .description = "The names of the vectors to remove." },
    { JSON_BY("vectors", take_spaces), .alias = true, .type = JSON_ARRAY_OF(&json_slice_type) },
    { JSON_BY("points", select_points), .type = &qdrant_ids_type,
      .description = "The ids of the points; up to 65,536." },
    { JSON_BY("filter", select_filter), .type = &request_filter_type },
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_delete_vectors_type = {
    .name = "DeleteVectors",
    .description = "It has either `points` or `filter`.",
    JSON_KEYS(delete_vectors_keys),
};

enum shoal_err rest_parse_delete_vectors(struct json_reader *r, struct json_value body,
                                         struct op *out)
{
    return walk_selection(r, body, delete_vectors_keys,
                          sizeof(delete_vectors_keys) / sizeof(delete_vectors_keys[0]),
                          OP_DELETE_VECTORS, out);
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
    enum shoal_err rc = json_keep(r, v, s->payload);
    return rc == SHOAL_OK ? payload_keys_parse(*s->payload, r->arena, &keys, r->why) : rc;
}

static enum shoal_err check_place(struct json_reader *r, struct json_value v, void *out)
{
    struct slice path;
    (void)out;
    return rest_take_path(r, v, &path);
}

/* The patch below a key, as the op has it. */
static enum shoal_err keep_patch(struct json_reader *r, struct json_value body,
                                 struct json_value key, struct op *op)
{
    struct json_value payload;
    struct json_writer w;
    struct buf text;
    struct slice *kept = arena_array(r->arena, 1, sizeof(*kept));
    if (kept == NULL) {
        return SHOAL_ENOMEM;
    }
    buf_init(&text, r->arena->max);
    json_writer_init(&w, &text);
    json_begin_object(&w);
    json_member_value(&w, "key", key);
    if (json_get(body, "payload", &payload)) {
        json_member_value(&w, "payload", payload);
    }
    json_end_object(&w);
    if (buf_keep(&text, r->arena, kept) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    op->kind = OP_MERGE_PAYLOAD;
    op->payloads = kept;
    return SHOAL_OK;
}

static const struct json_key payload_keys[] = {
    { JSON_BY("payload", take_payload), .required = true, .type = &qdrant_payload_type,
      .description = "The fields to set." },
    { JSON_BY("points", select_points), .type = &qdrant_ids_type,
      .description = "The ids of the points; up to 65,536." },
    { JSON_BY("filter", select_filter), .type = &request_filter_type },
    { JSON_BY("key", check_place), .type = &filter_path_type,
      .description =
          "Sets the fields below this path. It has no effect in an overwrite." }, /* of no meaning
                                                                                     where all is
                                                                                     overwritten */
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_set_payload_type = {
    .name = "SetPayload",
    .description = "It has either `points` or `filter`.",
    JSON_KEYS(payload_keys),
};

enum shoal_err rest_parse_payload(struct json_reader *r, struct json_value body, enum op_kind kind,
                                  struct op *out)
{
    struct json_value key;
    assert(kind == OP_SET_PAYLOAD || kind == OP_OVERWRITE_PAYLOAD);
    enum shoal_err rc = walk_selection(r, body, payload_keys,
                                       sizeof(payload_keys) / sizeof(payload_keys[0]), kind, out);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const bool below = kind == OP_SET_PAYLOAD && json_given(body, "key", &key);
    return below ? keep_patch(r, body, key, out) : SHOAL_OK;
}

static const struct json_key delete_payload_keys[] = {
    { JSON_BY("keys", take_payload_keys), .required = true,
      .type = JSON_ARRAY_OF(&filter_path_type), .description = "The fields to delete." },
    { JSON_BY("points", select_points), .type = &qdrant_ids_type,
      .description = "The ids of the points; up to 65,536." },
    { JSON_BY("filter", select_filter), .type = &request_filter_type },
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_delete_payload_type = {
    .name = "DeletePayload",
    .description = "It has either `points` or `filter`.",
    JSON_KEYS(delete_payload_keys),
};

enum shoal_err rest_parse_delete_payload(struct json_reader *r, struct json_value body,
                                         struct op *out)
{
    return walk_selection(r, body, delete_payload_keys,
                          sizeof(delete_payload_keys) / sizeof(delete_payload_keys[0]),
                          OP_DELETE_PAYLOAD, out);
}
