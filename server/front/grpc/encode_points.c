/* The numbers of the fields are those of Qdrant's points.proto, qdrant_common.proto and
 * json_with_int.proto. Protocol Buffers never let them change. */
#include "server/front/grpc/encode_points.h"

#include "index/sparse/sparse.h"
#include "server/front/grpc/protobuf.h"
#include "server/front/http/error.h"
#include "server/front/qdrant/client_version.h"
#include "server/front/qdrant/points.h"

#include <string.h>

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "floats are copied as they are");

/* From 1.16 on, Qdrant's clients read the present fields of a vector. */
#define PRESENT_VECTORS_MINOR 16u

enum { ONLY_FIELD = 1 }; /* of a message that wraps a list or a map */
enum { ENTRY_KEY = 1, ENTRY_VALUE };
enum { VALUE_NULL = 1, VALUE_DOUBLE, VALUE_INT, VALUE_TEXT, VALUE_BOOL, VALUE_STRUCT, VALUE_LIST };
enum { ID_NUM = 1, ID_UUID };
enum { SHARD_KEY_KEYWORD = 1, SHARD_KEY_NUMBER };
enum { ORDER_INT = 1, ORDER_FLOAT };
enum { VECTOR_FLAT_DATA = 1, VECTOR_FLAT_INDICES, VECTOR_FLAT_COUNT };
enum { VECTOR_AS_DENSE = 101, VECTOR_AS_SPARSE, VECTOR_AS_MULTI };
enum { SPARSE_VALUES = 1, SPARSE_INDICES };
enum { VECTORS_ONE = 1, VECTORS_NAMED };
/* In both kinds of points the shard key and the order value follow the vectors. */
enum { POINT_ID = 1, POINT_PAYLOAD = 2, RECORD_VECTORS = 4 };
enum { HIT_SCORE = 3, HIT_VERSION = 5, HIT_VECTORS = 6, HIT_PREFETCH = 9 };
enum { PREFETCH_SCORE = 1, PREFETCH_INNER, PREFETCH_UNSCORED };
enum { GROUP_ID = 1, GROUP_HITS, GROUP_LOOKUP };
enum { GROUP_ID_UNSIGNED = 1, GROUP_ID_INTEGER, GROUP_ID_STRING };
enum { REPLY_RESULT = 1, REPLY_ERROR };
enum { ERROR_CODE = 1, ERROR_MESSAGE, ERROR_POINT };
enum { SCROLL_NEXT = 1, SCROLL_RESULT };
enum { UPDATE_ID = 1, UPDATE_STATUS };
enum { STATUS_ACKNOWLEDGED = 1, STATUS_COMPLETED = 2, STATUS_WAIT_TIMEOUT = 4 };

static void put_varint(struct buf *out, uint32_t number, uint64_t bits)
{
    protobuf_put_number(out, number, PROTOBUF_VARINT, bits);
}

static void put_id(struct buf *out, uint32_t number, const struct point_id *id)
{
    char text[POINT_ID_TEXT_MAX];
    const size_t begun = protobuf_begin(out, number);
    if (id->kind == POINT_ID_NUM) {
        put_varint(out, ID_NUM, id->value.num);
    } else {
        protobuf_put_bytes(out, ID_UUID, slice_make(text, point_id_print(id, text)));
    }
    protobuf_end(out, begun);
}

/* --- payloads --------------------------------------------------------------------------------- */

static void put_members(struct buf *out, uint32_t number, struct json_value v);

/* A number goes into a double only if no integer holds it. The depth of JSON bounds the recursion.
 */
static void put_value(struct buf *out, uint32_t number, struct json_value v)
{
    struct slice text;
    int64_t integer = 0;
    double real = 0;
    bool truth = false;
    const enum json_kind kind = json_kind(v);
    const size_t begun = protobuf_begin(out, number);
    if (kind == JSON_OBJECT || kind == JSON_ARRAY) {
        const size_t inner = protobuf_begin(out, kind == JSON_OBJECT ? VALUE_STRUCT : VALUE_LIST);
        put_members(out, ONLY_FIELD, v);
        protobuf_end(out, inner);
    } else if (json_string(v, &text)) {
        protobuf_put_bytes(out, VALUE_TEXT, text);
    } else if (json_i64(v, &integer)) {
        put_varint(out, VALUE_INT, (uint64_t)integer);
    } else if (json_f64(v, &real)) {
        protobuf_put_double(out, VALUE_DOUBLE, real);
    } else if (json_bool(v, &truth)) {
        put_varint(out, VALUE_BOOL, truth);
    } else {
        put_varint(out, VALUE_NULL, 0);
    }
    protobuf_end(out, begun);
}

