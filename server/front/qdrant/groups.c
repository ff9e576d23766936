/* Routes of hits by groups: points/query/groups, and the older points/search/groups and
 * points/recommend/groups. */
#include "query/groups.h"
#include "base/scope.h"
#include "server/collection/strict_hold.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/points.h"
#include "server/module.h"

static enum shoal_err answer(struct rest_call *call, const struct collection *c,
                             const struct rest_groups *g)
{
    const struct query_groups q = {
        .plan = g->query.plan,
        .key = g->key,
        .size = g->size,
        .lookup = g->lookup,
        .lookup_what = rest_points_fetch(&g->lookup_payload, g->lookup_spaces),
    };
    const struct rest_view view = { .collection = c, .payload = &g->query.payload };
    const struct rest_view lookup = { .collection = g->lookup, .payload = &g->lookup_payload };
    struct query_grouped found;
    TRY(query_group(c, &call->base.ctx, &q, &found, &call->base.why));
    call->base.coverage = found.coverage;
    return rest_encoder_of(call)->groups(call, &view, &lookup, &found);
}

static enum shoal_err run(struct rest_call *call, rest_parse_groups_fn *parse)
{
    struct rest_points points;
    struct rest_groups g;
    TRY(rest_points_begin(call, &points));
    TRY(parse(&points.reader, points.body, &g));
    TRY(text_vectors_may_fill(&call->base, points.documents.first));
    TRY(strict_hold_groups(call_strict(&call->base), &g.query.plan.root, g.key, g.size));
    TRY(text_vectors_fill(&call->base, points.documents.first));
    TRY(MODULE_HOOK(check_vectors, &call->base, NULL, &g.query.plan.root));
    return answer(call, points.collection, &g);
}

enum shoal_err rest_query_groups(struct rest_call *call)
{
    return run(call, rest_parse_query_groups);
}

enum shoal_err rest_search_groups(struct rest_call *call)
{
    return run(call, rest_parse_search_groups);
}

enum shoal_err rest_recommend_groups(struct rest_call *call)
{
    return run(call, rest_parse_recommend_groups);
}
