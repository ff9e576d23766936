#include "models/routing/model_router.h"

#include "base/mem.h"
#include "base/metrics.h"
#include "base/rand.h"
#include "base/thread.h"
#include "models/routing/model_router_registry.h"

#include <stdio.h>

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
    mutex_init(&r->breaker.mutex);
    *out = &r->views[REACH_WORKERS];
    return SHOAL_OK;
}

void model_router_free(struct model_router *router)
{
    if (router == NULL) {
        return;
    }
    struct worker_registry *r = router->registry;
    model_router__free_workers(r);
    scheduler_free(r->scheduler);
    provider_registry_free(router->providers);
    mutex_release(&r->fingerprints.mutex);
    mutex_release(&r->generations.mutex);
    mutex_release(&r->trials.mutex);
    mutex_release(&r->breaker.mutex);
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

void model_router_set_policy(struct model_router *router, const struct placement_policy *policy)
{
    mutex_lock(&router->registry->mutex);
    scheduler_set_policy(router->registry->scheduler, policy);
    mutex_unlock(&router->registry->mutex);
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
    router->registry->pins = config->pins;
    router->registry->keys = config->keys;
    router->registry->wait_ns = config->wait_ms * NS_PER_MS;
    const enum shoal_err rc = scheduler_set_pins(router->registry->scheduler, config->pins, why);
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "--pin");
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

void model_router_set_costs(struct model_router *router, struct cost_tally *costs)
{
    mutex_lock(&router->registry->mutex);
    router->registry->costs = costs;
    mutex_unlock(&router->registry->mutex);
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
