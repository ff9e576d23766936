#include "models/routing/alias_chat.h"

#include "limit/budget.h"
#include "models/routing/model_price.h"
#include "models/routing/model_router_private.h"
#include "models/routing/reply_check.h"
#include "models/routing/rollout_trial.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define BYTES_PER_TOKEN 4

struct alias_run {
    struct model_router *router;
    const struct query_context *ctx;
    struct alias_plan *plan;
    const struct generator_request *chat;
    const struct generate_listener *listener;
    bool has_begun; /* A piece was handed out. */
    /* These are of the present target. */
    const char *outcome;
    struct model_fallback fallback;
    bool is_late;
    struct reply_check reply;
};

/* --- the listener ----------------------------------------------------------------------------- */

static const struct generate_listener *begin(void *arg)
{
    struct alias_run *run = arg;
    run->has_begun = true;
    return run->listener;
}

static bool pass_piece(void *arg, struct slice text)
{
    struct alias_run *run = arg;
    const struct generate_listener *to = begin(run);
    reply_check_add(&run->reply, text);
    return to->piece(to->arg, text);
}

static bool pass_call(void *arg, const struct tool_call_delta *delta)
{
    struct alias_run *run = arg;
    const struct generate_listener *to = begin(run);
    run->reply.has_content = true;
    return to->call == NULL || to->call(to->arg, delta);
}

static bool pass_logprobs(void *run, const struct token_logprobs *token)
{
    const struct generate_listener *to = begin(run);
    return to->logprobs == NULL || to->logprobs(to->arg, token);
}

static bool pass_extra(void *run, enum generate_extra kind, struct slice text)
{
    const struct generate_listener *to = begin(run);
    return to->extra == NULL || to->extra(to->arg, kind, text);
}

static bool is_gone(void *arg)
{
    struct alias_run *run = arg;
    if (run->listener->is_gone(run->listener->arg)) {
        return true;
    }
    run->is_late = !run->has_begun && run->fallback.begin_by_ns != 0 &&
                   clock_mono_ns(run->ctx->clock) >= run->fallback.begin_by_ns;
    return run->is_late;
}

/* --- queues ----------------------------------------------------------------------------------- */

/* An entry lives on the stack of its request. */
struct generation_entry {
    const struct served_model *model;
    struct generation_entry *next;
};

/* Counts and enters in one step, so that a burst of requests cannot all see a short queue. */
static bool enter_queue(struct generation_list *list, struct generation_entry *entry, uint32_t max)
{
    uint32_t len = 0;
    SCOPED_LOCK(&list->mutex);
    for (const struct generation_entry *e = list->first; max > 0 && e != NULL; e = e->next) {
        len += strcmp(e->model->provider, entry->model->provider) == 0 &&
               model_names_match(e->model->name, entry->model->name);
    }
    if (max > 0 && len >= max) {
        return false;
    }
    entry->next = list->first;
    list->first = entry;
    return true;
}

static void leave_queue(struct generation_list *list, const struct generation_entry *entry)
{
    mutex_lock(&list->mutex);
    struct generation_entry **link = &list->first;
    while (*link != entry) {
        link = &(*link)->next;
    }
    *link = entry->next;
    mutex_unlock(&list->mutex);
}

/* --- one target ------------------------------------------------------------------------------- */

void alias_chat_count(const struct model_router *router, const struct alias_plan *plan,
                      const char *outcome)
{
    const struct metric_label labels[] = { { "alias", plan->alias },
                                           { "model", plan->targets[plan->at].model },
                                           { "outcome", outcome } };
    const struct metric_desc desc = { "shoal_alias_requests_total",
                                      "Requests that came to a target of an alias, by outcome.",
                                      labels, 3 };
    struct metric_counter *counter = NULL;
    if (router->metrics != NULL && plan->alias[0] != '\0') {
        (void)metrics_counter(router->metrics, &desc, &counter); /* NULL counts nothing. */
        metric_add(counter, 1);
    }
}

