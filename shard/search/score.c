/* Ranks rows by a scorer: each segment as its read says (plan_scorer.c), and then the growing rows.
 *
 * A context gives the best score to all rows of a region, and the lowest ids may lie anywhere in
 * it. So once one such row is found, every row counts, whatever the plan says. Once k are found,
 * only those with lower ids are compared. */
#include "base/mem.h"
#include "base/order.h"
#include "shard/scorer.h"
#include "shard/search/scoring.h"
#include "shard/segment/remote_scan.h"

#include <stdlib.h>

struct scorer_ranking {
    struct search_step *step;
    const struct search_scope *scope;
    struct search_scoring *scoring;
    uint32_t *candidates; /* that the index of one segment has found */
    size_t candidates_len;
    float plateau; /* scorer_plateau */
    bool has_met_plateau;
};

static bool allows(const struct index_filter *f, uint32_t bit)
{
    return f->allowed == NULL || (f->allowed[bit / 8] >> (bit % 8) & 1) != 0;
}

static bool reads_vectors(const struct scorer_ranking *r)
{
    return r->scoring->scorer->kind != SCORER_RANDOM;
}

/* The first of the rows from `at` to `end` that needs a score; `end` if none does. */
static uint32_t next_row(const struct scorer_ranking *r, uint32_t at, uint32_t end)
{
    return r->scoring->sample != NULL ? search__next_sampled(r->scoring, at, end) : at;
}

static void push_row(struct scorer_ranking *r, uint64_t code, const void *row, uint32_t len)
{
    float score;
    if (search__score_row(r->scoring, row, len, &score)) {
        r->has_met_plateau = r->has_met_plateau || score == r->plateau;
        topk_push(&r->step->top, code, score);
    }
}

/* --- segments --------------------------------------------------------------------------------- */

static bool fetches_vectors(const struct scorer_ranking *r, const struct segment *segment)
{
    return segment_is_remote(segment) && reads_vectors(r) && r->scope->space.kind == VECTOR_DENSE;
}

struct fetched_rows {
    struct scorer_ranking *ranking;
    size_t segment;
    size_t scored; /* So many candidates are left out. */
};

static void push_fetched(void *arg, uint32_t ordinal, const void *vector)
{
    const struct fetched_rows *f = arg;
    if (bsearch(&ordinal, f->ranking->candidates, f->scored, sizeof(ordinal), order_u32) == NULL) {
        push_row(f->ranking, search_code(f->segment, ordinal), vector, 0);
    }
}

static enum shoal_err score_fetched(struct fetched_rows f, const struct index_filter *rows,
                                    struct errbuf *why)
{
    const struct search_scope *s = f.ranking->scope;
    return remote_scan_each(s->g->segments[f.segment].segment, s->q->space, rows, push_fetched, &f,
                            why);
}

/* next_row in a segment. Once all hits have the best score, only a lower id can win. */
static uint32_t next_ordinal(const struct scorer_ranking *r, const struct segment *segment,
                             uint32_t at, uint32_t end)
{
    const struct topk *top = &r->step->top;
    if (top->len == top->k && top->hits[0].score == r->plateau) {
        const struct row_place worst = search_place(top->hits[0].row);
        struct point_id id;
        if (generation_id(r->scope->g, &worst, &id) == SHOAL_OK) { /* The winners report damage. */
            return segment_next_before(segment, at, &id);
        }
    }
    return next_row(r, at, end);
}

/* Leaves out the candidates, which ascend and are scored already. */
static enum shoal_err scan_segment(struct scorer_ranking *r, const struct search_read *read,
                                   struct errbuf *why)
{
    const struct segment *segment = r->scope->g->segments[read->segment].segment;
    const uint32_t rows = segment_info(segment)->rows;
    const size_t scored = r->candidates_len;
    uint32_t len = 0;
    size_t next = 0;
    r->step->tally.scanned += read->rows.allowed_len;
    if (fetches_vectors(r, segment)) {
        return score_fetched((struct fetched_rows){ r, read->segment, scored }, &read->rows, why);
    }
    for (uint32_t at = 0; (at = next_ordinal(r, segment, at, rows)) < rows; at++) {
        while (next < scored && r->candidates[next] < at) {
            next++;
        }
        if (!allows(&read->rows, at) || (next < scored && r->candidates[next] == at)) {
            continue;
        }
        TRY(search__look_at_clock(r->scoring, why));
        const void *row = reads_vectors(r) ? segment_vector(segment, r->scope->q->space, at, &len)
                                           : NULL;
        push_row(r, search_code(read->segment, at), row, len);
    }
    return SHOAL_OK;
}

