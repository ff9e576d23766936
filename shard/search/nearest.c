/* Ranks rows by their nearness to one vector: each segment as its read says (plan_nearest.c), and
 * the growing rows by a scan. One heap has the k best of all. */
#include "shard/search/effort.h"
#include "shard/search/pass.h"
#include "shard/search/step.h"

/* --- segments --------------------------------------------------------------------------------- */

/* Writes the segment's hits into the step's room. */
static enum shoal_err ask_segment(struct search_step *step, const struct search_read *read,
                                  const struct index_query *iq, size_t *n_out, struct errbuf *why)
{
    const struct search_scope *s = step->plan->scope;
    const struct shard_query *q = s->q;
    const struct segment *segment = s->g->segments[read->segment].segment;
    if (read->way == SEARCH_WAY_TENANT_GRAPH) {
        return segment_search_tenant(segment, q->space, read->tenant, iq, step->room, n_out, why);
    }
    if (read->way == SEARCH_WAY_SHARED_SCAN) {
        return search__scan_shared(step, segment, iq, n_out, why);
    }
    if (s->space.kind == VECTOR_DENSE) {
        return segment_search(segment, q->space, iq, step->room, n_out, why);
    }
    if (s->space.kind == VECTOR_MULTI) {
        return segment_search_multi(segment, q->space, iq->vector, q->vector_len, iq, step->room,
                                    n_out, why);
    }
    const struct sparse_query sparse = { .vector = sparse_of_words(iq->vector, q->vector_len),
                                         .k = iq->k,
                                         .filter = iq->filter,
                                         .has_threshold = q->has_threshold,
                                         .threshold = q->threshold,
                                         .exact = iq->exact,
                                         .deadline_ns = q->deadline_ns,
                                         .clock = shard__config(s->shard)->clock };
    return segment_search_sparse(segment, q->space, &sparse, step->room, n_out, why);
}

/* Among all rows, without the dead ones; *is_enough unless too many of the nearest were dead. */
static enum shoal_err ask_past_dead(struct search_step *step, const struct search_read *read,
                                    struct index_query iq, size_t *n_out, bool *is_enough,
                                    struct errbuf *why)
{
    const struct segment_view *v = &step->plan->scope->g->segments[read->segment];
    const size_t wanted = iq.k < v->live ? iq.k : v->live;
    size_t n = 0;
    size_t kept = 0;
    iq.k += SEARCH_SPARE_HITS(iq.k);
    iq.filter = NULL;
    TRY(ask_segment(step, read, &iq, &n, why));
    for (size_t i = 0; i < n; i++) {
        if (bits_get(v->alive, step->room[i].row)) {
            step->room[kept++] = step->room[i];
        }
    }
    *n_out = kept;
    *is_enough = kept >= wanted || (iq.has_worst && n < iq.k);
    return SHOAL_OK;
}

static enum shoal_err ask_living(struct search_step *step, const struct search_read *read,
                                 const struct index_query *iq, size_t *n_out, struct errbuf *why)
{
    bool is_enough = false;
    if (read->looks_past_dead && iq->k + SEARCH_SPARE_HITS(iq->k) <= SEARCH_K_MAX) {
        TRY(ask_past_dead(step, read, *iq, n_out, &is_enough, why));
    }
    return is_enough ? SHOAL_OK : ask_segment(step, read, iq, n_out, why);
}

/* Asks what the read says, and saves the work that the hits so far make needless. */
static enum shoal_err find_hits(struct search_step *step, const struct search_read *read,
                                size_t *n_out, struct errbuf *why)
{
    const struct topk *top = &step->top;
    const bool is_full = top->len == top->k;
    struct index_query iq = read->query;
    iq.progress = read->resumes ? &step->pass->indexes[read->segment] : NULL;
    /* Estimates may rule out a row that is just as good as the worst hit, and it may win a tie. */
    if (read->takes_worst && is_full && !topk_ends_in_tie(top)) {
        iq.has_worst = true;
        iq.worst = top->hits[0].score;
    }
    if (read->first_k > 0 && is_full) {
        struct index_query less = iq;
        less.k = read->first_k;
        less.ef = read->first_ef;
        TRY(ask_living(step, read, &less, n_out, why));
        if (*n_out < less.k ||
            distance_better(top->distance, top->hits[0].score, step->room[less.k - 1].score)) {
            return SHOAL_OK;
        }
    }
    return ask_living(step, read, &iq, n_out, why);
}

static enum shoal_err read_segment(struct search_step *step, const struct search_read *read,
                                   struct errbuf *why)
{
    size_t n = 0;
    TRY(find_hits(step, read, &n, why));
    for (size_t j = n; j-- > 0;) { /* the worst first: then the heap moves none */
        const uint64_t code = search_code(read->segment, step->room[j].row);
        topk_push(&step->top, code, step->room[j].score);
        if (step->candidates.k > 0) {
            topk_push(&step->candidates, code, step->room[j].score);
        }
    }
    if (search__is_indexed(step->plan, read)) {
        step->tally.segments++;
        step->tally.lists += read->index == INDEX_IVF_FLAT;
    } else {
        step->tally.scanned += read->rows.allowed_len;
    }
    return SHOAL_OK;
}

