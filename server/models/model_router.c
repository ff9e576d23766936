#include "server/models/model_router.h"

#include "base/json/json_members.h"
#include "base/mem.h"
#include "base/thread.h"
#include "server/models/model_router_private.h"
#include "wire/handshake.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define NS_PER_MS UINT64_C(1000000)
#define STALE_NS (MODEL_ROUTER_STALE_MS * NS_PER_MS)

struct worker_entry {
    char name[MODEL_ROUTER_NAME_MAX + 1];
    char url[256];
    char zone[ZONE_NAME_MAX + 1];
    struct channel_peer peer;
    struct served_model models[MODEL_WORKER_MODELS_MAX];
    size_t models_len;
    uint64_t seen_ns;
    bool is_remote;    /* It is another gateway. */
    bool is_lost;      /* A call has found it gone, and it has not registered since. */
    unsigned requests; /* While any are under way, the entry is not freed. */
};

struct worker_registry {
    struct model_router views[REACHES_LEN];
    struct fingerprint_cache fingerprints;
    struct generation_list generations;
    struct peers *peers;
    const struct clock *clock;
    enum shoal_err (*start)(void *arg, struct errbuf *why); /* may be NULL */
    void *start_arg;
    struct mutex mutex;
    struct cond changed; /* A worker has registered, or none is expected any more. */
    /* guarded by mutex */
    const struct placement_policy *policy;
    struct worker_entry *workers[MODEL_ROUTER_WORKERS_MAX];
    size_t len;
    char expected[MODEL_ROUTER_NAME_MAX + 1]; /* empty: none */
};

enum shoal_err model_router_new(struct peers *peers, const struct clock *clock,
                                struct model_router **out)
{
    *out = NULL;
    struct worker_registry *r = mem_calloc(1, sizeof(*r));
    struct provider_registry *providers = NULL;
    if (r == NULL || provider_registry_new(clock, &providers) != SHOAL_OK) {
        mem_free(r);
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < REACHES_LEN; i++) {
        r->views[i] = (struct model_router){ .reach = (enum router_reach)i,
                                             .registry = r,
                                             .providers = providers,
                                             .fingerprints = &r->fingerprints,
                                             .generations = &r->generations,
                                             .peers = peers,
                                             .clock = clock,
                                             .zones.is_limited = i == REACH_NOWHERE };
    }
    r->peers = peers;
    r->clock = clock;
    mutex_init(&r->mutex);
    cond_init(&r->changed);
    mutex_init(&r->fingerprints.mutex);
    mutex_init(&r->generations.mutex);
    *out = &r->views[REACH_WORKERS];
    model_router_set_policy(*out, &placement_fewest_requests);
    return SHOAL_OK;
}

static void worker_free(struct worker_entry *worker)
{
    assert(worker->requests == 0);
    worker->peer.release(worker->peer.arg);
    mem_free(worker);
}

void model_router_free(struct model_router *router)
{
    if (router == NULL) {
        return;
    }
    struct worker_registry *r = router->registry;
    for (size_t i = 0; i < r->len; i++) {
        worker_free(r->workers[i]);
    }
    provider_registry_free(router->providers);
    mutex_release(&r->fingerprints.mutex);
    mutex_release(&r->generations.mutex);
    cond_release(&r->changed);
    mutex_release(&r->mutex);
    mem_free(r);
}

struct model_router *model_router__view(struct model_router *router, enum router_reach reach)
{
    return &router->registry->views[reach];
}

const struct placement_policy *model_router__policy(struct model_router *router)
{
    mutex_lock(&router->registry->mutex);
    const struct placement_policy *policy = router->registry->policy;
    mutex_unlock(&router->registry->mutex);
    return policy;
}

const struct clock *model_router__clock(const struct model_router *router)
{
    return router->registry->clock;
}

