/* Rescoring on a node that has far more data than memory.
 *
 * Each vector then costs a read from the disk. If each segment rescored its own best rows, most of
 * these reads would be for rows that a later segment beats. So the segments answer by their codes
 * alone, and the best of all are rescored here, as index/rescore.c does it for one index. */
#include "base/page_faults.h"
#include "shard/shard_search.h"
#include "shard/upkeep/build_budget.h"

#include <math.h>

#define SPARE_CANDIDATES(k) (2 * (k) + 16)
/* The errors of the codes are measured with so many rows at least. */
#define FIRST_ROWS_MIN 10
/* Fewer different errors than these say too little of the others. */
#define ERRORS_MIN 3
/* A row that is farther than so many errors behind the k-th hit is left out. */
#define ERRORS_AWAY 2.5f

size_t search__spare_candidates(const struct search *s)
{
    const struct search_params *p = &s->q->params;
    const bool is_plain = s->space.kind == VECTOR_DENSE && !s->filtered && !p->exact &&
                          !p->ignore_codes && !p->no_rescore && p->oversampling == 0;
    return is_plain && build_budget_lacks_cache(shard__config(s->shard)->budget)
               ? SPARE_CANDIDATES(s->k)
               : 0;
}

static const struct segment *segment_of(const struct search *s, const struct scan_hit *hit)
{
    return s->g->segments[hit->row >> 32].segment;
}

static struct packed vector_of(const struct search *s, const struct scan_hit *hit)
{
    const struct segment *segment = segment_of(s, hit);
    uint32_t len = 0;
    return (struct packed){ .at = segment_vector(segment, s->q->space, (uint32_t)hit->row, &len),
                            .dim = s->space.dim,
                            .element = segment_element(segment, s->q->space) };
}

/* What the estimates were wrong by. Candidates that came with true scores do not count, and copies
 * of a vector count once. */
struct code_errors {
    double squares;
    double last;
    size_t len;
};

static float mean_error(const struct code_errors *e)
{
    return e->len == 0 ? 0 : (float)sqrt(e->squares / (double)e->len);
}

static void compare_vectors(struct search *s, const struct scan_hit *hits, size_t len,
                            struct code_errors *errors)
{
    const bool reads_ahead = len > 1 && page_faults_are_recent(len);
    for (size_t i = 0; i < len && reads_ahead; i++) {
        segment_read_vector_ahead(segment_of(s, &hits[i]), s->q->space, (uint32_t)hits[i].row);
    }
    for (size_t i = 0; i < len; i++) {
        const struct packed v = vector_of(s, &hits[i]);
        if (v.at == NULL) { /* Only a damaged file lacks it. */
            s->lost++;
            continue;
        }
        const float score = scan_score(s->space.distance, s->vector, v);
        const double wrong = (double)score - (double)hits[i].score;
        if (wrong != 0 && wrong != errors->last) {
            errors->squares += wrong * wrong;
            errors->last = wrong;
            errors->len++;
        }
        topk_push(&s->top, hits[i].row, score);
    }
}

static bool may_be_a_hit(const struct search *s, float estimate, float error)
{
    return s->top.len < s->top.k ||
           distance_better(s->space.distance, estimate, s->top.hits[0].score) ||
           !(fabsf(estimate - s->top.hits[0].score) > ERRORS_AWAY * error);
}

bool search__rescore(struct search *s)
{
    topk_finish(&s->candidates);
    topk_clear(&s->top);
    const struct scan_hit *hits = s->candidates.hits;
    const size_t wanted = s->top.k > FIRST_ROWS_MIN ? s->top.k : FIRST_ROWS_MIN;
    const size_t first = wanted < s->candidates.len ? wanted : s->candidates.len;
    struct code_errors errors = { .len = 0 };
    compare_vectors(s, hits, first, &errors);
    const float error = errors.len < ERRORS_MIN ? INFINITY : mean_error(&errors);
    size_t end = first;
    while (end < s->candidates.len && may_be_a_hit(s, hits[end].score, error)) {
        end++;
    }
    compare_vectors(s, hits + first, end - first, &errors);
    for (size_t i = 0; i < end; i++) {
        segment_yield_vector(segment_of(s, &hits[i]), s->q->space, (uint32_t)hits[i].row);
    }
    return end < s->candidates.k || !may_be_a_hit(s, hits[end - 1].score, mean_error(&errors));
}
