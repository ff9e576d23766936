/* The route of facets: the most frequent values of a field. */
#include "base/json/json_view.h"
#include "base/scope.h"
#include "server/collection/strict_hold.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/points.h"
#include "server/front/qdrant/take.h"

struct facet_body {
    struct query_facet q; /* first: its keys are taken by their place in it */
    bool exact;           /* asked for; it always is */
};

static void write_value(struct json_writer *w, const void *hit)
{
    scalar_put(w, &((const struct query_facet_hit *)hit)->value);
}

static const struct json_key hit_keys[] = {
    { JSON_COMPUTED("value", JSON_ANY_OF(&json_slice_type, &json_f64_type, &json_bool_type),
                    write_value),
      .description = "A value of the field." },
    { JSON_FIELD("count", struct query_facet_hit, count),
      .description = "How many points have it." },
};
static const struct json_type hit_type = { JSON_OBJECT_TYPE(struct query_facet_hit, hit_keys) };
const struct json_type qdrant_facets_type = {
    JSON_MEMBERS({ JSON_FIELD_LIST("hits", struct query_facets, hits, len, hit_type),
                   .description = "The values, the most frequent first." }),
};

static const struct json_key facet_keys[] = {
    { REST_TO_PATH("key", struct query_facet, key), .required = true,
      .description = "The field whose values are counted. It needs a payload index." },
    { REST_TO_LIMIT("limit", struct query_facet, limit),
      .description = "How many values are returned; 10 by default." },
    { REQUEST_POINT_FILTER("filter", struct query_facet, filter) },
    { JSON_FIELD_OPT("exact", struct facet_body, exact),
      .description = "Counts are always exact. Strict mode may refuse `true`." },
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_facet_type = { JSON_KEYS(facet_keys) };

enum shoal_err rest_facet(struct rest_call *call)
{
    struct rest_points points;
    struct facet_body body = { .q = { .limit = REST_LIMIT_DEFAULT } };
    struct query_facets facets;
    TRY(rest_points_begin(call, &points));
    TRY(JSON_READ(&points.reader, points.body, facet_keys, &body));
    const struct strict_read read = {
        .limit = body.q.limit, .exact = body.exact, .filter = body.q.filter, .cost = 1
    };
    TRY(strict_hold_read(call_strict(&call->base), &read));
    TRY(query_facet(points.collection, &call->base.ctx, &body.q, &facets, &call->base.why));
    return rest_answer(call, &qdrant_facets_type, &facets);
}
