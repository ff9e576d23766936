#include "query/ask.h"

#include "index/prepared.h"
#include "query/merge.h"
#include "query/query_read.h"

#include <assert.h>

/* So many bytes of payloads cost a shard and the coordinator less than a second message does. */
#define SMALL_PAYLOADS_BYTES (32u << 10)

/* --- requests --------------------------------------------------------------------------------- */

static enum shoal_err begin_ask(struct ask *a, const struct collection *c,
                                const struct query_context *ctx, const struct shard_query *q)
{
    const struct space *space = &c->schema.spaces[q->space];
    *a = (struct ask){ .request = { .kind = SHARD_SEARCH,
                                    .deadline_ns = fanout_deadline(c, ctx),
                                    .trace_id = ctx->trace_id,
                                    .search = *q },
                       .k = q->k };
    struct shard_query *asked = &a->request.search;
    asked->kind = space->kind;
    asked->dim = space->dim;
    asked->distance = space->distance;
    a->order = DISTANCE_DOT; /* that of all scores which are no distances */
    if (q->scorer.kind == SCORER_NEAREST && q->vector != NULL) {
        asked->scorer.examples_len = 1;
        a->order = space->distance;
    }
    return fanout_init(&a->fanout, c, ctx);
}

static size_t count_local(const struct collection *c)
{
    size_t here = 0;
    for (size_t s = 0; s < c->shards_len; s++) {
        here += !channel_is_remote(c->shards[s].channel);
    }
    return here;
}

/* Prepares the query once for all shards of this process, if there are several. */
static void prepare_query(struct ask *a, size_t here, const struct query_context *ctx)
{
    struct shard_query *q = &a->request.search;
    if (here > 1 && q->kind == VECTOR_DENSE && q->scorer.kind == SCORER_NEAREST &&
        q->vector != NULL && !q->params.exact) {
        q->prepared = index_prepare(q->vector, q->dim, q->distance, ctx->arena);
    }
}

/* The hash of a point's id chooses among the shards of its group, whatever its vector is. Nothing
 * is assumed of the groups: all the best points may have one shard key. */
static enum shoal_err ask_shares(struct ask *a, const struct collection *c,
                                 const struct query_context *ctx)
{
    struct shard_request *list = arena_array(ctx->arena, c->shards_len, sizeof(*list));
    if (list == NULL) {
        return SHOAL_ENOMEM;
    }
    for (const struct collection_group *g = c->groups; g < c->groups + c->groups_len; g++) {
        uint32_t begin = 0;
        for (size_t s = g->first; s < g->first + g->len && g->len > 1; s++) {
            list[s] = a->request;
            list[s].search.share = (float)(c->shards[s].slots_end - begin) / COLLECTION_SLOTS;
            begin = c->shards[s].slots_end;
            a->fanout.requests[s] = &list[s];
        }
    }
    return SHOAL_OK;
}

enum shoal_err ask_search(struct ask *a, const struct collection *c,
                          const struct query_context *ctx, const struct shard_query *q,
                          const struct shard_fetch *what)
{
    enum shoal_err rc = begin_ask(a, c, ctx, q);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const size_t here = count_local(c);
    if (c->shards_len == 1) {
        a->request.what = *what; /* every hit of the only shard is a winner */
    } else if (here < c->shards_len && what->with_payload && what->spaces == 0) {
        a->request.what.small_bytes = SMALL_PAYLOADS_BYTES;
    }
    prepare_query(a, here, ctx);
    for (size_t i = 0; i < c->shards_len; i++) {
        a->fanout.requests[i] = &a->request;
    }
    return c->shards_len > 1 ? ask_shares(a, c, ctx) : SHOAL_OK;
}

/* The scores of a shard's points, in the order of its ids; NULL without memory. */
static const float *deal_scores(const struct query_context *ctx, const struct shard_formula *all,
                                const struct query_split *split, size_t shard)
{
    const size_t first = split->first[shard];
    const size_t len = split->first[shard + 1] - first;
    float *scores = arena_array(ctx->arena, len * all->sources, sizeof(*scores));
    if (scores == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < len; i++) {
        memcpy(scores + i * all->sources, all->scores + split->place[first + i] * all->sources,
               all->sources * sizeof(*scores));
    }
    return scores;
}