void model_router_set_policy(struct model_router *router, const struct placement_policy *policy)
{
    mutex_lock(&router->registry->mutex);
    router->registry->policy = policy;
    mutex_unlock(&router->registry->mutex);
}

void model_router_set_metrics(struct model_router *router, struct metrics *metrics)
{
    for (size_t i = 0; i < REACHES_LEN; i++) {
        router->registry->views[i].metrics = i == REACH_FORWARDED ? NULL : metrics;
    }
}

/* A call that another gateway forwards names a real model, and is paid there. */
void model_router_set_directory(struct model_router *router, struct directory *directory)
{
    for (size_t i = 0; i < REACHES_LEN; i++) {
        if (i != REACH_FORWARDED) {
            router->registry->views[i].directory = directory;
        }
    }
}

void model_router_expect(struct model_router *router, const char *name)
{
    struct worker_registry *r = router->registry;
    mutex_lock(&r->mutex);
    (void)snprintf(r->expected, sizeof(r->expected), "%s", name);
    cond_broadcast(&r->changed);
    mutex_unlock(&r->mutex);
}

void model_router_stop(struct model_router *router)
{
    model_router_expect(router, "");
    provider_registry_stop(router->providers);
}

void model_router_on_need(struct model_router *router,
                          enum shoal_err (*start)(void *arg, struct errbuf *why), void *arg)
{
    router->registry->start = start;
    router->registry->start_arg = arg;
}

/* --- registration ----------------------------------------------------------------------------- */

/* Returns false if a model was skipped, because it was not understood or found no room. */
static bool parse_models(struct json_value list, struct worker_entry *out)
{
    struct json_value v;
    bool has_all = true;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        const bool is_taken = out->models_len < MODEL_WORKER_MODELS_MAX &&
                              served_model_parse(v, &out->models[out->models_len]);
        out->models_len += is_taken;
        has_all = has_all && is_taken;
    }
    return has_all;
}

static bool parse_registration(struct json_value v, struct worker_entry *out)
{
    struct json_value list;
    if (!json_copy_string(v, "name", out->name, sizeof(out->name)) ||
        !json_copy_string(v, "url", out->url, sizeof(out->url)) || !json_get(v, "models", &list) ||
        !parse_models(list, out)) {
        return false;
    }
    if (json_get(v, "more_models", &list)) {
        (void)parse_models(list, out);
    }
    (void)json_copy_string(v, "zone", out->zone, sizeof(out->zone));
    for (size_t i = 0; !out->is_remote && i < out->models_len; i++) {
        (void)snprintf(out->models[i].zones, sizeof(out->models[i].zones), "%s", out->zone);
    }
    return out->zone[0] == '\0' || zone_is_name(slice_from_str(out->zone));
}

/* The new worker takes the place of one that is idle and has long been silent, if there is one. */
static enum shoal_err add_worker(struct worker_registry *r, const struct worker_entry *seen,
                                 struct errbuf *why)
{
    size_t at = 0;
    assert(mutex_is_held(&r->mutex));
    while (at < r->len && (r->workers[at]->requests > 0 ||
                           seen->seen_ns <= r->workers[at]->seen_ns + 2 * STALE_NS)) {
        at++;
    }
    struct worker_entry *worker = at < MODEL_ROUTER_WORKERS_MAX ? mem_alloc(sizeof(*worker)) : NULL;
    if (worker == NULL) {
        return SHOAL_EFULL;
    }
    *worker = *seen;
    const enum shoal_err rc = peers_get(r->peers, address_in_zone(worker->url, worker->zone).text,
                                        &worker->peer, why);
    if (rc != SHOAL_OK) {
        mem_free(worker);
        return rc;
    }
    if (at < r->len) {
        worker_free(r->workers[at]);
    } else {
        r->len++;
    }
    r->workers[at] = worker;
    return SHOAL_OK;
}

