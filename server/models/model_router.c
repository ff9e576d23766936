#include "server/models/model_router.h"

#include "base/json/json_members.h"
#include "base/mem.h"
#include "base/metrics.h"
#include "base/rand.h"
#include "base/thread.h"
#include "server/models/model_router_registry.h"
#include "wire/handshake.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define NS_PER_MS UINT64_C(1000000)
/* A request waits at least so long while a worker fetches its model. */
#define FETCH_WAIT_NS (120000 * NS_PER_MS)

enum shoal_err model_router_new(struct peers *peers, const struct clock *clock,
                                struct model_router **out)
{
    *out = NULL;
    struct worker_registry *r = mem_calloc(1, sizeof(*r));
    struct provider_registry *providers = NULL;
    if (r == NULL || scheduler_new((uint32_t)rand_u64(rand_system()), &r->scheduler) != SHOAL_OK ||
        provider_registry_new(clock, &providers) != SHOAL_OK) {
        scheduler_free(r == NULL ? NULL : r->scheduler);
        mem_free(r);
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < REACHES_LEN; i++) {
        r->views[i] = (struct model_router){ .reach = (enum router_reach)i,
                                             .registry = r,
                                             .providers = providers,
                                             .fingerprints = &r->fingerprints,
                                             .generations = &r->generations,
                                             .trials = &r->trials,
                                             .peers = peers,
                                             .clock = clock,
                                             .zones.is_limited = i == REACH_NOWHERE };
    }
    r->peers = peers;
    r->clock = clock;
    r->secret = rand_u64(rand_system());
    mutex_init(&r->mutex);
    cond_init(&r->changed);
    mutex_init(&r->fingerprints.mutex);
    mutex_init(&r->generations.mutex);
    mutex_init(&r->trials.mutex);
    *out = &r->views[REACH_WORKERS];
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
    scheduler_free(r->scheduler);
    provider_registry_free(router->providers);
    mutex_release(&r->fingerprints.mutex);
    mutex_release(&r->generations.mutex);
    mutex_release(&r->trials.mutex);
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
    const struct placement_policy *policy = scheduler_policy(router->registry->scheduler);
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
    scheduler_set_policy(router->registry->scheduler, policy);
    mutex_unlock(&router->registry->mutex);
}

uint64_t model_router__secret(const struct model_router *router)
{
    return router->registry->secret;
}

enum shoal_err model_router_schedule(struct model_router *router,
                                     const struct model_scheduling *config, struct errbuf *why)
{
    const struct placement_policy *policy = placement_policy_named(config->policy);
    if (policy == NULL) {
        return err_set(why, SHOAL_EINVAL, "--scheduler: \"%s\" is not " PLACEMENT_POLICY_NAMES,
                       config->policy);
    }
    model_router_set_policy(router, policy);
    router->registry->wait_ns = config->wait_ms * NS_PER_MS;
    const enum shoal_err rc = scheduler_set_pins(router->registry->scheduler, config->pins, why);
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "--pin");
}

static void count_requests(const struct worker_registry *r)
{
    uint32_t running = 0;
    uint32_t waiting = 0;
    scheduler_count(r->scheduler, &running, &waiting);
    metric_set(r->running, running);
    metric_set(r->waiting, waiting + r->held);
}

void model_router_set_metrics(struct model_router *router, struct metrics *metrics)
{
    static const struct metric_desc running = {
        .name = "shoal_scheduler_requests_running",
        .help = "Requests that the models of this gateway's workers are working on.",
    };
    static const struct metric_desc waiting = {
        .name = "shoal_scheduler_requests_waiting",
        .help = "Requests that wait for a worker, for their model to load or for a slot.",
    };
    (void)metrics_gauge(metrics, &running, &router->registry->running);
    (void)metrics_gauge(metrics, &waiting, &router->registry->waiting);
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
    mutex_lock(&router->registry->mutex);
    router->registry->is_stopped = true;
    mutex_unlock(&router->registry->mutex);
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
    worker_facts_parse(v, &out->facts);
    (void)json_copy_string(v, "zone", out->zone, sizeof(out->zone));
    for (size_t i = 0; !out->is_remote && i < out->models_len; i++) {
        (void)snprintf(out->models[i].zones, sizeof(out->models[i].zones), "%s", out->zone);
    }
    return out->zone[0] == '\0' || zone_is_name(slice_from_str(out->zone));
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
        scheduler_forget(r->scheduler, at);
        worker_free(r->workers[at]);
    } else {
        r->len++;
    }
    r->workers[at] = worker;
    if (report(r, at) != SHOAL_OK) {
        worker->is_lost = true;
        return SHOAL_ENOMEM;
    }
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
    size_t at = 0;
    mutex_lock(&r->mutex);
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
        memcpy(known->models, seen.models, sizeof(seen.models));
        rc = report(r, at);
        known->is_lost = rc != SHOAL_OK;
    } else if (!is_remote || seen.models_len > 0) {
        rc = add_worker(r, &seen, why);
    }
    count_requests(r);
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

