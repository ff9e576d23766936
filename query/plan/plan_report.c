#include "query/plan/plan_report.h"

#include "query/plan/plan_run.h"

#include <stdlib.h>

static int compare_hits(const void *a, const void *b)
{
    return point_id_compare(&((const struct shard_hit *)a)->id, &((const struct shard_hit *)b)->id);
}

bool query_stage_find(const struct query_stage *stage, const struct point_id *id, float *score)
{
    const struct shard_hit wanted = { .id = *id };
    const struct shard_hit *hit = bsearch(&wanted, stage->hits, stage->len, sizeof(wanted),
                                          compare_hits);
    if (hit != NULL) {
        *score = hit->score;
    }
    return hit != NULL || stage->has_all;
}

enum shoal_err plan__report_prefetches(const struct plan_run *run, struct query_report *out)
{
    struct query_stage *stages = arena_array(run->ctx->arena, run->steps_len, sizeof(*stages));
    if (stages == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < run->steps_len; i++) {
        const struct plan_step *step = &run->steps[i];
        const enum query_kind kind = step->node->kind;
        const size_t len = i == 0 ? 0 : step->len;
        struct shard_hit *hits = arena_array(run->ctx->arena, len, sizeof(*hits));
        if (hits == NULL) {
            return SHOAL_ENOMEM;
        }
        for (size_t k = 0; k < len; k++) {
            hits[k] = step->hits[k];
        }
        qsort(hits, len, sizeof(*hits), compare_hits);
        stages[i] = (struct query_stage){
            .hits = hits,
            .len = len,
            .prefetch = stages + (step->prefetch - run->steps),
            .prefetch_len = step->node->prefetch_len,
            .is_scored = kind != QUERY_BY_ID && kind != QUERY_ORDER_BY && kind != QUERY_SAMPLE,
            .has_all = step->stands_for_all,
        };
    }
    out->root = stages[0];
    return SHOAL_OK;
}