/* Writes an object as a map, and an array as a repeated field. */
static void put_members(struct buf *out, uint32_t number, struct json_value v)
{
    struct slice key;
    struct json_value member;
    const bool is_map = json_kind(v) == JSON_OBJECT;
    for (struct json_iter it = json_iter(v); json_next(&it, &key, &member);) {
        if (!is_map) {
            put_value(out, number, member);
            continue;
        }
        const size_t begun = protobuf_begin(out, number);
        protobuf_put_bytes(out, ENTRY_KEY, key);
        put_value(out, ENTRY_VALUE, member);
        protobuf_end(out, begun);
    }
}

/* Payloads and shard keys are stored as JSON. */
static enum shoal_err parse_stored(struct slice text, struct json_doc **out)
{
    const enum shoal_err rc = json_parse(text, out, NULL);
    return rc == SHOAL_EPARSE ? SHOAL_ECORRUPT : rc;
}

static enum shoal_err put_payload(struct buf *out, const struct rest_select *select,
                                  struct slice payload)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(buf_release) struct buf part = buf_make(out->max);
    struct json_writer w;
    if (select->kind == REST_SELECT_NONE || payload.len == 0) {
        return SHOAL_OK;
    }
    if (select->kind != REST_SELECT_ALL) {
        json_writer_init(&w, &part);
        TRY(rest_select_write(select, payload, &w));
        payload = buf_slice(&part);
    }
    TRY(parse_stored(payload, &doc));
    if (json_kind(json_root(doc)) != JSON_OBJECT) {
        return SHOAL_ECORRUPT;
    }
    put_members(out, POINT_PAYLOAD, json_root(doc));
    return SHOAL_OK;
}

static enum shoal_err put_shard_key(struct buf *out, uint32_t number, const char *key)
{
    struct json_doc *doc = NULL;
    struct slice text;
    uint64_t bits = 0;
    TRY(parse_stored(slice_from_str(key), &doc));
    const size_t begun = protobuf_begin(out, number);
    if (json_string(json_root(doc), &text)) {
        protobuf_put_bytes(out, SHARD_KEY_KEYWORD, text);
    } else if (json_u64(json_root(doc), &bits)) {
        put_varint(out, SHARD_KEY_NUMBER, bits);
    }
    protobuf_end(out, begun);
    json_free(doc);
    return SHOAL_OK;
}

/* --- vectors ---------------------------------------------------------------------------------- */

/* Older clients read only the deprecated fields of a vector. */
static bool needs_flat_vectors(const struct http_request *req)
{
    uint64_t minor = 0;
    return !client_version_minor(req, "-client/", &minor) || minor < PRESENT_VECTORS_MINOR;
}

static void put_floats(struct buf *out, uint32_t number, const float *floats, size_t len)
{
    protobuf_put_bytes(out, number, slice_make(floats, len * sizeof(*floats)));
}

static void put_indices(struct buf *out, uint32_t number, const struct sparse_vector *v)
{
    const size_t begun = protobuf_begin(out, number);
    for (size_t i = 0; i < v->len; i++) {
        protobuf_put_value(out, PROTOBUF_VARINT, v->indices[i]);
    }
    protobuf_end(out, begun);
}

static void put_sparse(struct buf *out, struct sparse_vector v, bool is_flat_too)
{
    if (is_flat_too) {
        put_floats(out, VECTOR_FLAT_DATA, v.values, v.len);
        const size_t indices = protobuf_begin(out, VECTOR_FLAT_INDICES);
        put_indices(out, ONLY_FIELD, &v);
        protobuf_end(out, indices);
    }
    const size_t begun = protobuf_begin(out, VECTOR_AS_SPARSE);
    put_floats(out, SPARSE_VALUES, v.values, v.len);
    put_indices(out, SPARSE_INDICES, &v);
    protobuf_end(out, begun);
}

static void put_row(struct buf *out, uint32_t number, const float *row, uint32_t dim)
{
    const size_t begun = protobuf_begin(out, number);
    put_floats(out, ONLY_FIELD, row, dim);
    protobuf_end(out, begun);
}

