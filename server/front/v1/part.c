#include "server/front/v1/part.h"

#include "server/front/qdrant/take.h"
#include "server/rag/answer/prompt.h"
#include "server/rag/retrieve/passages.h"

enum shoal_err rest_part_begin(struct rest_call *call, struct json_value *body,
                               const struct collection **part)
{
    struct collection *all = NULL;
    enum shoal_err rc = rest_body(call, body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = call_collection(&call->base, &all);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct json_reader r = { .arena = call->base.arena, .why = &call->base.why };
    return request_read_part(&r, *body, all, part);
}

struct strict_request rest_part_strict(struct rest_call *call, const struct collection *part)
{
    struct strict_request r = call_strict(&call->base);
    r.collection = part;
    return r;
}

enum shoal_err rest_part_hold_passages(struct rest_call *call, const struct collection *c,
                                       uint32_t limit, const struct filter *filter)
{
    struct query_search q = { .k = limit, .filter = filter };
    enum shoal_err rc = passages_space(c, &q.space, &call->base.why);
    return rc == SHOAL_OK ? strict_hold_search(rest_part_strict(call, c), &q) : rc;
}

enum shoal_err rest_part_reserve_answer(struct rest_call *call, struct ask_request *question)
{
    const uint32_t wanted = question->max_tokens != 0 ? question->max_tokens
                                                      : PROMPT_ANSWER_TOKENS_DEFAULT;
    uint32_t granted;
    const enum shoal_err rc = call_reserve_tokens(&call->base, wanted, &granted);
    if (granted < wanted) {
        question->max_tokens = granted;
    }
    return rc;
}
