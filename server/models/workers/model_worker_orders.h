/* A worker's orders: it fetches and loads the models that its gateway's scheduler places on it
 * (worker_facts.h). One order runs at a time, on a thread of its own.
 *
 * Threads: the one that registers the worker. */
#ifndef SHOAL_SERVER_MODELS_WORKERS_MODEL_WORKER_ORDERS_H
#define SHOAL_SERVER_MODELS_WORKERS_MODEL_WORKER_ORDERS_H

#include "base/thread.h"
#include "server/models/worker_facts.h"
#include "server/models/workers/model_cache.h"

/* The caller sets the members up to `arg`, and zeroes the rest. */
struct worker_orders {
    struct model_cache *cache;
    const struct clock *clock;
    /* Blocks until the model is in the store that the cache follows. NULL: it cannot. */
    enum shoal_err (*fetch)(void *arg, const char *model, struct errbuf *why);
    void *arg;

    struct copy_order order; /* the last one that was taken */
    struct thread thread;
    bool is_running;
    _Atomic bool has_ended; /* The thread sets this after the next two. */
    enum shoal_err rc;
    struct errbuf why;
};

/* Takes the reply to a registration. */
void worker_orders_take(struct worker_orders *orders, struct json_value reply);
/* Returns whether an order has ended that worker_orders_tell has not told yet. */
bool worker_orders_have_news(const struct worker_orders *orders);
/* Sets the facts about orders. Call it before the cache is listed for the same registration. */
void worker_orders_tell(struct worker_orders *orders, struct worker_facts *facts);
/* Waits for the order under way. Stop the cache and the fetching first. */
void worker_orders_release(struct worker_orders *orders);

#endif
