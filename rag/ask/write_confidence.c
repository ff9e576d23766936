/* How likely an answer is right that a language model has written. */
#include "rag/answer/candidate.h"
#include "rag/answer/conditions.h"
#include "rag/ask/answer_run.h"
#include "rag/retrieve/ranking.h"

#include <math.h>

/* What the small models make of the text. */
struct written_checks {
    const struct passage *cited; /* by the first sentence */
    float logit;                 /* that it answers the question; NaN: no reranker has read it */
    float support;               /* the least of a sentence */
    bool is_supported;           /* Each sentence is. */
    bool is_calculated;          /* One of them is. */
    bool is_suspect; /* One is contradicted, or the first has a number or a name of its own. */
};

static enum shoal_err check(const struct answer_run *a, struct written_checks *out,
                            struct errbuf *why)
{
    const struct passages *found = a->draft.passages;
    const struct slice text = buf_slice(&a->text);
    const struct ranking_texts request = { a->question, found->is_english, &text, 1, 0 };
    *out = (struct written_checks){ .cited = &found->list[a->out->sentences[0].citation],
                                    .logit = NAN,
                                    .support = 1,
                                    .is_supported = true };
    for (size_t i = 0; i < a->out->sentences_len; i++) {
        out->support = fminf(out->support, a->out->sentences[i].support);
        out->is_supported = out->is_supported && a->out->sentences[i].supported;
        out->is_calculated |= a->out->sentences[i].mark == MARK_CALCULATED;
        out->is_suspect |= a->out->sentences[i].mark == MARK_CONTRADICTED ||
                           a->out->sentences[0].support == 0;
    }
    if (!found->is_scored) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = ranking_score(a->models, a->ctx, &request, &out->logit, why);
    out->logit = rc == SHOAL_OK ? out->logit : NAN;
    return candidates_can_do_without(a->ctx, rc, why) ? SHOAL_OK : rc;
}

/* Sets the confidence by the regression, and shows its features in the trace. */
static enum shoal_err weigh_trusted(struct answer_run *a, const struct passage *cited,
                                    struct trace_step *entry)
{
    struct trace_candidate *c = arena_array(a->ctx->arena, 1, sizeof(*c));
    const char *text = arena_strndup(a->ctx->arena, a->text.data, a->text.len);
    if (c == NULL || text == NULL) {
        return SHOAL_ENOMEM;
    }
    *c = (struct trace_candidate){ .text = slice_make(text, a->text.len),
                                   .document = cited->document,
                                   .regression = REGRESSION_WRITE };
    float *f = c->features;
    f[FEATURE_BIAS] = 1;
    f[FEATURE_BEST_LOGIT] = candidate_logit_feature(a->draft.confidence);
    f[FEATURE_ENTAILED] = candidate_logit_feature(a->out->sentences[0].support);
    c->confidence = a->out->confidence = candidate_weigh(REGRESSION_WRITE, f);
    if (entry != NULL) {
        entry->candidates = c;
        entry->candidates_len = 1;
    }
    return SHOAL_OK;
}

enum shoal_err answer__weigh_written(struct answer_run *a, struct trace_step *entry, bool *passes,
                                     struct errbuf *why)
{
    struct written_checks checks;
    enum shoal_err rc = check(a, &checks, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const bool is_read = !isnan(checks.logit);
    const float checked = checks.support *
                          (is_read ? ranking_answers(checks.logit) : checks.cited->relevance);
    *passes = checks.is_supported && checked >= calibration.fitted.answer_min;
    const bool is_verifiable = checks.is_supported && checked >= calibration.fitted.verified_min;
    if (is_read && answer__trusts_target(a)) {
        rc = weigh_trusted(a, checks.cited, entry);
        /* The bound is not fitted. It lets an alias ask its next model. */
        a->out->confidence = fminf(a->out->confidence,
                                   checks.is_suspect ? calibration.fitted.answer_min / 2 : 1);
    } else {
        /* A model repeats the question in its answer, which the reranker takes for answering it. So
         * the checks can lower the confidence that the passages have earned, but not raise it. */
        const float earned = fmaxf(a->draft.confidence, calibration.fitted.answer_min);
        a->out->confidence = a->draft.passages->is_scored ? fminf(checked, earned) : checked;
    }
    const struct cited_evidence evidence = { a->out->sentences, a->out->sentences_len,
                                             a->draft.passages->list };
    /* A sentence is checked without its "Yes" or "No". */
    const bool has_opening = answer__opening_of(buf_slice(&a->text)) != NULL;
    if (!is_verifiable || !is_read || has_opening || a->lacks_some || a->draft.is_unverifiable ||
        conditions_find_unmet(a->question, a->earlier, evidence).len > 0 ||
        (a->needs_calculation && !checks.is_calculated &&
         answer_draft_form(&a->draft, a->out->sentences).has_row)) {
        a->out->confidence = fminf(a->out->confidence, calibration_unverified_max());
    }
    return rc;
}