static enum shoal_err read_segments(struct search_step *step, struct errbuf *why)
{
    const struct search_plan *plan = step->plan;
    size_t ranged = 0;
    for (size_t i = 0; i < plan->reads_len; i++) {
        if (plan->reads[i].way == SEARCH_WAY_RANGES) {
            ranged++;
            continue;
        }
        if (plan->reads[i].way == SEARCH_WAY_NONE) {
            step->outcome.repeat = SEARCH_TENANT_GRAPH_IS_DAMAGED;
            return SHOAL_OK;
        }
        TRY(shard__check_deadline(plan->scope->shard, plan->scope->q->deadline_ns, why));
        TRY(read_segment(step, &plan->reads[i], why));
    }
    if (step->candidates.len > 0) {
        step->outcome.repeat = search__rescore(step);
    }
    return ranged > 0 ? search__read_ranges(step, why) : SHOAL_OK;
}

/* --- growing rows ----------------------------------------------------------------------------- */

/* Of the rows that are allowed (NULL: all) those that have a vector in the space. */
static const uint8_t *with_vectors(const struct chunk_view *v, uint32_t space,
                                   const uint8_t *allowed, uint8_t room[CHUNK_ROWS / 8])
{
    const uint16_t *spaces = v->chunk->spaces;
    if ((atomic_load_explicit(&v->chunk->lacking, memory_order_relaxed) >> space & 1) == 0) {
        return allowed;
    }
    memset(room, 0, CHUNK_ROWS / 8);
    for (uint32_t at = 0; at < v->rows; at++) {
        room[at / 8] = (uint8_t)(room[at / 8] | (spaces[at] >> space & 1) << (at % 8));
    }
    for (size_t byte = 0; allowed != NULL && byte < CHUNK_ROWS / 8; byte++) {
        room[byte] = (uint8_t)(room[byte] & allowed[byte]);
    }
    return room;
}

static void scan_dense(struct search_step *step, const struct chunk_view *v, const uint8_t *allowed,
                       uint64_t first)
{
    const struct search_scope *s = step->plan->scope;
    const struct packed from = space_packed(&s->space, v->chunk->vectors[s->q->space]);
    const struct screen *screen = atomic_load_explicit(&v->chunk->screens[s->q->space],
                                                       memory_order_acquire);
    if (screen != NULL) {
        screen_scan(screen, &step->top, step->plan->vector, from, v->rows, first, allowed);
    } else {
        scan_rows(&step->top, step->plan->vector, from, v->rows, first, allowed);
    }
}

/* Vectors that differ in length, one by one. A sparse one that shares no index with the query is no
 * answer. */
static void scan_open(struct search_step *step, const struct chunk_view *v, const uint8_t *allowed,
                      uint64_t first)
{
    const struct search_scope *s = step->plan->scope;
    const struct chunk_open *rows = v->chunk->open[s->q->space];
    const float *vector = step->plan->vector;
    for (uint32_t at = 0; at < v->rows; at++) {
        float score;
        if ((allowed == NULL || (allowed[at / 8] >> (at % 8) & 1) != 0) &&
            space_score(&s->space, vector, s->q->vector_len, rows->at[at], rows->len[at], &score)) {
            topk_push(&step->top, first + at, score);
        }
    }
}

static void scan_chunk(struct search_step *step, size_t i)
{
    const struct search_scope *s = step->plan->scope;
    const struct chunk_view *v = &s->g->chunks[i];
    const struct index_filter rows = search__chunk_rows(s, i);
    if (!generation_chunk_counts(s->g, i, s->q->space) || rows.allowed_len == 0) {
        return;
    }
    uint8_t room[CHUNK_ROWS / 8];
    const uint8_t *allowed = with_vectors(v, s->q->space, rows.allowed, room);
    if (s->space.kind == VECTOR_DENSE) {
        scan_dense(step, v, allowed, search_growing_code(i, 0));
    } else {
        scan_open(step, v, allowed, search_growing_code(i, 0));
    }
    step->tally.scanned += rows.allowed_len;
}

/* --- both ------------------------------------------------------------------------------------- */

enum shoal_err search__rank_nearest(struct search_step *step, struct errbuf *why)
{
    const struct search_plan *plan = step->plan;
    TRY(read_segments(step, why));
    if (step->outcome.repeat != SEARCH_DONE) {
        return SHOAL_OK;
    }
    for (size_t i = 0; i < plan->chunks_len; i++) {
        if (i % (SEARCH_DEADLINE_ROWS / CHUNK_ROWS) == 0) {
            TRY(shard__check_deadline(plan->scope->shard, plan->scope->q->deadline_ns, why));
        }
        scan_chunk(step, i);
    }
    return search__judge_query(plan, &step->top, &step->outcome, why);
}
