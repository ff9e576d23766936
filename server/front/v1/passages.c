/* The route that finds passages of documents by a text. */
#include "server/rag/retrieve/passages.h"
#include "server/front/http/call.h"
#include "server/front/qdrant/take.h"
#include "server/front/v1/documents_handlers.h"
#include "server/front/v1/part.h"
#include "server/rag/answer/ask.h"

/* Clients of this route know its refusals without the kind that was given instead. */
static enum shoal_err wrong(struct json_reader *r, const char *wanted)
{
    return err_set(r->why, SHOAL_EPARSE, "must be %s", wanted);
}

static enum shoal_err take_text(struct json_reader *r, struct json_value v, void *slice_out)
{
    return json_string(v, slice_out) ? SHOAL_OK : wrong(r, "a string");
}

static enum shoal_err take_limit(struct json_reader *r, struct json_value v, void *u32_out)
{
    uint32_t *out = u32_out;
    uint64_t n = 0;
    if (!json_u64(v, &n)) {
        return wrong(r, "a whole number");
    }
    *out = n < UINT32_MAX ? (uint32_t)n : UINT32_MAX;
    return SHOAL_OK;
}

static enum shoal_err take_rerank(struct json_reader *r, struct json_value v, void *out)
{
    struct passages_query *q = out;
    bool rerank = false;
    if (!json_bool(v, &rerank)) {
        return wrong(r, "true or false");
    }
    q->rerank = rerank ? PASSAGES_RERANK : PASSAGES_RERANK_NOT;
    return SHOAL_OK;
}

static enum shoal_err parse_search(struct rest_call *call, struct json_value body,
                                   struct passages_query *out)
{
    static const struct json_key keys[] = {
        { JSON_TO(struct slice, "text", struct passages_query, text, take_text) },
        { JSON_TO(uint32_t, "limit", struct passages_query, limit, take_limit) },
        { REQUEST_FILTER("filter", struct passages_query, filter) },
        { JSON_BY("rerank", take_rerank) },
        { REQUEST_SHARD_KEY },
    };
    struct json_reader r = { .arena = call->base.arena, .why = &call->base.why };
    *out = (struct passages_query){ .limit = ASK_PASSAGES_DEFAULT };
    if (json_kind(body) != JSON_OBJECT) {
        return err_set(r.why, SHOAL_EPARSE, "the body must be an object with a \"text\"");
    }
    return JSON_READ_CLOSED(&r, body, keys, out);
}

static void print_passages(struct rest_call *call, const struct passages *found)
{
    struct json_writer *w = &call->w;
    json_begin_object(w);
    json_key(w, "passages");
    json_begin_array(w);
    for (size_t i = 0; i < found->len; i++) {
        passage_print(w, &found->list[i], i + 1, true);
    }
    json_end_array(w);
    json_key(w, "timings");
    json_begin_object(w);
    passages_print_timings(w, found);
    json_end_object(w);
    json_end_object(w);
    call->base.coverage = found->coverage;
}

enum shoal_err rest_search_passages(struct rest_call *call)
{
    struct json_value body;
    const struct collection *c = NULL;
    struct passages_query q;
    struct passages *found = arena_array(call->base.arena, 1, sizeof(*found));
    if (found == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = rest_part_begin(call, &body, &c);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = parse_search(call, body, &q);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = rest_part_hold_passages(call, c, q.limit, q.filter);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = passages_find(call->base.gateway, c, &call->base.ctx, &q, found, &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    print_passages(call, found);
    return SHOAL_OK;
}
