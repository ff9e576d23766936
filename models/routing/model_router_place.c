/* Where a call runs: at a provider or at a worker. The first of these that has the model is taken:
 *
 *     1. a provider whose spec names the model as a default,
 *     2. a worker,
 *     3. any other provider.
 *
 * A call that fails goes on down this list, and only ever to a model of the same name. This file is
 * the only way to a provider, and takes it only for a view of the router that allows it.
 *
 * While a call has somewhere else to go, it asks each place once and defers one that is paused or
 * rate limited. It comes back to those last.
 *
 * If only a worker that is still downloading the model is left, the call waits and begins again.
 *
 * A place outside the view's zones is never on the list. Every attempt passes through this file,
 * which checks that once more and notes the place in the request's trail. */
#include "base/hash.h"
#include "base/log.h"
#include "base/turnstile.h"
#include "models/providers/provider_models.h"
#include "models/routing/alias_plan.h"
#include "models/routing/model_bill.h"
#include "models/routing/model_check.h"
#include "models/routing/model_router_private.h"
#include "models/routing/model_router_registry.h"
#include "query/query.h"
#include "server/service/dependency.h"
#include "server/service/model_trail.h"
#include "wire/handshake.h"

#include <stdio.h>

/* Callers often give up before a provider's own timeout. A shorter wait is not held against the
 * model, or one impatient client could have it paused for all. */
#define SILENCE_NS UINT64_C(20000000000)
/* Calls that are under way for one model at one place. A provider may have no fair queue. */
#define GENERATIONS_MAX 96
#define WORKER_CALLS_MAX 64
#define PROVIDER_CALLS_MAX 32
/* So many calls look whether their model has been downloaded. Further ones queue behind them. */
#define DOWNLOAD_WAITERS_MAX 32
#define DOWNLOAD_LOOK_NS (250 * NS_PER_MS)

/* --- views ------------------------------------------------------------------------------------ */

static struct model_router *view_for(struct model_router *router, enum router_reach reach,
                                     const struct query_context *ctx, const struct zone_set *zones)
{
    struct model_router *plain = model_router__view(router, reach);
    const struct zone_set both = zone_set_intersect(zones, ctx->zones);
    if (!both.is_limited && ctx->trail == NULL && router->registry->wait_ns == 0 &&
        ctx->download_deadline_ns == 0) {
        return plain;
    }
    struct model_router *view = arena_alloc(ctx->arena, sizeof(*view));
    if (view == NULL) {
        return model_router__view(router, REACH_NOWHERE);
    }
    *view = *plain;
    view->zones = both;
    view->trail = ctx->trail;
    view->download_deadline_ns = ctx->download_deadline_ns;
    view->has_waited = ctx->stats == NULL ? NULL : &ctx->stats->has_waited;
    return view;
}

struct model_router *model_router_for(struct model_router *router, const struct query_context *ctx,
                                      const struct collection *c)
{
    return view_for(router, c != NULL && c->local_only ? REACH_LOCAL_ONLY : REACH_PROVIDERS, ctx,
                    c == NULL ? NULL : &c->zones);
}

struct model_router *model_router_local(struct model_router *router)
{
    return model_router__view(router, REACH_FORWARDED);
}

struct model_router *model_router_forwarded(struct model_router *router,
                                            const struct query_context *ctx)
{
    return view_for(router, REACH_FORWARDED, ctx, NULL);
}

/* --- failures --------------------------------------------------------------------------------- */

/* The workers of the view's zones count as one place, since the scheduler chooses among them.
 * Failures of a provider that is down are kept apart, so that their pause ends when it is up. */
static uint64_t circuit_of(const struct model_router *router, const struct served_model *model,
                           bool is_down)
{
    const bool is_provider = model->provider[0] != '\0';
    const char *place = is_provider ? model->provider : router->zones.list;
    return hash64_seeded(model->name, strlen(model->name),
                         hash64_seeded(place, strlen(place), is_provider + is_down));
}

