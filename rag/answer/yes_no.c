#include "rag/answer/yes_no.h"

#include "base/scan.h"
#include "rag/answer/read.h"
#include "rag/answer/verify.h"
#include "rag/question/statement.h"
#include "text/parts.h"

static enum shoal_err propose(struct candidates *all, struct answer_candidate c, bool says_yes,
                              const struct entailment_verdict *sentence,
                              const struct entailment_verdict *passage)
{
    const float sign = says_yes ? 1 : -1;
    float *f = c.features;
    c.step = ANSWER_STEP_ENTAIL;
    c.regression = REGRESSION_YES_NO;
    c.opening = says_yes ? "Yes." : "No.";
    /* The "Yes." of a FAQ is the answer's own, and so needs no question before it. */
    if (parts_asks(c.quotes[0].heading) && line_begins(c.quotes[0].text, c.opening)) {
        c.quotes[0].heading.len = 0;
    }
    f[FEATURE_SAYS_YES] = sign;
    f[FEATURE_SENTENCE_ENTAILS] = sign * candidate_logit_feature(sentence->entailment);
    f[FEATURE_SENTENCE_DENIES] = sign * candidate_logit_feature(sentence->contradiction);
    f[FEATURE_PASSAGE_ENTAILS] = sign * candidate_logit_feature(passage->entailment);
    f[FEATURE_PASSAGE_DENIES] = sign * candidate_logit_feature(passage->contradiction);
    return candidates_add(all, c);
}

enum shoal_err yes_no_decide(struct candidates *all, struct slice *statement, struct errbuf *why)
{
    struct entailment_verdict verdicts[2];
    struct slice judged;
    *statement = (struct slice){ NULL, 0 };
    if (all->len == 0 || all->list[0].regression != REGRESSION_RERANKER) {
        return SHOAL_OK;
    }
    const struct answer_candidate best = *candidates_best(all);
    const struct passage *p = best.quotes[0].passage;
    /* The entailment model would believe what a passage has struck out. */
    const bool has_struck = memmem(p->text.data, p->text.len, READ_STRUCK_MARK,
                                   strlen(READ_STRUCK_MARK)) != NULL;
    const struct slice premises[] = { best.quotes[0].text,
                                      has_struck ? best.quotes[0].text : p->text };
    enum shoal_err rc = statement_of(all->asking, all->ctx->arena, &judged);
    for (size_t i = 0; rc == SHOAL_OK && i < 2; i++) {
        rc = verify_entails(all->models, all->ctx, p, premises[i], judged, &verdicts[i], why);
    }
    if (rc != SHOAL_OK) {
        return candidates_can_do_without(rc, why) ? SHOAL_OK : rc;
    }
    *statement = judged;
    all->len = 0;
    rc = propose(all, best, true, &verdicts[0], &verdicts[1]);
    return rc == SHOAL_OK ? propose(all, best, false, &verdicts[0], &verdicts[1]) : rc;
}
