/* Rescoring on a node that has far more data than memory.
 *
 * Each vector then costs a read from the disk. If each segment rescored its own best rows, most of
 * these reads would be for rows that a later segment beats. So the segments answer by their codes
 * alone, and the best of all are rescored here, as index/rescore.c does it for one index. */
#include "base/page_faults.h"
#include "shard/search/step.h"

#include <math.h>

/* The errors of the codes are measured with so many rows at least. */
#define FIRST_ROWS_MIN 10
/* Fewer different errors than these say too little of the others. */
#define ERRORS_MIN 3
/* A row that is farther than so many errors behind the k-th hit is left out. */
#define ERRORS_AWAY 2.5f

static const struct segment *segment_of(const struct search_scope *s, const struct scan_hit *hit)
{
    return s->g->segments[hit->row >> 32].segment;
}

static struct packed vector_of(const struct search_scope *s, const struct scan_hit *hit)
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

/* Returns false if a row has no vector, as only in a damaged file. */
static bool compare_vectors(struct search_step *step, const struct scan_hit *hits, size_t len,
                            struct code_errors *errors)
{
    const struct search_scope *s = step->plan->scope;
    const bool reads_ahead = len > 1 && page_faults_are_recent(len);
    for (size_t i = 0; i < len && reads_ahead; i++) {
        segment_read_vector_ahead(segment_of(s, &hits[i]), s->q->space, (uint32_t)hits[i].row);
    }
    for (size_t i = 0; i < len; i++) {
        const struct packed v = vector_of(s, &hits[i]);
        if (v.at == NULL) {
            return false;
        }
        const float score = scan_score(s->space.distance, step->plan->vector, v);
        const double wrong = (double)score - (double)hits[i].score;
        if (wrong != 0 && wrong != errors->last) {
            errors->squares += wrong * wrong;
            errors->last = wrong;
            errors->len++;
        }
        topk_push(&step->top, hits[i].row, score);
    }
    return true;
}

static bool may_be_a_hit(const struct topk *top, float estimate, float error)
{
    return top->len < top->k || distance_better(top->distance, estimate, top->hits[0].score) ||
           !(fabsf(estimate - top->hits[0].score) > ERRORS_AWAY * error);
}

enum search_repeat search__rescore(struct search_step *step)
{
    const struct search_scope *s = step->plan->scope;
    struct topk *top = &step->top;
    struct topk *candidates = &step->candidates;
    topk_finish(candidates);
    topk_clear(top);
    const struct scan_hit *hits = candidates->hits;
    const size_t wanted = top->k > FIRST_ROWS_MIN ? top->k : FIRST_ROWS_MIN;
    const size_t first = wanted < candidates->len ? wanted : candidates->len;
    struct code_errors errors = { .len = 0 };
    if (!compare_vectors(step, hits, first, &errors)) {
        return SEARCH_VECTOR_IS_MISSING;
    }
    const float error = errors.len < ERRORS_MIN ? INFINITY : mean_error(&errors);
    size_t end = first;
    while (end < candidates->len && may_be_a_hit(top, hits[end].score, error)) {
        end++;
    }
    if (!compare_vectors(step, hits + first, end - first, &errors)) {
        return SEARCH_VECTOR_IS_MISSING;
    }
    for (size_t i = 0; i < end; i++) {
        segment_yield_vector(segment_of(s, &hits[i]), s->q->space, (uint32_t)hits[i].row);
    }
    /* If even the last candidate may be among the best, so may a row that was not kept. */
    return end == candidates->k && may_be_a_hit(top, hits[end - 1].score, mean_error(&errors))
               ? SEARCH_CODES_ARE_TOO_CLOSE
               : SEARCH_DONE;
}