static void note_outcome(const struct model_router *router, const struct model_call *call,
                         const struct model_route *route, const struct dependency_guard *guard,
                         enum shoal_err rc, const struct errbuf *why)
{
    struct circuit_outcome outcome = { .begun_ns = route->meter.begun_ns,
                                       .ended_ns = clock_mono_ns(router->clock) };
    const uint64_t begin_by_ns = router->fallback == NULL ? 0 : router->fallback->begin_by_ns;
    const bool is_silent = route->is_abandoned || (rc == SHOAL_ETIMEOUT && !route->has_begun);
    outcome.has_failed = is_silent ? outcome.ended_ns - outcome.begun_ns >= SILENCE_NS ||
                                         (begin_by_ns != 0 && outcome.ended_ns >= begin_by_ns)
                                   : rc == SHOAL_EUNAVAILABLE || rc == SHOAL_ELIMITED ||
                                         rc == SHOAL_EPROTO || rc == SHOAL_EIO;
    outcome.retry_after_s = rc == SHOAL_ELIMITED && why != NULL ? why->detail.retry_after_s : 0;
    /* A refusal of the request shows a working model too. A lookup has not asked the model. */
    const bool works = !is_silent && !call->is_lookup &&
                       (rc == SHOAL_OK || rc == SHOAL_EINVAL || rc == SHOAL_ETOOBIG);
    if (outcome.has_failed && rc != SHOAL_ELIMITED && !call->is_lookup) {
        /* A provider's message may quote the text, which must stay in its zones. */
        const char *cause = is_silent ? "it is silent"
                                      : err_why(router->zones.is_limited ? NULL : why, rc);
        dependency_report(guard, DEPENDENCY_FAILED, call->is_reported ? NULL : cause);
    } else if (!call->is_lookup) {
        dependency_report(guard, works ? DEPENDENCY_WORKED : DEPENDENCY_INCONCLUSIVE, NULL);
    }
    /* A worker refuses at once after a failed download, and keeps that pause itself. */
    const bool is_missing = rc != SHOAL_OK && err_has_cause(why, ERR_CAUSE_MODEL_MISSING);
    if (((outcome.has_failed && !is_missing) || works) &&
        circuit_breaker_note(&router->registry->breaker,
                             circuit_of(router, &route->model, route->is_down), &outcome)) {
        log_warn("a model is paused for requests that have another to go to",
                 LOG_STR("model", route->model.name), LOG_STR("place", route->worker),
                 LOG_STR("reason", rc == SHOAL_OK ? "it is silent" : err_why(why, rc)));
    }
}

static bool has_fallback(const struct model_router *router)
{
    return router->fallback != NULL && router->fallback->exists;
}

/* From here on the call goes only to models of this name. */
static void keep_name(struct model_run *run, const struct served_model *model)
{
    if (run->wanted.model.len == 0) {
        memcpy(run->name, model->name, sizeof(run->name));
        run->wanted.model = slice_from_str(run->name);
    }
}

/* Returns whether the model is paused, and then lets that stand for a failed attempt. */
static bool skip_if_paused(const struct model_router *router, const struct model_call *call,
                           const struct served_model *model, bool is_down, struct model_run *run,
                           struct errbuf *why)
{
    struct circuit_breaker *breaker = &router->registry->breaker;
    const uint64_t key = circuit_of(router, model, is_down);
    const uint64_t now_ns = clock_mono_ns(router->clock);
    if ((router->fallback != NULL && router->fallback->ignores_pauses) ||
        (call->is_lookup ? !circuit_breaker_is_paused(breaker, key, now_ns)
                         : circuit_breaker_admit(breaker, key, now_ns))) {
        return false;
    }
    if (!run->was_tried) {
        run->rc = err_set(why, SHOAL_EUNAVAILABLE, "%s is paused after failures", model->name);
    }
    run->was_tried = true;
    keep_name(run, model);
    return true;
}

/* --- attempts --------------------------------------------------------------------------------- */

static void pin(struct served_model *model)
{
    size_t len = slice_put(model->name, sizeof(model->name), strlen(model->name), SLICE_LIT("@"));
    (void)slice_put(model->name, sizeof(model->name), len, slice_from_str(model->provider));
}

