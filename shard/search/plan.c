#include "shard/search/plan.h"

#include "base/mem.h"
#include "index/scan.h"
#include "shard/filter/formula.h"
#include "shard/scorer.h"
#include "shard/search/pass.h"

#include <math.h>

/* Growing rows are few up to so many bytes of vectors: a search of indexed rows only has them, too.
 */
#define FEW_GROWING_BYTES ((uint64_t)10000 * 1024)
/* A squared norm this near to one needs no normalising: vectors in float are no better. */
#define UNIT_NORM_SLACK 1e-5F

/* --- the query's vectors ---------------------------------------------------------------------- */

static size_t query_words(const struct search_scope *s)
{
    return vector_bytes(s->space.kind, s->space.dim, s->q->vector_len) / sizeof(float);
}

/* Vectors to be scaled for cosine, one of several in a multivector. */
static bool wants_scaling(const struct search_scope *s, const float *vector)
{
    const uint32_t dim = s->space.dim;
    const size_t words = query_words(s);
    bool unit = true;
    if (s->space.kind == VECTOR_SPARSE || !distance_is_cosine(s->space.distance)) {
        return false;
    }
    for (size_t at = 0; at < words && unit; at += dim) {
        const struct packed own = { .at = vector + at, .dim = dim, .element = ELEMENT_F32 };
        unit = fabsf(scan_score(DISTANCE_DOT, vector + at, own) - 1) <= UNIT_NORM_SLACK;
    }
    return !unit;
}

void search__scale(const struct search_scope *scope, const float *vector, float *out)
{
    memcpy(out, vector, query_words(scope) * sizeof(*out));
    if (wants_scaling(scope, vector)) {
        space_normalize(&scope->space, out, scope->q->vector_len);
    }
}

static void copy_examples(const struct search_scope *s, float *to)
{
    const struct scorer *scorer = &s->q->scorer;
    memcpy(to, s->q->vector, scorer_words(scorer, s->space.dim) * sizeof(*to));
    for (uint32_t i = 0; i < scorer->examples_len; i++) {
        const uint32_t len = scorer->lens != NULL ? scorer->lens[i] : 0;
        space_normalize(&s->space, to, len);
        to += vector_bytes(s->space.kind, s->space.dim, len) / sizeof(*to);
    }
}

/* A weighted sum of dot products equals the dot product with the weighted sum of the examples. */
static bool sums_examples(const struct search_scope *s)
{
    return s->q->scorer.kind == SCORER_SUM && s->space.kind == VECTOR_DENSE &&
           distance_higher_is_better(s->space.distance);
}

static void add_up(const struct search_scope *s, const float *examples, float *sum)
{
    const uint32_t dim = s->space.dim;
    memset(sum, 0, dim * sizeof(*sum));
    for (uint32_t i = 0; i < s->q->scorer.examples_len; i++) {
        for (uint32_t j = 0; j < dim; j++) {
            sum[j] += s->q->scorer.weights[i] * examples[((size_t)i * dim) + j];
        }
    }
    if (distance_is_cosine(s->space.distance)) {
        vector_normalize(sum, dim);
    }
}

/* How many floats copy_vectors writes. 0: the query's own vector will do, or it has none. */
static size_t words_to_copy(const struct search_scope *s)
{
    if (s->ranking == SEARCH_BY_SCORER) {
        return scorer_words(&s->q->scorer, s->space.dim) + (sums_examples(s) ? s->space.dim : 0);
    }
    return s->ranking == SEARCH_BY_NEARNESS && wants_scaling(s, s->q->vector) ? query_words(s) : 0;
}

static void copy_vectors(struct search_plan *plan, float *to)
{
    const struct search_scope *s = plan->scope;
    plan->vector = to;
    if (s->ranking == SEARCH_BY_NEARNESS) {
        memcpy(to, s->q->vector, query_words(s) * sizeof(*to));
        space_normalize(&s->space, to, s->q->vector_len);
        return;
    }
    copy_examples(s, to);
    if (sums_examples(s)) {
        float *sum = to + scorer_words(&s->q->scorer, s->space.dim);
        add_up(s, to, sum);
        plan->examples_sum = sum;
    }
}

/* --- rows ------------------------------------------------------------------------------------- */

