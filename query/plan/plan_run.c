/* Running a plan.
 *
 *     lay out    the tree as a list of steps, parents first
 *     resolve    points that stand for vectors are looked up; they are no answer to the query
 *     leaves     all at the same time, each with the filters of all nodes above it
 *     inner      from the leaves up: the union of what the prefetches found is scored exactly, or
 *                fused by what is known of it already
 *     records    of the root's points alone
 *
 * What a prefetch finds is merged over all shards before it is used, so that an answer does not
 * depend on how many there are. Points that were asked with are left out here and not by a filter,
 * which would cost the shards a bitmap: a leaf asks for as many more. */
#include "query/plan/plan_run.h"

#include "query/query_read.h"

#include <assert.h>
#include <inttypes.h>

/* --- layout ----------------------------------------------------------------------------------- */

static enum shoal_err count_nodes(const struct query_node *node, unsigned depth, size_t *n,
                                  struct errbuf *why)
{
    if (depth > QUERY_DEPTH_MAX) {
        return err_set(why, SHOAL_EINVAL, "prefetches depth %u exceeds max depth %d", depth,
                       QUERY_DEPTH_MAX);
    }
    *n += node->prefetch_len + (depth == 0);
    if (*n > QUERY_NODES_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "more than %d prefetches in one query",
                       QUERY_NODES_MAX - 1);
    }
    for (size_t i = 0; i < node->prefetch_len; i++) {
        enum shoal_err rc = count_nodes(&node->prefetch[i], depth + 1, n, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* Points in the order of their ids or of a field are read, and not searched: there may be any
 * number of them. */
static bool is_page(const struct query_node *node)
{
    return node->prefetch_len == 0 && (node->kind == QUERY_BY_ID || node->kind == QUERY_ORDER_BY);
}

/* What more than one search may bring stands for, where it is let through. */
static uint32_t at_most(uint64_t n, uint32_t most)
{
    return n < most ? (uint32_t)n : most;
}

static uint32_t widened(const struct plan_run *run, uint32_t n)
{
    return at_most((uint64_t)n * (run->plan->widen > 0 ? run->plan->widen : 1), SEARCH_K_MAX);
}

/* Of a random draw among all points any part is as random: none are passed over. */
static uint32_t offset_of(const struct query_plan *plan)
{
    return plan->root.kind == QUERY_SAMPLE && plan->root.prefetch_len == 0 ? 0 : plan->offset;
}

/* Breadth first: the prefetches of a step lie next to each other. */
static enum shoal_err lay_out(struct plan_run *run)
{
    size_t n = 0;
    enum shoal_err rc = count_nodes(&run->plan->root, 0, &n, run->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    run->steps = arena_array(run->ctx->arena, n, sizeof(*run->steps));
    if (run->steps == NULL) {
        return SHOAL_ENOMEM;
    }
    run->steps[0] =
        (struct plan_step){ .node = &run->plan->root,
                            .limit = at_most((uint64_t)run->plan->root.limit + offset_of(run->plan),
                                             is_page(&run->plan->root) ? UINT32_MAX : SEARCH_K_MAX),
                            .candidates = widened(run, run->plan->root.mmr.candidates) };
    run->steps_len = 1;
    for (size_t at = 0; at < run->steps_len; at++) {
        struct plan_step *step = &run->steps[at];
        step->prefetch = &run->steps[run->steps_len];
        for (size_t i = 0; i < step->node->prefetch_len; i++) {
            const struct query_node *node = &step->node->prefetch[i];
            run->steps[run->steps_len++] =
                (struct plan_step){ .node = node,
                                    .parent = step,
                                    .limit = widened(run, node->limit),
                                    .candidates = widened(run, node->mmr.candidates) };
        }
    }
    assert(run->steps_len == n);
    return SHOAL_OK;
}

/* Some kinds order what prefetches found and nothing else, one cannot. */
static enum shoal_err check_kind(const struct query_node *node, struct errbuf *why)
{
    switch (node->kind) {
    case QUERY_RRF:
    case QUERY_DBSF:
    case QUERY_FORMULA:
        return node->prefetch_len > 0
                   ? SHOAL_OK
                   : err_set(why, SHOAL_EINVAL, "a fusion or a formula without prefetches");
    case QUERY_BY_ID:
        return node->prefetch_len == 0
                   ? SHOAL_OK
                   : err_set(why, SHOAL_EINVAL, "prefetches without a query to merge them");
    default: return SHOAL_OK;
    }
}

/* The only prefetch of a node that searches or orders by itself, of all points: Open WebUI names a
 * tenant this way. */
static bool may_stand_for_all(const struct plan_step *step)
{
    return step->parent != NULL && step->parent->node->prefetch_len == 1 &&
           step->parent->node->kind != QUERY_RRF && step->parent->node->kind != QUERY_DBSF &&
           step->parent->node->kind != QUERY_FORMULA && step->node->kind == QUERY_BY_ID;
}

/* Where the filter of the whole query leaves no more points than one search may bring, all of them
 * are asked for. */
static enum shoal_err check_limit(struct plan_run *run, struct plan_step *step, uint64_t window)
{
    uint64_t points = 0;
    if (window <= SEARCH_K_MAX || run->few || (step->parent == NULL && is_page(step->node))) {
        return SHOAL_OK;
    }
    enum shoal_err rc = query_count(run->collection, run->ctx, run->plan->root.filter, &points,
                                    run->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    run->few = points <= SEARCH_K_MAX;
    step->stands_for_all = !run->few && points <= window && may_stand_for_all(step);
    if (run->few || step->stands_for_all) {
        return SHOAL_OK;
    }
    return err_set(run->why, SHOAL_EVALIDATION,
                   "limit + offset: value %" PRIu64 " invalid, must be %d or smaller; "
                   "scrolling brings all points",
                   window, SEARCH_K_MAX);
}

static enum shoal_err check_node(struct plan_run *run, struct plan_step *step)
{
    const struct query_node *node = step->node;
    const struct schema *schema = &run->collection->schema;
    if (node->limit == 0) {
        return err_set(run->why, SHOAL_EVALIDATION, "limit: value 0 invalid, must be 1 or larger");
    }
    if (node->inputs_len > 0 && node->space >= schema->spaces_len) {
        return err_set(run->why, SHOAL_EINVAL, "there is no vector number %" PRIu32, node->space);
    }
    if (node->params.idf_corpus != NULL && node->kind == QUERY_TEXT) {
        return err_set(run->why, SHOAL_EUNSUPPORTED,
                       "params: idf: a corpus for a text query; its words are counted in all "
                       "points");
    }
    if (node->params.idf_corpus != NULL && (run->collection->idf >> node->space & 1) == 0) {
        return err_set(run->why, SHOAL_EINVAL,
                       "params: idf is for sparse vectors that have \"modifier\": \"idf\"");
    }
    enum shoal_err rc = check_kind(node, run->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const uint64_t offset = step->parent == NULL ? offset_of(run->plan) : 0;
    rc = check_limit(run, step, node->limit + offset);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < node->inputs_len; i++) {
        const struct query_input *input = &node->inputs[i];
        if (input->kind != QUERY_INPUT_VECTOR) {
            continue;
        }
        rc = space_check(&schema->spaces[node->space], input->vector, input->vector_len, run->why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* --- the root's records ----------------------------------------------------------------------- */

static enum shoal_err ask_for_records(struct plan_run *run, const struct shard_hit *hits,
                                      size_t len)
{
    struct query_points points;
    TRY(query__points_room(run->ctx, len, &points));
    for (size_t i = 0; i < len; i++) {
        query__points_add_hit(&points, &hits[i]);
    }
    struct shard_fetch what = run->plan->what;
    what.filter = run->filter;
    return query__fetch_begin(&run->winners, run->collection, run->ctx, &points, &what,
                              &run->coverage);
}

/* A winner that is gone by now is left out. In a partial result, so is one whose shard fails. */
enum shoal_err plan__take_winners(struct plan_run *run, struct query_answer *out)
{
    struct query_records records;
    if (run->winners.fanout.collection == NULL) {
        return SHOAL_OK;
    }
    TRY(query__fetch_take(&run->winners, &run->coverage, &records, run->why));
    out->fetch_ns = clock_mono_ns(run->ctx->clock) - run->begun_ns - out->search_ns - out->merge_ns;
    size_t kept = 0;
    size_t at = 0; /* both lists are in the same order; records may lack some */
    for (size_t i = 0; i < out->len && at < records.len; i++) {
        if (point_id_compare(&out->hits[i].id, &records.records[at].id) == 0) {
            struct query_hit hit = out->hits[i];
            hit.version = records.records[at].version;
            hit.payload = records.records[at].payload;
            hit.vectors = records.records[at].vectors;
            out->hits[kept++] = hit;
            at++;
        }
    }
    run->has_lost = run->has_lost || kept < out->len;
    out->len = kept;
    return SHOAL_OK;
}

static enum shoal_err answer_with(struct plan_run *run, struct query_answer *out)
{
    const struct plan_step *root = &run->steps[0];
    const uint32_t offset = offset_of(run->plan);
    const size_t skipped = offset < root->len ? offset : root->len;
    out->len = root->len - skipped;
    out->is_cut = root->ask.is_cut;
    out->hits = arena_array(run->ctx->arena, out->len, sizeof(*out->hits));
    if (out->hits == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < out->len; i++) {
        const struct shard_hit *hit = &root->hits[skipped + i];
        out->hits[i] = (struct query_hit){ .id = hit->id,
                                           .version = hit->version,
                                           .row = hit->row,
                                           .score = hit->score,
                                           .shard = hit->shard };
        if (root->records != NULL) {
            out->hits[i].payload = root->records[skipped + i].payload;
            out->hits[i].vectors = root->records[skipped + i].vectors;
        }
        if (root->orders != NULL) {
            out->hits[i].order = &root->orders[skipped + i];
        }
    }
    const bool missing = plan__wants_records(&run->plan->what) && root->records == NULL;
    return missing && out->len > 0 ? ask_for_records(run, root->hits + skipped, out->len)
                                   : SHOAL_OK;
}

/* What the shards did for the first ask of all. */
static enum shoal_err fill_trace(const struct plan_run *run, struct query_answer *out)
{
    const size_t len = run->collection->shards_len;
    const struct fanout *f = NULL;
    struct query_shard_trace *shards = arena_array(run->ctx->arena, len, sizeof(*shards));
    if (shards == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < run->steps_len && f == NULL; i++) {
        f = run->steps[i].ask.fanout.calls != NULL ? &run->steps[i].ask.fanout : NULL;
    }
    for (size_t i = 0; i < len; i++) {
        shards[i].shard = run->collection->shards[i].id;
        if (f != NULL && fanout_asked(f, i)) {
            const struct shard_answer *r = &f->calls[i].result;
            shards[i].rc = r->rc;
            shards[i].took_ns = r->took_ns;
            (void)slice_put(shards[i].plan, sizeof(shards[i].plan), 0,
                            slice_from_str(r->plan.text));
        }
    }
    out->shards = shards;
    return SHOAL_OK;
}

/* --- the query -------------------------------------------------------------------------------- */

/* Checks the plan, the root first, and lays out its steps. */
static enum shoal_err check_and_lay_out(struct plan_run *run)
{
    struct plan_step root = { .node = &run->plan->root };
    enum shoal_err rc = check_node(run, &root);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = lay_out(run);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 1; i < run->steps_len; i++) {
        rc = check_node(run, &run->steps[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    coverage_begin(&run->coverage, run->collection);
    return plan__filter_of_answer(run->ctx, &run->plan->root, &run->filter);
}

enum shoal_err plan__begin(struct plan_run *run)
{
    TRY(check_and_lay_out(run));
    run->begun_ns = clock_mono_ns(run->ctx->clock);
    TRY(plan__resolve(run));
    return plan__begin_leaves(run);
}

enum shoal_err plan__rank(struct plan_run *run, struct query_answer *out)
{
    const struct query_plan *plan = run->plan;
    TRY(plan__take_leaves(run));
    const uint64_t found_ns = clock_mono_ns(run->ctx->clock);
    TRY(plan__run_inner(run));
    out->search_ns = found_ns - run->begun_ns;
    out->merge_ns = clock_mono_ns(run->ctx->clock) - found_ns;
    TRY(fill_trace(run, out));
    if (plan->with_prefetches && plan->report != NULL) {
        TRY(plan__report_prefetches(run, plan->report));
    }
    return answer_with(run, out);
}

void plan__release(struct plan_run *run)
{
    for (size_t i = 0; i < run->steps_len; i++) {
        fanout_release(&run->steps[i].ask.fanout);
    }
    fanout_release(&run->winners.fanout);
}
