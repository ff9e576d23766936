/* A call's way to a worker: it waits for one, is counted there, and fails over to the next. */
#include "base/err_cause.h"
#include "models/routing/model_router_registry.h"

#include <assert.h>
#include <stdio.h>

/* A request waits at least so long while a worker fetches its model. */
#define FETCH_WAIT_NS (120000 * NS_PER_MS)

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

static enum shoal_err refuse(const struct worker_registry *r,
                             const struct placement_request *wanted, bool is_starting,
                             struct errbuf *why)
{
    static const char *const kinds[] = {
        [MODEL_EMBEDDER] = "an embedding model",      [MODEL_GENERATOR] = "a language model",
        [MODEL_READER] = "a reading model",           [MODEL_RERANKER] = "a reranking model",
        [MODEL_ENTAILMENT] = "a model of entailment",
    };
    const struct slice name = wanted->model;
    if (wanted->kind == MODEL_EMBEDDER && r->embedder_absence != NULL) {
        return err_set(why, SHOAL_EUNAVAILABLE, "%s", r->embedder_absence);
    }
    if (is_starting) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "the models are still starting: try again in a moment; the log says what "
                       "keeps them");
    }
    (void)err_set(why, SHOAL_EUNAVAILABLE,
                  "no generator with %s%s%.*s is running; %sstart one with "
                  "`shoald --roles generator --join URL`, or give shoald a model directory "
                  "(--models), as the package shoal-models does",
                  kinds[wanted->kind], name.len > 0 ? " " : "", (int)name.len,
                  name.data == NULL ? "" : name.data,
                  name.len > 0 ? "check the name with `shoal status`, or " : "");
    if (wanted->kind == MODEL_EMBEDDER && why != NULL) {
        const size_t len = strlen(why->text);
        (void)snprintf(why->text + len, sizeof(why->text) - len, "%s",
                       "; a collection needs no model if its embedder is \"none\" (words alone) or "
                       "\"caller:NAME\" (you bring the vectors)");
    }
    /* A server is complete without a reranker. */
    const bool is_unknown = name.len > 0 || wanted->kind == MODEL_RERANKER;
    return err_because(why, is_unknown ? ERR_CAUSE_MODEL_UNKNOWN : ERR_CAUSE_NONE,
                       SHOAL_EUNAVAILABLE);
}

/* Returns whether a worker with the model may yet come: none is there at all, or one that has gone
 * had the model. So a misspelt name is refused at once while any worker runs. */
static bool may_come(const struct model_router *router, const struct placement_request *wanted,
                     uint64_t live, uint64_t now_ns)
{
    const struct worker_registry *r = router->registry;
    struct scheduler_choice gone;
    /* One request looks for several models in a row, and shall not wait for each. */
    const bool has_given_up = router->has_waited != NULL && atomic_load(router->has_waited);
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
    if (model_router__is_awaited(r)) {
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
            if (is_waited_out && until_ns <= call->deadline_ns && router->has_waited != NULL) {
                atomic_store(router->has_waited, true);
            }
            (void)refuse(r, &run->wanted, is_starting, why);
            /* A provider's model does not become the default because a worker is late. */
            run->is_over = is_starting && run->wanted.model.len == 0;
            return false;
        }
        r->held++;
        model_router__count_requests(r);
        in_time = clock_wait_until(r->clock, &r->changed, &r->mutex,
                                   call->deadline_ns < until_ns ? call->deadline_ns : until_ns);
        r->held--;
        model_router__count_requests(r);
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
    SCOPED_LOCK(&r->mutex);
    if (!await_worker(router, call, run, &at, why)) {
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
                                 .is_default = first == model && worker->refused_len == 0,
                                 .clock = r->clock,
                                 .deadline_ns = call->deadline_ns,
                                 .registry = call->is_lookup ? NULL : r };
    if (out->registry != NULL) {
        const uint64_t now_ns = clock_mono_ns(r->clock);
        scheduler_begin(r->scheduler, &run->wanted, model_router__usable(router, now_ns), at,
                        now_ns, &out->ticket);
        model_router__count_requests(r);
    }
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
        model_router__count_requests(r);
    }
    mutex_unlock(&r->mutex);
}

/* Returns whether to try again: another worker has the model, or the call `may_wait` for one. If
 * so, the one that failed is left out until it registers again. */
static bool fail_over(struct model_router *router, struct worker_entry *failed,
                      const struct served_model *model, bool may_wait)
{
    const struct placement_request same = { .kind = model->kind,
                                            .model = slice_from_str(model->name) };
    struct scheduler_choice other;
    mutex_lock(&router->registry->mutex);
    failed->is_lost = true;
    const bool again = may_wait || choose_worker(router, same, &other);
    failed->is_lost = again;
    mutex_unlock(&router->registry->mutex);
    return again;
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
            return;
        }
        model_router__attempt(router, call, &route, run, why);
        again = run->rc == SHOAL_EUNAVAILABLE && !route.is_last &&
                fail_over(router, worker, &route.model, may_wait && route.is_unreachable);
        may_wait = may_wait && !route.is_unreachable;
        if (!again && call->finish != NULL) {
            call->finish(&route, call->arg);
        }
        close_route(r, worker, &route);
    }
}

/* --- frames on a route ------------------------------------------------------------------------ */

enum shoal_err model_route__call(struct model_route *route, struct rpc_call *call,
                                 struct errbuf *why)
{
    const uint32_t timeout_ms = model_route__meta(route).timeout_ms;
    struct slice reply = { 0 };
    call->zones = route->zones;
    TRY(model_route__send(route, rpc_encode(call, timeout_ms, &route->request), &reply, why));
    return rpc_decode(call, reply, why);
}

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
    TRY(encoded);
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
