/* The steps "files" and "compute": drafts of what rag/compute/ has calculated. */
#include "rag/ask/step.h"
#include "rag/compute/files.h"

static struct compute_request compute_request_of(const struct step_state *s)
{
    const struct answer_run *a = s->run;
    return (struct compute_request){
        .gateway = a->gateway,
        .collection = a->collection,
        .ctx = a->ctx,
        .filter = s->filter,
        .question = a->question,
        .earlier = a->earlier,
        .provenance = &a->out->provenance,
    };
}

typedef enum shoal_err compute_fn(const struct compute_request *r, struct passages *found,
                                  struct computation *out, struct errbuf *why);

static enum shoal_err compute(const struct step_state *s, enum answer_step step, compute_fn *run,
                              struct errbuf *why)
{
    const struct compute_request request = compute_request_of(s);
    struct answer_draft *d = s->offer;
    struct computation result = { .cited_len = 0 };
    enum shoal_err rc = answer_draft_init(d, step, s->found, request.ctx->arena);
    rc = rc == SHOAL_OK ? run(&request, d->passages, &result, why) : rc;
    s->run->needs_calculation = result.needs_calculation &&
                                result.confidence < calibration.fitted.verified_min;
    s->run->table = result.unsolved;
    if (rc == SHOAL_OK && result.dropped.len > 0) {
        (void)answer__trace(s->run, step, "%.*s", STEP_TEXT(result.dropped));
    }
    if (rc != SHOAL_OK || result.text.len == 0) {
        return rc;
    }
    d->text = result.text;
    d->confidence = result.confidence;
    d->cited_len = result.cited_len;
    d->evidence.words = result.quote;
    d->is_conflict = result.is_conflict && answer_draft_answers(d);
    _Static_assert(COMPUTED_SENTENCES_MAX <= ANSWER_DRAFT_SENTENCES_MAX, "a draft has room");
    for (size_t i = 0; i < result.sentences_len; i++) {
        const struct computed_sentence *c = &result.sentences[i];
        d->sentences[d->sentences_len++] = (struct answer_sentence){ .begin = c->begin,
                                                                     .end = c->end,
                                                                     .citation = c->citation,
                                                                     .quote = c->quote,
                                                                     .cells = c->cells };
    }
    (void)answer__trace(s->run, step, "%.*s, with confidence %.2f", STEP_TEXT(result.query),
                        (double)result.confidence);
    step__offer(s);
    return SHOAL_OK;
}

/* "The latest minutes" are one document, and only that is searched. */
static enum shoal_err choose_file(struct step_state *s, struct errbuf *why)
{
    const struct compute_request request = compute_request_of(s);
    struct file_choice choice = { .filter = NULL };
    const enum shoal_err rc = files_choose(&request, &choice, why);
    if (rc == SHOAL_OK && choice.document.len > 0) {
        s->filter = choice.filter;
        s->run->question = choice.question;
        (void)answer__trace(s->run, ANSWER_STEP_FILES, "%.*s is meant", STEP_TEXT(choice.document));
    }
    if (rc == SHOAL_OK && choice.answer.len > 0) {
        struct answer_draft *d = &s->run->draft;
        d->step = ANSWER_STEP_FILES;
        d->text = d->evidence.words = choice.answer;
        d->confidence = choice.confidence;
    }
    return rc;
}

enum shoal_err step__files(struct step_state *s, struct errbuf *why)
{
    const enum shoal_err rc = compute(s, ANSWER_STEP_FILES, files_answer, why);
    return rc == SHOAL_OK && s->run->draft.text.len == 0 ? choose_file(s, why) : rc;
}

enum shoal_err step__compute(const struct step_state *s, struct errbuf *why)
{
    return compute(s, ANSWER_STEP_COMPUTE, compute_answer, why);
}
