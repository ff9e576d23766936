/* Step: what the steps share that make drafts for one question. ask_steps.c runs them in their
 * order. Each offers a draft, and the best one stays in run->draft.
 *
 * It is private to the files step_*.c and ask_steps.c. Threads: that of the answer; blocks. */
#ifndef SHOAL_RAG_ASK_STEP_H
#define SHOAL_RAG_ASK_STEP_H

#include "rag/answer/section.h"
#include "rag/ask/answer_run.h"
#include "rag/question/conversation.h"

/* These are the arguments of a "%.*s". */
#define STEP_TEXT(s) (int)(s).len, (s).len > 0 ? (s).data : ""

struct step_state {
    struct answer_run *run;
    struct follow_up whole;
    struct slice topic; /* the turn before the question, with its answer */
    const struct filter *filter;
    struct passages *found;
    struct answer_draft *offer; /* room for the draft of the step under way */
};

static inline bool step__is_verified(const struct step_state *s)
{
    const struct answer_draft *best = &s->run->draft;
    return best->text.len > 0 && best->confidence >= calibration.fitted.verified_min;
}

/* Makes s->offer the run's draft if it is the better one. */
static inline void step__offer(const struct step_state *s)
{
    struct answer_run *a = s->run;
    struct answer_draft *d = s->offer;
    /* A row has at best the operands of a calculation. */
    const bool is_operand = a->needs_calculation && d->step != ANSWER_STEP_COMPUTE &&
                            d->sentences_len > 0 && answer_draft_form(d, d->sentences).has_row;
    const bool is_calculated = a->draft.step == ANSWER_STEP_COMPUTE &&
                               answer_draft_answers(&a->draft);
    if (is_operand && d->confidence > calibration_unverified_max()) {
        d->confidence = calibration_unverified_max();
    }
    if (!(is_operand && is_calculated) && d->text.len > 0 &&
        (a->draft.text.len == 0 || d->confidence > a->draft.confidence)) {
        a->draft = *d;
    }
}

static inline struct answer_search step__search(const struct step_state *s)
{
    const struct answer_run *a = s->run;
    return (struct answer_search){
        .collection = a->collection, .ctx = a->ctx, .text = a->question, .filter = s->filter
    };
}

/* Joins two texts with a blank, in the arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err step__join(struct slice a, struct slice b, struct arena *arena,
                                           struct slice *out);
/* Finds passages for the question, whose spelling it mends, and sets s->found to them. */
SHOAL_MUST_CHECK enum shoal_err step__retrieve(struct step_state *s, struct errbuf *why);

/* Answers from the list of documents, or narrows s->filter to the one that is meant. */
SHOAL_MUST_CHECK enum shoal_err step__files(struct step_state *s, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err step__compute(const struct step_state *s, struct errbuf *why);

/* *is_meant tells whether the question surely wants points, and has got them. */
SHOAL_MUST_CHECK enum shoal_err step__points(const struct step_state *s, bool *is_meant,
                                             struct errbuf *why);
/* Runs "read", and then "hop". */
SHOAL_MUST_CHECK enum shoal_err step__read(const struct step_state *s, struct errbuf *why);

#endif
