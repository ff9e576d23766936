/* The router's list of workers: how they register, and which of them are live. */
#include "models/routing/model_router_registry.h"

#include "base/json/json_codec.h"
#include "base/json/json_members.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/metrics.h"
#include "server/directory/directory_version.h"
#include "wire/handshake.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define REGISTRATION_ARENA_MAX (16U << 20)

static void worker_free(struct worker_entry *worker)
{
    assert(worker->requests == 0);
    worker->peer.release(worker->peer.arg);
    mem_free(worker);
}

void model_router__free_workers(struct worker_registry *r)
{
    for (size_t i = 0; i < r->len; i++) {
        worker_free(r->workers[i]);
    }
}

void model_router__count_requests(const struct worker_registry *r)
{
    uint32_t running = 0;
    uint32_t waiting = 0;
    scheduler_count(r->scheduler, &running, &waiting);
    metric_set(r->running, running);
    metric_set(r->waiting, waiting + r->held);
}

/* --- registration ----------------------------------------------------------------------------- */

/* Returns false if a model was skipped, because it was not understood or found no room. */
static bool add_models(const struct served_model *models, size_t len, struct worker_entry *out)
{
    const size_t before = out->models_len;
    for (size_t i = 0; i < len && out->models_len < MODEL_WORKER_MODELS_MAX; i++) {
        if (models[i].name[0] != '\0') {
            out->models[out->models_len++] = models[i];
        }
    }
    return out->models_len == before + len;
}

static enum shoal_err parse_registration(struct json_value v, struct worker_entry *out,
                                         struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(REGISTRATION_ARENA_MAX);
    struct worker_registration told = { .release = 0 };
    const enum shoal_err rc = json_decode(&worker_registration_type, v, &arena, &told, NULL);
    TRY(rc == SHOAL_ENOMEM ? rc : SHOAL_OK);
    if (rc != SHOAL_OK || !add_models(told.models, told.models_len, out) ||
        (told.zone[0] != '\0' && !zone_is_name(slice_from_str(told.zone)))) {
        return err_set(why, SHOAL_EPROTO, "generator.register: name, url or models are malformed");
    }
    (void)add_models(told.more_models, told.more_models_len, out);
    memcpy(out->name, told.name, sizeof(out->name));
    memcpy(out->url, told.url, sizeof(out->url));
    memcpy(out->zone, told.zone, sizeof(out->zone));
    out->facts = told.facts;
    for (size_t i = 0; !out->is_remote && i < out->models_len; i++) {
        (void)snprintf(out->models[i].zones, sizeof(out->models[i].zones), "%s", out->zone);
    }
    return SHOAL_OK;
}

/* Moves the models that the keys do not allow behind the others, where the scheduler does not see
 * them. */
static void set_refused_apart(const struct trusted_keys *keys, struct worker_entry *worker)
{
    struct served_model *models = worker->models;
    const size_t len = worker->models_len;
    worker->models_len = 0;
    for (size_t i = 0; i < len; i++) {
        served_model_check_signers(&models[i], keys);
        if (!models[i].is_refused) {
            const struct served_model allowed = models[i];
            struct served_model *place = &models[worker->models_len++];
            memmove(place + 1, place, (size_t)(&models[i] - place) * sizeof(*place));
            *place = allowed;
        }
    }
    worker->refused_len = len - worker->models_len;
}

/* A worker that has restarted at another address is listed twice for a while. Two are different
 * processes only if each has registered since the other came. */
static void warn_of_shared_name(const struct worker_registry *r, struct worker_entry *worker)
{
    for (size_t i = 0; i < r->len && !worker->is_name_shared && !worker->is_remote; i++) {
        struct worker_entry *other = r->workers[i];
        if (other != worker && !other->is_remote && strcmp(other->name, worker->name) == 0 &&
            other->seen_ns > worker->first_seen_ns && worker->seen_ns > other->first_seen_ns) {
            worker->is_name_shared = other->is_name_shared = true;
            log_warn("two workers have the same name: give each its own --name",
                     LOG_STR("name", worker->name), LOG_STR("url", worker->url),
                     LOG_STR("other", other->url));
        }
    }
}

static enum shoal_err report(struct worker_registry *r, size_t at)
{
    const struct worker_entry *worker = r->workers[at];
    const struct worker_report told = { .name = worker->name,
                                        .models = worker->models,
                                        .models_len = worker->models_len,
                                        .facts = worker->facts,
                                        .is_remote = worker->is_remote };
    return scheduler_report(r->scheduler, at, &told, worker->seen_ns);
}

