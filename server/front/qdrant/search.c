/* Routes that search: points/query, the older points/search, points/recommend and points/discover,
 * and the batches of all.
 *
 * What an answer covers stands beside the result: shards asked and answered, and for a batch those
 * of its worst search. With ?trace=true how each search was done stands there, too. */
#include "base/scope.h"
#include "base/thread.h"
#include "server/front/http/routes.h"
#include "server/front/http/trace.h"
#include "server/front/qdrant/points.h"
#include "server/service/points/point_batch.h"
#include "server/service/points/points.h"

#include <stdatomic.h>

/* Puts a query's own error in the place of its hits. */
static enum shoal_err put_failure(struct rest_call *call, enum shoal_err rc, const char *text,
                                  const struct query_report *report)
{
    struct rest_failure failure = { .code = rc == SHOAL_ENOTFOUND ? REST_NOT_FOUND
                                                                  : REST_BAD_REQUEST,
                                    .message = text };
    if (report != NULL && report->has_missing) {
        failure.code = REST_POINT_NOT_FOUND;
        failure.point = report->missing;
    }
    rest_encoder_of(call)->failure(call, &failure);
    return rest_trace_add(call, &(struct query_answer){ .len = 0 }); /* Each query has a trace. */
}

/* Puts the hits in an object with "points", or alone as the older form has it. */
static enum shoal_err put_hits(struct rest_call *call, const struct collection *c,
                               const struct rest_query *q, const struct query_answer *answer,
                               const struct query_report *report, bool alone)
{
    const struct rest_view view = {
        .collection = c, .payload = &q->payload, .stage = &report->root, .is_bare = alone
    };
    TRY(rest_trace_add(call, answer));
    TRY(rest_encoder_of(call)->hits(call, &view, answer));
    call_lap(&call->base, STAGE_WRITE);
    return SHOAL_OK;
}

/* Queries that were refused already do not count. */
static enum shoal_err admit(struct rest_call *call, struct rest_query *list, size_t len,
                            const struct rest_documents *documents)
{
    struct query_node **roots = arena_array(call->base.arena, len, sizeof(*roots));
    size_t roots_len = 0;
    TRY_ALLOC(roots);
    for (size_t i = 0; i < len; i++) {
        if (list[i].refusal == SHOAL_OK) {
            roots[roots_len++] = &list[i].plan.root;
        }
    }
    return points_admit_queries(&call->base, roots, roots_len, documents->first);
}

static enum shoal_err run_one(struct rest_call *call, rest_parse_query_fn *parse, bool alone)
{
    struct rest_points points;
    struct rest_query q;
    struct points_found found;
    TRY(rest_points_begin(call, &points));
    const enum shoal_err rc = parse(&points.reader, points.body, &q);
    call_lap(&call->base, STAGE_PLAN);
    TRY(rc);
    TRY(admit(call, &q, 1, &points.documents));
    TRY(points_find(&call->base, points.collection, &q.plan, &q.rerank, &found));
    return put_hits(call, points.collection, &q, &found.answer, &found.report, alone);
}

/* --- batches ---------------------------------------------------------------------------------- */

struct search_batch {
    struct rest_call *call;
    const struct rest_queries *queries;
    bool alone;
    struct buf *texts;   /* one for each query */
    atomic_size_t bytes; /* of all texts */
};

static void release_texts(struct search_batch *b)
{
    for (size_t i = 0; b->texts != NULL && i < b->queries->len; i++) {
        buf_release(&b->texts[i]);
    }
}
SCOPE_VALUE(struct search_batch, release_texts);

/* Texts that do not fit one answer together are not gathered. */
static enum shoal_err add_up(struct search_batch *b, const struct buf *text)
{
    const size_t bytes = atomic_fetch_add(&b->bytes, text->len) + text->len;
    return bytes <= b->call->body->max ? text->failed : SHOAL_ETOOBIG;
}

static enum shoal_err put_result(struct rest_call *own, const struct search_batch *b,
                                 struct batch_result *r)
{
    const struct rest_query *q = &b->queries->list[r->index];
    if (q->refusal != SHOAL_OK) {
        return put_failure(own, q->refusal, q->refusal_text, NULL);
    }
    const enum shoal_err rc = r->rc == SHOAL_OK ? points_rerank(&own->base, &q->rerank, &r->answer)
                                                : r->rc;
    if (b->queries->isolates_errors && rest_is_query_error(rc)) {
        return put_failure(own, rc, err_why(&own->base.why, rc), &r->report);
    }
    TRY(rc);
    return put_hits(own, b->queries->among[r->index], q, &r->answer, &r->report, b->alone);
}

