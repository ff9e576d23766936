#include "models/routing/alias_plan.h"

#include "models/routing/model_router_private.h"
#include "models/routing/rollout_trial.h"
#include "server/directory/directory.h"

#include <assert.h>
#include <string.h>

struct catalog_map *alias_plan_map(const struct model_router *router)
{
    return router->directory == NULL ? NULL : directory_map(router->directory);
}

static void put_name(char out[MODEL_NAME_MAX + 1], struct slice name)
{
    (void)slice_put(out, MODEL_NAME_MAX + 1, 0, name);
}

void alias_plan_draw(const struct model_alias *alias, const struct rand_source *rand,
                     struct alias_plan *out)
{
    uint32_t weights[ALIAS_TARGETS_MAX] = { 0 };
    uint64_t left = 0;
    *out = (struct alias_plan){ .len = 0 };
    put_name(out->alias, slice_from_str(alias->name));
    for (size_t i = 0; i < alias->len; i++) {
        weights[i] = alias->targets[i].weight;
        left += weights[i];
    }
    while (left > 0) {
        uint64_t lot = rand_below(rand, left);
        size_t i = 0;
        for (; i + 1 < alias->len && lot >= weights[i]; i++) {
            lot -= weights[i];
        }
        out->targets[out->len++] = alias->targets[i];
        left -= weights[i];
        weights[i] = 0;
    }
    for (size_t i = 0; i < alias->len; i++) {
        if (alias->targets[i].weight == 0) {
            out->targets[out->len++] = alias->targets[i];
        }
    }
}

bool alias_plan_offer(struct alias_plan *plan, size_t before, const char *model)
{
    assert(before < plan->len);
    if (plan->len > ALIAS_TARGETS_MAX) {
        return false;
    }
    struct alias_target *t = &plan->targets[before];
    memmove(t + 1, t, (plan->len++ - before) * sizeof(*t));
    put_name(t->model, slice_from_str(model));
    t->is_offered = true;
    return true;
}

static enum shoal_err make_plan(struct model_router *router, enum model_kind kind,
                                struct slice name, bool is_request, struct alias_plan *out,
                                struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = alias_plan_map(router);
    const bool is_default = name.len == 0 && kind == MODEL_GENERATOR;
    const struct catalog_record *record = model_alias_find(
        m, is_default ? SLICE_LIT(MODEL_ALIAS_DEFAULT) : name);
    struct model_alias alias;
    const enum shoal_err rc = record == NULL ? SHOAL_OK : model_alias_parse(record, &alias, why);
    if (record != NULL && rc == SHOAL_OK && alias.kind == kind) {
        alias_plan_draw(&alias, rand_system(), out);
    } else {
        *out = (struct alias_plan){ .len = 1 };
        put_name(out->targets[0].model, name);
    }
    if (kind == MODEL_GENERATOR) {
        rollout_trial_plan(router, m, is_request, out);
    }
    return rc;
}

enum shoal_err alias_plan_peek(struct model_router *router, enum model_kind kind, struct slice name,
                               struct alias_plan *out, struct errbuf *why)
{
    return make_plan(router, kind, name, false, out, why);
}

enum shoal_err alias_plan_make(struct model_router *router, enum model_kind kind, struct slice name,
                               struct alias_plan *out, struct errbuf *why)
{
    return make_plan(router, kind, name, true, out, why);
}

bool alias_plan_exists(struct model_router *router, enum model_kind kind, struct slice name)
{
    struct alias_plan plan;
    return alias_plan_peek(router, kind, name, &plan, NULL) == SHOAL_OK && plan.alias[0] != '\0';
}

/* A target that is asked to improve on an answer has that answer to fall back on. */
static bool has_answer(const struct alias_plan *plan)
{
    return plan->answered_len > 0 && plan->at >= plan->answered_len;
}