static uint64_t prompt_tokens(const struct generator_request *chat)
{
    uint64_t bytes = chat->messages_len + chat->prompt.len > 0
                         ? chat->prompt.len
                         : provider_terms_of(chat).prompt_bytes;
    for (size_t i = 0; i < chat->messages_len; i++) {
        bytes += chat->messages[i].content.len;
    }
    return bytes / BYTES_PER_TOKEN;
}

static enum shoal_err check_conditions(struct alias_run *run, const struct alias_target *t,
                                       const struct served_model *model, struct errbuf *why)
{
    if (!alias_plan_takes(run->plan, model)) {
        run->outcome = "size";
        return err_set(why, SHOAL_EUNAVAILABLE,
                       model->is_checked ? "its check does not allow this task"
                                         : "it is too small for this task");
    }
    if (t->max_prompt_tokens > 0 && prompt_tokens(run->chat) > t->max_prompt_tokens) {
        run->outcome = "length";
        return err_set(why, SHOAL_ETOOBIG,
                       "the prompt has about %" PRIu64 " tokens, and max_prompt_tokens is %" PRIu32,
                       prompt_tokens(run->chat), t->max_prompt_tokens);
    }
    run->outcome = "budget";
    return budget_check_money(run->ctx->budget, t->min_budget, why);
}

/* Another model may do better after these. The others are faults of the request or of this process.
 */
static bool is_models_fault(enum shoal_err rc)
{
    return rc == SHOAL_EUNAVAILABLE || rc == SHOAL_EBUSY || rc == SHOAL_ELIMITED ||
           rc == SHOAL_ETOOBIG || rc == SHOAL_EUNSUPPORTED || rc == SHOAL_EPROTO ||
           rc == SHOAL_ETIMEOUT || rc == SHOAL_EIO;
}

/* Every call of a model ends here. */
static void note_outcome(struct alias_run *run, enum shoal_err rc)
{
    const struct budget *budget = run->ctx->budget;
    if (rc == SHOAL_OK) {
        run->outcome = "answered";
    } else if (rc == SHOAL_ELIMITED && budget != NULL && !budget->told.allowed) {
        run->outcome = "budget";
    } else if (run->is_late) {
        run->outcome = "wait";
    } else if (rc == SHOAL_EUNAVAILABLE && run->fallback.is_deferred) {
        run->outcome = "paused";
    } else {
        run->outcome = rc == SHOAL_ETOOBIG ? "length" : "failure";
    }
}

static enum shoal_err call_target(struct alias_run *run, const struct alias_target *t,
                                  struct generate_stats *stats, struct errbuf *why)
{
    const struct generate_listener listener = { .piece = pass_piece,
                                                .is_gone = is_gone,
                                                .arg = run,
                                                .call = pass_call,
                                                .logprobs = pass_logprobs,
                                                .extra = pass_extra };
    struct generator_request chat = *run->chat;
    struct provider_terms terms = provider_terms_of(&chat);
    terms.needs_stream = t->max_wait_s > 0;
    terms.drops_empty = t->is_offered;
    chat.terms = &terms;
    struct model_router view = *run->router;
    view.fallback = &run->fallback;
    run->is_late = false;
    run->reply = (struct reply_check){ .len = 0 };
    if (t->max_wait_s > 0) {
        run->fallback.begin_by_ns = clock_mono_ns(run->ctx->clock) + (t->max_wait_s * NS_PER_S);
    }
    enum shoal_err rc = metered_chat(&view, run->ctx, slice_from_str(t->model), &chat, &listener,
                                     stats, why);
    if (run->is_late) {
        err_clear(why);
        rc = err_set(why, SHOAL_EUNAVAILABLE, "it has written nothing within %" PRIu32 " s",
                     t->max_wait_s);
    }
    note_outcome(run, rc);
    if (t->trial == 0 || rc == SHOAL_ECANCELED || strcmp(run->outcome, "budget") == 0 ||
        strcmp(run->outcome, "paused") == 0) {
        return rc;
    }
    const enum reply_fault fault = rc == SHOAL_OK ? reply_check_end(&run->reply, stats->finish)
                                                  : REPLY_FAILED;
    rollout_trial_note(run->router, t, fault, stats);
    if (fault == REPLY_EMPTY && t->is_offered && !run->has_begun) { /* The old model steps in. */
        run->outcome = "failure";
        return err_set(why, SHOAL_EUNAVAILABLE, "it has ended its reply without a word");
    }
    return rc;
}

