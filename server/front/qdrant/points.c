#include "server/front/qdrant/points.h"

#include "base/scope.h"
#include "index/sparse/sparse.h"
#include "server/front/qdrant/schemas.h"
#include "server/gateway/gateway_fence.h"

#include <math.h>

static enum shoal_err lookup(void *arg, struct slice name, const struct collection **out,
                             struct errbuf *why)
{
    struct call *call = arg;
    TRY(call_other_collection(call, name, out, why));
    return gateway_await_copy(call->gateway, name, 0, why);
}

enum shoal_err rest_points_begin(struct rest_call *call, struct rest_points *out)
{
    *out = (struct rest_points){ 0 };
    struct collection *all = NULL;
    TRY(call_collection(&call->base, &all));
    TRY(rest_body(call, &out->body));
    out->scope = (struct rest_scope){ .schema = &all->schema,
                                      .collection = all,
                                      .documents = &out->documents,
                                      .lookup = lookup,
                                      .lookup_arg = &call->base };
    out->reader = (struct json_reader){ .arena = call->base.arena,
                                        .why = &call->base.why,
                                        .ignored = &call->ignored,
                                        .context = &out->scope };
    const enum shoal_err rc = request_read_part(&out->reader, out->body, all, &out->collection);
    call_lap(&call->base, STAGE_PARSE);
    return rc;
}

struct shard_fetch rest_points_fetch(const struct rest_select *payload, uint32_t spaces)
{
    return (struct shard_fetch){ .with_payload = payload->kind != REST_SELECT_NONE,
                                 .spaces = spaces };
}

enum shoal_err rest_points_missing(struct rest_call *call, const struct point_id *id)
{
    char text[POINT_ID_TEXT_MAX];
    (void)point_id_print(id, text);
    return err_set(&call->base.why, SHOAL_ENOTFOUND, "No point with id %s found", text);
}

enum shoal_err rest_payload_failed(struct rest_call *call, const struct point_id *id,
                                   enum shoal_err rc)
{
    char text[POINT_ID_TEXT_MAX];
    (void)point_id_print(id, text);
    return err_set(&call->base.why, rc, "the payload of point %s: %s", text, err_text(rc));
}

/* --- points and hits -------------------------------------------------------------------------- */

/* Searches spend their time here, so these are written by hand and their types only describe them.
 * A score that is not finite is written as null. */

#define POINT_ID JSON_FIELD_BY("id", request_id_type), .description = "The point's id."
static const struct json_key part_keys[] = {
    { JSON_FIELD_BY_OPT("payload", qdrant_payload_type),
      .description = "The requested part of its payload." },
    { JSON_FIELD_BY_OPT("vector", qdrant_vectors_type),
      .description = "The vectors that were asked for." },
    { JSON_FIELD_BY_OPT("shard_key", request_one_shard_key_type),
      .description = "Its shard key, with custom sharding." },
    { JSON_FIELD_BY_OPT("order_value", json_f64_type),
      .description = "Its value of the `order_by` field." },
};
static const struct json_type parts_type = { JSON_KEYS(part_keys) };
const struct json_type qdrant_point_type = {
    .name = "Point",
    JSON_MEMBERS({ POINT_ID }, { JSON_FIELD_BY(NULL, parts_type) }),
};

static const struct json_type prefetch_result_type;
#define PREFETCH_RESULTS \
    JSON_FIELD_BY_OPT("prefetch", *JSON_ARRAY_OF(JSON_OR_NULL(&prefetch_result_type)))
static const struct json_type prefetch_result_type = {
    .name = "PrefetchResult",
    JSON_MEMBERS({ JSON_FIELD_BY("score", *JSON_OR_NULL(&json_f64_type)),
                   .description = "The point's score there; null if the prefetch gives none." },
                 { PREFETCH_RESULTS, .description = "The scores in its nested prefetches." }),
};

static const struct json_key hit_keys[] = {
    { POINT_ID },
    { JSON_FIELD_BY("version", json_u64_type),
      .description = "The `operation_id`, in its shard, of the write that made this version." },
    { JSON_FIELD_BY("score", *JSON_OR_NULL(&json_f64_type)),
      .description = "Higher is better, except for the distances `Euclid` and `Manhattan`." },
    { JSON_FIELD_BY(NULL, parts_type) },
    { PREFETCH_RESULTS, .description = "With `with_prefetch_scores`, one for each prefetch; null "
                                       "if that has not found the point." },
};
const struct json_type qdrant_hit_type = { .name = "ScoredPoint", JSON_KEYS(hit_keys) };

static void put_order_value(struct json_writer *w, const struct order_value *v)
{
    json_key(w, "order_value");
    if (v->is_integer) {
        json_put_i64(w, v->of.integer);
    } else {
        json_put_f64(w, v->of.real);
    }
}

static void put_sparse(struct json_writer *w, const struct sparse_vector *v)
{
    json_begin_object(w);
    json_key(w, "indices");
    json_begin_array(w);
    for (size_t i = 0; i < v->len; i++) {
        json_put_u64(w, v->indices[i]);
    }
    json_end_array(w);
    json_key(w, "values");
    json_put_floats(w, v->values, v->len);
    json_end_object(w);
}

static void put_vector(struct rest_call *call, const struct space *space, const float *vector,
                       uint32_t len)
{
    struct json_writer *w = &call->w;
    if (space->kind == VECTOR_SPARSE) {
        const struct sparse_vector sparse = sparse_of_words(vector, len);
        put_sparse(w, &sparse);
        return;
    }
    if (space->kind == VECTOR_DENSE) {
        json_put_floats(w, vector, space->dim);
        return;
    }
    json_begin_array(w);
    for (uint32_t at = 0; at < len; at += space->dim) {
        json_put_floats(w, vector + at, space->dim);
    }
    json_end_array(w);
}

