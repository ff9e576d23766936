/* What the router tells of its live workers: their models to clients and other gateways, and their
 * addresses to each other. */
#include "base/json/json_literal.h"
#include "models/routing/model_router_registry.h"
#include "models/workers/worker_peers.h"

#include <string.h>

size_t model_router__list_workers(struct model_router *router, struct served_model *out, size_t max)
{
    struct worker_registry *r = router->registry;
    const uint64_t now_ns = clock_mono_ns(r->clock);
    size_t len = 0;
    mutex_lock(&r->mutex);
    const uint64_t usable = model_router__usable(router, now_ns);
    for (size_t i = 0; i < r->len; i++) {
        const struct worker_entry *worker = r->workers[i];
        for (size_t k = 0; k < worker->models_len && (usable >> i & 1) != 0; k++) {
            if (!zone_set_allows_any(&router->zones, worker->models[k].zones)) {
                continue;
            }
            size_t at = 0;
            while (at < len && strcmp(out[at].name, worker->models[k].name) != 0) {
                at++;
            }
            if (at < len) {
                served_model_add_zones(&out[at], worker->models[k].zones);
                served_model_add_signers(&out[at], &worker->models[k]);
                out[at].asleep = out[at].asleep && worker->models[k].asleep;
                if (out[at].device[0] == '\0') {
                    memcpy(out[at].device, worker->models[k].device, sizeof(out[at].device));
                }
            } else if (len < max) {
                out[len++] = worker->models[k];
            }
        }
    }
    mutex_unlock(&r->mutex);
    return len;
}

/* Gives a listed model the speeds and the queue of the worker that would get the next request, and
 * the copies and the cache of all. Returns false if the pins allow it at no worker. */
static bool add_load(struct model_router *local, struct served_model *model)
{
    struct worker_registry *r = local->registry;
    const struct placement_request wanted = { .kind = model->kind,
                                              .model = slice_from_str(model->name) };
    const uint64_t now_ns = clock_mono_ns(r->clock);
    struct scheduler_choice at;
    mutex_lock(&r->mutex);
    const uint64_t usable = model_router__usable(local, now_ns);
    const bool is_placed = scheduler_choose(r->scheduler, &wanted, usable, now_ns, &at);
    if (is_placed) {
        const struct served_model best = scheduler_describe(r->scheduler, at, now_ns);
        model->read_tokens_per_s = best.read_tokens_per_s;
        model->write_tokens_per_s = best.write_tokens_per_s;
        model->slots = best.slots;
        model->running = best.running;
        model->waiting = best.waiting;
        model->wait_ms = best.wait_ms;
        model->is_loading = false;
        model->cache_tokens = 0;
    }
    for (size_t i = 0; is_placed && i < r->len; i++) {
        if (scheduler_choose(r->scheduler, &wanted, usable & UINT64_C(1) << i, now_ns, &at)) {
            model->copies += !r->workers[i]->models[at.model].asleep;
            model->cache_tokens += r->workers[i]->models[at.model].cache_tokens;
        }
    }
    mutex_unlock(&r->mutex);
    return is_placed;
}

static void put_providers(struct json_writer *w, const void *local)
{
    provider_registry_print(((const struct model_router *)local)->providers, w);
}

void model_router_print(struct model_router *local, const char *name, const char *url,
                        const char *zone, struct json_writer *w)
{
    struct served_model models[MODEL_WORKER_MODELS_MAX];
    const size_t len = model_router__list_workers(local, models, MODEL_WORKER_MODELS_MAX);
    size_t listed = 0;
    for (size_t i = 0; i < len; i++) {
        struct served_model m = models[i];
        m.fetch[0] = '\0'; /* A gateway reports only its own workers' downloads. */
        m.trouble[0] = '\0';
        if (add_load(local, &m)) {
            models[listed++] = m;
        }
    }
    JSON_PUT(w, KV("name", name), KV("url", url), KV("zone", zone),
             KV_LIST("models", models, listed, served_model_type),
             KV_BY(NULL, put_providers, local));
}

/* --- calls between workers -------------------------------------------------------------------- */

enum shoal_err model_router__list_peers(void *router, struct rpc_call *call, struct errbuf *why)
{
    struct worker_registry *r = ((struct model_router *)router)->registry;
    const struct slice model = *(const struct slice *)call->request;
    struct worker_listing *out = call->reply;
    const uint64_t now_ns = clock_mono_ns(r->clock);
    (void)why;
    SCOPED_LOCK(&r->mutex);
    out->list = arena_array(call->arena, r->len, sizeof(*out->list));
    TRY_ALLOC(out->list);
    for (size_t i = 0; i < r->len; i++) {
        const struct worker_entry *worker = r->workers[i];
        bool has_file = model.len == 0;
        for (size_t k = 0; k < worker->models_len; k++) {
            const struct served_model *m = &worker->models[k];
            has_file = has_file || (slice_is(model, m->name) && served_model_has_file(m));
        }
        if (has_file && now_ns <= worker->seen_ns + MODEL_ROUTER_STALE_NS) {
            struct worker_address *a = &out->list[out->len++];
            (void)slice_put(a->name, sizeof(a->name), 0, slice_from_str(worker->name));
            (void)slice_put(a->url, sizeof(a->url), 0, slice_from_str(worker->url));
            memcpy(a->zone, worker->zone, sizeof(a->zone));
            a->is_gateway = worker->is_remote;
        }
    }
    return SHOAL_OK;
}

enum shoal_err model_router__send_to(struct model_router *router, struct slice url,
                                     struct slice message, uint32_t timeout_ms,
                                     transport_on_reply *on_reply, void *arg)
{
    struct worker_registry *r = router->registry;
    const struct worker_entry *found = NULL;
    SCOPED_LOCK(&r->mutex);
    for (size_t i = 0; i < r->len; i++) {
        const struct worker_entry *worker = r->workers[i];
        if (!worker->is_remote && slice_is(url, worker->url) &&
            (found == NULL || worker->seen_ns > found->seen_ns)) {
            found = worker;
        }
    }
    return found == NULL ? SHOAL_ENOTFOUND
                         : transport_call(found->peer.peer, message, timeout_ms, on_reply, arg);
}
