/* The order of the steps that make drafts before a language model writes, and the other readings of
 * a question that are tried if the first one fails. ask.h lists the steps. */
#include "server/rag/ask/step.h"
#include "server/rag/ask/understand.h"

#include <math.h>

/* --- one reading ------------------------------------------------------------------------------ */

static enum shoal_err understand(struct step_state *s, const struct chat_message *history,
                                 size_t history_len, struct errbuf *why)
{
    struct answer_run *a = s->run;
    struct slice asking;
    enum shoal_err rc = understand_follow_up(a, history, history_len, &s->whole, why);
    if (rc == SHOAL_OK && s->whole.topic.len > 0) {
        rc = step__join(s->whole.topic, s->whole.answer, a->ctx->arena, &s->topic);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    a->question = s->whole.question;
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
    const enum shoal_err rc = understand_has_news(a->question, s->whole.topic, s->found,
                                                  a->ctx->arena, &has);
    if (rc == SHOAL_OK && !has && a->draft.step != ANSWER_STEP_COMPUTE) {
        a->draft.confidence = 0;
        (void)answer__trace(a, ANSWER_STEP_UNDERSTAND, "no passage has the new words");
    }
    return rc;
}

/* Makes the drafts for a->question. *is_settled tells whether a step before "read" has ended it. */
static enum shoal_err try_reading(struct step_state *s, bool is_ellipsis, bool *is_settled,
                                  struct errbuf *why)
{
    const struct answer_run *a = s->run;
    bool has_points = false;
    *is_settled = true;
    s->has_guessed = slice_equal(a->question, s->whole.loose);
    enum shoal_err rc = step__files(s, why);
    if (rc != SHOAL_OK || a->draft.text.len > 0) {
        return rc;
    }
    rc = step__retrieve(s, why);
    rc = rc == SHOAL_OK ? step__compute(s, why) : rc;
    if (rc != SHOAL_OK || step__is_verified(s)) {
        return rc;
    }
    rc = step__points(s, &has_points, why);
    if (rc != SHOAL_OK || has_points || step__is_verified(s)) {
        return rc;
    }
    *is_settled = false;
    rc = step__read(s, why);
    return rc == SHOAL_OK && is_ellipsis ? check_news(s) : rc;
}

/* --- other readings --------------------------------------------------------------------------- */

/* This is all that a further reading changes. */
struct step_backup {
    struct step_state steps;
    struct slice question;
    struct answer_draft draft;
};

static struct step_backup back_up(const struct step_state *s)
{
    return (struct step_backup){ *s, s->run->question, s->run->draft };
}

static void restore(struct step_state *s, const struct step_backup *from)
{
    *s = from->steps;
    s->run->question = from->question;
    s->run->draft = from->draft;
}

static enum shoal_err read_again(struct step_state *s, struct errbuf *why)
{
    /* A draft may have the passages of the first try. */
    s->found = arena_array(s->run->ctx->arena, 1, sizeof(*s->found));
    const enum shoal_err rc = s->found == NULL ? SHOAL_ENOMEM : step__retrieve(s, why);
    return rc == SHOAL_OK && s->found->is_reranked ? step__read(s, why) : rc;
}

/* The reading of an ellipsis that is answered with more confidence stays. */
static enum shoal_err try_other_reading(struct step_state *s, bool *is_settled, struct errbuf *why)
{
    struct answer_run *a = s->run;
    const struct step_backup first = back_up(s);
    s->filter = a->request->filter;
    s->found = arena_array(a->ctx->arena, 1, sizeof(*s->found));
    a->question = s->whole.other_reading;
    a->draft = (struct answer_draft){ .step = ANSWER_STEP_RETRIEVE, .passages = s->found };
    (void)answer__trace(a, ANSWER_STEP_UNDERSTAND, "tried as \"%.*s\"", STEP_TEXT(a->question));
    const enum shoal_err rc = s->found == NULL ? SHOAL_ENOMEM
                                               : try_reading(s, true, is_settled, why);
    if (!answer_draft_answers(&a->draft) || a->draft.confidence <= first.draft.confidence) {
        restore(s, &first);
        *is_settled = false;
    }
    return rc;
}

static bool quote_alike(const struct answer_draft *a, const struct answer_draft *b)
{
    for (size_t i = 0; i < a->sentences_len && b->sentences_len > 0; i++) {
        const struct slice x = a->sentences[i].quote;
        const struct slice y = b->sentences[0].quote;
        if (memmem(x.data, x.len, y.data, y.len) != NULL ||
            memmem(y.data, y.len, x.data, x.len) != NULL) {
            return true;
        }
    }
    return false;
}

/* A follow-up may have too little confidence only because it has left its subject out. With the
 * subject, anything about that looks like an answer. So the second try counts only if it is sure,
 * or finds the sentence of the first. */
static enum shoal_err read_with_subject(struct step_state *s, struct errbuf *why)
{
    struct answer_run *a = s->run;
    const struct step_backup first = back_up(s);
    a->question = s->whole.with_subject;
    s->has_guessed = true;
    (void)answer__trace(a, ANSWER_STEP_UNDERSTAND, "tried as \"%.*s\"", STEP_TEXT(a->question));
    const enum shoal_err rc = read_again(s, why);
    if (!step__is_verified(s) &&
        !(answer_draft_answers(&a->draft) && quote_alike(&a->draft, &first.draft))) {
        restore(s, &first);
    }
    return rc;
}

/* The sentence that has answered the last question looks like an answer to most follow-ups.
 * Without their words it is right for fewer than half of them. */
static enum shoal_err check_repeat(const struct step_state *s)
{
    struct answer_run *a = s->run;
    bool is_repeat = false;
    const enum shoal_err rc = understand_is_repeat(&s->whole, &a->draft, a->ctx->arena, &is_repeat);
    if (rc != SHOAL_OK || !is_repeat) {
        return rc;
    }
    a->draft.confidence = calibration.fitted.answer_min;
    (void)answer__trace(a, ANSWER_STEP_UNDERSTAND, "the draft repeats the last answer");
    return answer_draft_note(
        &a->draft, SLICE_LIT("(This was said before; nothing better was found.)"), a->ctx->arena);
}

/* --- all of them ------------------------------------------------------------------------------ */

static enum shoal_err run_steps(struct step_state *s, struct errbuf *why)
{
    const struct answer_run *a = s->run;
    bool is_settled = false;
    enum shoal_err rc = try_reading(s, s->whole.is_ellipsis, &is_settled, why);
    if (rc == SHOAL_OK && !is_settled && !step__is_verified(s) && s->whole.other_reading.len > 0) {
        rc = try_other_reading(s, &is_settled, why);
    }
    if (rc == SHOAL_OK && !is_settled && !answer_draft_answers(&a->draft) &&
        s->whole.with_subject.len > 0 && s->found->is_reranked && a->draft.sentences_len > 0) {
        rc = read_with_subject(s, why);
    }
    rc = rc == SHOAL_OK ? check_repeat(s) : rc;
    if (s->has_guessed) {
        s->run->draft.confidence = fminf(a->draft.confidence, calibration_unverified_max());
    }
    return rc;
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
    provenance_add_passages(&a->out->provenance, a->draft.passages->list, a->draft.passages->len,
                            a->ctx->arena);
    a->hits = s.found;
    const struct answer_search search = step__search(&s);
    return rc == SHOAL_OK ? section_complete(&search, &a->draft, why) : rc;
}
