/* The steps of a plan: leaves, which the shards answer, and inner nodes, which order what the
 * leaves found. */
#include "query/plan/plan_run.h"

#include "query/fusion.h"
#include "query/mmr.h"
#include "query/query_read.h"

#include <assert.h>
#include <stdlib.h>

/* --- leaves ----------------------------------------------------------------------------------- */

/* By vectors or words, rather than as a page of records. */
static bool is_searched(const struct plan_step *step)
{
    const struct shard_query *by = &step->by;
    return by->vector != NULL || by->scorer.kind != SCORER_NEAREST || by->text.key.len > 0;
}

static struct shard_query query_of(const struct plan_run *run, const struct plan_step *step)
{
    const struct query_node *node = step->node;
    struct shard_query q = step->by;
    /* As many more as may be left out of the answer. */
    const uint64_t k = (uint64_t)(node->mmr.asked ? step->candidates : step->limit) +
                       run->excluded_len;
    q.space = node->space;
    q.k = k < SEARCH_K_MAX ? (uint32_t)k : SEARCH_K_MAX;
    q.params = node->params.search;
    if (node->mmr.asked) {
        q.params.miss_weight = mmr_miss_weight(node->mmr.diversity, step->candidates, step->limit);
    }
    q.has_threshold = node->has_threshold;
    q.threshold = node->threshold;
    q.shared_scan = run->plan->shared_scan;
    if (run->plan->groups !=
        NULL) { /* An excluded point may open groups, or take a place in one. */
        q.groups = *run->plan->groups;
        q.groups.has_all_points = q.groups.has_all_points && run->excluded_len == 0;
        q.groups.limit += (uint32_t)run->excluded_len;
        q.groups.size += (uint32_t)run->excluded_len;
        q.groups.enough += (uint32_t)run->excluded_len;
    }
    return q;
}

/* A root that is a leaf has its records brought along. */
static bool brings_records(const struct plan_run *run, const struct plan_step *step)
{
    return step->parent == NULL && step->node->prefetch_len == 0 && !step->node->mmr.asked &&
           plan__wants_records(&run->plan->what);
}

/* Searches by the step's query among the points of `leaf`, which is the step or below it. */
static enum shoal_err begin_search(struct plan_run *run, struct plan_step *step,
                                   const struct plan_step *leaf)
{
    static const struct shard_fetch nothing;
    struct shard_query q = query_of(run, step);
    if (q.k == 0) {
        step->done = true; /* no candidates are wanted, so none is chosen */
        return SHOAL_OK;
    }
    enum shoal_err rc = plan__filter_of_leaf(run, leaf, &q.filter);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return ask_search(&step->ask, run->collection, run->ctx, &q,
                      brings_records(run, step) ? &run->plan->what : &nothing);
}

/* Points that have no score but 1. Every shard has answered, or there would be none. */
static enum shoal_err take_records(struct plan_run *run, struct plan_step *step,
                                   const struct shard_record *records, size_t len)
{
    step->hits = arena_array(run->ctx->arena, len, sizeof(*step->hits));
    if (step->hits == NULL) {
        return SHOAL_ENOMEM;
    }
    step->len = len;
    for (size_t i = 0; i < len; i++) {
        step->hits[i] = (struct shard_hit){ .id = records[i].id,
                                            .version = records[i].version,
                                            .score = 1,
                                            .shard = records[i].shard };
    }
    step->done = true;
    return SHOAL_OK;
}

/* As many as the step wants, and those that were asked with. */
static uint32_t page_limit(const struct plan_run *run, const struct plan_step *step)
{
    const uint64_t n = (uint64_t)step->limit + run->excluded_len;
    return n < UINT32_MAX ? (uint32_t)n : UINT32_MAX;
}

