/* Scoring: gives single rows the score of a step's query, for score.c and listed.c.
 *
 * A random sample is the k rows with the highest random scores. Once it has k, it jumps to the next
 * row whose score would beat the last of them (Li's algorithm L for reservoirs, 1994).
 *
 * Threads: as step.h. */
#ifndef SHOAL_SHARD_SEARCH_SCORING_H
#define SHOAL_SHARD_SEARCH_SCORING_H

#include "base/rand.h"
#include "shard/search/step.h"

struct search_scoring {
    const struct search_plan *plan;
    const struct scorer *scorer;
    const struct topk *sample; /* of a random sample that may jump over rows; else NULL */
    struct space space;        /* with the element of the rows that are compared now */
    float *row;                /* owned: room for one as floats, and for its similarities */
    float *similarities;
    struct rand_seeded rand;
    uint32_t until_clock;
};

/* The caller ends it whatever the result. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err search__scoring_begin(struct search_scoring *c,
                                                      const struct search_step *step,
                                                      struct errbuf *why);
void search__scoring_end(struct search_scoring *c); /* a zeroed one is fine */
SCOPE_VALUE(struct search_scoring, search__scoring_end);

/* Rows of a segment are compared next; SIZE_MAX: those that grow. */
void search__scoring_turn_to(struct search_scoring *c, size_t segment);
/* The score of a row's vector (`len` as in struct vectors). False when the row is no answer: it has
 * no vector, or a sparse one that shares no index with the query. */
bool search__score_row(struct search_scoring *c, const void *row, uint32_t len, float *score);
/* For a `sample`: the first of the rows from `at` to `end` that needs a score; `end` if none does.
 */
uint32_t search__next_sampled(struct search_scoring *c, uint32_t at, uint32_t end);

/* Called for each row. Errors as shard__check_deadline. */
static inline enum shoal_err search__look_at_clock(struct search_scoring *c, struct errbuf *why)
{
    if (c->until_clock-- > 0) {
        return SHOAL_OK;
    }
    c->until_clock = SEARCH_DEADLINE_ROWS;
    return shard__check_deadline(c->plan->scope->shard, c->plan->scope->q->deadline_ns, why);
}

#endif
