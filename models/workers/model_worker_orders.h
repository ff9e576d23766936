/* A worker's orders: it fetches and loads the models that its gateway's scheduler places on it
 * (worker_facts.h). One order runs at a time, as a job of its own.
 *
 * Threads: one at a time, which registers the worker. */
#ifndef SHOAL_MODELS_WORKERS_MODEL_WORKER_ORDERS_H
#define SHOAL_MODELS_WORKERS_MODEL_WORKER_ORDERS_H

#include "base/job.h"
#include "models/worker_facts.h"
#include "models/workers/model_cache.h"
#include "models/workers/worker_peers.h"

/* The caller sets the members up to `store`, and zeroes the rest. */
struct worker_orders {
    struct model_cache *cache;
    const struct clock *clock;
    struct worker_peers *peers;
    const struct trusted_keys *keys;
    bool has_store;
    char store[DISK_PATH_MAX]; /* which the cache follows */

    struct copy_order order; /* the last one that was taken */
    struct job job;
    bool is_running; /* The job is started, and its result has not been taken. */
    enum shoal_err rc;
    struct errbuf why;
};

/* Takes the reply to a registration. */
void worker_orders_take(struct worker_orders *orders, const struct worker_instructions *reply);
/* Returns whether an order has ended that worker_orders_tell has not told yet. */
bool worker_orders_have_news(struct worker_orders *orders);
/* Sets the facts about orders. Call it before the cache is listed for the same registration. */
void worker_orders_tell(struct worker_orders *orders, struct worker_facts *facts);
/* Waits for the order under way. Stop the cache and the fetching first. */
void worker_orders_release(struct worker_orders *orders);

#endif