static void put_vector(struct buf *out, uint32_t number, const struct space *space,
                       const float *vector, uint32_t len, bool is_flat_too)
{
    const size_t begun = protobuf_begin(out, number);
    if (space->kind == VECTOR_SPARSE) {
        put_sparse(out, sparse_of_words(vector, len), is_flat_too);
    } else if (space->kind == VECTOR_DENSE) {
        if (is_flat_too) {
            put_floats(out, VECTOR_FLAT_DATA, vector, space->dim);
        }
        put_row(out, VECTOR_AS_DENSE, vector, space->dim);
    } else {
        if (is_flat_too) {
            put_floats(out, VECTOR_FLAT_DATA, vector, len);
            put_varint(out, VECTOR_FLAT_COUNT, len / space->dim);
        }
        const size_t rows = protobuf_begin(out, VECTOR_AS_MULTI);
        for (uint32_t at = 0; at < len; at += space->dim) {
            put_row(out, ONLY_FIELD, vector + at, space->dim);
        }
        protobuf_end(out, rows);
    }
    protobuf_end(out, begun);
}

static void put_vectors(struct rest_call *call, const struct schema *schema,
                        const struct vectors *v)
{
    struct buf *out = call->body;
    const bool is_flat_too = needs_flat_vectors(call->req);
    uint32_t i = 0;
    if (schema_find(schema, SLICE_LIT(""), &i) && vectors_spaces(v) == 1u << i) {
        put_vector(out, VECTORS_ONE, &schema->spaces[i], v->of[i], v->len[i], is_flat_too);
        return;
    }
    const size_t begun = protobuf_begin(out, VECTORS_NAMED);
    for (i = 0; i < schema->spaces_len; i++) {
        if (v->of[i] != NULL) {
            const size_t entry = protobuf_begin(out, ONLY_FIELD);
            protobuf_put_bytes(out, ENTRY_KEY, slice_from_str(schema->spaces[i].name));
            put_vector(out, ENTRY_VALUE, &schema->spaces[i], v->of[i], v->len[i], is_flat_too);
            protobuf_end(out, entry);
        }
    }
    protobuf_end(out, begun);
}

/* --- points ----------------------------------------------------------------------------------- */

/* Writes what hits and records have in common. `vectors` is the number of that field. */
static enum shoal_err put_parts(struct rest_call *call, const struct rest_view *view,
                                const struct query_hit *h, uint32_t vectors)
{
    struct buf *out = call->body;
    const char *key = view->collection->shards[h->shard].key;
    put_id(out, POINT_ID, &h->id);
    const enum shoal_err rc = put_payload(out, view->payload, h->payload);
    if (rc != SHOAL_OK) {
        return rest_payload_failed(call, &h->id, rc);
    }
    if (h->vectors != NULL) {
        const size_t begun = protobuf_begin(out, vectors);
        put_vectors(call, &view->collection->schema, h->vectors);
        protobuf_end(out, begun);
    }
    if (h->order != NULL) {
        const size_t begun = protobuf_begin(out, vectors + 2);
        if (h->order->is_integer) {
            put_varint(out, ORDER_INT, (uint64_t)h->order->of.integer);
        } else {
            protobuf_put_double(out, ORDER_FLOAT, h->order->of.real);
        }
        protobuf_end(out, begun);
    }
    return key != NULL ? put_shard_key(out, vectors + 1, key) : SHOAL_OK;
}

/* An empty message stands for a prefetch that has not found the point. */
static void put_prefetches(struct buf *out, uint32_t number, const struct query_stage *parent,
                           const struct point_id *id)
{
    for (size_t i = 0; i < parent->prefetch_len; i++) {
        const struct query_stage *stage = &parent->prefetch[i];
        const size_t begun = protobuf_begin(out, number);
        float score = 0;
        if (query_stage_find(stage, id, &score)) {
            if (stage->is_scored) {
                protobuf_put_float(out, PREFETCH_SCORE, score);
            } else {
                protobuf_put_bytes(out, PREFETCH_UNSCORED, SLICE_LIT(""));
            }
            put_prefetches(out, PREFETCH_INNER, stage, id);
        }
        protobuf_end(out, begun);
    }
}

static enum shoal_err put_hit(struct rest_call *call, uint32_t number, const struct rest_view *view,
                              const struct query_hit *h)
{
    struct buf *out = call->body;
    const size_t begun = protobuf_begin(out, number);
    const enum shoal_err rc = put_parts(call, view, h, HIT_VECTORS);
    protobuf_put_float(out, HIT_SCORE, h->score);
    put_varint(out, HIT_VERSION, h->version);
    if (view->stage != NULL) {
        put_prefetches(out, HIT_PREFETCH, view->stage, &h->id);
    }
    protobuf_end(out, begun);
    return rc;
}

