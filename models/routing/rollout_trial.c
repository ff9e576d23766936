#include "models/routing/rollout_trial.h"

#include "base/log.h"
#include "models/routing/alias_plan.h"
#include "models/routing/model_router_private.h"
#include "server/gateway/gateway.h"
#include "server/gateway/gateway_config.h"

#include <string.h>

/* Each write sends the catalog's map to all processes, so writes are rare. */
#define WRITE_EVERY_NS UINT64_C(2000000000)
#define WRITE_TRIES_MAX 8
/* Replies differ in length, so speed is the time that one of so many tokens would take. */
#define TYPICAL_TOKENS 32

static uint64_t number_of(const struct rollout *r)
{
    return (r->id * ROLLOUT_STAGES) + r->machine.stage;
}

/* The caller holds the mutex. The number 0 finds a free entry. */
static struct rollout_trial *find_trial(struct rollout_trials *trials, uint64_t number)
{
    for (size_t i = 0; i < ROLLOUTS_MAX; i++) {
        if (trials->list[i].number == number) {
            return &trials->list[i];
        }
    }
    return NULL;
}

/* --- requests --------------------------------------------------------------------------------- */

/* Returns whether this gateway counts for the trial, and has found no harm. *offers says whether it
 * is then the new model's turn. */
static bool join_trial(struct rollout_trials *trials, const struct rollout *r, bool *offers)
{
    struct rollout_machine ahead = r->machine;
    mutex_lock(&trials->mutex);
    struct rollout_trial *t = find_trial(trials, number_of(r));
    if (t == NULL && (t = find_trial(trials, 0)) != NULL) {
        *t = (struct rollout_trial){ .number = number_of(r), .slower = r->slower };
    }
    if (t != NULL) {
        rollout_rule_step(&ahead, &t->tally.counts);
        t->is_halted = ahead.state == ROLLOUT_ROLLED_BACK;
    }
    const bool goes_on = t != NULL && !t->is_halted;
    *offers = goes_on && rollout_rule_offers(&r->machine, &t->owed, rand_system());
    mutex_unlock(&trials->mutex);
    return goes_on;
}

static bool find_generator(struct model_router *router, const char *name, struct served_model *out)
{
    return model_router_find(router, MODEL_GENERATOR, slice_from_str(name), out, NULL) == SHOAL_OK;
}

/* Follows complete rollouts from the target's model, and returns whether a running one is left. */
static bool follow(struct model_router *router, const struct catalog_map *m,
                   struct alias_target *target, struct rollout *out)
{
    struct served_model model;
    char name[MODEL_NAME_MAX + 1];
    const bool is_default = target->model[0] == '\0';
    if (is_default && !find_generator(router, "", &model)) {
        return false;
    }
    memcpy(name, is_default ? model.name : target->model, sizeof(name));
    for (size_t hops = 0; hops < ROLLOUTS_MAX; hops++) {
        const struct catalog_record *record = rollout_find(m, name);
        if (record == NULL || rollout_parse(record, out, NULL) != SHOAL_OK ||
            out->machine.state == ROLLOUT_ROLLED_BACK) {
            return false;
        }
        const bool is_reached = find_generator(router, out->model, &model);
        if (out->machine.state == ROLLOUT_RUNNING) {
            return is_reached;
        }
        memcpy(name, out->model, sizeof(name));
        if (is_reached) {
            memcpy(target->model, name, sizeof(name));
        }
    }
    return false;
}