static bool has_aliases(const struct model_router *router)
{
    size_t len = 0;
    SCOPED(catalog_map_unref) struct catalog_map *m = alias_plan_map(router);
    return m != NULL && catalog_records_list(m, MODEL_ALIAS_KIND, &len) != NULL && len > 0;
}

/* While there are aliases, a request that names a model itself counts in that one's queue too. */
static enum shoal_err try_target(struct alias_run *run, const struct alias_target *t,
                                 struct generate_stats *stats, struct errbuf *why)
{
    struct served_model model;
    const bool is_alias = run->plan->alias[0] != '\0';
    if (!is_alias && !has_aliases(run->router)) {
        return call_target(run, t, stats, why);
    }
    run->outcome = "unavailable";
    TRY(model_router_find(run->router, MODEL_GENERATOR, slice_from_str(t->model), &model, why));
    TRY(check_conditions(run, t, &model, why));
    struct generation_entry entry = { .model = &model };
    if (!enter_queue(run->router->generations, &entry, t->max_queue)) {
        run->outcome = "queue";
        return err_set(why, SHOAL_EBUSY, "it has %" PRIu32 " requests already", t->max_queue);
    }
    const enum shoal_err rc = call_target(run, t, stats, why);
    leave_queue(run->router->generations, &entry);
    return rc;
}

/* --- the whole -------------------------------------------------------------------------------- */

enum shoal_err alias_chat(struct model_router *router, const struct query_context *ctx,
                          struct alias_plan *plan, const struct generator_request *chat,
                          const struct generate_listener *listener, struct generate_stats *stats,
                          struct errbuf *why)
{
    struct alias_run run = {
        .router = router, .ctx = ctx, .plan = plan, .chat = chat, .listener = listener
    };
    char reasons[ERRBUF_TEXT_MAX] = "";
    size_t len = 0;
    for (struct alias_walk walk = { .deferred = 0 };;) {
        const struct alias_target *t = &plan->targets[plan->at];
        *stats = (struct generate_stats){ .prompt_tokens = 0 };
        alias_plan_fallback(router, MODEL_GENERATOR, plan, &walk, &run.fallback);
        run.outcome = "length";
        enum shoal_err rc = plan->prepare == NULL ? SHOAL_OK : plan->prepare(plan->arg, why);
        if (rc == SHOAL_OK) {
            rc = try_target(&run, t, stats, why);
        }
        alias_chat_count(router, plan, run.outcome);
        if (rc == SHOAL_OK) {
            plan->answered_len = plan->at + 1;
        }
        const bool is_last = rc == SHOAL_OK || run.has_begun ||
                             !(is_models_fault(rc) || t->is_offered) ||
                             clock_mono_ns(ctx->clock) >= ctx->deadline_ns;
        if (is_last || !alias_plan_next(plan, &walk, &run.fallback)) {
            return rc == SHOAL_OK || plan->alias[0] == '\0'
                       ? rc
                       : err_prefix(why, rc, "alias %s: %s%s", plan->alias, reasons, t->model);
        }
        const char *const words[] = { t->model, " (", run.outcome, "), then " };
        for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
            len = slice_put(reasons, sizeof(reasons), len, slice_from_str(words[i]));
        }
        err_clear(why);
        budget_forget_refusal(ctx->budget);
    }
}