/* A provider of another gateway is called as a worker is, and that gateway reports on it. */
static struct dependency dependency_of(const struct model_router *router,
                                       const struct model_call *call,
                                       const struct model_route *route)
{
    const struct served_model *m = &route->model;
    const unsigned others = m->provider[0] != '\0' ? PROVIDER_CALLS_MAX : WORKER_CALLS_MAX;
    const unsigned max = m->kind == MODEL_GENERATOR ? GENERATIONS_MAX : others;
    return (struct dependency){ .kind = route->provider != NULL ? DEPENDENCY_PROVIDER
                                                                : DEPENDENCY_WORKER,
                                .name = m->name,
                                .place = route->worker,
                                .calls_max = call->is_query ? 0 : max,
                                .directory = router->directory,
                                .metrics = router->metrics };
}

void model_router__attempt(const struct model_router *router, const struct model_call *call,
                           struct model_route *route, struct model_run *run, struct errbuf *why)
{
    err_clear(why);
    if (!zone_set_allows(&router->zones, route->zone)) {
        run->rc = err_set(why, SHOAL_EUNAVAILABLE, "%s is outside the zones [%s]", route->worker,
                          router->zones.list);
        run->was_tried = run->is_over = route->is_last = true;
        return;
    }
    const struct dependency model = dependency_of(router, call, route);
    SCOPED(dependency_leave) struct dependency_guard guard = { .dependency = &model };
    run->rc = dependency_enter(&guard, 0, route->clock, route->deadline_ns, why);
    if (run->rc != SHOAL_OK) {
        run->was_tried = run->is_over = true;
        return;
    }
    route->zones = slice_from_str(router->zones.list);
    if (!call->is_query) {
        const bool is_provider = route->model.provider[0] != '\0';
        model_trail_add(router->trail,
                        is_provider        ? "provider"
                        : route->is_remote ? "gateway"
                                           : "worker",
                        route->worker, route->zone);
    }
    model_meter_begin(&route->meter, call->is_lookup ? NULL : router->metrics, router->clock,
                      &route->model);
    const enum shoal_err rc = call->attempt(route, call->arg, why);
    model_meter_end(&route->meter, rc);
    const bool is_downloading = rc != SHOAL_OK && err_has_cause(why, ERR_CAUSE_MODEL_COMING);
    if (!is_downloading) { /* That is no failure of the model or of its worker. */
        note_outcome(router, call, route, &guard, rc, why);
    }
    model_bill_add(router, route);
    run->rc = rc;
    run->was_tried = true;
    run->is_over = (rc != SHOAL_EUNAVAILABLE && rc != SHOAL_ECONFLICT) || route->is_last;
    route->is_last |= is_downloading; /* A worker that had the file would have been chosen. */
    run->needs_worker = route->needs_worker;
    keep_name(run, &route->model);
}

/* --- who has the model ------------------------------------------------------------------------ */

static bool find_at_workers(struct model_router *router, enum model_kind kind, struct slice name,
                            struct served_model *out)
{
    struct worker_registry *r = router->registry;
    SCOPED_LOCK(&r->mutex);
    const uint64_t usable = model_router__usable(router, clock_mono_ns(r->clock));
    for (size_t i = 0; i < r->len; i++) {
        for (size_t k = 0; (usable >> i & 1) != 0 && k < r->workers[i]->models_len; k++) {
            const struct served_model *m = &r->workers[i]->models[k];
            if (m->kind == kind && scheduler_is_named(name, m->name)) {
                *out = *m;
                return true;
            }
        }
    }
    return false;
}

/* As provider_registry_open. A model that its provider relays to another host is in no zone, and is
 * a default only if the operator has made it one. */
static bool open_provider(struct model_router *router, struct provider_search *search,
                          struct provider_route *out)
{
    while (provider_registry_open(router->providers, search, out)) {
        const struct served_model *m = &out->model.served;
        if (!m->is_relayed ||
            (!router->zones.is_limited && (m->is_default || search->wanted.model.len > 0))) {
            return true;
        }
        provider_registry_close(router->providers, out, false);
    }
    return false;
}