/* An array when there is the vector without a name alone; else a map of those there are. */
static void put_vectors(struct rest_call *call, const struct schema *schema,
                        const struct vectors *vectors)
{
    struct json_writer *w = &call->w;
    uint32_t unnamed = 0;
    if (schema_find(schema, SLICE_LIT(""), &unnamed) && vectors_spaces(vectors) == 1u << unnamed) {
        put_vector(call, &schema->spaces[unnamed], vectors->of[unnamed], vectors->len[unnamed]);
        return;
    }
    json_begin_object(w);
    for (uint32_t i = 0; i < schema->spaces_len; i++) {
        if (vectors->of[i] != NULL) {
            json_key(w, schema->spaces[i].name);
            put_vector(call, &schema->spaces[i], vectors->of[i], vectors->len[i]);
        }
    }
    json_end_object(w);
}

static enum shoal_err put_parts(struct rest_call *call, const struct collection *c, uint16_t shard,
                                struct slice payload, const struct vectors *vectors,
                                const struct point_id *id, const struct rest_select *select)
{
    struct json_writer *w = &call->w;
    if (select->kind != REST_SELECT_NONE) {
        json_key(w, "payload");
        const enum shoal_err rc = rest_select_write(select, payload, w);
        if (rc != SHOAL_OK) {
            return rest_payload_failed(call, id, rc);
        }
    }
    if (vectors != NULL) {
        json_key(w, "vector");
        put_vectors(call, &c->schema, vectors);
    }
    if (c->shards[shard].key != NULL) {
        json_member_raw(w, "shard_key", slice_from_str(c->shards[shard].key));
    }
    return SHOAL_OK;
}

enum shoal_err rest_put_record(struct rest_call *call, const struct rest_view *view,
                               const struct shard_record *r, const struct order_value *order)
{
    struct json_writer *w = &call->w;
    json_begin_object(w);
    json_key(w, "id");
    point_id_put(w, &r->id);
    TRY(put_parts(call, view->collection, r->shard, r->payload, r->vectors, &r->id, view->payload));
    if (order != NULL) {
        put_order_value(w, order);
    }
    json_end_object(w);
    return SHOAL_OK;
}

/* Null stands for a prefetch that has not found the point. */
static void put_prefetches(struct json_writer *w, const struct query_stage *parent,
                           const struct point_id *id)
{
    if (parent == NULL || parent->prefetch_len == 0) {
        return;
    }
    json_key(w, "prefetch");
    json_begin_array(w);
    for (size_t i = 0; i < parent->prefetch_len; i++) {
        const struct query_stage *stage = &parent->prefetch[i];
        float score = 0;
        if (!query_stage_find(stage, id, &score)) {
            json_put_null(w);
            continue;
        }
        json_begin_object(w);
        json_member_f32(w, "score", stage->is_scored ? score : NAN); /* NaN is written as null. */
        put_prefetches(w, stage, id);
        json_end_object(w);
    }
    json_end_array(w);
}

enum shoal_err rest_put_hit(struct rest_call *call, const struct rest_view *view,
                            const struct query_hit *h)
{
    struct json_writer *w = &call->w;
    json_begin_object(w);
    json_key(w, "id");
    point_id_put(w, &h->id);
    json_member_u64(w, "version", h->version);
    json_member_f32(w, "score", h->score);
    TRY(put_parts(call, view->collection, h->shard, h->payload, h->vectors, &h->id, view->payload));
    if (h->order != NULL) {
        put_order_value(w, h->order);
    }
    put_prefetches(w, view->stage, &h->id);
    json_end_object(w);
    return SHOAL_OK;
}

/* --- writes ----------------------------------------------------------------------------------- */

enum write_status { WRITE_ACKNOWLEDGED, WRITE_COMPLETED, WRITE_TIMED_OUT };

struct write_result {
    uint64_t operation_id;
    enum write_status status;
};

static const struct json_type status_type = { .words = JSON_NAMES("acknowledged", "completed",
                                                                  "wait_timeout") };
static const struct json_key written_keys[] = {
    { JSON_FIELD("operation_id", struct write_result, operation_id),
      .description =
          "The write's position in the log; the highest, if it went to several shards." },
    { JSON_FIELD_AS("status", struct write_result, status, status_type),
      .description = "`completed`: searches see the write. It is durable in either case." },
};
const struct json_type qdrant_written_type = { .name = "UpdateResult", JSON_KEYS(written_keys) };

void rest_put_written(struct rest_call *call, const struct query_written *written)
{
    const enum write_status unseen = call->base.options.wait ? WRITE_TIMED_OUT : WRITE_ACKNOWLEDGED;
    const struct write_result result = { written->operation_id,
                                         written->visible ? WRITE_COMPLETED : unseen };
    json_type_write(&call->w, &qdrant_written_type, &result);
}

enum shoal_err rest_write_payload(struct rest_call *call, enum op_kind kind, struct slice payload)
{
    struct collection *c = NULL;
    struct query_written written;
    struct op op = { .kind = kind, .payloads = &payload };
    TRY(call_collection(&call->base, &c));
    call_write_id(&call->base, op.id);
    TRY(query_write(c, &call->base.ctx, &op, call_until(&call->base), &written, &call->base.why));
    rest_put_written(call, &written);
    return SHOAL_OK;
}