enum shoal_err ask_listed(struct ask *a, const struct collection *c,
                          const struct query_context *ctx, const struct shard_query *q,
                          const struct shard_hit *points, size_t len)
{
    struct query_split split;
    struct query_points known;
    struct shard_request *list = arena_array(ctx->arena, c->shards_len, sizeof(*list));
    if (begin_ask(a, c, ctx, q) != SHOAL_OK || list == NULL ||
        query__points_room(ctx, len, &known) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        query__points_add(&known, &points[i].id, points[i].version, points[i].shard);
    }
    if (query__split(c, ctx, &known, &split) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (size_t s = 0; s < c->shards_len; s++) {
        struct shard_query *own = &list[s].search;
        if (split.first[s] == split.first[s + 1]) {
            continue;
        }
        list[s] = a->request;
        own->ids = split.ids + split.first[s];
        own->ids_len = split.first[s + 1] - split.first[s];
        if (q->formula.tree != NULL) {
            own->formula.scores = deal_scores(ctx, &q->formula, &split, s);
            if (own->formula.scores == NULL) {
                return SHOAL_ENOMEM;
            }
        }
        a->fanout.requests[s] = &list[s];
    }
    return SHOAL_OK;
}

/* --- the answer ------------------------------------------------------------------------------- */

/* Of points of one id in several groups only the best is an answer. */
static enum shoal_err drop_others(const struct ask *a, const struct query_context *ctx,
                                  struct merge_pick *picks, size_t *n)
{
    struct point_id *ids = arena_array(ctx->arena, *n, sizeof(*ids));
    size_t *places = arena_array(ctx->arena, *n, sizeof(*places));
    if (ids == NULL || places == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < *n; i++) {
        ids[i] = a->fanout.calls[picks[i].list].result.hits[picks[i].place].id;
    }
    if (query__drop_repeats(ctx, ids, n, places) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < *n; i++) {
        picks[i] = picks[places[i]];
    }
    *n = *n < a->k ? *n : a->k;
    return SHOAL_OK;
}

/* Merges the shards' hits into picks; the picks' lists are the shards' places. */
static enum shoal_err merge_answers(const struct ask *a, const struct query_context *ctx,
                                    struct merge_pick **picks_out, size_t *n_out)
{
    const struct fanout *f = &a->fanout;
    struct merge_list *lists = arena_array(ctx->arena, f->len, sizeof(*lists));
    size_t *cursors = arena_array(ctx->arena, 2 * f->len, sizeof(*cursors));
    size_t total = 0;
    if (lists == NULL || cursors == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < f->len; i++) {
        const struct shard_answer *r = &f->calls[i].result;
        lists[i] = (struct merge_list){ .hits = r->hits, .len = r->len };
        total += r->len;
    }
    const bool repeats = f->collection->groups_len > 1;
    const size_t k = a->k < total && !repeats ? a->k : total;
    struct merge_pick *picks = arena_array(ctx->arena, k, sizeof(*picks));
    if (picks == NULL) {
        return SHOAL_ENOMEM;
    }
    *n_out = merge_top(a->order, lists, f->len, 0, k, cursors, picks);
    *picks_out = picks;
    return repeats ? drop_others(a, ctx, picks, n_out) : SHOAL_OK;
}

/* Whether a shard has stopped before the place of this hit in the result. */
static bool ends_before(const struct ask *a, const struct shard_answer *r, struct merge_pick pick)
{
    return merge_compare(a->order, &r->hits[r->len - 1],
                         &a->fanout.calls[pick.list].result.hits[pick.place]) < 0;
}

/* Asks those shards for all k hits that have given fewer by their share, and whose last one is not
 * the last of the result. Returns whether there were any. */
static bool ask_for_more(struct ask *a, const struct query_context *ctx,
                         const struct merge_pick *picks, size_t n)
{
    struct fanout *f = &a->fanout;
    bool is_any = false;
    for (size_t s = 0; s < f->len; s++) {
        const struct shard_answer *r = &f->calls[s].result;
        const bool is_wanted = r->plan.has_more && r->len > 0 &&
                               (n < a->k || ends_before(a, r, picks[n - 1]));
        f->requests[s] = is_wanted ? &a->request : NULL;
        is_any = is_any || is_wanted;
    }
    if (is_any) {
        a->request.deadline_ns = fanout_deadline(f->collection, ctx);
        fanout_run(f);
    }
    return is_any;
}

/* Behind the last hit of a shard that has stopped, the others' hits may not be the next best. */
static size_t cut_picks(struct ask *a, const struct merge_pick *picks, size_t n)
{
    const struct fanout *f = &a->fanout;
    for (size_t s = 0; s < f->len; s++) {
        const struct shard_answer *r = &f->calls[s].result;
        a->is_cut = a->is_cut || r->plan.is_cut;
        while (n > 0 && r->plan.is_cut && (r->len == 0 || ends_before(a, r, picks[n - 1]))) {
            n--;
        }
    }
    return n;
}

static bool have_records(const struct ask *a, const struct merge_pick *picks, size_t n)
{
    const struct shard_fetch *what = &a->request.what;
    bool have_small = what->small_bytes > 0;
    for (size_t i = 0; i < n && have_small; i++) {
        have_small = a->fanout.calls[picks[i].list].result.plan.has_payloads;
    }
    return what->with_payload || what->spaces != 0 || have_small;
}

enum shoal_err ask_take(struct ask *a, const struct query_context *ctx,
                        struct query_coverage *coverage, struct errbuf *why)
{
    const struct fanout *f = &a->fanout;
    struct merge_pick *picks = NULL;
    size_t n = 0;
    assert(a->hits == NULL);
    enum shoal_err rc = merge_answers(a, ctx, &picks, &n);
    if (rc == SHOAL_OK && ask_for_more(a, ctx, picks, n)) {
        rc = merge_answers(a, ctx, &picks, &n);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = fanout_judge(f, coverage, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    n = cut_picks(a, picks, n);
    const bool records_came = have_records(a, picks, n);
    a->hits = arena_array(ctx->arena, n, sizeof(*a->hits));
    a->records = records_came ? arena_array(ctx->arena, n, sizeof(*a->records)) : NULL;
    if (a->hits == NULL || (records_came && a->records == NULL)) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        const struct shard_answer *r = &f->calls[picks[i].list].result;
        a->hits[i] = r->hits[picks[i].place];
        a->hits[i].shard = (uint16_t)picks[i].list;
        if (records_came &&
            query__copy_record(ctx, f->collection, picks[i].list, &r->records[picks[i].place],
                               &a->records[i]) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
    }
    a->len = n;
    return SHOAL_OK;
}
