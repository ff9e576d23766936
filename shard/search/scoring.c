#include "shard/search/scoring.h"

#include "base/mem.h"
#include "shard/scorer.h"

#include <math.h>

enum shoal_err search__scoring_begin(struct search_scoring *c, const struct search_step *step,
                                     struct errbuf *why)
{
    const struct search_scope *s = step->plan->scope;
    *c = (struct search_scoring){ .plan = step->plan, .scorer = &s->q->scorer, .space = s->space };
    if (c->scorer->kind == SCORER_RANDOM) {
        rand_seeded_init(&c->rand, rand_u64(shard__config(s->shard)->rand));
        c->sample = s->q->ids == NULL ? &step->top : NULL; /* Listed points are all scored. */
    } else if (c->scorer->kind != SCORER_NEAREST) {
        c->row = mem_array((size_t)c->space.dim + c->scorer->examples_len, sizeof(*c->row));
        if (c->row == NULL) {
            return err_set(why, SHOAL_ENOMEM, "out of memory for a search");
        }
        c->similarities = c->row + c->space.dim;
    }
    return SHOAL_OK;
}

void search__scoring_end(struct search_scoring *c)
{
    mem_free(TAKE(c->row));
}

void search__scoring_turn_to(struct search_scoring *c, size_t segment)
{
    const struct search_scope *s = c->plan->scope;
    if (c->scorer->kind == SCORER_RANDOM) {
        return; /* It looks at no vector, and the space may be none. */
    }
    c->space.element = segment == SIZE_MAX
                           ? s->space.element
                           : segment_element(s->g->segments[segment].segment, s->q->space);
}

/* No random score up to this one gets into the sample. */
static double random_floor(const struct search_scoring *c)
{
    const struct topk *top = c->sample;
    return top != NULL && top->len == top->k ? (double)top->hits[0].score : 0;
}

uint32_t search__next_sampled(struct search_scoring *c, uint32_t at, uint32_t end)
{
    const double least = random_floor(c);
    if (least == 0) {
        return at;
    }
    if (least >= 1) {
        return end;
    }
    return (uint32_t)fmin(at + (log(1 - rand_unit(&c->rand.source)) / log(least)), end);
}

static void compare_with_examples(struct search_scoring *c, const void *row, uint32_t len)
{
    const struct scorer *scorer = c->scorer;
    const struct space *space = &c->space;
    const float *example = c->plan->vector;
    if (space->kind != VECTOR_DENSE) {
        for (uint32_t i = 0; i < scorer->examples_len; i++) {
            c->similarities[i] = space_similarity(space, example, scorer->lens[i], row, len);
            example += scorer->lens[i];
        }
        return;
    }
    const float *floats = row;
    if (!element_is_open(space->element, space->distance)) {
        packed_open(space_packed(space, row), 1, space->distance, c->row);
        floats = c->row;
    }
    scan_similarities(space->distance, floats, example, scorer->examples_len, space->dim,
                      c->similarities);
}

bool search__score_row(struct search_scoring *c, const void *row, uint32_t len, float *score)
{
    if (c->scorer->kind == SCORER_RANDOM) {
        *score = (float)(1 - ((1 - random_floor(c)) * (1 - rand_unit(&c->rand.source))));
        return true;
    }
    if (row == NULL) {
        return false;
    }
    if (c->scorer->kind == SCORER_NEAREST) {
        return space_score(&c->space, c->plan->vector, c->plan->scope->q->vector_len, row, len,
                           score);
    }
    if (c->space.kind == VECTOR_SPARSE && len == 0) {
        return false;
    }
    compare_with_examples(c, row, len);
    *score = scorer_score(c->scorer, c->similarities);
    return true;
}
