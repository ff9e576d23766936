#include "server/service/points/point_models.h"

#include "base/scope.h"
#include "server/module.h"

#define CANDIDATES_DEFAULT 10

enum shoal_err text_vectors_may_fill(struct call *call, const struct text_vector *list)
{
    return list == NULL || call_may_wait(call) ? SHOAL_OK : SHOAL_EBUSY;
}

enum shoal_err text_vectors_fill(struct call *call, const struct text_vector *list)
{
    call->truncated = 0;
    TRY(text_vectors_may_fill(call, list));
    return list == NULL ? SHOAL_OK : server_module.embed(call, list);
}

enum shoal_err rerank_plan(struct rerank *by, struct query_plan *plan, struct errbuf *why)
{
    const uint32_t candidates = by->candidates > 0 ? by->candidates : CANDIDATES_DEFAULT;
    if (by->question.len == 0) {
        return SHOAL_OK;
    }
    if (plan->offset > 0) {
        return err_set(why, SHOAL_EVALIDATION, "cannot be combined with an offset");
    }
    if (plan->root.limit > RERANK_CANDIDATES_MAX) {
        return err_set(why, SHOAL_EVALIDATION, "the limit must be %d or smaller",
                       RERANK_CANDIDATES_MAX);
    }
    by->limit = plan->root.limit;
    plan->root.limit = by->limit > candidates ? by->limit : candidates;
    plan->what.with_payload = true;
    return SHOAL_OK;
}