/* Points by id: a page of them. */
static enum shoal_err scroll_leaf(struct plan_run *run, struct plan_step *step)
{
    struct query_records page;
    struct shard_scroll q = { .limit = page_limit(run, step) };
    /* Where most are passed over, the records of the others are cheaper to fetch. */
    const bool brings = brings_records(run, step) && run->plan->offset <= step->node->limit;
    if (brings) {
        q.what = run->plan->what;
    }
    enum shoal_err rc = plan__filter_of_leaf(run, step, &q.filter);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = query_scroll(run->collection, run->ctx, &q, &page, run->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    step->records = brings ? page.records : NULL;
    return take_records(run, step, page.records, page.len);
}

/* Points in the order of a field; of prefetches, by a filter that names what they found. */
static enum shoal_err order_step(struct plan_run *run, struct plan_step *step,
                                 const struct filter *filter)
{
    struct query_ordered found;
    struct shard_order q = step->node->order;
    q.limit = page_limit(run, step);
    q.filter = filter;
    const bool brings = step->parent == NULL && plan__wants_records(&run->plan->what);
    if (brings) {
        q.what = run->plan->what;
    }
    enum shoal_err rc = query_order(run->collection, run->ctx, &q, &found, run->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    step->records = brings ? found.records : NULL;
    step->orders = found.values;
    return take_records(run, step, found.records, found.len);
}

/* Among the points of `leaf`, which is the step or below it. */
static enum shoal_err order_points_of(struct plan_run *run, struct plan_step *step,
                                      const struct plan_step *leaf)
{
    const struct filter *filter = NULL;
    enum shoal_err rc = plan__filter_of_leaf(run, leaf, &filter);
    return rc != SHOAL_OK ? rc : order_step(run, step, filter);
}

static int compare_ids(const void *a, const void *b)
{
    return point_id_compare(a, b);
}

/* Leaves out the points that were asked with, and what is over the limit. */
static void trim(const struct plan_run *run, struct plan_step *step, size_t limit)
{
    size_t kept = 0;
    assert(run->excluded != NULL); /* plan__resolve lists them */
    for (size_t i = 0; i < step->len && kept < limit; i++) {
        if (bsearch(&step->hits[i].id, run->excluded, run->excluded_len, sizeof(*run->excluded),
                    compare_ids) != NULL) {
            continue;
        }
        step->hits[kept] = step->hits[i];
        if (step->records != NULL) {
            step->records[kept] = step->records[i];
        }
        if (step->orders != NULL) {
            step->orders[kept] = step->orders[i];
        }
        kept++;
    }
    step->len = kept;
}

/* --- answers by vectors ----------------------------------------------------------------------- */

/* Drops all but those that maximal marginal relevance chooses, in its order. */
static enum shoal_err choose_diverse(struct plan_run *run, struct plan_step *step,
                                     const float *query, const struct query_records *records)
{
    const uint32_t number = step->node->space;
    const struct space space = space_of_floats(&run->collection->schema.spaces[number]);
    struct arena *arena = run->ctx->arena;
    const float **vectors = arena_array(arena, step->len, sizeof(*vectors));
    uint32_t *lens = arena_array(arena, step->len, sizeof(*lens));
    struct shard_hit *hits = arena_array(arena, step->len, sizeof(*hits));
    size_t *chosen = arena_array(arena, step->len, sizeof(*chosen));
    struct mmr m = { .space = &space,
                     .query = query,
                     .query_len = step->by.vector_len,
                     .vectors = vectors,
                     .lens = lens,
                     .hits = hits,
                     .diversity = step->node->mmr.diversity,
                     .clock = run->ctx->clock,
                     .deadline_ns = run->ctx->deadline_ns };
    if (vectors == NULL || lens == NULL || hits == NULL || chosen == NULL) {
        return SHOAL_ENOMEM;
    }
    size_t at = 0; /* both lists are in the same order; records may lack some */
    for (size_t i = 0; i < step->len && at < records->len; i++) {
        const struct shard_record *record = &records->records[at];
        if (point_id_compare(&step->hits[i].id, &record->id) == 0) {
            lens[m.len] = record->vectors->len[number];
            if (query__comparable(run->ctx, &run->collection->schema, number, record->vectors,
                                  &vectors[m.len]) != SHOAL_OK) {
                return SHOAL_ENOMEM;
            }
            hits[m.len] = step->hits[i];
            m.len += vectors[m.len] != NULL;
            at++;
        }
    }
    enum shoal_err rc = mmr_choose(&m, step->limit, arena, chosen, &step->len);
    for (size_t i = 0; i < step->len; i++) {
        step->hits[i] = hits[chosen[i]];
    }
    return rc;
}

static enum shoal_err diversify(struct plan_run *run, struct plan_step *step)
{
    const struct space *space = &run->collection->schema.spaces[step->node->space];
    const struct shard_fetch what = { .spaces = 1u << step->node->space };
    struct query_records records;
    const size_t size = vector_bytes(space->kind, space->dim, step->by.vector_len);
    float *query = arena_alloc(run->ctx->arena, size);
    struct query_points points;
    if (query == NULL || query__points_room(run->ctx, step->len, &points) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < step->len; i++) {
        query__points_add_hit(&points, &step->hits[i]);
    }
    memcpy(query, step->unscaled, size);
    space_normalize(space, query, step->by.vector_len);
    enum shoal_err rc = query__fetch_partial(run->collection, run->ctx, &points, &what,
                                             &run->coverage, &records, run->why);
    return rc != SHOAL_OK ? rc : choose_diverse(run, step, query, &records);
}

static enum shoal_err take_answer(struct plan_run *run, struct plan_step *step)
{
    assert(!step->done);
    enum shoal_err rc = ask_take(&step->ask, run->ctx, &run->coverage, run->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    step->hits = step->ask.hits;
    step->records = step->ask.records;
    step->len = step->ask.len;
    trim(run, step, step->node->mmr.asked ? step->candidates : step->limit);
    for (size_t i = 0; step->node->kind == QUERY_SAMPLE && i < step->len; i++) {
        step->hits[i].score = 1; /* it was the lot that was drawn */
    }
    if (step->node->mmr.asked && step->len > 0) {
        rc = diversify(run, step);
    }
    step->done = true;
    return rc;
}

/* Reads a page of records at once; a search is only prepared. */
static enum shoal_err begin_leaf(struct plan_run *run, struct plan_step *step)
{
    if (step->stands_for_all) {
        step->done = true;
        return SHOAL_OK;
    }
    if (is_searched(step)) {
        return begin_search(run, step, step);
    }
    enum shoal_err rc = step->node->kind == QUERY_ORDER_BY ? order_points_of(run, step, step)
                                                           : scroll_leaf(run, step);
    trim(run, step, step->limit);
    return rc;
}

enum shoal_err plan__begin_leaves(struct plan_run *run)
{
    for (size_t i = 0; i < run->steps_len; i++) {
        TRY(plan__is_open_leaf(&run->steps[i]) ? begin_leaf(run, &run->steps[i]) : SHOAL_OK);
    }
    return SHOAL_OK;
}

enum shoal_err plan__take_leaves(struct plan_run *run)
{
    for (size_t i = 0; i < run->steps_len; i++) {
        TRY(plan__is_open_leaf(&run->steps[i]) ? take_answer(run, &run->steps[i]) : SHOAL_OK);
    }
    return SHOAL_OK;
}

/* --- inner nodes ------------------------------------------------------------------------------ */

static enum shoal_err lists_of(const struct plan_run *run, const struct plan_step *step,
                               struct merge_list **out)
{
    const size_t len = step->node->prefetch_len;
    assert(len > 0);
    struct merge_list *lists = arena_array(run->ctx->arena, len, sizeof(*lists));
    *out = lists;
    if (lists == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        lists[i] = (struct merge_list){ .hits = step->prefetch[i].hits,
                                        .len = step->prefetch[i].len };
    }
    return SHOAL_OK;
}

static void cut_below(struct plan_step *step)
{
    while (step->node->has_threshold && step->len > 0 &&
           step->hits[step->len - 1].score < step->node->threshold) {
        step->len--;
    }
}

static enum shoal_err fuse(struct plan_run *run, struct plan_step *step)
{
    const struct query_node *node = step->node;
    struct merge_list *lists = NULL;
    enum shoal_err rc = lists_of(run, step, &lists);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = node->kind == QUERY_RRF ? fusion_rrf(lists, node->prefetch_len, node->rrf_k, node->weights,
                                              run->ctx->arena, &step->hits, &step->len)
                                 : fusion_dbsf(lists, node->prefetch_len, node->weights,
                                               run->ctx->arena, &step->hits, &step->len);
    if (rc != SHOAL_OK) {
        return rc;
    }
    cut_below(step);
    trim(run, step, step->limit);
    step->done = true;
    return SHOAL_OK;
}

/* What the prefetches found, each point once; `scores` (may be NULL) as fusion_union has them. */
static enum shoal_err unite(struct plan_run *run, const struct plan_step *step,
                            struct shard_hit **all, size_t *len, float **scores)
{
    struct merge_list *lists = NULL;
    enum shoal_err rc = lists_of(run, step, &lists);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return fusion_union(lists, step->node->prefetch_len, run->ctx->arena, all, len, scores);
}

/* The points that were found, if they still match: they may have changed. */
static enum shoal_err filter_of(struct plan_run *run, const struct shard_hit *points, size_t len,
                                const struct filter **out)
{
    struct arena *arena = run->ctx->arena;
    const struct filter *parts[2] = { NULL, run->filter };
    struct point_id *ids = arena_array(arena, len, sizeof(*ids));
    if (ids == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        ids[i] = points[i].id;
    }
    enum shoal_err rc = filter_has_id(ids, len, arena, &parts[0]);
    return rc == SHOAL_OK ? filter_all(parts, 2, arena, out) : rc;
}

/* A node whose prefetch stands for all points is asked of the shards like a leaf. */
static enum shoal_err ask_all(struct plan_run *run, struct plan_step *step)
{
    if (step->node->kind == QUERY_ORDER_BY) {
        enum shoal_err rc = order_points_of(run, step, step->prefetch);
        trim(run, step, step->limit);
        return rc;
    }
    enum shoal_err rc = begin_search(run, step, step->prefetch);
    if (rc != SHOAL_OK || step->done) {
        return rc;
    }
    fanout_run(&step->ask.fanout);
    return take_answer(run, step);
}

static enum shoal_err order_anew(struct plan_run *run, struct plan_step *step)
{
    struct shard_hit *all = NULL;
    size_t len = 0;
    const struct filter *filter = NULL;
    enum shoal_err rc = unite(run, step, &all, &len, NULL);
    if (rc != SHOAL_OK || len == 0) {
        step->done = true;
        return rc;
    }
    rc = filter_of(run, all, len, &filter);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = order_step(run, step, filter);
    trim(run, step, step->limit);
    return rc;
}

static int compare_points(const void *a, const void *b)
{
    const struct shard_hit *x = a;
    const struct shard_hit *y = b;
    return point_id_compare(&x->id, &y->id);
}

/* A point keeps the version that a leaf found, with its filters: so it shows at the end if it
 * changed since then. */
static void keep_versions(const struct plan_step *step, struct shard_hit *found, size_t len)
{
    qsort(found, len, sizeof(*found), compare_points);
    for (size_t i = 0; i < step->len; i++) {
        const struct shard_hit *first = bsearch(&step->hits[i], found, len, sizeof(*found),
                                                compare_points);
        step->hits[i].version = first != NULL ? first->version : 0;
    }
}

/* Points without a score either lack the vector, or have gone. Only a fetch tells which. */
static enum shoal_err note_lost(struct plan_run *run, const struct shard_hit *listed, size_t len)
{
    static const struct shard_fetch nothing;
    struct query_points points;
    struct query_records found;
    TRY(query__points_room(run->ctx, len, &points));
    for (size_t i = 0; i < len; i++) {
        query__points_add(&points, &listed[i].id, listed[i].version, listed[i].shard);
    }
    TRY(query__fetch_partial(run->collection, run->ctx, &points, &nothing, &run->coverage, &found,
                             run->why));
    run->has_lost = run->has_lost || found.len < len;
    return SHOAL_OK;
}

/* Scores the union of what the prefetches found, by vectors or by a formula. */
static enum shoal_err score_anew(struct plan_run *run, struct plan_step *step)
{
    const struct query_node *node = step->node;
    struct shard_hit *all = NULL;
    size_t len = 0;
    float *scores = NULL;
    struct shard_query q = query_of(run, step);
    const bool by_formula = node->kind == QUERY_FORMULA;
    enum shoal_err rc = unite(run, step, &all, &len, by_formula ? &scores : NULL);
    if (rc != SHOAL_OK || len == 0 || q.k == 0) {
        step->done = true;
        return rc;
    }
    if (by_formula) {
        q.formula = (struct shard_formula){ .tree = node->formula,
                                            .sources = (uint32_t)node->prefetch_len,
                                            .scores = scores };
        q.has_threshold = false; /* it is another one: see cut_below */
    }
    rc = ask_listed(&step->ask, run->collection, run->ctx, &q, all, len);
    if (rc != SHOAL_OK) {
        return rc;
    }
    fanout_run(&step->ask.fanout);
    rc = take_answer(run, step);
    if (rc == SHOAL_OK && !q.has_threshold && step->ask.len < len && step->ask.len < q.k) {
        rc = note_lost(run, all, len);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (run->filter != NULL) {
        keep_versions(step, all, len);
    }
    if (by_formula) {
        cut_below(step);
    }
    return SHOAL_OK;
}

static enum shoal_err run_inner(struct plan_run *run, struct plan_step *step)
{
    if (step->prefetch[0].stands_for_all) {
        return ask_all(run, step);
    }
    switch (step->node->kind) {
    case QUERY_RRF:
    case QUERY_DBSF: return fuse(run, step);
    case QUERY_ORDER_BY: return order_anew(run, step);
    default: return score_anew(run, step);
    }
}

enum shoal_err plan__run_inner(struct plan_run *run)
{
    for (size_t i = run->steps_len; i-- > 0;) {
        struct plan_step *step = &run->steps[i];
        enum shoal_err rc = step->done ? SHOAL_OK : run_inner(run, step);
        if (rc != SHOAL_OK) {
            return rc;
        }
        assert(step->done);
    }
    return SHOAL_OK;
}
