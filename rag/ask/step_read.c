/* The steps that quote passages: "points", and "read" with "hop". */
#include "rag/answer/combine.h"
#include "rag/answer/hop.h"
#include "rag/answer/read.h"
#include "rag/answer/rival.h"
#include "rag/ask/step.h"

enum shoal_err step__points(const struct step_state *s, bool *is_meant, struct errbuf *why)
{
    struct answer_run *a = s->run;
    struct answer_draft *d = s->offer;
    const struct answer_search search = step__search(s);
    if (answer_draft_answers(&a->draft)) { /* A calculation has applied the conditions. */
        return SHOAL_OK;
    }
    enum shoal_err rc = answer_draft_init(d, ANSWER_STEP_POINTS, s->found, a->ctx->arena);
    rc = rc == SHOAL_OK ? section_find(&search, s->found, d, is_meant, why) : rc;
    if (rc != SHOAL_OK || d->text.len == 0) {
        return rc;
    }
    (void)answer__trace(a, ANSWER_STEP_POINTS, "%zu points, with confidence %.2f", d->sentences_len,
                        (double)d->confidence);
    step__offer(s);
    return SHOAL_OK;
}

/* The last entry that this leaves in a trace has the candidates as they compete. */
static enum shoal_err propose(const struct step_state *s, struct candidates *all,
                              struct errbuf *why)
{
    struct slice link = { NULL, 0 };
    enum shoal_err rc = read_passages(all, why);
    struct trace_step *entry = answer__trace(s->run, ANSWER_STEP_READ, "%zu sentences", all->len);
    if (rc == SHOAL_OK && all->kind != ANSWER_KIND_YES_NO) {
        rc = hop_follow(all, &link, why);
    }
    if (link.len > 0) {
        entry = answer__trace(s->run, ANSWER_STEP_HOP, "%.*s", STEP_TEXT(link));
    }
    if (rc == SHOAL_OK) {
        combine_likeliest(all);
    }
    return rc == SHOAL_OK && entry != NULL ? candidates_trace(all, entry) : rc;
}

enum shoal_err step__read(const struct step_state *s, struct errbuf *why)
{
    const struct answer_run *a = s->run;
    struct candidates *all = arena_array(a->ctx->arena, 1, sizeof(*all));
    TRY_ALLOC(all);
    all->gateway = a->gateway;
    all->models = a->models;
    all->collection = a->collection;
    all->ctx = a->ctx;
    all->filter = s->filter;
    all->question = a->question;
    all->kind = answer_kind_of(a->question, &all->asking);
    all->found = s->found;
    all->follows_up = s->topic.len > 0;
    TRY(words_of(a->question, a->ctx->arena, &all->asked));
    TRY(propose(s, all, why));
    if (all->len == 0) {
        return SHOAL_OK;
    }
    TRY(rival_draft(all, s->offer));
    step__offer(s);
    return SHOAL_OK;
}