void rollout_trial_plan(struct model_router *router, const struct catalog_map *m, bool is_request,
                        struct alias_plan *plan)
{
    size_t len = 0;
    bool may_join = is_request;
    if (m != NULL) {
        (void)catalog_records_list(m, ROLLOUT_KIND, &len);
    }
    for (size_t i = 0; len > 0 && i < plan->len; i++) {
        struct alias_target *t = &plan->targets[i];
        struct rollout r;
        bool offers = false;
        if (!follow(router, m, t, &r) || !may_join || !join_trial(router->trials, &r, &offers)) {
            continue;
        }
        may_join = false;
        /* The old model's try after a failure is not counted: such requests are no fair sample. */
        if (offers && alias_plan_offer(plan, i, r.model)) {
            const bool is_sooner = t->max_wait_s > 0 && t->max_wait_s < r.max_wait_s;
            t->max_wait_s = is_sooner ? t->max_wait_s : r.max_wait_s;
            i++;
        }
        t->trial = number_of(&r);
    }
}

static void add_loss(struct model_router *router, const struct alias_target *target,
                     enum rollout_measure measure, double loss)
{
    if (target->trial == 0) {
        return;
    }
    mutex_lock(&router->trials->mutex);
    struct rollout_trial *t = find_trial(router->trials, target->trial);
    if (t != NULL) {
        const bool is_scaled = measure == ROLLOUT_SPEED && !target->is_offered;
        rollout_tally_add(&t->tally, measure, target->is_offered,
                          is_scaled ? loss * (double)t->slower : loss);
    }
    mutex_unlock(&router->trials->mutex);
}

void rollout_trial_note(struct model_router *router, const struct alias_target *target,
                        enum reply_fault fault, const struct generate_stats *stats)
{
    add_loss(router, target, ROLLOUT_ERRORS, fault);
    if (fault == REPLY_FAILED || stats->first_token_ns == 0 ||
        stats->first_token_ns > stats->total_ns) {
        return;
    }
    const double writing_ns = (double)(stats->total_ns - stats->first_token_ns);
    const uint64_t tokens = stats->generated_tokens;
    const double token_ns = tokens > 1 ? writing_ns / (double)(tokens - 1) : 0;
    add_loss(router, target, ROLLOUT_SPEED,
             (double)stats->first_token_ns + (TYPICAL_TOKENS * token_ns));
}

void rollout_trial_note_answer(struct model_router *router, const struct alias_target *target,
                               bool is_verified)
{
    add_loss(router, target, ROLLOUT_VERIFIED, !is_verified);
}

/* --- the record ------------------------------------------------------------------------------- */

/* Finds the running rollout that the trial is the present stage of. */
static bool read_trial(struct gateway *g, uint64_t number, struct rollout *out, uint64_t *revision)
{
    size_t len = 0;
    bool is_found = false;
    struct catalog_map *m = gateway_map(g);
    struct catalog_record *const *list = catalog_records_list(m, ROLLOUT_KIND, &len);
    for (size_t i = 0; i < len && !is_found; i++) {
        is_found = rollout_parse(list[i], out, NULL) == SHOAL_OK &&
                   out->machine.state == ROLLOUT_RUNNING && number_of(out) == number;
        *revision = list[i]->revision;
    }
    catalog_map_unref(m);
    return is_found;
}

static void tell_step(struct gateway *g, const struct rollout *r)
{
    static const char *const steps[] = { "next_stage", "complete", "rolled_back" };
    const struct metric_label label = { "step", steps[r->machine.state] };
    const struct metric_desc desc = { "shoal_rollout_steps_total",
                                      "Steps that rollouts have taken by themselves.", &label, 1 };
    struct metric_counter *counter = NULL;
    (void)metrics_counter(gateway_metrics(g), &desc, &counter); /* NULL counts nothing. */
    metric_add(counter, 1);
    log_info("a rollout has taken a step", LOG_STR("step", label.value), LOG_STR("model", r->model),
             LOG_STR("replaces", r->replaces));
}