/* On a call of its own, so that threads share nothing but what they read. Traces are the exception:
 * with them there is one thread. */
static enum shoal_err take_result(void *arg, struct batch_result *r)
{
    struct search_batch *b = arg;
    struct rest_call own = *b->call;
    own.base.ctx.arena = r->arena;
    own.base.why = r->why;
    own.base.truncated = 0;
    own.base.lap_ns = clock_mono_ns(own.base.ctx.clock);
    memset(own.base.stage_ns, 0, sizeof(own.base.stage_ns));
    own.body = &b->texts[r->index];
    json_writer_init(&own.w, own.body);
    const enum shoal_err rc = put_result(&own, b, r);
    if (rc != SHOAL_OK) {
        r->why = own.base.why;
        return rc;
    }
    r->truncated = own.base.truncated;
    memcpy(r->stage_ns, own.base.stage_ns, sizeof(r->stage_ns));
    if (own.base.options.trace) {
        b->call->traces = own.traces;
        b->call->last_trace = own.last_trace;
    }
    return add_up(b, own.body);
}

static enum shoal_err answer_all(struct rest_call *call, const struct rest_queries *queries,
                                 bool alone)
{
    struct arena *arena = call->base.arena;
    struct batch_query *list = arena_array(arena, queries->len, sizeof(*list));
    SCOPED(release_texts)
    struct search_batch b = {
        .call = call,
        .queries = queries,
        .alone = alone,
        .texts = arena_array(arena, queries->len, sizeof(*b.texts)),
    };
    if (list == NULL || b.texts == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < queries->len; i++) {
        const struct rest_query *q = &queries->list[i];
        list[i] = (struct batch_query){ .collection = queries->among[i],
                                        .plan = q->refusal == SHOAL_OK ? &q->plan : NULL,
                                        .has_sequel = q->rerank.question.len > 0 };
        buf_init(&b.texts[i], call->body->max);
    }
    const struct points_batch batch = { .queries = list,
                                        .len = queries->len,
                                        .pool = call->req->pool,
                                        .threads = call->base.options.trace ? 1 : thread_cores(),
                                        .take = take_result,
                                        .arg = &b };
    TRY(points_run_batch(&call->base, &batch));
    rest_encoder_of(call)->batch(call, b.texts, queries->len);
    call_lap(&call->base, STAGE_WRITE);
    return SHOAL_OK;
}

static enum shoal_err run_batch(struct rest_call *call, rest_parse_query_fn *parse, bool alone)
{
    struct rest_points points;
    struct rest_queries queries = { .len = 0 };
    TRY(rest_points_begin(call, &points));
    const enum shoal_err rc = rest_parse_batch(&points.reader, points.body, parse, &queries);
    call_lap(&call->base, STAGE_PLAN);
    TRY(rc);
    TRY(admit(call, queries.list, queries.len, &points.documents));
    return answer_all(call, &queries, alone);
}

enum shoal_err rest_query_points(struct rest_call *call)
{
    return run_one(call, rest_parse_query, false);
}

enum shoal_err rest_query_points_batch(struct rest_call *call)
{
    return run_batch(call, rest_parse_query, false);
}

enum shoal_err rest_search_points(struct rest_call *call)
{
    return run_one(call, rest_parse_search, true);
}

enum shoal_err rest_search_points_batch(struct rest_call *call)
{
    return run_batch(call, rest_parse_search, true);
}

enum shoal_err rest_recommend_points(struct rest_call *call)
{
    return run_one(call, rest_parse_recommend, true);
}

enum shoal_err rest_recommend_points_batch(struct rest_call *call)
{
    return run_batch(call, rest_parse_recommend, true);
}

enum shoal_err rest_discover_points(struct rest_call *call)
{
    return run_one(call, rest_parse_discover, true);
}

enum shoal_err rest_discover_points_batch(struct rest_call *call)
{
    return run_batch(call, rest_parse_discover, true);
}
