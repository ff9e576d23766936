#include "rag/service/inference/rerank_texts.h"

#include "models/routing/alias_plan.h"
#include "models/routing/metered.h"
#include "rag/retrieve/ranking.h"

#include <stdlib.h>

/* A worker is sent so many texts at a time, so that searches get their turn in between. */
#define BATCH_LEN 32

static int compare_texts(const void *a, const void *b)
{
    const struct ranked_text *x = a;
    const struct ranked_text *y = b;
    return x->logit != y->logit ? (x->logit < y->logit) - (x->logit > y->logit)
                                : (x->index > y->index) - (x->index < y->index);
}

/* Appends the scores of the next batch of texts. */
static enum shoal_err rank_batch(struct call *call, const struct rerank_texts_request *r,
                                 struct rerank_texts_reply *out)
{
    float logits[BATCH_LEN];
    bool truncated[BATCH_LEN] = { false };
    struct rank_stats stats = { 0 };
    /* Scores of two models cannot be compared, so only the first batch may go on to another. */
    const bool asks_alias = out->len == 0 &&
                            alias_plan_exists(models_router(call), MODEL_RERANKER, r->model);
    const struct rank_request batch = {
        .model = asks_alias ? r->model : slice_from_str(out->model.name),
        .question = r->question,
        .texts = r->texts + out->len,
        .len = r->len - out->len < BATCH_LEN ? r->len - out->len : BATCH_LEN,
        .within_ms = CALL_TIMEOUT_S_MAX * 1000U,
        .is_paid = true,
        .truncated = truncated,
        .bounds = r->bounds,
    };
    TRY(metered_rank(models_router(call), &call->ctx, &batch, logits, &stats, &call->why));
    if (asks_alias) {
        memcpy(out->model.name, stats.model, sizeof(out->model.name));
    }
    out->tokens += stats.tokens;
    memcpy(out->place, stats.place, sizeof(out->place));
    for (size_t i = 0; i < batch.len; i++, out->len++) {
        if (isnan(logits[i])) {
            return err_set(&call->why, SHOAL_ETIMEOUT,
                           "the model has read %zu of %zu texts in time", out->len, r->len);
        }
        out->list[out->len] = (struct ranked_text){ .index = (uint32_t)out->len,
                                                    .logit = logits[i],
                                                    .probability = ranking_probability(logits[i]),
                                                    .is_truncated = truncated[i] };
        out->truncated += truncated[i];
    }
    return SHOAL_OK;
}

enum shoal_err rerank_texts(struct call *call, const struct rerank_texts_request *request,
                            struct rerank_texts_reply *out)
{
    *out = (struct rerank_texts_reply){ .list = arena_array(call->arena, request->len,
                                                            sizeof(*out->list)) };
    TRY_ALLOC(out->list);
    TRY(models_choose(call, MODEL_RERANKER, request->model, &out->model));
    while (out->len < request->len) {
        TRY(call_is_abandoned(call) ? err_set(&call->why, SHOAL_ECANCELED, "the client has gone")
                                    : rank_batch(call, request, out));
    }
    qsort(out->list, out->len, sizeof(*out->list), compare_texts);
    out->len = request->limit > 0 && request->limit < out->len ? request->limit : out->len;
    return SHOAL_OK;
}