void alias_plan_fallback(struct model_router *router, enum model_kind kind,
                         const struct alias_plan *plan, const struct alias_walk *walk,
                         struct model_fallback *out)
{
    /* A rollout compares two models, so the new one gets the same repeats as the old one behind it.
     * It is never paused, since its failures are what rolls it back. */
    const bool is_offered = plan->targets[plan->at].is_offered;
    *out = (struct model_fallback){ .exists = has_answer(plan), .ignores_pauses = is_offered };
    for (size_t i = plan->at + 1 + is_offered;
         i < plan->len && !out->exists && !walk->is_last_resort; i++) {
        out->exists = model_router__serves(router, kind, slice_from_str(plan->targets[i].model));
    }
}

bool alias_plan_next(struct alias_plan *plan, struct alias_walk *walk,
                     const struct model_fallback *fallback)
{
    if (fallback->is_deferred && !has_answer(plan) && !plan->targets[plan->at].is_offered) {
        walk->deferred |= 1U << plan->at;
    }
    if (!walk->is_last_resort && plan->at + 1 < plan->len) {
        plan->at++;
        return true;
    }
    if (walk->deferred == 0) {
        return false;
    }
    walk->is_last_resort = true;
    plan->at = (size_t)__builtin_ctz(walk->deferred);
    walk->deferred &= walk->deferred - 1;
    return true;
}

bool alias_plan_takes(const struct alias_plan *plan, const struct served_model *model)
{
    return plan->alias[0] == '\0' || served_model_way(model) >= plan->way_min;
}

enum shoal_err alias_plan_find(struct model_router *router, struct slice name,
                               struct served_model *out, struct errbuf *why)
{
    struct alias_plan plan;
    struct served_model model;
    bool is_found = false;
    TRY(alias_plan_peek(router, MODEL_GENERATOR, name, &plan, why));
    if (plan.alias[0] == '\0') {
        if (name.len <= MODEL_NAME_MAX) { /* A complete rollout may have replaced the model. */
            name = slice_from_str(plan.targets[plan.len - 1].model);
        }
        return model_router_find(router, MODEL_GENERATOR, name, out, why);
    }
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < plan.len; i++) {
        /* The first target is the one to repair, so its reason is kept. */
        rc = model_router_find(router, MODEL_GENERATOR, slice_from_str(plan.targets[i].model),
                               &model, i == 0 ? why : NULL);
        if (rc == SHOAL_OK && (!is_found || served_model_is_better(&model, out))) {
            *out = model;
            is_found = true;
        }
    }
    if (!is_found) {
        return err_prefix(why, rc, "no model of the alias %s can be reached", plan.alias);
    }
    err_clear(why);
    put_name(out->name, slice_from_str(plan.alias));
    return SHOAL_OK;
}

/* --- embedders and rerankers ------------------------------------------------------------------ */

enum shoal_err model_router__run(struct model_router *router, const struct model_call *call,
                                 struct errbuf *why)
{
    struct alias_plan plan;
    if (call->wanted.kind == MODEL_GENERATOR || call->wanted.model.len == 0) {
        return model_router__run_model(router, call, why);
    }
    TRY(alias_plan_make(router, call->wanted.kind, call->wanted.model, &plan, why));
    if (plan.alias[0] == '\0') {
        return model_router__run_model(router, call, why);
    }
    enum shoal_err rc;
    struct model_call next = *call;
    struct alias_walk walk = { .deferred = 0 };
    struct model_fallback fallback;
    struct model_router view = *router;
    view.fallback = &fallback;
    do {
        err_clear(why);
        alias_plan_fallback(router, call->wanted.kind, &plan, &walk, &fallback);
        next.wanted.model = slice_from_str(plan.targets[plan.at].model);
        rc = model_router__run_model(&view, &next, why);
    } while ((rc == SHOAL_EUNAVAILABLE || rc == SHOAL_EDENIED || rc == SHOAL_ELIMITED) &&
             alias_plan_next(&plan, &walk, &fallback));
    return rc;
}
