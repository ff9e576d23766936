/* Alias plan: the models that one request may go to, in their order. Targets with a weight come
 * first, in an order that is drawn by their weights. The others follow as the alias lists them.
 *
 * A name that is no alias has a plan too, whose one target is that name.
 *
 * Threads: any; a plan belongs to its request. */
#ifndef SHOAL_MODELS_ROUTING_ALIAS_PLAN_H
#define SHOAL_MODELS_ROUTING_ALIAS_PLAN_H

#include "base/rand.h"
#include "models/routing/model_alias.h"
#include "models/routing/model_router.h"

struct alias_plan {
    /* alias_chat() calls this before each target, so that the request can be remade for it. An
     * error counts as the target's. May be NULL. */
    enum shoal_err (*prepare)(void *arg, struct errbuf *why);
    void *arg;
    char alias[MODEL_NAME_MAX + 1];                     /* empty: the name is none */
    struct alias_target targets[ALIAS_TARGETS_MAX + 1]; /* One place is for alias_plan_offer. */
    size_t len;
    size_t at;              /* the target whose turn it is */
    enum model_way way_min; /* Models of an alias with a lesser way are passed over. */
    size_t answered_len;    /* The target before this place has answered; 0: none has. */
};

struct model_fallback;

/* One request's way through a plan. Targets that are paused or rate limited are deferred, and asked
 * as a last resort after the others. A zeroed walk is at its beginning. */
struct alias_walk {
    uint32_t deferred; /* a bit for each target */
    bool is_last_resort;
};

/* Returns the catalog's map with a reference for the caller, or NULL if the view has none. */
struct catalog_map *alias_plan_map(const struct model_router *router);

/* An empty name means the default. It waits only while there are rollouts, as
 * rollout_trial_plan does. Errors are those of model_alias_parse. */
SHOAL_MUST_CHECK enum shoal_err alias_plan_make(struct model_router *router, enum model_kind kind,
                                                struct slice name, struct alias_plan *out,
                                                struct errbuf *why);
/* The same for a caller that only looks at the plan, and so takes no turn of a running rollout. */
SHOAL_MUST_CHECK enum shoal_err alias_plan_peek(struct model_router *router, enum model_kind kind,
                                                struct slice name, struct alias_plan *out,
                                                struct errbuf *why);
/* Makes the plan of an alias that is at hand. */
void alias_plan_draw(const struct model_alias *alias, const struct rand_source *rand,
                     struct alias_plan *out);
/* Puts a model before the target `before`, under that one's conditions. Returns false if the plan
 * is full. */
bool alias_plan_offer(struct alias_plan *plan, size_t before, const char *model);
/* Returns whether the name is that of an alias of this kind. */
bool alias_plan_exists(struct model_router *router, enum model_kind kind, struct slice name);
/* Says what the router has to know for the call of the present target. Never waits. */
void alias_plan_fallback(struct model_router *router, enum model_kind kind,
                         const struct alias_plan *plan, const struct alias_walk *walk,
                         struct model_fallback *out);
/* Moves on after the present target has failed. Returns false if no target is left. */
bool alias_plan_next(struct alias_plan *plan, struct alias_walk *walk,
                     const struct model_fallback *fallback);
/* Returns whether the model has the way that the plan needs. */
bool alias_plan_takes(const struct alias_plan *plan, const struct served_model *model);

/* Finds a generator as model_router_find does. An alias is found under its own name, and otherwise
 * as the best of its targets that the view can reach. */
SHOAL_MUST_CHECK enum shoal_err alias_plan_find(struct model_router *router, struct slice name,
                                                struct served_model *out, struct errbuf *why);

#endif
