/* Searching a shard.
 *
 *     pin a generation
 *     filter -> a bitmap for each segment and chunk (filter_rows.h)
 *     each segment: by its index, among its living (or matching) rows    \  one heap of the
 *     each growing chunk: an exact scan of the same                      /  k best
 *     k winners -> ids, versions; a pass judges them, and may go back for more (shard_pass.c)
 *
 * Nothing here waits for a writer: a generation is pinned by a counter, and state.mdb is read in a
 * transaction. (With a filter it may, when a writer leaves no gap: shard__view_begin.) Without a
 * filter that is one transaction, at the end, for the versions of the winners, which no file but
 * state.mdb has; they are looked up together. A point that was deleted since the generation was
 * pinned is left out then; one that was written anew keeps its place, with the version it has now.
 *
 * Every selection on the way ranks equal scores by id (index/tie_order.h). So the best k are the
 * first of the best k + 1, wherever the rows lie. */
#include "shard/shard_search.h"

#include "base/mem.h"
#include "shard/row_set_cache.h"

#include <assert.h>
#include <inttypes.h>

/* Of a segment so many are listed instead of marked in a bitmap: comparing them by codes costs as
 * much as a walk, and a list costs what it holds, whatever the segment does. */
#define ROWS_LISTED_MAX 8192u
/* A point that is deleted while it is searched leaves a gap among the best, and so does a tenant
 * whose graph is found damaged; then all is searched again. Of tries beside somebody who deletes
 * and writes the best point all the time, one in five meets that. */
#define TRIES_MAX 32

/* --- query ------------------------------------------------------------------------------------ */