/* --- routing ---------------------------------------------------------------------------------- */

/* Lets the scheduler choose among the view's live workers. Returns false if none has the model. */
static bool choose_worker(const struct model_router *router, struct placement_request wanted,
                          struct scheduler_choice *out)
{
    const uint64_t now_ns = clock_mono_ns(router->clock);
    wanted.zones = &router->zones;
    return scheduler_choose(router->registry->scheduler, &wanted,
                            model_router__usable(router, now_ns), now_ns, out);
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

/* Returns whether a worker with the model may yet come: none is there at all, or one that has gone
 * had the model. So a misspelt name is refused at once while any worker runs. */
static bool may_come(const struct model_router *router, const struct placement_request *wanted,
                     uint64_t live, uint64_t now_ns)
{
    const struct worker_registry *r = router->registry;
    struct scheduler_choice gone;
    /* One request looks for several models in a row, and shall not wait for each. */
    const bool has_given_up = router->request != 0 &&
                              r->gave_up[router->request % GAVE_UP_LEN] == router->request;
    return r->wait_ns > 0 && !has_given_up &&
           (live == 0 || scheduler_choose(r->scheduler, wanted, ~live, now_ns, &gone));
}

/* Returns until when a request that has found no worker since `begun_ns` waits for one, or 0. */
static uint64_t patience_of(struct model_router *router, const struct placement_request *wanted,
                            uint64_t begun_ns)
{
    struct worker_registry *r = router->registry;
    const uint64_t now_ns = clock_mono_ns(r->clock);
    const uint64_t live = model_router__usable(&r->views[REACH_WORKERS], now_ns);
    if (r->is_stopped) {
        return 0;
    }
    if (is_awaited(r)) {
        return begun_ns + MODEL_ROUTER_START_MS * NS_PER_MS;
    }
    if (scheduler_provide(r->scheduler, wanted, model_router__usable(router, now_ns), live,
                          now_ns)) {
        return begun_ns + (r->wait_ns > FETCH_WAIT_NS ? r->wait_ns : FETCH_WAIT_NS);
    }
    return may_come(router, wanted, live, now_ns) ? begun_ns + r->wait_ns : 0;
}

/* Waits for a worker if one is on its way. Returns false, with the reason, if none has the model.
 */
static bool await_worker(struct model_router *router, const struct model_call *call,
                         struct model_run *run, struct scheduler_choice *out, struct errbuf *why)
{
    struct worker_registry *r = router->registry;
    const uint64_t begun_ns = clock_mono_ns(r->clock);
    for (bool in_time = true; !choose_worker(router, run->wanted, out);) {
        const uint64_t until_ns = patience_of(router, &run->wanted, begun_ns);
        if (until_ns == 0 || !in_time) {
            const bool is_waited_out = !in_time && until_ns == begun_ns + r->wait_ns;
            const bool is_starting = !in_time && until_ns != 0 && !is_waited_out;
            if (is_waited_out && until_ns <= call->deadline_ns) {
                r->gave_up[router->request % GAVE_UP_LEN] = router->request;
            }
            (void)refuse(&run->wanted, is_starting, why);
            /* A provider's model does not become the default because a worker is late. */
            run->is_over = is_starting && run->wanted.model.len == 0;
            return false;
        }
        r->held++;
        count_requests(r);
        in_time = clock_wait_until(r->clock, &r->changed, &r->mutex,
                                   call->deadline_ns < until_ns ? call->deadline_ns : until_ns);
        r->held--;
        count_requests(r);
    }
    return true;
}

/* Chooses a worker and counts the request there. Returns NULL, with the reason in `why`, if no
 * worker has the model. */
static struct worker_entry *open_route(struct model_router *router, const struct model_call *call,
                                       struct model_run *run, struct model_route *out,
                                       struct errbuf *why)
{
    struct worker_registry *r = router->registry;
    struct scheduler_choice at;
    mutex_lock(&r->mutex);
    if (!await_worker(router, call, run, &at, why)) {
        mutex_unlock(&r->mutex);
        return NULL;
    }
    struct worker_entry *worker = r->workers[at.worker];
    const struct served_model *model = &worker->models[at.model];
    const struct served_model *first = worker->models;
    while (first->kind != model->kind) {
        first++;
    }
    worker->requests++;
    *out = (struct model_route){ .worker = worker->name,
                                 .peer = worker->peer.peer,
                                 .zone = worker->zone,
                                 .is_remote = worker->is_remote,
                                 .model = *model,
                                 .name = out->model.name,
                                 .is_default = first == model,
                                 .clock = r->clock,
                                 .deadline_ns = call->deadline_ns,
                                 .registry = call->is_lookup ? NULL : r };
    if (out->registry != NULL) {
        const uint64_t now_ns = clock_mono_ns(r->clock);
        scheduler_begin(r->scheduler, &run->wanted, model_router__usable(router, now_ns), at,
                        now_ns, &out->ticket);
        count_requests(r);
    }
    mutex_unlock(&r->mutex);
    buf_init(&out->request, WIRE_MESSAGE_MAX);
    return worker;
}

void model_route__first_token(struct model_route *route)
{
    struct worker_registry *r = route->registry;
    if (r != NULL) {
        mutex_lock(&r->mutex);
        scheduler_first_token(r->scheduler, &route->ticket, clock_mono_ns(r->clock));
        mutex_unlock(&r->mutex);
    }
}

static void close_route(struct worker_registry *r, struct worker_entry *worker,
                        struct model_route *route)
{
    transport_reply_free(route->reply);
    buf_release(&route->request);
    mutex_lock(&r->mutex);
    assert(worker->requests > 0);
    worker->requests--;
    if (route->registry != NULL) {
        scheduler_end(r->scheduler, &route->ticket, route->written_tokens, clock_mono_ns(r->clock));
        count_requests(r);
    }
    mutex_unlock(&r->mutex);
}

/* Returns whether to try again: another worker has the model, or the call `may_wait` for one. If
 * so, the one that failed is left out until it registers again. */
static bool fail_over(struct model_router *router, struct worker_entry *failed,
                      const struct served_model *model, uint32_t version, bool may_wait)
{
    const struct placement_request same = { .kind = model->kind,
                                            .model = slice_from_str(model->name),
                                            .version = version };
    struct scheduler_choice other;
    mutex_lock(&router->registry->mutex);
    failed->is_lost = true;
    const bool again = may_wait || choose_worker(router, same, &other);
    failed->is_lost = again;
    mutex_unlock(&router->registry->mutex);
    return again;
}

/* Returns whether a worker has the model but does not know the version of the request. */
static bool lacks_version(struct model_router *router, const struct placement_request *wanted,
                          struct errbuf *why)
{
    const struct placement_request any = { .kind = wanted->kind, .model = wanted->model };
    mutex_lock(&router->registry->mutex);
    struct scheduler_choice at;
    const struct worker_entry *old = !choose_worker(router, *wanted, &at) &&
                                             choose_worker(router, any, &at)
                                         ? router->registry->workers[at.worker]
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
    /* A worker that registers and cannot be reached would be tried for ever, so a call waits for
     * the successor of one worker only. */
    bool may_wait = r->wait_ns > 0;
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
                fail_over(router, worker, &route.model, call->wanted.version,
                          may_wait && route.is_unreachable);
        may_wait = may_wait && !route.is_unreachable;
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
    route->is_unreachable = rc == SHOAL_EUNAVAILABLE;
    if (rc != SHOAL_OK) {
        return err_prefix(why, rc, "%s %s",
                          route->model.provider[0] != '\0' ? "the gateway of provider"
                                                           : "generator",
                          route->worker);
    }
    *reply = transport_reply_bytes(route->reply);
    return SHOAL_OK;
}
