/* The route of facets: the most frequent values of a field. */
#include "server/collection/strict_hold.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/points.h"
#include "server/front/qdrant/take.h"

struct facet_body {
    struct query_facet q; /* first: its keys are taken by their place in it */
    bool exact;           /* asked for; it always is */
};

static void put_facets(struct json_writer *w, const struct query_facets *facets)
{
    json_begin_object(w);
    json_key(w, "hits");
    json_begin_array(w);
    for (size_t i = 0; i < facets->len; i++) {
        json_begin_object(w);
        json_key(w, "value");
        scalar_put(w, &facets->hits[i].value);
        json_member_u64(w, "count", facets->hits[i].count);
        json_end_object(w);
    }
    json_end_array(w);
    json_end_object(w);
}

static const struct json_key facet_keys[] = {
    { REST_TO_PATH("key", struct query_facet, key), .required = true,
      .description = "The field whose values are counted. It needs a payload index." },
    { REST_TO_LIMIT("limit", struct query_facet, limit),
      .description = "How many values are returned; 10 by default." },
    { REQUEST_FILTER("filter", struct query_facet, filter) },
    { JSON_TO_BOOL("exact", struct facet_body, exact),
      .description = "Counts are always exact. Strict mode may refuse `true`." },
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_facet_type = { JSON_KEYS(facet_keys) };

enum shoal_err rest_facet(struct rest_call *call)
{
    struct rest_points points;
    struct facet_body body = { .q = { .limit = REST_LIMIT_DEFAULT } };
    struct query_facets facets;
    enum shoal_err rc = rest_points_begin(call, &points);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = JSON_READ(&points.reader, points.body, facet_keys, &body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct strict_read read = {
        .limit = body.q.limit, .exact = body.exact, .filter = body.q.filter, .cost = 1
    };
    rc = strict_hold_read(call_strict(&call->base), &read);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = query_facet(points.collection, &call->base.ctx, &body.q, &facets, &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    put_facets(&call->w, &facets);
    return SHOAL_OK;
}
