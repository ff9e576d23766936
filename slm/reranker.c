#include "slm/reranker.h"

#include "base/mem.h"
#include "slm/pair_scorer.h"
#include "slm/probe.h"

#include <float.h>
#include <math.h>
#include <string.h>

_Static_assert(RERANKER_TEXTS_MAX <= PAIR_SCORER_TEXTS_MAX, "one call scores them");

struct reranker {
    struct pair_scorer scorer;
    /* libllama gives the probabilities of "yes" and "no" for Qwen3, and one logit for all others.
     */
    bool has_probabilities;
};

enum shoal_err reranker_open(const struct reranker_config *config, struct reranker **out,
                             struct errbuf *why)
{
    *out = NULL;
    struct reranker *r = mem_calloc(1, sizeof(*r));
    if (r == NULL) {
        return SHOAL_ENOMEM;
    }
    const struct model_info *info = reranker_info(r);
    enum shoal_err rc = pair_scorer__init(&r->scorer, &config->model, config->clock,
                                          config->threads, why);
    r->scorer.reads_in_parts = true;
    r->has_probabilities = strcmp(info->arch, "qwen3") == 0 || strcmp(info->arch, "qwen3vl") == 0;
    if (rc == SHOAL_OK && r->scorer.outputs != (r->has_probabilities ? 2 : 1)) {
        rc = err_set(why, SHOAL_EINVAL, "%s ranks no texts: it sorts them into %zu classes",
                     info->name, r->scorer.outputs);
    }
    if (rc != SHOAL_OK) {
        reranker_close(r);
        return rc;
    }
    *out = r;
    return SHOAL_OK;
}

void reranker_close(struct reranker *r)
{
    if (r != NULL) {
        pair_scorer__release(&r->scorer);
        mem_free(r);
    }
}

const struct model_info *reranker_info(const struct reranker *r)
{
    return &r->scorer.encoder.model.info;
}

enum shoal_err reranker_score(struct reranker *r, struct slice question, const struct slice *texts,
                              size_t len, uint64_t deadline_ns, float *scores,
                              struct model_input *each_out, struct errbuf *why)
{
    const struct text_pairs pairs = {
        .first = question, .seconds = texts, .len = len, .deadline_ns = deadline_ns
    };
    return reranker_score_pairs(r, &pairs, scores, each_out, why);
}

enum shoal_err reranker_score_pairs(struct reranker *r, const struct text_pairs *pairs,
                                    float *scores, struct model_input *each_out, struct errbuf *why)
{
    float outputs[2 * RERANKER_TEXTS_MAX];
    const size_t len = pairs->len;
    if (len > RERANKER_TEXTS_MAX) {
        return err_set(why, SHOAL_EINVAL, "%zu texts to rank; at most %d", len, RERANKER_TEXTS_MAX);
    }
    const enum shoal_err rc = pair_scorer__score(&r->scorer, pairs, outputs, each_out, why);
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        scores[i] = r->has_probabilities
                        ? logf(outputs[2 * i] + FLT_MIN) - logf(outputs[2 * i + 1] + FLT_MIN)
                        : outputs[i];
    }
    return rc;
}

enum shoal_err reranker_locate(struct reranker *r, struct slice question, const struct slice *texts,
                               size_t len, uint64_t deadline_ns, struct answer_location *out,
                               struct errbuf *why)
{
    const struct probe *probe = probe__find(&r->scorer.encoder.model);
    if (probe == NULL) {
        return err_set(why, SHOAL_EUNSUPPORTED, "%s has no probe", reranker_info(r)->name);
    }
    if (len > RERANKER_LOCATE_TEXTS_MAX) {
        return err_set(why, SHOAL_EINVAL, "%zu texts to look through; at most %d", len,
                       RERANKER_LOCATE_TEXTS_MAX);
    }
    const struct text_pairs pairs = { question, texts, len, .deadline_ns = deadline_ns };
    return probe__locate(probe, &r->scorer, &pairs, out, why);
}