static bool wants_growing(const struct search_scope *s)
{
    if (s->g->growing_live == 0) {
        return false;
    }
    if (!s->q->params.indexed_only || s->space.kind == VECTOR_SPARSE) {
        return true;
    }
    uint64_t rows = 0;
    for (size_t i = 0; i < s->g->chunks_len; i++) {
        rows += search__chunk_rows(s, i).allowed_len;
    }
    return rows * s->space.dim * element_size(s->space.element) <= FEW_GROWING_BYTES;
}

struct search_read *search__add_read(struct search_plan *plan, size_t segment)
{
    const struct search_scope *s = plan->scope;
    const struct shard_query *q = s->q;
    const struct index_filter rows = search__segment_rows(s, segment);
    /* A random sample also takes points without a vector. */
    if (rows.allowed_len == 0 ||
        (q->scorer.kind != SCORER_RANDOM && !generation_segment_counts(s->g, segment, q->space))) {
        return NULL;
    }
    const struct segment_manifest *m = segment_info(s->g->segments[segment].segment);
    const struct segment_space *space = segment_manifest_space(m, q->space);
    struct search_read *read = &plan->reads[plan->reads_len++];
    *read = (struct search_read){
        .segment = segment,
        .way = SEARCH_WAY_SCAN,
        .index = space == NULL ? INDEX_FLAT : space->index.kind,
        .rows = rows,
        .query = { .distance = s->space.distance,
                   .ef = q->params.ef != 0 ? q->params.ef : s->options.ef,
                   .nprobe = q->params.nprobe != 0 ? q->params.nprobe : s->options.nprobe,
                   .filter = rows.allowed == NULL && rows.listed == NULL ? NULL : &read->rows,
                   .ignore_codes = q->params.ignore_codes,
                   .oversampling = q->params.oversampling },
    };
    return read;
}

bool search__is_indexed(const struct search_plan *plan, const struct search_read *read)
{
    /* A segment that lacks a part of its index answers by a scan of its own. */
    return (read->way == SEARCH_WAY_INDEX || read->way == SEARCH_WAY_TENANT_GRAPH ||
            read->way == SEARCH_WAY_RANGES) &&
           !segment_needs_rebuild(plan->scope->g->segments[read->segment].segment);
}

/* --- life ------------------------------------------------------------------------------------- */

static void plan_judging(struct search_plan *plan, const struct search_aim *aim)
{
    const struct search_scope *s = plan->scope;
    const struct shard_query *q = s->q;
    plan->before = aim->sequel;
    plan->is_pass = aim->sequel.depth > 0 || s->filter.is_lazy || search__has_groups(q);
    if (plan->is_pass) {
        plan->limit = search__pass_depth(s, aim);
        plan->reads_payloads = search__has_groups(q) || filter_needs_payload(q->filter);
    } else {
        plan->limit = q->k;
        plan->reads_payloads = s->ranking == SEARCH_BY_FORMULA &&
                               formula_needs_payload(q->formula.tree);
    }
    plan->k = plan->limit;
    plan->depth = (float)plan->limit;
}

enum shoal_err search__plan(struct search_plan *plan, const struct search_scope *scope,
                            const struct search_aim *aim, struct errbuf *why)
{
    *plan =
        (struct search_plan){ .scope = scope, .vector = scope->q->vector, .purpose = aim->purpose };
    plan_judging(plan, aim);
    const bool reads_rows = scope->ranking != SEARCH_BY_TEXT && scope->q->ids == NULL;
    const size_t reads = reads_rows ? scope->g->segments_len : 0;
    const size_t words = words_to_copy(scope);
    if (reads > 0 || words > 0) {
        plan->memory = mem_alloc((reads * sizeof(*plan->reads)) + (words * sizeof(float)));
        if (plan->memory == NULL) {
            return err_set(why, SHOAL_ENOMEM, "out of memory for a search");
        }
        plan->reads = plan->memory;
    }
    if (words > 0) {
        copy_vectors(plan, (float *)(void *)(plan->reads + reads));
    }
    if (!reads_rows) {
        return SHOAL_OK;
    }
    if (scope->ranking == SEARCH_BY_SCORER) {
        search__plan_scorer(plan);
    } else {
        search__plan_nearest(plan, aim);
    }
    plan->chunks_len = wants_growing(scope) ? scope->g->chunks_len : 0;
    return SHOAL_OK;
}

void search__plan_release(struct search_plan *plan)
{
    mem_free(TAKE(plan->memory));
}
