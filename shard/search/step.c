#include "shard/search/step.h"

#include "base/mem.h"
#include "shard/search/pass.h"
#include "shard/search/winners.h"

/* Texts go by their rows even if their points are listed. */
static bool ranks_list(const struct search_scope *s)
{
    return s->q->ids != NULL && s->ranking != SEARCH_BY_TEXT;
}

static int compare_codes(const void *generation, uint64_t a, uint64_t b)
{
    const struct row_place x = search_place(a);
    const struct row_place y = search_place(b);
    return generation_compare_ids(generation, &x, &y);
}

enum shoal_err search__step_begin(struct search_step *step, const struct search_plan *plan,
                                  struct search_pass *pass, struct errbuf *why)
{
    const struct search_scope *s = plan->scope;
    const size_t hits_len = plan->k + plan->candidates_len;
    const size_t versions_len = ranks_list(s) ? s->q->ids_len : 0;
    *step = (struct search_step){ .plan = plan, .pass = pass };
    step->memory = mem_alloc((hits_len * sizeof(struct scan_hit)) +
                             (versions_len * sizeof(*step->versions)) +
                             (plan->read_hits_max * sizeof(*step->room)));
    if (step->memory == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %u hits", plan->k);
    }
    struct scan_hit *hits = step->memory;
    step->versions = (uint64_t *)(void *)(hits + hits_len);
    step->room = (struct index_hit *)(void *)(step->versions + versions_len);
    /* In every other ranking a higher score is better. */
    const enum distance order = s->ranking == SEARCH_BY_NEARNESS ? s->space.distance : DISTANCE_DOT;
    topk_init(&step->top, order, hits, plan->k);
    step->top.ties = (struct tie_order){ .compare = compare_codes, .arg = s->g };
    if (plan->candidates_len > 0) {
        topk_init(&step->candidates, order, hits + plan->k, plan->candidates_len);
        step->candidates.ties = step->top.ties;
    }
    return plan->is_pass ? search__pass_prepare(pass, s, why) : SHOAL_OK;
}

void search__step_end(struct search_step *step)
{
    mem_free(TAKE(step->memory));
}

static enum shoal_err fill_top(struct search_step *step, struct errbuf *why)
{
    const struct search_scope *s = step->plan->scope;
    if (ranks_list(s)) {
        return search__rank_listed(step, why);
    }
    if (s->ranking == SEARCH_BY_TEXT) {
        return search__rank_texts(step, why);
    }
    return s->ranking == SEARCH_BY_SCORER ? search__rank_by_scorer(step, why)
                                          : search__rank_nearest(step, why);
}

enum shoal_err search__rank(struct search_step *step, struct errbuf *why)
{
    const struct search_scope *s = step->plan->scope;
    struct topk *top = &step->top;
    TRY(fill_top(step, why));
    if (step->outcome.repeat != SEARCH_DONE) {
        return SHOAL_OK;
    }
    topk_finish(top);
    step->ranked = top->len;
    while (s->q->has_threshold && step->ranked > 0 &&
           !distance_better(top->distance, top->hits[step->ranked - 1].score, s->q->threshold)) {
        step->ranked--;
    }
    return s->ranking == SEARCH_BY_TEXT ? search__place_texts(step, why) : SHOAL_OK;
}

enum shoal_err search__conclude(struct search_step *step, struct shard_hit *hits,
                                struct errbuf *why)
{
    const struct search_plan *plan = step->plan;
    struct search_outcome *outcome = &step->outcome;
    size_t winners = step->ranked;
    if (ranks_list(plan->scope)) {
        search__name_listed(step, hits);
        outcome->hits_len = winners;
        return SHOAL_OK;
    }
    if (plan->is_pass) {
        TRY(search__judge(step, &winners, why));
        if (outcome->repeat != SEARCH_DONE) {
            return SHOAL_OK;
        }
    }
    outcome->has_more = plan->k < plan->limit && step->ranked == plan->k;
    TRY(search__take_winners(step, winners, hits, &outcome->hits_len, why));
    outcome->repeat = outcome->hits_len < winners ? SEARCH_WINNER_IS_GONE : SEARCH_DONE;
    return SHOAL_OK;
}