/* SHOAL_ENOTFOUND: the trial is over. */
static enum shoal_err write_counts(struct gateway *g, uint64_t number,
                                   const struct rollout_counts *counts)
{
    enum shoal_err rc = SHOAL_ECONFLICT;
    for (unsigned i = 0; i < WRITE_TRIES_MAX && rc == SHOAL_ECONFLICT; i++) {
        struct rollout r;
        uint64_t revision = 0;
        if (!read_trial(g, number, &r, &revision)) {
            return SHOAL_ENOTFOUND;
        }
        if (counts->old_requests + counts->new_requests == 0) {
            return SHOAL_ECONFLICT;
        }
        rollout_rule_step(&r.machine, counts);
        rc = rollout_put(gateway_parts(g)->directory, &r, revision,
                         clock_mono_ns(gateway_clock(g)) + WRITE_EVERY_NS, NULL);
        if (rc == SHOAL_OK && (r.machine.state != ROLLOUT_RUNNING || number_of(&r) != number)) {
            tell_step(g, &r);
        }
    }
    return rc;
}

static void subtract(struct rollout_counts *from, const struct rollout_counts *counts)
{
    from->old_requests -= counts->old_requests;
    from->new_requests -= counts->new_requests;
    for (size_t i = 0; i < ROLLOUT_MEASURES; i++) {
        from->pairs[i].worse -= counts->pairs[i].worse;
        from->pairs[i].better -= counts->pairs[i].better;
        from->pairs[i].tied -= counts->pairs[i].tied;
    }
}

/* After a write of unknown outcome the counts are given up, since counting them twice would break
 * the rule's bounds. Those that call for a rollback are kept: it is the safe side. */
static void write_trial(struct gateway *g, struct rollout_trials *trials, struct rollout_trial *t)
{
    mutex_lock(&trials->mutex);
    const struct rollout_trial seen = *t;
    mutex_unlock(&trials->mutex);
    if (seen.number == 0) {
        return;
    }
    const enum shoal_err rc = write_counts(g, seen.number, &seen.tally.counts);
    mutex_lock(&trials->mutex);
    if (rc == SHOAL_ENOTFOUND) {
        t->number = 0;
    } else if (rc == SHOAL_OK || (rc != SHOAL_ECONFLICT && !t->is_halted)) {
        subtract(&t->tally.counts, &seen.tally.counts);
    }
    mutex_unlock(&trials->mutex);
}

static bool has_running_rollout(struct gateway *g)
{
    size_t len = 0;
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(g);
    struct catalog_record *const *list = catalog_records_list(m, ROLLOUT_KIND, &len);
    for (size_t i = 0; i < len; i++) {
        struct rollout r;
        if (rollout_parse(list[i], &r, NULL) != SHOAL_OK || r.machine.state == ROLLOUT_RUNNING) {
            return true;
        }
    }
    return false;
}

static enum shoal_err write_trials(void *arg, struct errbuf *why)
{
    struct rollout_writer *w = arg;
    struct gateway *g = w->gateway;
    const uint64_t now_ns = clock_mono_ns(gateway_clock(g));
    (void)why;
    if (!has_running_rollout(g)) {
        w->next_ns = 0;
        return SHOAL_OK;
    }
    if (now_ns >= w->next_ns) { /* Otherwise a change of the catalog has woken the job. */
        for (size_t i = 0; i < ROLLOUTS_MAX && directory_is_current(gateway_parts(g)->directory);
             i++) {
            write_trial(g, w->trials, &w->trials->list[i]);
        }
        w->next_ns = now_ns + WRITE_EVERY_NS;
    }
    job_wake_at(&w->job, gateway_clock(g), w->next_ns);
    return SHOAL_OK;
}

enum shoal_err rollout_writer_start(struct rollout_writer *w, struct gateway *g,
                                    struct model_router *router)
{
    *w = (struct rollout_writer){ .gateway = g, .trials = router->trials };
    w->job = (struct job){ .name = "rollouts",
                           .run = write_trials,
                           .arg = w,
                           .group = directory_jobs(gateway_parts(g)->directory),
                           .follows_catalog = true };
    return job_start(&w->job, NULL);
}
