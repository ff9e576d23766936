/* Routes that read points by id, in pages, and by number. */
#include "base/scope.h"
#include "server/collection/strict_hold.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/points.h"
#include "server/front/qdrant/take.h"

enum shoal_err rest_get_point(struct rest_call *call)
{
    static const struct rest_select all = { .kind = REST_SELECT_ALL };
    struct collection *collection = NULL;
    struct point_id id;
    struct points_page page;
    TRY(call_collection(&call->base, &collection));
    struct slice text = call->base.names[1];
    if (point_id_parse(text, &id) != SHOAL_OK) {
        return err_set(&call->base.why, SHOAL_EINVAL,
                       "value %.*s is not a valid point ID, valid values are either an unsigned "
                       "integer or a UUID",
                       (int)(text.len < 80 ? text.len : 80), text.data);
    }
    const struct shard_fetch what = rest_points_fetch(&all, points_all_spaces(&collection->schema));
    TRY(points_retrieve(&call->base, collection, &id, 1, what, &page));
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
    TRY(rest_points_begin(call, &points));
    TRY(rest_parse_retrieve(&points.reader, points.body, &r));
    const struct rest_view view = { .collection = points.collection,
                                    .payload = &r.payload,
                                    .is_bare = true };
    TRY(points_retrieve(&call->base, points.collection, r.ids.list, r.ids.len,
                        rest_points_fetch(&r.payload, r.spaces), &page));
    return rest_encoder_of(call)->page(call, &view, &page);
}

enum shoal_err rest_scroll_points(struct rest_call *call)
{
    struct rest_points points;
    struct rest_scroll s;
    struct points_page page;
    TRY(rest_points_begin(call, &points));
    TRY(rest_parse_scroll(&points.reader, points.body, &s));
    const struct shard_scroll scroll = { .offset = s.has_offset ? &s.offset : NULL,
                                         .limit = s.limit,
                                         .filter = s.filter,
                                         .what = rest_points_fetch(&s.payload, s.spaces) };
    const struct rest_view view = { .collection = points.collection, .payload = &s.payload };
    TRY(points_scroll(&call->base, points.collection, &scroll, s.has_order ? &s.order : NULL,
                      &page));
    return rest_encoder_of(call)->page(call, &view, &page);
}

const struct json_type qdrant_counted_type = {
    JSON_MEMBERS(
        { JSON_FIELD_BY("count", json_u64_type), .description = "How many points match." }),
};

enum shoal_err rest_count_points(struct rest_call *call)
{
    struct rest_points points;
    struct rest_count c;
    uint64_t count = 0;
    TRY(rest_points_begin(call, &points));
    TRY(rest_parse_count(&points.reader, points.body, &c));
    const struct strict_read read = { .exact = c.exact, .filter = c.filter, .cost = 1 };
    TRY(strict_hold_read(call_strict(&call->base), &read));
    TRY(query_count_or_estimate(points.collection, &call->base.ctx, c.filter, !c.estimate, &count,
                                &call->base.why));
    return rest_answer(call, &qdrant_counted_type, &count);
}