static enum shoal_err take_registration(struct worker_registry *r, struct json_value arg,
                                        bool is_remote, struct errbuf *why)
{
    struct worker_entry seen = { .seen_ns = clock_mono_ns(r->clock), .is_remote = is_remote };
    if (!parse_registration(arg, &seen)) {
        return err_set(why, SHOAL_EPROTO, "generator.register: name, url or models are malformed");
    }
    enum shoal_err rc = SHOAL_OK;
    struct worker_entry *known = NULL;
    mutex_lock(&r->mutex);
    for (size_t i = 0; i < r->len; i++) {
        if (strcmp(r->workers[i]->url, seen.url) == 0) {
            /* In another zone it is another worker, whose connection has to show that zone. */
            r->workers[i]->is_lost = strcmp(r->workers[i]->zone, seen.zone) != 0;
            known = r->workers[i]->is_lost ? known : r->workers[i];
        }
    }
    if (known != NULL) {
        known->seen_ns = seen.seen_ns;
        known->is_lost = false;
        known->models_len = seen.models_len;
        memcpy(known->models, seen.models, sizeof(seen.models));
    } else if (!is_remote || seen.models_len > 0) {
        rc = add_worker(r, &seen, why);
    }
    cond_broadcast(&r->changed);
    mutex_unlock(&r->mutex);
    return rc;
}

enum shoal_err model_router_register(struct model_router *router, struct json_value arg,
                                     struct errbuf *why)
{
    return take_registration(router->registry, arg, false, why);
}

enum shoal_err model_router_register_remote(struct model_router *router, struct json_value arg,
                                            struct errbuf *why)
{
    const enum shoal_err rc = take_registration(router->registry, arg, true, why);
    return rc == SHOAL_OK ? provider_registry_take(router->providers, arg) : rc;
}

/* --- the models of live workers --------------------------------------------------------------- */

static bool is_usable(const struct model_router *router, const struct worker_entry *worker,
                      uint64_t now_ns)
{
    return !worker->is_lost && now_ns <= worker->seen_ns + STALE_NS &&
           !(router->reach == REACH_FORWARDED && worker->is_remote) &&
           zone_set_allows(&router->zones, worker->zone);
}

