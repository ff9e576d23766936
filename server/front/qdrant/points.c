#include "server/front/qdrant/points.h"

#include "index/sparse/sparse.h"
#include "server/front/qdrant/order.h"

#include <math.h>

static enum shoal_err lookup(void *arg, struct slice name, const struct collection **out,
                             struct errbuf *why)
{
    return call_other_collection(arg, name, out, why);
}

enum shoal_err rest_points_begin(struct rest_call *call, struct rest_points *out)
{
    *out = (struct rest_points){ 0 };
    struct collection *all = NULL;
    enum shoal_err rc = call_collection(&call->base, &all);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = rest_body(call, &out->body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    out->scope = (struct rest_scope){ .schema = &all->schema,
                                      .collection = all,
                                      .documents = &out->documents,
                                      .lookup = lookup,
                                      .lookup_arg = &call->base };
    out->reader = (struct json_reader){ .arena = call->base.arena,
                                        .why = &call->base.why,
                                        .ignored = &call->ignored,
                                        .context = &out->scope };
    rc = request_read_part(&out->reader, out->body, all, &out->collection);
    call_lap(&call->base, STAGE_PARSE);
    return rc;
}

enum shoal_err rest_points_at(struct rest_call *call, enum shoal_err rc, const char *place,
                              size_t index)
{
    return err_at(&call->base.why, rc, "%s[%zu]", place, index);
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
        enum shoal_err rc = rest_select_write(select, payload, w);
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
    enum shoal_err rc = put_parts(call, view->collection, r->shard, r->payload, r->vectors, &r->id,
                                  view->payload);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (order != NULL) {
        rest_put_order_value(w, order);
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
    enum shoal_err rc = put_parts(call, view->collection, h->shard, h->payload, h->vectors, &h->id,
                                  view->payload);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (h->order != NULL) {
        rest_put_order_value(w, h->order);
    }
    put_prefetches(w, view->stage, &h->id);
    json_end_object(w);
    return SHOAL_OK;
}

void rest_put_written(struct rest_call *call, const struct query_written *written)
{
    struct json_writer *w = &call->w;
    const char *unseen = call->base.options.wait ? "wait_timeout" : "acknowledged";
    json_begin_object(w);
    json_member_u64(w, "operation_id", written->operation_id);
    json_member_str(w, "status", written->visible ? "completed" : unseen);
    json_end_object(w);
}

enum shoal_err rest_write_payload(struct rest_call *call, enum op_kind kind, struct slice payload)
{
    struct collection *c = NULL;
    struct query_written written;
    struct op op = { .kind = kind, .payloads = &payload };
    enum shoal_err rc = call_collection(&call->base, &c);
    if (rc != SHOAL_OK) {
        return rc;
    }
    call_write_id(&call->base, op.id);
    rc = query_write(c, &call->base.ctx, &op, call_until(&call->base), &written, &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rest_put_written(call, &written);
    return SHOAL_OK;
}