/* Appends what the index finds near a vector. */
static enum shoal_err add_candidates(struct scorer_ranking *r, const struct search_read *read,
                                     const float *vector, struct errbuf *why)
{
    const struct search_scope *s = r->scope;
    struct index_query iq = read->query;
    size_t n = 0;
    iq.vector = vector;
    TRY(shard__check_deadline(s->shard, s->q->deadline_ns, why));
    TRY(segment_search(s->g->segments[read->segment].segment, s->q->space, &iq, r->step->room, &n,
                       why));
    for (size_t j = 0; j < n; j++) {
        r->candidates[r->candidates_len++] = r->step->room[j].row;
    }
    return SHOAL_OK;
}

static enum shoal_err find_candidates(struct scorer_ranking *r, const struct search_read *read,
                                      struct errbuf *why)
{
    const struct search_plan *plan = r->step->plan;
    const struct scorer *scorer = r->scoring->scorer;
    if (plan->examples_sum != NULL) {
        return add_candidates(r, read, plan->examples_sum, why);
    }
    for (uint32_t e = 0; e < scorer->examples_len; e++) {
        if (scorer_leads(scorer, e)) {
            TRY(add_candidates(r, read, plan->vector + ((size_t)e * r->scope->space.dim), why));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err score_candidates(struct scorer_ranking *r, const struct search_read *read,
                                       struct errbuf *why)
{
    const struct segment *segment = r->scope->g->segments[read->segment].segment;
    TRY(find_candidates(r, read, why));
    qsort(r->candidates, r->candidates_len, sizeof(*r->candidates), order_u32);
    r->step->tally.segments++;
    if (fetches_vectors(r, segment)) {
        const struct index_filter rows = { .listed = r->candidates,
                                           .listed_len = r->candidates_len };
        return score_fetched((struct fetched_rows){ r, read->segment, 0 }, &rows, why);
    }
    for (size_t j = 0; j < r->candidates_len; j++) {
        const uint32_t at = r->candidates[j];
        uint32_t words;
        if (j == 0 || at != r->candidates[j - 1]) {
            push_row(r, search_code(read->segment, at),
                     segment_vector(segment, r->scope->q->space, at, &words), 0);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err score_segment(struct scorer_ranking *r, const struct search_read *read,
                                    struct errbuf *why)
{
    search__scoring_turn_to(r->scoring, read->segment);
    r->candidates_len = 0;
    if (read->way == SEARCH_WAY_INDEX && !r->has_met_plateau) {
        TRY(score_candidates(r, read, why));
        if (!r->has_met_plateau) {
            return SHOAL_OK;
        }
    }
    return scan_segment(r, read, why);
}

/* --- growing rows ----------------------------------------------------------------------------- */

static enum shoal_err score_chunk(struct scorer_ranking *r, size_t i, struct errbuf *why)
{
    const struct search_scope *s = r->scope;
    const struct chunk_view *v = &s->g->chunks[i];
    const struct index_filter rows = search__chunk_rows(s, i);
    if (v->chunk == NULL || rows.allowed_len == 0) {
        return SHOAL_OK;
    }
    for (uint32_t at = next_row(r, 0, v->rows); at < v->rows; at = next_row(r, at + 1, v->rows)) {
        if (!allows(&rows, at)) {
            continue;
        }
        TRY(search__look_at_clock(r->scoring, why));
        uint32_t len = 0;
        const void *row = reads_vectors(r)
                              ? chunk_vector(v->chunk, &s->g->schema, s->q->space, at, &len)
                              : NULL;
        push_row(r, search_growing_code(i, at), row, len);
    }
    r->step->tally.scanned += rows.allowed_len;
    return SHOAL_OK;
}

/* --- both ------------------------------------------------------------------------------------- */

enum shoal_err search__rank_by_scorer(struct search_step *step, struct errbuf *why)
{
    const struct search_plan *plan = step->plan;
    const size_t candidates_max = plan->leads * plan->read_hits_max;
    SCOPED(search__scoring_end) struct search_scoring scoring = { .row = NULL };
    SCOPED(mem_free) uint32_t *candidates = mem_array(candidates_max + 1, sizeof(*candidates));
    if (candidates == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %zu candidates", candidates_max);
    }
    TRY(search__scoring_begin(&scoring, step, why));
    struct scorer_ranking r = { .step = step,
                                .scope = plan->scope,
                                .scoring = &scoring,
                                .candidates = candidates,
                                .plateau = scorer_plateau(scoring.scorer) };
    for (size_t i = 0; i < plan->reads_len; i++) {
        TRY(score_segment(&r, &plan->reads[i], why));
    }
    search__scoring_turn_to(&scoring, SIZE_MAX);
    for (size_t i = 0; i < plan->chunks_len; i++) {
        TRY(score_chunk(&r, i, why));
    }
    return SHOAL_OK;
}
