/* The filters of a plan, as one. */
#include "query/plan/plan_run.h"

#include <assert.h>

enum shoal_err plan__filter_of_leaf(const struct plan_run *run, const struct plan_step *step,
                                    const struct filter **out)
{
    const struct filter *parts[QUERY_DEPTH_MAX + 1];
    size_t len = 0;
    for (const struct plan_step *s = step; s != NULL; s = s->parent) {
        assert(len <= QUERY_DEPTH_MAX);
        parts[len++] = s->node->filter;
    }
    return filter_all(parts, len, run->ctx->arena, out);
}

/* A point came by one of the prefetches: some of their filters holds, or there is one without. */
enum shoal_err plan__filter_of_answer(const struct query_context *ctx,
                                      const struct query_node *root, const struct filter **out)
{
    const struct filter *own[2] = { root->filter };
    *out = root->filter;
    if (root->prefetch_len == 0) {
        return SHOAL_OK;
    }
    const struct filter **below = arena_array(ctx->arena, root->prefetch_len,
                                              sizeof(struct filter *));
    if (below == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < root->prefetch_len; i++) {
        enum shoal_err rc = plan__filter_of_answer(ctx, &root->prefetch[i], &below[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    enum shoal_err rc = filter_any(below, root->prefetch_len, ctx->arena, &own[1]);
    return rc == SHOAL_OK ? filter_all(own, 2, ctx->arena, out) : rc;
}
