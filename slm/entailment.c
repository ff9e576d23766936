#include "slm/entailment.h"

#include "base/mem.h"
#include "slm/encoder/bert.h"
#include "slm/pair_scorer.h"

#include <math.h>
#include <string.h>

_Static_assert(ENTAILMENT_HYPOTHESES_MAX <= PAIR_SCORER_TEXTS_MAX, "one call scores them");

enum { LABEL_ENTAILMENT, LABEL_NEUTRAL, LABEL_CONTRADICTION, LABELS };

struct entailment {
    struct pair_scorer scorer;
    size_t output_of[LABELS]; /* Publishers order the labels as they like. */
};

static const char *label_of(const struct model *m, size_t i)
{
    return m->bert != NULL ? m->bert->labels[i] : llama_model_cls_label(m->llama, (uint32_t)i);
}

static bool find_labels(struct entailment *e)
{
    static const char *const words[LABELS] = { "entailment", "neutral", "contradiction" };
    if (e->scorer.outputs != LABELS) {
        return false;
    }
    for (size_t label = 0; label < LABELS; label++) {
        size_t i = 0;
        while (i < LABELS && strcmp(label_of(&e->scorer.encoder.model, i), words[label]) != 0) {
            i++;
        }
        if (i == LABELS) {
            return false;
        }
        e->output_of[label] = i;
    }
    return true;
}

enum shoal_err entailment_open(const struct entailment_config *config, struct entailment **out,
                               struct errbuf *why)
{
    *out = NULL;
    struct entailment *e = mem_calloc(1, sizeof(*e));
    if (e == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = pair_scorer__init(&e->scorer, &config->model, config->clock,
                                          config->threads, why);
    if (rc == SHOAL_OK && !find_labels(e)) {
        rc = err_set(why, SHOAL_EINVAL, "%s lacks the labels entailment, neutral and contradiction",
                     entailment_info(e)->name);
    }
    if (rc != SHOAL_OK) {
        entailment_close(e);
        return rc;
    }
    *out = e;
    return SHOAL_OK;
}

void entailment_close(struct entailment *e)
{
    if (e != NULL) {
        pair_scorer__release(&e->scorer);
        mem_free(e);
    }
}

const struct model_info *entailment_info(const struct entailment *e)
{
    return &e->scorer.encoder.model.info;
}

static void softmax(float logits[LABELS])
{
    const float top = fmaxf(logits[0], fmaxf(logits[1], logits[2]));
    float sum = 0;
    for (size_t i = 0; i < LABELS; i++) {
        logits[i] = expf(logits[i] - top);
        sum += logits[i];
    }
    for (size_t i = 0; i < LABELS; i++) {
        logits[i] /= sum;
    }
}

enum shoal_err entailment_judge(struct entailment *e, struct slice premise,
                                const struct slice *hypotheses, size_t len, uint64_t deadline_ns,
                                struct entailment_verdict *out, struct errbuf *why)
{
    float outputs[ENTAILMENT_HYPOTHESES_MAX * LABELS];
    struct model_input each[ENTAILMENT_HYPOTHESES_MAX];
    if (len > ENTAILMENT_HYPOTHESES_MAX) {
        return err_set(why, SHOAL_EINVAL, "%zu hypotheses; at most %d", len,
                       ENTAILMENT_HYPOTHESES_MAX);
    }
    const struct text_pairs pairs = { premise, hypotheses, len, .deadline_ns = deadline_ns };
    const enum shoal_err rc = pair_scorer__score(&e->scorer, &pairs, outputs, each, why);
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        float *own = outputs + i * LABELS;
        if (each[i].tokens == 0) {
            return err_set(why, SHOAL_ETIMEOUT, "deadline passed after %zu of %zu hypotheses", i,
                           len);
        }
        softmax(own);
        out[i] = (struct entailment_verdict){
            .entailment = own[e->output_of[LABEL_ENTAILMENT]],
            .neutral = own[e->output_of[LABEL_NEUTRAL]],
            .contradiction = own[e->output_of[LABEL_CONTRADICTION]],
            .input = each[i],
        };
    }
    return rc;
}