/* Returns whether the search would go on to a provider of another name. Never waits. */
static bool has_other_provider(struct model_router *router, struct provider_search search,
                               const char *name)
{
    struct provider_route other;
    bool is_found = false;
    search.only_defaults = false;
    search.deadline_ns = 0;
    while (!is_found && open_provider(router, &search, &other)) {
        is_found = strcmp(other.status.name, name) != 0;
        provider_registry_close(router->providers, &other, false);
    }
    return is_found;
}

bool model_router__serves(struct model_router *router, enum model_kind kind, struct slice name)
{
    struct served_model model;
    const struct provider_search search = { .wanted = { .kind = kind, .model = name },
                                            .zones = &router->zones,
                                            .policy = model_router__policy(router) };
    /* A search for a name that no provider has would have them all asked for their lists. */
    return find_at_workers(router, kind, name, &model) ||
           (router->reach == REACH_PROVIDERS &&
            provider_registry_has(router->providers, &search.wanted, &model) &&
            has_other_provider(router, search, ""));
}

/* --- at providers ----------------------------------------------------------------------------- */

/* How far a call has come among the providers. */
struct provider_walk {
    struct provider_search search;
    uint64_t deferred; /* a bit for each one that is paused or rate limited, as in `tried` */
    bool is_last_resort;
};

/* A call through another gateway is a worker's call, to the gateway that has the provider. */
static void attempt_at(struct model_router *router, const struct model_call *call,
                       struct provider_route *found, bool is_tried_once, struct model_run *run,
                       struct errbuf *why)
{
    struct served_model pinned = found->model.served;
    struct provider_call direct = { .provider = found->provider,
                                    .model = &found->model,
                                    .deadline_ns = call->deadline_ns,
                                    .is_tried_once = is_tried_once };
    struct channel_peer gateway = { .peer = NULL };
    if (found->provider == NULL) {
        run->rc = peers_get(router->peers,
                            address_in_zone(found->gateway_url, found->status.gateway_zone).text,
                            &gateway, why);
        run->was_tried = true;
        if (run->rc != SHOAL_OK) {
            return;
        }
        model_trail_add(call->is_query ? NULL : router->trail, "gateway", found->status.gateway,
                        found->status.gateway_zone);
    }
    /* A provider that has just come up has not told yet where its models run. */
    if (router->zones.is_limited && found->provider != NULL && found->model.is_assumed &&
        !found->status.is_up && !call->is_query) {
        run->rc = provider_model_locate(found->provider, &found->model, why);
        run->was_tried = true;
        keep_name(run, &found->model.served);
        if (run->rc != SHOAL_OK) {
            return;
        }
    }
    pin(&pinned);
    struct model_route route = { .worker = pinned.provider,
                                 .provider = found->provider != NULL ? &direct : NULL,
                                 .peer = gateway.peer,
                                 .zone = found->model.served.is_relayed ? "" : found->status.zone,
                                 .model = found->model.served,
                                 .name = pinned.name,
                                 .is_pinned = found->is_pinned,
                                 .has_fallback = is_tried_once,
                                 .is_down = !found->status.is_up,
                                 .clock = router->clock,
                                 .deadline_ns = call->deadline_ns };
    buf_init(&route.request, WIRE_MESSAGE_MAX);
    model_router__attempt(router, call, &route, run, why);
    if (call->finish != NULL) {
        call->finish(&route, call->arg);
    }
    found->model.served.dim = route.model.dim;
    transport_reply_free(route.reply);
    buf_release(&route.request);
    if (gateway.release != NULL) {
        gateway.release(gateway.arg);
    }
}

static bool can_go_on(struct model_router *router, const struct provider_walk *walk,
                      const struct provider_route *from)
{
    struct provider_search search = walk->search;
    struct served_model model;
    if (has_fallback(router) || walk->is_last_resort || from->is_pinned) {
        return has_fallback(router);
    }
    search.wanted.model = slice_from_str(from->model.served.name);
    return (search.only_defaults &&
            find_at_workers(router, search.wanted.kind, search.wanted.model, &model)) ||
           has_other_provider(router, search, from->status.name);
}

