/* Plans a search by a scorer. score.c carries it out.
 *
 * No index has the order of a scorer. When few rows count, each is compared with every example,
 * which is exact. In a large segment the index finds rows near each example that may lead to good
 * ones (scorer_leads), or near the sum of the examples. It finds more than are wanted, and these
 * are scored exactly.
 *
 * A scorer with negative examples only has its best rows far from all of them, where no index
 * leads. Then every row is compared. */
#include "shard/scorer.h"
#include "shard/search/plan.h"

#include <sys/param.h>

/* Products of components that a scan may take in one segment before its index is asked: about 10 ms
 * of one core. */
#define SCAN_WORK_MAX (64ULL << 20)
/* The same for a remote segment, where a scan fetches megabytes by then. */
#define REMOTE_WORK_MAX (1ULL << 20)
/* Candidates near each example: so many times what is wanted, and at least so many. */
#define POOL_FACTOR 8U
#define POOL_MIN 256U

static uint32_t count_leads(const struct search_plan *plan)
{
    const struct scorer *scorer = &plan->scope->q->scorer;
    if (plan->examples_sum != NULL) {
        return 1;
    }
    uint32_t leads = 0;
    for (uint32_t i = 0; i < scorer->examples_len; i++) {
        leads += scorer_leads(scorer, i);
    }
    return leads;
}

/* Only indexes over dense vectors are asked. */
static bool asks_index(const struct search_scope *s, const struct search_read *read, size_t pool)
{
    const uint64_t rows = read->rows.allowed_len;
    const uint64_t work_max = generation_is_remote(s->g) ? REMOTE_WORK_MAX : SCAN_WORK_MAX;
    return s->space.kind == VECTOR_DENSE && !s->q->params.exact && rows > pool &&
           rows * scorer_words(&s->q->scorer, s->space.dim) > work_max &&
           !segment_needs_rebuild(s->g->segments[read->segment].segment) &&
           search__index_fits(s, read->segment);
}

void search__plan_scorer(struct search_plan *plan)
{
    const struct search_scope *s = plan->scope;
    const size_t pool = MIN(MAX(plan->k * POOL_FACTOR, POOL_MIN), SEARCH_K_MAX);
    plan->leads = count_leads(plan);
    for (size_t i = 0; i < s->g->segments_len; i++) {
        struct search_read *read = search__add_read(plan, i);
        if (read != NULL && plan->leads > 0 && asks_index(s, read, pool)) {
            read->way = SEARCH_WAY_INDEX;
            read->query.k = pool;
            read->query.no_rescore = true; /* The scorer compares them exactly. */
            plan->read_hits_max = pool;
        }
    }
}
