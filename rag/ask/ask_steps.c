/* The order of the steps that make drafts before a language model writes. ask.h lists them. */
#include "base/scope.h"
#include "rag/answer/conditions.h"
#include "rag/answer/procedure.h"
#include "rag/ask/step.h"
#include "rag/ask/understand.h"

#include <math.h>

static enum shoal_err understand(struct step_state *s, const struct chat_message *history,
                                 size_t history_len, struct errbuf *why)
{
    struct answer_run *a = s->run;
    struct slice asking;
    TRY(understand_follow_up(a, history, history_len, &s->whole, why));
    if (s->whole.topic.len > 0) {
        TRY(step__join(s->whole.topic, s->whole.answer, a->ctx->arena, &s->topic));
    }
    a->question = s->whole.question;
    a->earlier = s->whole.earlier;
    (void)answer__trace(a, ANSWER_STEP_UNDERSTAND, "\"%.*s\" wants %s", STEP_TEXT(a->question),
                        answer_kind_word(answer_kind_of(a->question, &asking)));
    return SHOAL_OK;
}

/* After "How is it installed on Debian?", "And on Gentoo?" would get the answer for Debian again.
 */
static enum shoal_err check_news(const struct step_state *s)
{
    struct answer_run *a = s->run;
    bool has = false;
    TRY(understand_has_news(a->question, s->whole.topic, s->found, a->ctx->arena, &has));
    if (!has && a->draft.step != ANSWER_STEP_COMPUTE) {
        a->draft.confidence = 0;
        (void)answer__trace(a, ANSWER_STEP_UNDERSTAND, "no passage has the new words");
    }
    return SHOAL_OK;
}

static enum shoal_err run_steps(struct step_state *s, struct errbuf *why)
{
    bool has_points = false;
    TRY(step__files(s, why));
    if (s->run->draft.text.len > 0) {
        return SHOAL_OK;
    }
    TRY(step__retrieve(s, why));
    TRY(step__compute(s, why));
    if (step__is_verified(s)) {
        return SHOAL_OK;
    }
    TRY(step__points(s, &has_points, why));
    if (has_points || step__is_verified(s)) {
        return SHOAL_OK;
    }
    TRY(step__read(s, why));
    return s->whole.is_ellipsis ? check_news(s) : SHOAL_OK;
}

static enum shoal_err check_quotes(struct answer_run *a)
{
    struct answer_draft *d = &a->draft;
    if (!answer_draft_is_quoted(d) || d->sentences_len == 0 ||
        d->confidence < calibration.fitted.verified_min) {
        return SHOAL_OK;
    }
    const struct cited_evidence evidence = { d->sentences, d->sentences_len, d->passages->list };
    const struct slice unmet = conditions_find_unmet(a->question, a->earlier, evidence);
    bool may_go_on = false;
    TRY(procedure_may_go_on(a->question, d, a->ctx->arena, &may_go_on));
    if (unmet.len == 0 && !may_go_on) {
        return SHOAL_OK;
    }
    SCOPED(buf_release) struct buf note = buf_make(ANSWER_BYTES_MAX);
    d->confidence = calibration_unverified_max();
    TRY(unmet.len > 0 ? buf_printf(&note, "(Not verified: the quote does not say \"%.*s\".)",
                                   STEP_TEXT(unmet))
                      : buf_append_str(&note, "(Not verified: further steps may follow.)"));
    return answer_draft_note(d, buf_slice(&note), a->ctx->arena);
}

enum shoal_err answer__draft(struct answer_run *a, struct slice question,
                             const struct chat_message *history, size_t history_len,
                             struct errbuf *why)
{
    struct step_state s = { .run = a,
                            .filter = a->request->filter,
                            .found = arena_array(a->ctx->arena, 1, sizeof(*s.found)),
                            .offer = arena_array(a->ctx->arena, 1, sizeof(*s.offer)) };
    if (s.found == NULL || s.offer == NULL) {
        return SHOAL_ENOMEM;
    }
    a->question = question;
    a->needs_calculation = false;
    a->draft = (struct answer_draft){ .step = ANSWER_STEP_RETRIEVE, .passages = s.found };
    enum shoal_err rc = understand(&s, history, history_len, why);
    rc = rc == SHOAL_OK ? run_steps(&s, why) : rc;
    if (s.whole.is_loose) {
        a->draft.confidence = fminf(a->draft.confidence, calibration_unverified_max());
    }
    provenance_add_passages(&a->out->provenance, a->draft.passages->list, a->draft.passages->len,
                            a->ctx->arena);
    a->hits = s.found;
    const struct answer_search search = step__search(&s);
    rc = rc == SHOAL_OK ? section_complete(&search, &a->draft, why) : rc;
    return rc == SHOAL_OK ? check_quotes(a) : rc;
}
