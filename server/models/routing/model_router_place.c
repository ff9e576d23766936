/* Where a call runs: at a provider or at a worker. The first of these that has the model is taken:
 *
 *     1. a provider whose spec names the model as a default,
 *     2. a worker,
 *     3. any other provider.
 *
 * A call that fails goes on down this list, and only ever to a model of the same name. This file is
 * the only way to a provider, and takes it only for a view of the router that allows it.
 *
 * A place outside the view's zones is never on the list. Every attempt passes through this file,
 * which checks that once more and notes the place in the request's trail. */
#include "base/log.h"
#include "query/query.h"
#include "server/models/routing/model_router_private.h"
#include "server/models/routing/model_router_registry.h"
#include "server/models/routing/model_trail.h"
#include "wire/handshake.h"

/* --- views ------------------------------------------------------------------------------------ */

static struct model_router *view_for(struct model_router *router, enum router_reach reach,
                                     const struct query_context *ctx, const struct zone_set *zones)
{
    struct model_router *plain = model_router__view(router, reach);
    const struct zone_set both = zone_set_intersect(zones, ctx->zones);
    if (!both.is_limited && ctx->trail == NULL && router->registry->wait_ns == 0) {
        return plain;
    }
    struct model_router *view = arena_alloc(ctx->arena, sizeof(*view));
    if (view == NULL) {
        return model_router__view(router, REACH_NOWHERE);
    }
    *view = *plain;
    view->zones = both;
    view->trail = ctx->trail;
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

/* --- attempts --------------------------------------------------------------------------------- */

static void pin(struct served_model *model)
{
    size_t len = slice_put(model->name, sizeof(model->name), strlen(model->name), SLICE_LIT("@"));
    (void)slice_put(model->name, sizeof(model->name), len, slice_from_str(model->provider));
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
    run->rc = rc;
    run->was_tried = true;
    run->is_over = (rc != SHOAL_EUNAVAILABLE && rc != SHOAL_ECONFLICT) || route->is_last;
    run->needs_worker = route->needs_worker;
    if (run->wanted.model.len == 0) {
        memcpy(run->name, route->model.name, sizeof(run->name));
        run->wanted.model = slice_from_str(run->name);
    }
}

/* --- at providers ----------------------------------------------------------------------------- */

/* A relayed call is a worker's call, to the gateway that has the provider. */
static void attempt_at(struct model_router *router, const struct model_call *call,
                       struct provider_route *found, struct model_run *run, struct errbuf *why)
{
    struct served_model pinned = found->model.served;
    struct provider_call direct = { .provider = found->provider,
                                    .model = &found->model,
                                    .deadline_ns = call->deadline_ns };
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
    pin(&pinned);
    struct model_route route = { .worker = pinned.provider,
                                 .provider = found->provider != NULL ? &direct : NULL,
                                 .peer = gateway.peer,
                                 .zone = found->status.zone,
                                 .model = found->model.served,
                                 .name = pinned.name,
                                 .is_pinned = found->is_pinned,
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

static void run_at_providers(struct model_router *router, const struct model_call *call,
                             struct provider_search *search, struct model_run *run,
                             struct errbuf *why)
{
    struct provider_route found;
    search->wanted = run->wanted;
    while (!run->is_over && !run->needs_worker &&
           provider_registry_open(router->providers, search, &found)) {
        attempt_at(router, call, &found, run, why);
        const bool has_failed = run->rc == SHOAL_EUNAVAILABLE;
        provider_registry_close(router->providers, &found, has_failed);
        if (has_failed) { /* A search goes on without its reranker, and tells nobody else. */
            log_warn("a call to a provider has failed", LOG_ERR(run->rc, why));
        }
        search->wanted = run->wanted;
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
    struct worker_registry *r = router->registry;
    const struct placement_request wanted = { .kind = kind, .model = name };
    struct served_model model;
    bool is_found = router->reach == REACH_PROVIDERS &&
                    provider_registry_has(router->providers, &wanted, &model);
    mutex_lock(&r->mutex);
    const uint64_t usable = model_router__usable(router, clock_mono_ns(r->clock));
    for (size_t i = 0; i < r->len; i++) {
        for (size_t k = 0; (usable >> i & 1) != 0 && k < r->workers[i]->models_len; k++) {
            const struct served_model *m = &r->workers[i]->models[k];
            is_found = is_found || (m->kind == kind && scheduler_is_named(name, m->name));
        }
    }
    mutex_unlock(&r->mutex);
    return is_found;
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

enum shoal_err model_router__run_model(struct model_router *router, const struct model_call *call,
                                       struct errbuf *why)
{
    const bool is_forwarded = router->reach == REACH_FORWARDED;
    /* Another process reaches a provider only by "MODEL@PROVIDER", which its router sends only for
     * texts that may leave. No default and no failing over here leads its call to one. */
    const bool names_place = call->wanted.model.len > 0 &&
                             memchr(call->wanted.model.data, '@', call->wanted.model.len) != NULL;
    const bool may_leave = call->wanted.kind != MODEL_READER &&
                           (router->reach == REACH_PROVIDERS || (is_forwarded && names_place));
    struct provider_search search = { .only_defaults = !names_place,
                                      .is_forwarded = is_forwarded,
                                      .zones = &router->zones,
                                      .policy = model_router__policy(router),
                                      .deadline_ns = call->deadline_ns };
    struct model_run run = { .wanted = call->wanted, .rc = SHOAL_EUNAVAILABLE };
    if (may_leave) {
        run_at_providers(router, call, &search, &run, why);
    }
    if (!run.is_over) {
        model_router__run_at_workers(router, call, &run, why);
    }
    if (may_leave && search.only_defaults) {
        search.only_defaults = false;
        run_at_providers(router, call, &search, &run, why);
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

/* --- lists ------------------------------------------------------------------------------------ */

size_t model_router_list_max(struct model_router *router)
{
    return MODEL_ROUTER_LISTED_MAX +
           provider_registry_models(router->providers, &router->zones, true, NULL, SIZE_MAX) +
           provider_registry_models(router->providers, &router->zones, false, NULL, SIZE_MAX);
}

size_t model_router_list(struct model_router *router, struct served_model *out, size_t max)
{
    if (router->reach != REACH_PROVIDERS) {
        return model_router__list_workers(router, out, max);
    }
    const size_t defaults = provider_registry_models(router->providers, &router->zones, true, out,
                                                     max);
    const size_t workers = model_router__list_workers(router, out + defaults, max - defaults);
    size_t len = defaults + workers;
    len += provider_registry_models(router->providers, &router->zones, false, out + len, max - len);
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

struct provider_registry *model_router_providers(struct model_router *router)
{
    return router->providers;
}