static void run_at_providers(struct model_router *router, const struct model_call *call,
                             struct provider_walk *walk, struct model_run *run, struct errbuf *why)
{
    struct provider_route found;
    walk->search.wanted = run->wanted;
    while (!run->is_over && !run->needs_worker && open_provider(router, &walk->search, &found)) {
        const bool goes_on = can_go_on(router, walk, &found);
        const bool is_paused = goes_on && skip_if_paused(router, call, &found.model.served,
                                                         !found.status.is_up, run, why);
        if (!is_paused) {
            attempt_at(router, call, &found, goes_on, run, why);
        }
        if (is_paused || (goes_on && run->rc == SHOAL_ELIMITED && !run->needs_worker)) {
            walk->deferred |= UINT64_C(1) << found.at;
            run->is_over = false;
        }
        const bool has_failed = !is_paused && run->rc == SHOAL_EUNAVAILABLE;
        provider_registry_close(router->providers, &found, has_failed);
        if (has_failed) { /* A search goes on without its reranker, and tells nobody else. */
            log_warn("a call to a provider has failed", LOG_ERR(run->rc, why));
        }
        walk->search.wanted = run->wanted;
    }
}

/* --- when no place has the model -------------------------------------------------------------- */

bool model_router_provider_may_have(struct model_router *router, enum model_kind kind,
                                    struct slice name)
{
    const struct placement_request wanted = { .kind = kind, .model = name };
    struct served_model model;
    return provider_registry_has(router->providers, &wanted, &model) ||
           provider_registry_has_trouble(router->providers, NULL);
}

static bool has_named(struct model_router *router, enum model_kind kind, struct slice name)
{
    const struct placement_request wanted = { .kind = kind, .model = name };
    struct served_model model;
    return (router->reach == REACH_PROVIDERS &&
            provider_registry_has(router->providers, &wanted, &model)) ||
           find_at_workers(router, kind, name, &model);
}

/* Returns whether the name is that of a model of another kind, and then says so. */
static bool blame_kind(struct model_router *router, const struct placement_request *wanted,
                       struct errbuf *why)
{
    const struct slice name = wanted->model;
    for (enum model_kind kind = 0; name.len > 0 && kind <= MODEL_ENTAILMENT; kind++) {
        if (kind != wanted->kind && has_named(router, kind, name)) {
            (void)err_set(why, SHOAL_EUNAVAILABLE,
                          "%.*s is of the kind %s, and this needs a model of the kind %s",
                          (int)name.len, name.data, model_kind_word(kind),
                          model_kind_word(wanted->kind));
            return true;
        }
    }
    return false;
}

/* Tells what providers, pins, signatures or zones have to do with it. Otherwise the workers'
 * refusal stands. */
