/* Escalation: while an alias's model writes an answer of too little confidence, the next one is
 * asked. Such an answer is held back until it is judged. The one with most confidence is given. */
#include "base/err_cause.h"
#include "limit/budget.h"
#include "models/routing/alias_chat.h"
#include "rag/ask/answer_run.h"

#include <string.h>

/* All that a model's writing changes, but for the trace. */
struct writing_state {
    struct answer_run run;
    struct answer out;
    struct slice text;
};

/* Only the calls of tools are told at once. */
static bool hold_event(void *listener, const struct answer_event *event)
{
    const struct ask_listener *real = listener;
    return event->kind != ANSWER_TOOL || real->on_event(real->arg, event);
}

static bool is_gone(void *listener)
{
    const struct ask_listener *real = listener;
    return real->is_gone(real->arg);
}

static enum shoal_err save(const struct answer_run *a, struct writing_state *to)
{
    to->run = *a;
    to->out = *a->out;
    to->text = slice_make(
        arena_strndup(a->ctx->arena, a->text.len > 0 ? a->text.data : "", a->text.len),
        a->text.len);
    return to->text.data == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* The text is left empty. */
static void restore(struct answer_run *a, struct writing_state *from)
{
    memcpy(from->out.trace, a->out->trace, sizeof(from->out.trace));
    from->out.trace_len = a->out->trace_len;
    from->out.cost = a->out->cost;
    from->run.text = a->text;
    from->run.stopped = a->stopped;
    from->run.step_ns = a->step_ns;
    *a = from->run;
    *a->out = from->out;
    buf_reset(&a->text);
}

/* Has the targets from plan->at on write. The writer is the first that is there. */
static enum shoal_err write_next(struct answer_run *a, struct errbuf *why)
{
    struct served_model model;
    for (size_t i = a->plan->at; i < a->plan->len; i++) {
        const struct slice name = slice_from_str(a->plan->targets[i].model);
        if (model_router_find(a->models, MODEL_GENERATOR, name, &model, NULL) == SHOAL_OK &&
            alias_plan_takes(a->plan, &model)) {
            a->writer = model;
            break;
        }
    }
    const enum shoal_err rc = answer__write(a, why);
    const bool is_passed_over = rc == SHOAL_EUNAVAILABLE || rc == SHOAL_EBUSY ||
                                rc == SHOAL_ETOOBIG;
    if (!is_passed_over || a->text.len > 0 || query_forbids_fallback(a->ctx, rc, why)) {
        return rc;
    }
    (void)err_repeat(&a->model_trouble, rc, why);
    err_clear(why);
    return SHOAL_OK; /* The passages speak for themselves, and a note says why. */
}

static float confidence_of(const struct answer *out)
{
    return out->is_generated ? out->confidence : 0;
}

/* `start` is the state before any model has written. */
static enum shoal_err write_best(struct answer_run *a, struct writing_state *start,
                                 struct writing_state *best, struct errbuf *why)
{
    struct alias_plan *plan = a->plan;
    const struct ask_listener held = { hold_event, is_gone, (void *)a->listener };
    uint64_t prompt_tokens = 0;
    uint64_t generated_tokens = 0;
    enum shoal_err rc = SHOAL_OK;
    for (bool is_first = true;; is_first = false, plan->at++) {
        a->listener = &held;
        rc = write_next(a, why);
        a->listener = start->run.listener;
        prompt_tokens += a->out->generation.prompt_tokens;
        generated_tokens += a->out->generation.generated_tokens;
        if (!is_first && rc != SHOAL_OK && rc != SHOAL_ENOMEM && rc != SHOAL_ECANCELED &&
            !query_forbids_fallback(a->ctx, rc, why)) {
            (void)err_repeat(&a->model_trouble, rc, why);
            budget_forget_refusal(a->ctx->budget);
            err_clear(why);
            rc = SHOAL_OK;
        }
        const bool has_failed = a->model_trouble.code != SHOAL_OK;
        const float confidence = confidence_of(a->out);
        if (rc == SHOAL_OK && has_failed && !is_first) { /* It stays at the earlier answer. */
            if (!best->out.is_generated) {
                best->run.model_trouble = a->model_trouble;
            }
        } else if (rc == SHOAL_OK && (is_first || confidence >= confidence_of(&best->out))) {
            rc = save(a, best);
        }
        if (rc != SHOAL_OK || has_failed || a->stopped || plan->at + 1 == plan->len ||
            confidence >= plan->targets[plan->at].min_confidence) {
            break;
        }
        alias_chat_count(a->models, plan, "low_confidence");
        restore(a, start);
    }
    if (rc == SHOAL_OK) {
        restore(a, best);
    }
    a->out->generation.prompt_tokens = prompt_tokens;
    a->out->generation.generated_tokens = generated_tokens;
    a->out->first_token_ns = 0;
    return rc == SHOAL_OK && best->text.len > 0 ? answer__say(a, best->text) : rc;
}

static bool may_escalate(const struct alias_plan *plan)
{
    for (size_t i = 0; i + 1 < plan->len; i++) {
        if (plan->targets[i].min_confidence > 0) {
            return true;
        }
    }
    return false;
}

enum shoal_err answer__write_in_turn(struct answer_run *a, struct errbuf *why)
{
    a->plan = arena_alloc(a->ctx->arena, sizeof(*a->plan));
    enum shoal_err rc = a->plan == NULL ? SHOAL_ENOMEM : answer__plan_writers(a, why);
    if (rc != SHOAL_OK || a->plan->alias[0] == '\0') {
        return rc != SHOAL_OK ? rc : answer__write(a, why);
    }
    if (!may_escalate(a->plan)) {
        return write_next(a, why);
    }
    struct writing_state *states = arena_array(a->ctx->arena, 2, sizeof(*states));
    rc = states == NULL ? SHOAL_ENOMEM : save(a, &states[0]);
    return rc == SHOAL_OK ? write_best(a, &states[0], &states[1], why) : rc;
}