size_t model_router__list_workers(struct model_router *router, struct served_model *out, size_t max)
{
    struct worker_registry *r = router->registry;
    const uint64_t now_ns = clock_mono_ns(r->clock);
    size_t len = 0;
    mutex_lock(&r->mutex);
    for (size_t i = 0; i < r->len; i++) {
        const struct worker_entry *worker = r->workers[i];
        for (size_t k = 0; k < worker->models_len && is_usable(router, worker, now_ns); k++) {
            if (!zone_set_allows_any(&router->zones, worker->models[k].zones)) {
                continue;
            }
            size_t at = 0;
            while (at < len && strcmp(out[at].name, worker->models[k].name) != 0) {
                at++;
            }
            if (at < len) {
                out[at].version = out[at].version > worker->models[k].version
                                      ? out[at].version
                                      : worker->models[k].version;
                served_model_add_zones(&out[at], worker->models[k].zones);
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

void model_router_print(struct model_router *local, const char *name, const char *url,
                        const char *zone, struct json_writer *w)
{
    struct served_model models[MODEL_WORKER_MODELS_MAX];
    const size_t len = model_router__list_workers(local, models, MODEL_WORKER_MODELS_MAX);
    json_begin_object(w);
    json_member_str(w, "name", name);
    json_member_str(w, "url", url);
    json_member_str(w, "zone", zone);
    /* An earlier version refuses a first list that has a later kind, and ignores the second. */
    for (int is_later = 0; is_later < 2; is_later++) {
        json_key(w, is_later ? "more_models" : "models");
        json_begin_array(w);
        for (size_t i = 0; i < len; i++) {
            models[i].fetch[0] = '\0'; /* A gateway reports only its own workers' downloads. */
            if ((models[i].kind > MODEL_RERANKER) == is_later) {
                served_model_put(w, &models[i]);
            }
        }
        json_end_array(w);
    }
    provider_registry_print(local->providers, w);
    json_end_object(w);
}

/* --- calls between workers -------------------------------------------------------------------- */

void model_router__print_peers(struct model_router *router, struct slice model,
                               struct json_writer *w)
{
    struct worker_registry *r = router->registry;
    const uint64_t now_ns = clock_mono_ns(r->clock);
    json_begin_array(w);
    mutex_lock(&r->mutex);
    for (size_t i = 0; i < r->len; i++) {
        const struct worker_entry *worker = r->workers[i];
        bool has_file = model.len == 0;
        for (size_t k = 0; k < worker->models_len; k++) {
            const struct served_model *m = &worker->models[k];
            has_file = has_file || (slice_is(model, m->name) && m->fetch[0] == '\0');
        }
        if (has_file && now_ns <= worker->seen_ns + STALE_NS) {
            json_begin_object(w);
            json_member_str(w, "name", worker->name);
            json_member_str(w, "url", worker->url);
            json_member_str(w, "zone", worker->zone);
            json_member_bool(w, "is_gateway", worker->is_remote);
            json_end_object(w);
        }
    }
    mutex_unlock(&r->mutex);
    json_end_array(w);
}

enum shoal_err model_router__send_to(struct model_router *router, struct slice url,
                                     struct slice message, uint32_t timeout_ms,
                                     transport_on_reply *on_reply, void *arg)
{
    struct worker_registry *r = router->registry;
    const struct worker_entry *found = NULL;
    mutex_lock(&r->mutex);
    for (size_t i = 0; i < r->len; i++) {
        const struct worker_entry *worker = r->workers[i];
        if (!worker->is_remote && slice_is(url, worker->url) &&
            (found == NULL || worker->seen_ns > found->seen_ns)) {
            found = worker;
        }
    }
    const enum shoal_err rc = found == NULL ? SHOAL_ENOTFOUND
                                            : transport_call(found->peer.peer, message, timeout_ms,
                                                             on_reply, arg);
    mutex_unlock(&r->mutex);
    return rc;
}

/* --- routing ---------------------------------------------------------------------------------- */

/* "all-minilm-l6-v2" is also found as "sentence-transformers/all-MiniLM-L6-v2", which is how hubs
 * and their clients write it. */
static bool is_named(struct slice name, const char *model)
{
    const char *slash = memrchr(name.data, '/', name.len);
    const size_t before = slash == NULL ? 0 : (size_t)(slash + 1 - name.data);
    return name.len - before == strlen(model) &&
           strncasecmp(name.data + before, model, name.len - before) == 0;
}

static const struct served_model *find_model(const struct model_router *router,
                                             const struct worker_entry *worker,
                                             enum model_kind kind, struct slice name)
{
    for (size_t i = 0; i < worker->models_len; i++) {
        const struct served_model *m = &worker->models[i];
        if (m->kind == kind && (name.len == 0 || is_named(name, m->name)) &&
            zone_set_allows_any(&router->zones, m->zones)) {
            return m;
        }
    }
    return NULL;
}

/* Lets the placement policy choose among the live workers that have the model. Returns NULL if
 * there is none. */
static struct worker_entry *choose_worker(const struct model_router *router,
                                          const struct placement_request *wanted)
{
    const struct worker_registry *r = router->registry;
    const uint64_t now_ns = clock_mono_ns(r->clock);
    struct placement_candidate candidates[MODEL_ROUTER_WORKERS_MAX];
    struct worker_entry *entries[MODEL_ROUTER_WORKERS_MAX];
    size_t len = 0;
    assert(mutex_is_held(&r->mutex));
    for (size_t i = 0; i < r->len; i++) {
        struct worker_entry *worker = r->workers[i];
        const struct served_model *model = find_model(router, worker, wanted->kind, wanted->model);
        if (model != NULL && model->version >= wanted->version &&
            is_usable(router, worker, now_ns)) {
            entries[len] = worker;
            candidates[len++] = (struct placement_candidate){ .name = worker->name,
                                                              .model = model,
                                                              .requests = worker->requests,
                                                              .is_remote = worker->is_remote };
        }
    }
    if (len == 0) {
        return NULL;
    }
    const size_t chosen = r->policy->choose(wanted, candidates, len);
    assert(chosen < len);
    return entries[chosen];
}

/* Returns whether a worker is expected and is not there. */
static bool is_awaited(const struct worker_registry *r)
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

static enum shoal_err refuse(const struct placement_request *wanted, bool is_starting,
                             struct errbuf *why)
{
    static const char *const kinds[] = {
        [MODEL_EMBEDDER] = "an embedding model",      [MODEL_GENERATOR] = "a language model",
        [MODEL_READER] = "a reading model",           [MODEL_RERANKER] = "a reranking model",
        [MODEL_ENTAILMENT] = "a model of entailment",
    };
    const struct slice name = wanted->model;
    if (is_starting) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "the models are still starting: try again in a moment; the log says what "
                       "keeps them");
    }
    return err_set(why, SHOAL_EUNAVAILABLE,
                   "no generator with %s%s%.*s is running; %sstart one with "
                   "`shoald --roles generator --join URL`, or give shoald a model directory "
                   "(--models)",
                   kinds[wanted->kind], name.len > 0 ? " " : "", (int)name.len,
                   name.data == NULL ? "" : name.data,
                   name.len > 0 ? "check the name with `shoal status`, or " : "");
}

/* Chooses a worker and counts the request there, after waiting for an expected worker if need be.
 * Returns NULL, with the reason in `why`, if no worker has the model. */
static struct worker_entry *open_route(struct model_router *router, const struct model_call *call,
                                       struct model_run *run, struct model_route *out,
                                       struct errbuf *why)
{
    struct worker_registry *r = router->registry;
    const struct placement_request *wanted = &run->wanted;
    const uint64_t started_ns = clock_mono_ns(r->clock) + MODEL_ROUTER_START_MS * NS_PER_MS;
    const uint64_t until_ns = call->deadline_ns < started_ns ? call->deadline_ns : started_ns;
    bool in_time = true;
    mutex_lock(&r->mutex);
    struct worker_entry *worker = choose_worker(router, wanted);
    while (worker == NULL && in_time && is_awaited(r)) {
        in_time = clock_wait_until(r->clock, &r->changed, &r->mutex, until_ns);
        worker = choose_worker(router, wanted);
    }
    if (worker == NULL) {
        mutex_unlock(&r->mutex);
        (void)refuse(wanted, !in_time, why);
        /* A provider's model does not become the default because a worker is late. */
        run->is_over = !in_time && wanted->model.len == 0;
        return NULL;
    }
    const struct served_model *model = find_model(router, worker, wanted->kind, wanted->model);
    const struct served_model *first = find_model(&r->views[REACH_WORKERS], worker, wanted->kind,
                                                  SLICE_LIT(""));
    worker->requests++;
    *out = (struct model_route){ .worker = worker->name,
                                 .peer = worker->peer.peer,
                                 .zone = worker->zone,
                                 .is_remote = worker->is_remote,
                                 .model = *model,
                                 .name = out->model.name,
                                 .is_default = strcmp(first->name, model->name) == 0,
                                 .clock = r->clock,
                                 .deadline_ns = call->deadline_ns };
    mutex_unlock(&r->mutex);
    buf_init(&out->request, WIRE_MESSAGE_MAX);
    return worker;
}

static void close_route(struct worker_registry *r, struct worker_entry *worker,
                        struct model_route *route)
{
    transport_reply_free(route->reply);
    buf_release(&route->request);
    mutex_lock(&r->mutex);
    assert(worker->requests > 0);
    worker->requests--;
    mutex_unlock(&r->mutex);
}

/* Returns whether another worker has the model. If so, the one that failed is left out until it
 * registers again. The last worker with a model is never left out. */
static bool fail_over(struct model_router *router, struct worker_entry *failed,
                      const struct served_model *model, uint32_t version)
{
    const struct placement_request same = { model->kind, slice_from_str(model->name), version };
    mutex_lock(&router->registry->mutex);
    failed->is_lost = true;
    const bool has_other = choose_worker(router, &same) != NULL;
    failed->is_lost = has_other;
    mutex_unlock(&router->registry->mutex);
    return has_other;
}

/* Returns whether a worker has the model but does not know the version of the request. */
static bool lacks_version(struct model_router *router, const struct placement_request *wanted,
                          struct errbuf *why)
{
    const struct placement_request any = { .kind = wanted->kind, .model = wanted->model };
    mutex_lock(&router->registry->mutex);
    const struct worker_entry *old = choose_worker(router, wanted) == NULL
                                         ? choose_worker(router, &any)
                                         : NULL;
    if (old != NULL) {
        (void)err_set(why, SHOAL_EUNSUPPORTED,
                      "generator %s is of an earlier release, which knows no tools, JSON output, "
                      "logprobs, penalties or raw prompts: upgrade it",
                      old->name);
    }
    mutex_unlock(&router->registry->mutex);
    return old != NULL;
}

void model_router__run_at_workers(struct model_router *router, const struct model_call *call,
                                  struct model_run *run, struct errbuf *why)
{
    struct worker_registry *r = router->registry;
    struct errbuf *refusal = run->was_tried ? NULL : why; /* The error of an attempt says more. */
    const enum shoal_err started = r->start == NULL ? SHOAL_OK : r->start(r->start_arg, refusal);
    if (started != SHOAL_OK) {
        run->rc = run->was_tried ? run->rc : started;
        return;
    }
    for (bool again = true; again; refusal = NULL) {
        struct model_route route;
        struct worker_entry *worker = open_route(router, call, run, &route, refusal);
        if (worker == NULL) {
            run->rc = !run->was_tried && lacks_version(router, &run->wanted, why)
                          ? SHOAL_EUNSUPPORTED
                          : run->rc;
            return;
        }
        model_router__attempt(router, call, &route, run, why);
        again = run->rc == SHOAL_EUNAVAILABLE && !route.is_last &&
                fail_over(router, worker, &route.model, call->wanted.version);
        if (!again && call->finish != NULL) {
            call->finish(&route, call->arg);
        }
        close_route(r, worker, &route);
    }
}

/* --- frames on a route ------------------------------------------------------------------------ */

struct wire_meta model_route__meta(const struct model_route *route)
{
    const uint64_t now_ns = clock_mono_ns(route->clock);
    const uint64_t ms = now_ns < route->deadline_ns ? (route->deadline_ns - now_ns) / NS_PER_MS + 1
                                                    : 0;
    return (struct wire_meta){ .timeout_ms = (uint32_t)ms };
}

enum shoal_err model_route__send(struct model_route *route, enum shoal_err encoded,
                                 struct slice *reply, struct errbuf *why)
{
    if (encoded != SHOAL_OK) {
        return encoded;
    }
    const uint32_t timeout_ms = model_route__meta(route).timeout_ms;
    transport_reply_free(route->reply);
    route->reply = NULL;
    const enum shoal_err rc = timeout_ms == 0
                                  ? err_set(why, SHOAL_ETIMEOUT, "the deadline has passed")
                                  : transport_call_wait(route->peer, buf_slice(&route->request),
                                                        timeout_ms, &route->reply, why);
    buf_reset(&route->request);
    if (rc != SHOAL_OK) {
        return err_prefix(why, rc, "%s %s",
                          route->model.provider[0] != '\0' ? "the gateway of provider"
                                                           : "generator",
                          route->worker);
    }
    *reply = transport_reply_bytes(route->reply);
    return SHOAL_OK;
}