static enum shoal_err explain(struct model_router *router, const struct placement_request *wanted,
                              struct errbuf *why)
{
    const char *kind = model_kind_word(wanted->kind);
    const struct slice name = wanted->model;
    struct served_model model;
    const bool is_at_provider = provider_registry_has(router->providers, wanted, &model);
    if (router->reach == REACH_LOCAL_ONLY && is_at_provider) {
        /* An answer can do without the other kinds, and so can a search. */
        return err_set(why, wanted->kind == MODEL_EMBEDDER ? SHOAL_EDENIED : SHOAL_EUNAVAILABLE,
                       "the collection is local_only, and the %s %s is only at provider %s: run "
                       "a local %s, or set local_only to false",
                       kind, model.name, model.provider, kind);
    }
    if (router->reach == REACH_NOWHERE) {
        return err_set(why, SHOAL_ENOMEM, "no memory for a call of a model");
    }
    if (model_router_withholds(router, wanted->kind, name, why)) {
        return SHOAL_EUNAVAILABLE;
    }
    if (is_at_provider && model.is_relayed && router->zones.is_limited) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "provider %s relays %s to another host, so it is outside the zones [%s], "
                       "and the texts may not leave them",
                       model.provider, model.name, router->zones.list);
    }
    if (router->zones.is_limited) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "no %s%s%.*s is running in the zones [%s], and the texts may not leave "
                       "them: start a generator there (--zone), or name a provider with zone=",
                       kind, name.len > 0 ? " " : "",
                       (int)(name.len < MODEL_NAME_MAX ? name.len : MODEL_NAME_MAX),
                       name.len > 0 ? name.data : "", router->zones.list);
    }
    if ((!is_at_provider && blame_kind(router, wanted, why)) || router->reach != REACH_PROVIDERS) {
        return SHOAL_EUNAVAILABLE;
    }
    if (is_at_provider && name.len == 0 && model.is_relayed) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "provider %s relays %s to another host, so it is the default only if you "
                       "name it, as in --provider URL,%s=%s",
                       model.provider, model.name, kind, model.name);
    }
    if (is_at_provider && name.len == 0) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "providers have several %ss and none is the default: name one, as in "
                       "--provider URL,%s=%s",
                       kind, kind, model.name);
    }
    if (provider_registry_has_trouble(router->providers, why)) {
        return err_prefix(why, SHOAL_EUNAVAILABLE, "no %s%s%.*s is known", kind,
                          name.len > 0 ? " " : "",
                          (int)(name.len < MODEL_NAME_MAX ? name.len : MODEL_NAME_MAX),
                          name.len > 0 ? name.data : "");
    }
    return SHOAL_EUNAVAILABLE;
}

/* --- the whole -------------------------------------------------------------------------------- */

static enum shoal_err run_at_places(struct model_router *router, const struct model_call *call,
                                    struct errbuf *why)
{
    const bool is_forwarded = router->reach == REACH_FORWARDED;
    /* Another process reaches a provider only by "MODEL@PROVIDER", which its router sends only for
     * texts that may leave. No default and no failing over here leads its call to one. */
    const bool names_place = call->wanted.model.len > 0 &&
                             memchr(call->wanted.model.data, '@', call->wanted.model.len) != NULL;
    const bool may_leave = call->wanted.kind != MODEL_READER &&
                           (router->reach == REACH_PROVIDERS || (is_forwarded && names_place));
    struct provider_walk walk = { .search = { .only_defaults = !names_place,
                                              .is_forwarded = is_forwarded,
                                              .zones = &router->zones,
                                              .policy = model_router__policy(router),
                                              .deadline_ns = call->deadline_ns } };
    struct model_run run = { .wanted = call->wanted, .rc = SHOAL_EUNAVAILABLE };
    struct served_model model;
    if (may_leave) {
        run_at_providers(router, call, &walk, &run, why);
    }
    const bool skips_workers = !run.is_over && has_fallback(router) &&
                               find_at_workers(router, run.wanted.kind, run.wanted.model, &model) &&
                               skip_if_paused(router, call, &model, false, &run, why);
    /* Workers that may yet come are not waited for while a provider is deferred. */
    const bool awaits_workers = walk.deferred == 0 ||
                                find_at_workers(router, run.wanted.kind, run.wanted.model, &model);
    if (!run.is_over && !skips_workers && awaits_workers) {
        model_router__run_at_workers(router, call, &run, why);
    }
    if (may_leave && walk.search.only_defaults) {
        walk.search.only_defaults = false;
        run_at_providers(router, call, &walk, &run, why);
    }
    if (has_fallback(router)) {
        router->fallback->is_deferred = !run.is_over && (skips_workers || walk.deferred != 0);
    } else if (walk.deferred != 0) {
        walk.search.tried = ~walk.deferred;
        walk.is_last_resort = true;
        run_at_providers(router, call, &walk, &run, why);
    }
    if (run.was_tried && !run.is_over && run.rc == SHOAL_EUNAVAILABLE && router->zones.is_limited &&
        !is_forwarded) {
        return err_prefix(why, run.rc, "no other %s is left in the zones [%s]",
                          model_kind_word(call->wanted.kind), router->zones.list);
    }
    return run.was_tried || run.is_over || run.rc != SHOAL_EUNAVAILABLE
               ? run.rc
               : explain(router, &call->wanted, why);
}

