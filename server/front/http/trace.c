#include "server/front/http/trace.h"

#include "base/json/json_codec.h"
#include "server/service/search_timings.h"

/* Of one search: 256 shards have less. */
#define TRACE_BYTES_MAX (1u << 20)

struct rest_trace {
    struct slice json;
    struct rest_trace *next;
};

enum shoal_err rest_trace_add(struct rest_call *call, const struct query_answer *answer)
{
    if (!call->base.options.trace) {
        return SHOAL_OK;
    }
    const struct search_timings timings = { .shards_len = answer->coverage.asked,
                                            .shards = answer->shards,
                                            .search_ns = answer->search_ns,
                                            .merge_ns = answer->merge_ns,
                                            .fetch_ns = answer->fetch_ns };
    struct buf text = buf_make(TRACE_BYTES_MAX);
    struct slice json;
    struct rest_trace *t = arena_alloc(call->base.arena, sizeof(*t));
    (void)!json_encode(&search_timings_type, &timings, &text); /* A failure stays in the text. */
    if (buf_keep(&text, call->base.arena, &json) != SHOAL_OK || t == NULL) {
        return err_set(&call->base.why, SHOAL_ENOMEM, "out of memory for the trace of a search");
    }
    *t = (struct rest_trace){ .json = json };
    if (call->last_trace == NULL) {
        call->traces = t;
    } else {
        call->last_trace->next = t;
    }
    call->last_trace = t;
    return SHOAL_OK;
}

void rest_trace_put(struct rest_call *call)
{
    if (call->traces == NULL) {
        return;
    }
    json_key(&call->w, "trace");
    json_begin_array(&call->w);
    for (const struct rest_trace *t = call->traces; t != NULL; t = t->next) {
        json_put_raw(&call->w, t->json);
    }
    json_end_array(&call->w);
}
