/* A search by one vector: the plan of one leaf. */
#include "query/query.h"

struct query_plan query_search_plan(const struct query_search *q, struct query_input *input)
{
    *input = (struct query_input){ .kind = QUERY_INPUT_VECTOR,
                                   .vector = q->vector,
                                   .vector_len = q->vector_len };
    return (struct query_plan){
        .root = {
            .kind = QUERY_NEAREST,
            .space = q->space,
            .inputs = input,
            .inputs_len = 1,
            .params.search = q->params,
            .filter = q->filter,
            .has_threshold = q->has_threshold,
            .threshold = q->threshold,
            .limit = q->k,
        },
        .offset = q->offset,
        .what = q->what,
    };
}

enum shoal_err query_search(const struct collection *c, const struct query_context *ctx,
                            const struct query_search *q, struct query_answer *out,
                            struct errbuf *why)
{
    struct query_input input;
    const struct query_plan plan = query_search_plan(q, &input);
    return query_run(c, ctx, &plan, out, why);
}