static enum shoal_err put_record(struct rest_call *call, uint32_t number,
                                 const struct rest_view *view, const struct shard_record *r,
                                 const struct order_value *order)
{
    const struct query_hit h = {
        .id = r->id, .shard = r->shard, .payload = r->payload, .vectors = r->vectors, .order = order
    };
    const size_t begun = protobuf_begin(call->body, number);
    const enum shoal_err rc = put_parts(call, view, &h, RECORD_VECTORS);
    protobuf_end(call->body, begun);
    return rc;
}

/* --- results ---------------------------------------------------------------------------------- */

static enum shoal_err put_hits(struct rest_call *call, const struct rest_view *view,
                               const struct query_answer *found)
{
    for (size_t i = 0; i < found->len; i++) {
        TRY(put_hit(call, REPLY_RESULT, view, &found->hits[i]));
    }
    return SHOAL_OK;
}

static void put_failure(struct rest_call *call, const struct rest_failure *failure)
{
    struct buf *out = call->body;
    const size_t begun = protobuf_begin(out, REPLY_ERROR);
    put_varint(out, ERROR_CODE, failure->code);
    const size_t message = protobuf_begin(out, ERROR_MESSAGE);
    rest_error_append_utf8(out, slice_from_str(failure->message));
    protobuf_end(out, message);
    if (failure->code == REST_POINT_NOT_FOUND) {
        put_id(out, ERROR_POINT, &failure->point);
    }
    protobuf_end(out, begun);
}

static void put_batch(struct rest_call *call, struct buf *parts, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        protobuf_put_bytes(call->body, REPLY_RESULT, buf_slice(&parts[i]));
        buf_release(&parts[i]);
    }
}

static enum shoal_err put_group(struct rest_call *call, const struct rest_view *view,
                                const struct rest_view *lookup, const struct query_group *group)
{
    struct buf *out = call->body;
    const size_t id = protobuf_begin(out, GROUP_ID);
    if (group->id.kind == SCALAR_TEXT) {
        protobuf_put_bytes(out, GROUP_ID_STRING, group->id.text);
    } else {
        put_varint(out, group->id.negative ? GROUP_ID_INTEGER : GROUP_ID_UNSIGNED, group->id.bits);
    }
    protobuf_end(out, id);
    for (size_t i = 0; i < group->len; i++) {
        TRY(put_hit(call, GROUP_HITS, view, group->hits[i]));
    }
    return group->found != NULL ? put_record(call, GROUP_LOOKUP, lookup, group->found, NULL)
                                : SHOAL_OK;
}

static enum shoal_err put_groups(struct rest_call *call, const struct rest_view *view,
                                 const struct rest_view *lookup, const struct query_grouped *found)
{
    enum shoal_err rc = SHOAL_OK;
    const size_t begun = protobuf_begin(call->body, REPLY_RESULT);
    for (size_t i = 0; rc == SHOAL_OK && i < found->len; i++) {
        const size_t group = protobuf_begin(call->body, ONLY_FIELD);
        rc = put_group(call, view, lookup, &found->groups[i]);
        protobuf_end(call->body, group);
    }
    protobuf_end(call->body, begun);
    return rc;
}

static enum shoal_err put_page(struct rest_call *call, const struct rest_view *view,
                               const struct points_page *page)
{
    if (!view->is_bare && page->list.has_next) {
        put_id(call->body, SCROLL_NEXT, &page->list.next);
    }
    for (size_t i = 0; i < page->list.len; i++) {
        TRY(put_record(call, view->is_bare ? REPLY_RESULT : SCROLL_RESULT, view,
                       &page->list.records[i], page->orders != NULL ? &page->orders[i] : NULL));
    }
    return SHOAL_OK;
}

static void put_written(struct rest_call *call, const struct query_written *written)
{
    const uint64_t unseen = call->base.options.wait ? STATUS_WAIT_TIMEOUT : STATUS_ACKNOWLEDGED;
    const size_t begun = protobuf_begin(call->body, REPLY_RESULT);
    put_varint(call->body, UPDATE_ID, written->operation_id);
    put_varint(call->body, UPDATE_STATUS, written->visible ? STATUS_COMPLETED : unseen);
    protobuf_end(call->body, begun);
}

const struct rest_encoder grpc_points_encoder = { .hits = put_hits,
                                                  .failure = put_failure,
                                                  .batch = put_batch,
                                                  .groups = put_groups,
                                                  .page = put_page,
                                                  .written = put_written };