static enum shoal_err check_examples(const struct space *space, const struct shard_query *q,
                                     struct errbuf *why)
{
    const float *example = q->vector;
    enum shoal_err rc = scorer_check(&q->scorer, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if ((space->kind == VECTOR_DENSE) != (q->scorer.lens == NULL)) {
        return err_set(why, SHOAL_EINVAL, "examples of another kind than the vectors");
    }
    for (uint32_t i = 0; i < q->scorer.examples_len; i++) {
        const uint32_t len = q->scorer.lens != NULL ? q->scorer.lens[i] : 0;
        rc = space_check(space, example, len, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        example += vector_bytes(space->kind, space->dim, len) / sizeof(float);
    }
    return SHOAL_OK;
}

static enum shoal_err check_query(const struct schema *schema, const struct shard_query *q,
                                  struct errbuf *why)
{
    if (q->k == 0 || q->k > SEARCH_K_MAX) {
        return err_set(why, SHOAL_EVALIDATION, "limit is %" PRIu32 ", not in 1..%d", q->k,
                       SEARCH_K_MAX);
    }
    if (q->params.ef > INDEX_EF_MAX || q->params.nprobe > INDEX_NLIST_MAX) {
        return err_set(why, SHOAL_EVALIDATION, "ef is over %u or nprobe over %u", INDEX_EF_MAX,
                       INDEX_NLIST_MAX);
    }
    if (!(q->params.min_recall >= 0 && q->params.min_recall <= 1)) {
        return err_set(why, SHOAL_EVALIDATION, "min_recall is %g, not in 0..1",
                       (double)q->params.min_recall);
    }
    if (q->groups.key.len > 0 && (q->groups.limit == 0 || q->groups.enough == 0)) {
        return err_set(why, SHOAL_EINVAL, "groups without any hits");
    }
    if (q->text.key.len > 0) {
        return q->text.mean > 0 || q->text.len == 0
                   ? SHOAL_OK
                   : err_set(why, SHOAL_EINVAL, "words of texts without any");
    }
    if (q->formula.tree != NULL) {
        return q->ids != NULL
                   ? SHOAL_OK
                   : err_set(why, SHOAL_EINVAL, "a formula scores points that are listed");
    }
    if (q->scorer.kind == SCORER_RANDOM) {
        return scorer_check(&q->scorer, why); /* points without any vector count as well */
    }
    if (q->space >= schema->spaces_len || space_is_gone(&schema->spaces[q->space])) {
        return err_set(why, SHOAL_EINVAL, "there is no vector number %" PRIu32, q->space);
    }
    const struct space *space = &schema->spaces[q->space];
    if (q->dim != 0 && (q->dim != space->dim || q->kind != space->kind)) {
        return err_set(why, SHOAL_EINVAL,
                       "a vector of %" PRIu32 " components for vector %" PRIu32
                       ", which the shard does not have",
                       q->dim, q->space);
    }
    if (q->scorer.kind == SCORER_NEAREST) {
        return space_check(space, q->vector, q->vector_len, why);
    }
    return check_examples(space, q, why);
}

float search__wanted_recall(const struct shard_query *q, const struct space_options *options)
{
    if (q->params.min_recall > 0) {
        return q->params.min_recall;
    }
    return q->params.ef == 0 && q->params.nprobe == 0 ? options->recall_target : 0;
}

/* What is asked for, over the generation that there is. Vectors that were written under cosine have
 * no length but 1, and others are compared as they are. */
static void take_space(struct search *s)
{
    const struct space *space = &s->g->schema.spaces[s->q->space];
    s->space = *space;
    if (space->kind == VECTOR_SPARSE || s->q->distance == 0 || space_is_scaled(space)) {
        return;
    }
    s->space.distance = distance_is_cosine(s->q->distance) ? DISTANCE_COSINE_RAW : s->q->distance;
}

static enum shoal_err apply_filter(struct search *s, struct errbuf *why)
{
    const bool dense = s->space.kind == VECTOR_DENSE && s->q->scorer.kind == SCORER_NEAREST;
    /* A graph of a tenant's alone cannot promise that it finds all. */
    struct filter_forms forms = {
        .listed_max = dense ? ROWS_LISTED_MAX : 0,
        .by_tenant = dense && !s->q->params.exact && !s->q->params.ignore_codes &&
                     search__wanted_recall(s->q, &s->options) == 0,
        .space = s->q->space,
        .distance = s->space.distance,
    };
    if (s->space.kind != VECTOR_MULTI) { /* No curve says what a wider search of these finds. */
        if (search__excludes_lazily(s)) {
            return SHOAL_OK;
        }
        search__allow_lazy(s, &forms);
    }
    enum shoal_err rc = filter_rows_cached(s->shard, s->q->filter, &forms, s->q->deadline_ns, &s->g,
                                           &s->matched, &s->trace, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    /* The generation may be a newer one now, whose spaces are its own. */
    rc = check_query(&s->g->schema, s->q, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    take_space(s);
    s->filtered = !search_is_lazy(s) || s->matched.len < s->g->points;
    return SHOAL_OK;
}

/* --- ties ------------------------------------------------------------------------------------- */

static int compare_codes(const void *search, uint64_t a, uint64_t b)
{
    const struct row_place x = search_place(a);
    const struct row_place y = search_place(b);
    return generation_compare_ids(((const struct search *)search)->g, &x, &y);
}

/* --- search ----------------------------------------------------------------------------------- */

/* Fills the topk with the k best rows; *len_out: those within the threshold. */
static enum shoal_err rank(struct search *s, size_t *len_out, struct errbuf *why)
{
    TRY(s->pass.steps > 0 ? shard__check_deadline(s->shard, s->q->deadline_ns, why) : SHOAL_OK);
    if (s->q->text.key.len > 0) {
        return search__text(s, len_out, why);
    }
    s->plan->matched = s->filtered ? s->matched.len : s->g->points;
    TRY(search__begin_pass(s, why));
    TRY(s->q->scorer.kind != SCORER_NEAREST ? search__score(s, why) : search__nearest(s, why));
    *len_out = search__finish(s);
    s->plan->has_more = s->k < s->q->k && *len_out == s->k;
    return SHOAL_OK;
}

static enum shoal_err search_generation(struct search *s, struct shard_hit *hits, size_t *n_out,
                                        struct errbuf *why)
{
    const bool is_text = s->q->text.key.len > 0;
    TRY(shard__check_deadline(s->shard, s->q->deadline_ns, why));
    if (!is_text && s->q->ids != NULL) {
        return search__listed(s, hits, n_out, why);
    }
    TRY(is_text || filter_is_empty(s->q->filter) ? SHOAL_OK : apply_filter(s, why));
    size_t ranked = 0;
    size_t accepted = 0;
    do {
        TRY(rank(s, &ranked, why));
        accepted = ranked;
        TRY(search_is_pass(s) ? search__judge(s, ranked, &accepted, why) : SHOAL_OK);
    } while (search__continue(s, ranked, accepted));
    TRY(search__winners(s, accepted, hits, n_out, why));
    if (!is_text) {
        search__write_plan(s);
    }
    return SHOAL_OK;
}

/* *lost: so many gaps are among the best. */
static enum shoal_err search_once(struct shard *shard, const struct shard_query *q, bool is_sample,
                                  uint32_t tries, struct shard_hit *hits, size_t *n_out,
                                  struct shard_plan *plan, size_t *lost, struct errbuf *why)
{
    *plan = (struct shard_plan){ .segments = 0 };
    struct generation *g = shard__enter(shard);
    enum shoal_err rc = check_query(&g->schema, q, why);
    if (rc != SHOAL_OK) {
        shard__leave(shard, g);
        return rc;
    }
    struct search s = { .shard = shard,
                        .q = q,
                        .wanted = q->k,
                        .tries = tries,
                        .k = q->k,
                        .depth = (float)q->k,
                        .plan = plan,
                        .g = g,
                        .is_sample = is_sample };
    s.ties = (struct tie_order){ .compare = compare_codes, .arg = &s };
    take_space(&s);
    shard__space_options(shard, q->space, &s.options);
    rc = shard__check_health(shard, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = search_generation(&s, hits, n_out, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (plan->segments > 0) {
        shard__note_search(shard);
    }
    if (plan->segments > 0 && q->scorer.kind == SCORER_NEAREST && s.space.kind == VECTOR_DENSE &&
        s.lost == 0 && !search_has_groups(&s)) {
        s.q = q;
        search__offer_sample(&s, hits, *n_out);
    }
done:
    *lost = s.lost;
    search__end_pass(&s);
    row_set_release(&s.matched);
    mem_free(s.scratch);
    shard__leave(shard, s.g);
    return shard__note_damage(shard, rc, why);
}

/* state.mdb has a deletion before searches see it, for long when the thread between has to wait for
 * a core. Returns when both are of one mind. */
static enum shoal_err let_publish(struct shard *shard, struct errbuf *why)
{
    struct shard_view view;
    enum shoal_err rc = shard__view_begin(shard, &view, why);
    shard__view_end(&view);
    return rc;
}

static enum shoal_err search_until_whole(struct shard *shard, const struct shard_query *q,
                                         bool is_sample, struct shard_hit *hits, size_t *n_out,
                                         struct shard_plan *plan, struct errbuf *why)
{
    *n_out = 0;
    *plan = (struct shard_plan){ .segments = 0 };
    size_t lost = 0;
    for (uint32_t i = 0; i < TRIES_MAX && (i == 0 || lost > 0); i++) {
        enum shoal_err rc = i == 0 ? SHOAL_OK : let_publish(shard, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = search_once(shard, q, is_sample, i, hits, n_out, plan, &lost, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

enum shoal_err shard_search(struct shard *shard, const struct shard_query *q,
                            struct shard_hit *hits, size_t *n_out, struct shard_plan *plan,
                            struct errbuf *why)
{
    return search_until_whole(shard, q, false, hits, n_out, plan, why);
}

enum shoal_err search__sample(struct shard *shard, const struct shard_query *q,
                              struct shard_hit *hits, size_t *n_out)
{
    struct shard_plan plan;
    return search_until_whole(shard, q, true, hits, n_out, &plan, NULL);
}
