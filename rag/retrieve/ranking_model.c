/* The calls to a reranking model, and its choice by the language. */
#include "models/routing/metered.h"
#include "rag/calibration.h"
#include "rag/retrieve/english.h"
#include "rag/retrieve/ranking.h"

#include <assert.h>
#include <string.h>

/* Half of the time that is left, so that what was read by then can still be answered. */
static uint32_t half_left_ms(const struct query_context *ctx)
{
    const uint64_t now_ns = clock_mono_ns(ctx->clock);
    const uint64_t left_ns = ctx->deadline_ns > now_ns ? ctx->deadline_ns - now_ns : 0;
    const uint64_t half_ms = left_ns / 2000000;
    return half_ms < UINT32_MAX ? (uint32_t)half_ms : UINT32_MAX;
}

/* A user's own reranker is asked in every language. The default one knows only English, and has a
 * multilingual one beside it. Returns false if no model knows the language. */
static bool choose_model(struct model_router *models, bool is_english, struct slice *name)
{
    struct served_model model;
    *name = (struct slice){ NULL, 0 };
    if (is_english || model_router_find(models, MODEL_RERANKER, *name, &model, NULL) != SHOAL_OK ||
        strcmp(model.name, calibration.english_reranker) != 0) {
        return true;
    }
    const struct slice other = slice_from_str(calibration.multilingual_reranker);
    if (model_router_find(models, MODEL_RERANKER, other, &model, NULL) != SHOAL_OK) {
        return false;
    }
    *name = other;
    return true;
}

bool ranking__is_calibrated(const char *model, bool is_at_provider)
{
    return !is_at_provider && (strcmp(model, calibration.english_reranker) == 0 ||
                               strcmp(model, calibration.multilingual_reranker) == 0);
}

bool ranking__has_calibrated(struct model_router *models)
{
    struct served_model model;
    return model_router_find(models, MODEL_RERANKER, SLICE_LIT(""), &model, NULL) == SHOAL_OK &&
           ranking__is_calibrated(model.name, model.provider[0] != '\0');
}

enum shoal_err ranking__ask(struct model_router *models, const struct query_context *ctx,
                            const struct ranking_texts *texts, float *logits,
                            struct rank_stats *stats, struct errbuf *why)
{
    const uint32_t half_ms = half_left_ms(ctx);
    struct rank_request request = {
        .question = texts->question,
        .texts = texts->list,
        .len = texts->len,
        .within_ms = texts->within_ms != 0 && texts->within_ms < half_ms ? texts->within_ms
                                                                         : half_ms,
    };
    *stats = (struct rank_stats){ .tokens = 0 };
    return choose_model(models, texts->is_english, &request.model)
               ? metered_rank(models, ctx, &request, logits, stats, why)
               : err_set(why, SHOAL_EUNAVAILABLE, "no reranker knows the language");
}

enum shoal_err ranking_score(struct model_router *models, const struct query_context *ctx,
                             const struct ranking_texts *texts, float *logits, struct errbuf *why)
{
    struct rank_stats stats;
    const enum shoal_err rc = ranking__ask(models, ctx, texts, logits, &stats, why);
    for (size_t i = 0; rc == SHOAL_OK && i < texts->len; i++) {
        logits[i] = isnan(logits[i]) ? calibration.reranking.late_logit : logits[i];
    }
    return rc;
}

enum shoal_err ranking_locate(struct model_router *models, const struct query_context *ctx,
                              const struct ranking_texts *texts, struct answer_location *out,
                              struct errbuf *why)
{
    struct worker_texts request = { .first = texts->question,
                                    .list = texts->list,
                                    .len = texts->len,
                                    .wait = { ctx->deadline_ns, ctx->flow } };
    return choose_model(models, texts->is_english, &request.model)
               ? model_router_locate(models, &request, out, why)
               : err_set(why, SHOAL_EUNAVAILABLE, "no reranker knows the language");
}

enum shoal_err ranking_read(struct model_router *models, const struct query_context *ctx,
                            struct slice question, const struct slice *texts, size_t len,
                            float *likely, uint64_t *truncated, struct errbuf *why)
{
    bool is_cut[RANKING_TEXTS_MAX] = { false };
    assert(len <= RANKING_TEXTS_MAX);
    struct rank_request request = { .question = question,
                                    .texts = texts,
                                    .len = len,
                                    .within_ms = half_left_ms(ctx),
                                    .truncated = is_cut };
    struct rank_stats stats;
    (void)choose_model(models, english_is(question), &request.model); /* Else the default tries. */
    TRY(metered_rank(models, ctx, &request, likely, &stats, why));
    for (size_t i = 0; i < len; i++) {
        if (isnan(likely[i])) {
            return err_set(why, SHOAL_ETIMEOUT,
                           "the reranker has read %zu of %zu texts in time; rerank fewer, or raise "
                           "the timeout",
                           i, len);
        }
        likely[i] = texts[i].len == 0 ? 0 : ranking_probability(likely[i]);
        if (truncated != NULL) {
            *truncated += is_cut[i];
        }
    }
    return SHOAL_OK;
}