/* The new worker takes the place of one that is idle and has long been silent, if there is one. */
static enum shoal_err add_worker(struct worker_registry *r, const struct worker_entry *seen,
                                 struct errbuf *why)
{
    size_t at = 0;
    assert(mutex_is_held(&r->mutex));
    while (at < r->len && (r->workers[at]->requests > 0 ||
                           seen->seen_ns <= r->workers[at]->seen_ns + 2 * MODEL_ROUTER_STALE_NS)) {
        at++;
    }
    SCOPED(mem_free)
    struct worker_entry *worker = at < MODEL_ROUTER_WORKERS_MAX ? mem_alloc(sizeof(*worker)) : NULL;
    if (worker == NULL) {
        return SHOAL_EFULL;
    }
    *worker = *seen;
    worker->first_seen_ns = seen->seen_ns;
    TRY(peers_get(r->peers, address_in_zone(worker->url, worker->zone).text, &worker->peer, why));
    if (at < r->len) {
        scheduler_forget(r->scheduler, at);
        worker_free(r->workers[at]);
    } else {
        r->len++;
    }
    r->workers[at] = TAKE(worker);
    if (report(r, at) != SHOAL_OK) {
        r->workers[at]->is_lost = true;
        return SHOAL_ENOMEM;
    }
    return SHOAL_OK;
}

static enum shoal_err take_registration(struct worker_registry *r, struct json_value arg,
                                        bool is_remote, struct errbuf *why)
{
    struct worker_entry seen = { .seen_ns = clock_mono_ns(r->clock), .is_remote = is_remote };
    TRY(parse_registration(arg, &seen, why));
    set_refused_apart(r->keys, &seen);
    enum shoal_err rc = SHOAL_OK;
    struct worker_entry *known = NULL;
    size_t at = 0;
    SCOPED_LOCK(&r->mutex);
    for (size_t i = 0; i < r->len; i++) {
        if (strcmp(r->workers[i]->url, seen.url) == 0) {
            /* In another zone it is another worker, whose connection has to show that zone. */
            r->workers[i]->is_lost = strcmp(r->workers[i]->zone, seen.zone) != 0;
            known = r->workers[i]->is_lost ? known : r->workers[i];
            at = r->workers[i]->is_lost ? at : i;
        }
    }
    if (known != NULL) {
        known->seen_ns = seen.seen_ns;
        known->facts = seen.facts;
        memcpy(known->name, seen.name, known->requests == 0 ? sizeof(seen.name) : 0);
        known->models_len = seen.models_len;
        known->refused_len = seen.refused_len;
        memcpy(known->models, seen.models, sizeof(seen.models));
        rc = report(r, at);
        known->is_lost = rc != SHOAL_OK;
        warn_of_shared_name(r, known);
    } else if (!is_remote || seen.models_len + seen.refused_len > 0) {
        rc = add_worker(r, &seen, why);
    }
    model_router__count_requests(r);
    cond_broadcast(&r->changed);
    return rc;
}

enum shoal_err model_router_register(struct model_router *router, struct json_value arg,
                                     struct errbuf *why)
{
    char who[MODEL_ROUTER_NAME_MAX + sizeof("worker ")] = "worker ";
    const uint32_t release = json_u32_or(arg, "release", 0);
    (void)slice_put(who, sizeof(who), strlen(who), json_string_or(arg, "name", ""));
    TRY(directory_check_release(router->directory, release, who, why));
    TRY(take_registration(router->registry, arg, false, why));
    if (router->directory != NULL) {
        directory_note_release(router->directory, release, who);
    }
    return SHOAL_OK;
}

enum shoal_err model_router_register_remote(struct model_router *router, struct json_value arg,
                                            struct errbuf *why)
{
    TRY(take_registration(router->registry, arg, true, why));
    return provider_registry_take(router->providers, arg);
}

/* --- live workers ----------------------------------------------------------------------------- */

static bool is_usable(const struct model_router *router, const struct worker_entry *worker,
                      uint64_t now_ns)
{
    return !worker->is_lost && now_ns <= worker->seen_ns + MODEL_ROUTER_STALE_NS &&
           !(router->reach == REACH_FORWARDED && worker->is_remote) &&
           zone_set_allows(&router->zones, worker->zone);
}

uint64_t model_router__usable(const struct model_router *router, uint64_t now_ns)
{
    const struct worker_registry *r = router->registry;
    uint64_t set = 0;
    assert(mutex_is_held(&r->mutex));
    for (size_t i = 0; i < r->len; i++) {
        set |= (uint64_t)is_usable(router, r->workers[i], now_ns) << i;
    }
    return set;
}

bool model_router__is_awaited(const struct worker_registry *r)
{
    const uint64_t now_ns = clock_mono_ns(r->clock);
    assert(mutex_is_held(&r->mutex));
    for (size_t i = 0; i < r->len; i++) {
        if (strcmp(r->workers[i]->name, r->expected) == 0 &&
            is_usable(&r->views[REACH_WORKERS], r->workers[i], now_ns)) {
            return false;
        }
    }
    return r->expected[0] != '\0';
}
