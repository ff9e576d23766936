/* Whether a language model writes an answer, which one, and how far it is believed. */
#include "base/scope.h"
#include "models/default_writer.h"
#include "models/routing/alias_chat.h"
#include "models/routing/model_arrival.h"
#include "rag/answer/candidate.h"
#include "rag/answer/verify.h"
#include "rag/ask/answer_run.h"
#include "rag/retrieve/english.h"

#include <string.h>

/* The default generator is the operator's choice. Only one of the cluster's own takes its place. */
static void take_best(const struct answer_run *a, struct served_model *best)
{
    size_t len = 0;
    const struct served_model *list = answer__list_models(a, &len);
    for (size_t i = 0; i < len; i++) {
        if (list[i].kind == MODEL_GENERATOR && list[i].provider[0] == '\0' &&
            served_model_has_file(&list[i]) && served_model_is_better(&list[i], best)) {
            *best = list[i];
        }
    }
}

bool answer__choose_writer(struct answer_run *a)
{
    const struct ask_request *r = a->request;
    struct served_model *out = &a->writer;
    if (r->effort == ASK_EFFORT_QUICK ||
        alias_plan_find(a->models, r->model, out, NULL) != SHOAL_OK) {
        return false;
    }
    if (r->effort == ASK_EFFORT_THOROUGH && r->model.len == 0 &&
        strcmp(out->name, MODEL_ALIAS_DEFAULT) != 0 && out->provider[0] == '\0' &&
        !out->is_awaited) {
        take_best(a, out);
    }
    const bool writes = served_model_way(out) != MODEL_WAY_NONE;
    if (!writes && (r->effort == ASK_EFFORT_THOROUGH || r->model.len > 0)) {
        (void)err_set(&a->text_trouble, SHOAL_EINVAL, "%s has the answer mode `none`", out->name);
    }
    return writes;
}

static bool is_short_fact(const struct answer_run *a)
{
    const struct answer_draft *d = &a->draft;
    struct slice asking;
    return d->step == ANSWER_STEP_READ &&
           !answer_kind_is_open(answer_kind_of(a->question, &asking)) &&
           !answer_draft_form(d, d->sentences).has_lines &&
           english_is(a->question) == english_is(d->text);
}

static bool draft_leads(const struct answer_run *a)
{
    const struct answer_draft *d = &a->draft;
    const struct ask_request *r = a->request;
    const bool is_verified = d->confidence >= calibration.fitted.verified_min;
    return (is_verified || d->is_conflict || d->is_named_section) && r->effort == ASK_EFFORT_AUTO &&
           r->instructions.len == 0 && r->question.len <= ASK_QUESTION_MAX;
}

/* The size of a missing model is not known, unless it is the default one. */
static bool may_be_trusted(const struct served_model *model)
{
    return answer__is_trusted(model) ||
           (model->is_awaited && strcmp(model->name, DEFAULT_WRITER_NAME) != 0);
}

/* A rule is as sure of a question that it has misread. So a model with tools, which can do better,
 * is spared only a short fact whose quote has the question's words: an income is no margin. */
static enum shoal_err decide(struct answer_run *a)
{
    const struct answer_draft *d = &a->draft;
    bool is_literal = false;
    a->out->is_writing = false;
    if (!a->has_writer || (d->passages->len == 0 && !answer_draft_answers(d))) {
        return SHOAL_OK;
    }
    TRY(verify_has_words(d->text, a->question, a->ctx->arena, &is_literal));
    const bool is_plain_fact = is_literal && a->request->history_len == 0 && is_short_fact(a);
    const bool leads = draft_leads(a);
    a->way_min = leads ? MODEL_WAY_TOOLS : MODEL_WAY_PASSAGES;
    a->out->is_writing = !leads || (may_be_trusted(&a->writer) && !is_plain_fact);
    return SHOAL_OK;
}

/* The models come before any of them runs, so that a request that is refused for a download and
 * repeated has paid for no text. */
enum shoal_err answer__decide_on_writing(struct answer_run *a, struct errbuf *why)
{
    TRY(decide(a));
    if (a->out->is_writing && a->writer.is_awaited) {
        const enum shoal_err rc = model_arrival_await(a->models, a->ctx, a->writer.name, why);
        if (rc != SHOAL_OK) { /* If the answer goes on, its own call of the model tells why. */
            return candidates_can_do_without(a->ctx, rc, why) ? SHOAL_OK : rc;
        }
        a->has_writer = answer__choose_writer(a);
        TRY(decide(a));
    }
    return a->out->is_writing
               ? verify_await_checker(a->models, a->ctx, a->draft.passages->is_english, why)
               : SHOAL_OK;
}

enum shoal_err answer__plan_writers(struct answer_run *a, struct errbuf *why)
{
    const bool is_chosen = a->request->effort == ASK_EFFORT_THOROUGH;
    const char *name = is_chosen && a->writer.provider[0] == '\0' ? a->writer.name : "";
    const struct slice model = a->request->model.len > 0 ? a->request->model : slice_from_str(name);
    const enum shoal_err rc = alias_plan_make(a->models, MODEL_GENERATOR, model, a->plan, why);
    a->plan->way_min = a->way_min;
    return rc;
}

bool answer__trusts_target(const struct answer_run *a)
{
    struct served_model model;
    const struct slice name = slice_from_str(a->plan->targets[a->plan->at].model);
    return model_router_find(a->models, MODEL_GENERATOR, name, &model, NULL) == SHOAL_OK &&
           answer__is_trusted(&model);
}
