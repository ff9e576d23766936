/* Routes that search: points/query, the older points/search, points/recommend and points/discover,
 * and the batches of all.
 *
 * What an answer covers stands beside the result: shards asked and answered, and for a batch those
 * of its worst search. With ?trace=true how each search was done stands there, too. */
#include "base/pool_each.h"
#include "base/scope.h"
#include "base/thread.h"
#include "query/batch.h"
#include "server/front/http/routes.h"
#include "server/front/http/trace.h"
#include "server/front/qdrant/points.h"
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

/* Runs one query and puts its hits: in an object with "points", or alone as the older form has
 * it. */
static enum shoal_err answer(struct rest_call *call, const struct collection *c,
                             const struct rest_query *q, bool alone, bool isolates_errors)
{
    struct points_found found;
    if (q->refusal != SHOAL_OK) {
        return put_failure(call, q->refusal, q->refusal_text, NULL);
    }
    enum shoal_err rc = points_find(&call->base, c, &q->plan, &q->rerank, &found);
    if (isolates_errors && rest_is_query_error(rc)) {
        return put_failure(call, rc, err_why(&call->base.why, rc), &found.report);
    }
    const struct rest_view view = {
        .collection = c, .payload = &q->payload, .stage = &found.report.root, .is_bare = alone
    };
    rc = rc == SHOAL_OK ? rest_trace_add(call, &found.answer) : rc;
    rc = rc == SHOAL_OK ? rest_encoder_of(call)->hits(call, &view, &found.answer) : rc;
    call_lap(&call->base, STAGE_WRITE);
    return rc;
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
    TRY(rest_points_begin(call, &points));
    const enum shoal_err rc = parse(&points.reader, points.body, &q);
    call_lap(&call->base, STAGE_PLAN);
    TRY(rc);
    TRY(admit(call, &q, 1, &points.documents));
    return answer(call, points.collection, &q, alone, false);
}

/* --- batches ---------------------------------------------------------------------------------- */

/* What came of one search, until those before it are answered. */
struct searched {
    struct query_coverage coverage;
    uint64_t truncated;
    uint64_t stage_ns[STAGES_LEN];
    enum shoal_err rc;
    struct errbuf why;
};

struct search_batch {
    struct rest_call *call;
    const struct rest_queries *queries;
    bool alone;
    struct searched *searched; /* one for each query */
    struct buf *texts;         /* the same */
    struct arena *scratch;     /* of each thread: a batch needs no more than its largest searches */
    atomic_size_t bytes;       /* of all texts */
};

/* Texts that do not fit one answer together are not gathered. */
static enum shoal_err add_up(struct search_batch *b, const struct buf *text)
{
    const size_t bytes = atomic_fetch_add(&b->bytes, text->len) + text->len;
    return bytes <= b->call->body->max ? text->failed : SHOAL_ETOOBIG;
}

/* On a call of its own, so that threads share nothing but what they read. Traces are the exception:
 * with them there is one thread. */
static bool search_part(void *arg, size_t i, unsigned worker)
{
    struct search_batch *b = arg;
    struct searched *s = &b->searched[i];
    struct rest_call own = *b->call;
    own.base.ctx.arena = &b->scratch[worker];
    own.base.why = (struct errbuf){ 0 };
    own.base.coverage = (struct query_coverage){ 0 };
    own.base.truncated = 0;
    own.base.lap_ns = clock_mono_ns(own.base.ctx.clock);
    memset(own.base.stage_ns, 0, sizeof(own.base.stage_ns));
    own.body = &b->texts[i];
    json_writer_init(&own.w, own.body);
    s->rc = answer(&own, b->queries->among[i], &b->queries->list[i], b->alone,
                   b->queries->isolates_errors);
    s->rc = s->rc == SHOAL_OK ? add_up(b, own.body) : s->rc;
    s->why = own.base.why;
    s->coverage = own.base.coverage;
    s->truncated = own.base.truncated;
    memcpy(s->stage_ns, own.base.stage_ns, sizeof(s->stage_ns));
    arena_reset(&b->scratch[worker]);
    if (own.base.options.trace) {
        b->call->traces = own.traces;
        b->call->last_trace = own.last_trace;
    }
    return s->rc == SHOAL_OK;
}

/* In the order of the queries; the first that failed is the batch's failure. */
static enum shoal_err put_answers(struct rest_call *call, const struct search_batch *b)
{
    for (size_t i = 0; i < b->queries->len; i++) {
        struct searched *s = &b->searched[i];
        if (s->rc != SHOAL_OK) {
            call->base.why = s->why;
            return err_at(&call->base.why, s->rc, "searches[%zu]", i);
        }
        if (s->coverage.asked > 0) {
            call_cover(&call->base, &s->coverage);
        }
        call->base.truncated += s->truncated;
        for (size_t k = 0; k < STAGES_LEN; k++) {
            call->base.stage_ns[k] += s->stage_ns[k];
        }
    }
    rest_encoder_of(call)->batch(call, b->texts, b->queries->len);
    call_lap(&call->base, STAGE_WRITE);
    return SHOAL_OK;
}

static unsigned threads_of(const struct rest_call *call)
{
    return call->base.options.trace ? 1 : thread_cores();
}

/* Side by side on as many threads as there are cores, as far as others leave them. */
static enum shoal_err answer_all(struct rest_call *call, const struct rest_queries *queries,
                                 bool alone)
{
    const unsigned helpers = threads_of(call) - 1;
    struct search_batch b = {
        .call = call,
        .queries = queries,
        .alone = alone,
        .searched = arena_array(call->base.arena, queries->len, sizeof(*b.searched)),
        .texts = arena_array(call->base.arena, queries->len, sizeof(*b.texts)),
        .scratch = arena_array(call->base.arena, helpers + 1, sizeof(*b.scratch)),
    };
    if (b.searched == NULL || b.texts == NULL || b.scratch == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < queries->len; i++) {
        buf_init(&b.texts[i], call->body->max);
    }
    for (unsigned i = 0; i <= helpers; i++) {
        arena_init(&b.scratch[i], call->base.arena->max);
    }
    pool_each(call->req->pool, helpers, queries->len, search_part, &b);
    call->base.lap_ns = clock_mono_ns(
        call->base.ctx.clock); /* the searches know how long they took */
    enum shoal_err rc = put_answers(call, &b);
    for (unsigned i = 0; i <= helpers; i++) {
        arena_release(&b.scratch[i]);
    }
    for (size_t i = 0; i < queries->len; i++) {
        buf_release(&b.texts[i]);
    }
    return rc;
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
    SCOPED(query_batch_end) struct query_batch batch = { .len = 0 };
    struct query_plan **plans = arena_array(call->base.arena, queries.len, sizeof(*plans));
    TRY_ALLOC(plans);
    for (size_t i = 0; i < queries.len; i++) {
        plans[i] = &queries.list[i].plan;
    }
    TRY(query_batch_begin(&batch, points.collection, plans, queries.len, threads_of(call),
                          call->base.arena));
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
