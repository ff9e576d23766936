/* Routes that read points by id, in pages, and by number. */
#include "server/collection/strict_hold.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/order.h"
#include "server/front/qdrant/points.h"
#include "server/front/qdrant/take.h"

enum shoal_err rest_get_point(struct rest_call *call)
{
    static const struct rest_select all = { .kind = REST_SELECT_ALL };
    struct collection *collection = NULL;
    struct point_id id;
    struct points_page page;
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
    const struct shard_fetch what = rest_points_fetch(&all, rest_all_spaces(&collection->schema));
    rc = points_retrieve(&call->base, collection, &id, 1, what, &page);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (page.list.len == 0) {
        return rest_points_missing(call, &id);
    }
    const struct rest_view view = { .collection = call->base.collection, .payload = &all };
    return rest_put_record(call, &view, &page.list.records[0], NULL);
}

enum shoal_err rest_retrieve_points(struct rest_call *call)
{
    struct rest_points points;
    struct rest_retrieve r;
    struct points_page page;
    enum shoal_err rc = rest_points_begin(call, &points);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = rest_parse_retrieve(&points.reader, points.body, &r);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct rest_view view = { .collection = points.collection,
                                    .payload = &r.payload,
                                    .is_bare = true };
    rc = points_retrieve(&call->base, points.collection, r.ids.list, r.ids.len,
                         rest_points_fetch(&r.payload, r.spaces), &page);
    return rc == SHOAL_OK ? rest_encoder_of(call)->page(call, &view, &page) : rc;
}

enum shoal_err rest_scroll_points(struct rest_call *call)
{
    struct rest_points points;
    struct rest_scroll s;
    struct points_page page;
    enum shoal_err rc = rest_points_begin(call, &points);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = rest_parse_scroll(&points.reader, points.body, &s);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct shard_scroll scroll = { .offset = s.has_offset ? &s.offset : NULL,
                                         .limit = s.limit,
                                         .filter = s.filter,
                                         .what = rest_points_fetch(&s.payload, s.spaces) };
    const struct shard_order order = { .key = s.order.key,
                                       .descending = s.order.descending,
                                       .has_start = s.order.has_start,
                                       .start = s.order.start };
    const struct rest_view view = { .collection = points.collection, .payload = &s.payload };
    rc = points_scroll(&call->base, points.collection, &scroll, s.order.set ? &order : NULL, &page);
    return rc == SHOAL_OK ? rest_encoder_of(call)->page(call, &view, &page) : rc;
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
