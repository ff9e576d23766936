/* Routes that read points by id, in pages, and by number. */
#include "server/collection/strict_hold.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/order.h"
#include "server/front/qdrant/points.h"
#include "server/front/qdrant/take.h"

static enum shoal_err put_records(struct rest_call *call, const struct collection *c,
                                  const struct query_records *records,
                                  const struct rest_select *payload)
{
    json_begin_array(&call->w);
    for (size_t i = 0; i < records->len; i++) {
        enum shoal_err rc = rest_put_record(call, c, &records->records[i], NULL, payload);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    json_end_array(&call->w);
    return SHOAL_OK;
}

enum shoal_err rest_get_point(struct rest_call *call)
{
    static const struct rest_select all = { .kind = REST_SELECT_ALL };
    struct collection *collection = NULL;
    struct point_id id;
    struct query_records records;
    enum shoal_err rc = call_collection(&call->base, &collection);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct slice text = call->base.names[1];
    if (point_id_parse(text, &id) != SHOAL_OK) {
        return err_set(&call->base.why, SHOAL_EINVAL,
                       "value %.*s is not a valid point ID, valid values are either an unsigned "
                       "integer or a UUID",
                       (int)(text.len < 80 ? text.len : 80), text.data);
    }
    rc = strict_hold_read(call_strict(&call->base),
                          &(struct strict_read){ .by_id = true, .cost = 1 });
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct shard_fetch what = rest_points_fetch(&all, rest_all_spaces(&collection->schema));
    rc = query_fetch(collection, &call->base.ctx, &id, 1, &what, &records, &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (records.len == 0) {
        return rest_points_missing(call, &id);
    }
    return rest_put_record(call, call->base.collection, &records.records[0], NULL, &all);
}

enum shoal_err rest_retrieve_points(struct rest_call *call)
{
    struct rest_points points;
    struct rest_retrieve r;
    struct query_records records;
    enum shoal_err rc = rest_points_begin(call, &points);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = rest_parse_retrieve(&points.reader, points.body, &r);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = strict_hold_read(call_strict(&call->base),
                          &(struct strict_read){ .by_id = true, .cost = r.ids.len });
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct shard_fetch what = rest_points_fetch(&r.payload, r.spaces);
    rc = query_fetch(points.collection, &call->base.ctx, r.ids.list, r.ids.len, &what, &records,
                     &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return put_records(call, points.collection, &records, &r.payload);
}

static enum shoal_err put_page(struct rest_call *call, const struct collection *c,
                               const struct query_records *page, const struct rest_select *payload)
{
    struct json_writer *w = &call->w;
    json_begin_object(w);
    json_key(w, "points");
    enum shoal_err rc = put_records(call, c, page, payload);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_key(w, "next_page_offset");
    if (page->has_next) {
        point_id_put(w, &page->next);
    } else {
        json_put_null(w);
    }
    json_end_object(w);
    return SHOAL_OK;
}

static enum shoal_err put_ordered(struct rest_call *call, const struct collection *c,
                                  const struct query_ordered *page,
                                  const struct rest_select *payload)
{
    struct json_writer *w = &call->w;
    json_begin_object(w);
    json_key(w, "points");
    json_begin_array(w);
    for (size_t i = 0; i < page->len; i++) {
        enum shoal_err rc = rest_put_record(call, c, &page->records[i], &page->values[i], payload);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    json_end_array(w);
    json_key(w, "next_page_offset");
    json_put_null(w);
    json_end_object(w);
    return SHOAL_OK;
}

static enum shoal_err scroll_in_order(struct rest_call *call, const struct collection *c,
                                      const struct rest_scroll *s)
{
    const struct shard_order q = { .key = s->order.key,
                                   .descending = s->order.descending,
                                   .has_start = s->order.has_start,
                                   .start = s->order.start,
                                   .limit = s->limit,
                                   .filter = s->filter,
                                   .what = rest_points_fetch(&s->payload, s->spaces) };
    struct query_ordered page;
    enum shoal_err rc = query_order(c, &call->base.ctx, &q, &page, &call->base.why);
    return rc == SHOAL_OK ? put_ordered(call, c, &page, &s->payload) : rc;
}

enum shoal_err rest_scroll_points(struct rest_call *call)
{
    struct rest_points points;
    struct rest_scroll s;
    struct query_records page;
    enum shoal_err rc = rest_points_begin(call, &points);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = rest_parse_scroll(&points.reader, points.body, &s);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct strict_read read = { .limit = s.limit, .filter = s.filter, .cost = 1 };
    rc = strict_hold_read(call_strict(&call->base), &read);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (s.order.set) {
        return scroll_in_order(call, points.collection, &s);
    }
    const struct shard_scroll q = { .offset = s.has_offset ? &s.offset : NULL,
                                    .limit = s.limit,
                                    .filter = s.filter,
                                    .what = rest_points_fetch(&s.payload, s.spaces) };
    rc = query_scroll(points.collection, &call->base.ctx, &q, &page, &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return put_page(call, points.collection, &page, &s.payload);
}

enum shoal_err rest_count_points(struct rest_call *call)
{
    struct rest_points points;
    struct rest_count c;
    uint64_t count = 0;
    enum shoal_err rc = rest_points_begin(call, &points);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = rest_parse_count(&points.reader, points.body, &c);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct strict_read read = { .exact = c.exact, .filter = c.filter, .cost = 1 };
    rc = strict_hold_read(call_strict(&call->base), &read);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = query_count(points.collection, &call->base.ctx, c.filter, &count, &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_begin_object(&call->w);
    json_member_u64(&call->w, "count", count);
    json_end_object(&call->w);
    return SHOAL_OK;
}