/* Waits a moment for a download. Returns false at `until_ns`, or when the router stops. */
static bool pause_for_download(struct model_router *router, uint64_t until_ns)
{
    struct worker_registry *r = router->registry;
    const uint64_t next_ns = clock_mono_ns(r->clock) + DOWNLOAD_LOOK_NS;
    SCOPED_LOCK(&r->mutex);
    while (next_ns < until_ns && !r->is_stopped &&
           clock_wait_until(r->clock, &r->changed, &r->mutex, next_ns)) {
    }
    return next_ns < until_ns && !r->is_stopped;
}

/* The wait leaves half of the call's own time for its work. */
enum shoal_err model_router__run_model(struct model_router *router, const struct model_call *call,
                                       struct errbuf *why)
{
    const uint64_t half_ns = (clock_mono_ns(router->clock) / 2) + (call->deadline_ns / 2);
    const uint64_t until_ns = half_ns < router->download_deadline_ns ? half_ns
                                                                     : router->download_deadline_ns;
    const bool may_wait = until_ns > 0 && !has_fallback(router);
    SCOPED(turnstile_leave) struct turnstile *place = NULL;
    for (bool is_first = true;; is_first = false) {
        const enum shoal_err rc = run_at_places(router, call, why);
        if (rc == SHOAL_OK || !may_wait || !err_has_cause(why, ERR_CAUSE_MODEL_COMING)) {
            return rc;
        }
        if (is_first && turnstile_enter(call->wanted.kind, DOWNLOAD_WAITERS_MAX, "a download",
                                        router->clock, until_ns, &place, NULL) != SHOAL_OK) {
            return rc;
        }
        if (!pause_for_download(router, until_ns)) {
            return rc;
        }
        err_clear(why);
    }
}

/* --- lists ------------------------------------------------------------------------------------ */

size_t model_router_list_max(struct model_router *router)
{
    return MODEL_ROUTER_LISTED_MAX +
           provider_registry_models(router->providers, &router->zones, true, NULL, SIZE_MAX) +
           provider_registry_models(router->providers, &router->zones, false, NULL, SIZE_MAX);
}

static size_t list_providers(struct model_router *router, bool defaults, struct served_model *out,
                             size_t max)
{
    const size_t all = provider_registry_models(router->providers, &router->zones, defaults, out,
                                                max);
    size_t len = 0;
    for (size_t i = 0; i < all; i++) {
        if (!out[i].is_relayed || !router->zones.is_limited) {
            out[len++] = out[i];
        }
    }
    return len;
}

static size_t list_places(struct model_router *router, struct served_model *out, size_t max)
{
    if (router->reach != REACH_PROVIDERS) {
        return model_router__list_workers(router, out, max);
    }
    const size_t defaults = list_providers(router, true, out, max);
    const size_t workers = model_router__list_workers(router, out + defaults, max - defaults);
    size_t len = defaults + workers;
    len += list_providers(router, false, out + len, max - len);
    for (size_t i = 0; i < len; i++) {
        for (size_t k = 0; out[i].provider[0] != '\0' && (k < i || k < defaults + workers); k++) {
            if (k != i && strcmp(out[k].name, out[i].name) == 0) {
                pin(&out[i]);
                break;
            }
        }
    }
    return len;
}

void model_router__add_checks(const struct model_router *router, struct served_model *models,
                              size_t len)
{
    struct catalog_map *m = alias_plan_map(router);
    model_check_apply(m, models, len);
    catalog_map_unref(m);
}

size_t model_router_list(struct model_router *router, struct served_model *out, size_t max)
{
    const size_t len = list_places(router, out, max);
    model_router__add_checks(router, out, len);
    return len;
}

struct provider_registry *model_router_providers(struct model_router *router)
{
    return router->providers;
}
