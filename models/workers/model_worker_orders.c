#include "models/workers/model_worker_orders.h"

#include "base/err_cause.h"
#include "base/log.h"
#include "models/workers/model_transfer.h"

#include <string.h>

/* A model waits so long for the answers of the one that it replaces. */
#define LOAD_WAIT_NS UINT64_C(600000000000)

/* For a model on demand, the order is done once the download has begun. */
static enum shoal_err load(const struct worker_orders *orders, struct errbuf *why)
{
    const struct copy_order *order = &orders->order;
    struct model_handle handle;
    for (size_t i = 0; i < order->victims_len; i++) {
        model_cache_dismiss(orders->cache, slice_from_str(order->victims[i]));
    }
    const enum shoal_err rc = model_cache_acquire(
        orders->cache, order->kind, slice_from_str(order->model),
        clock_mono_ns(orders->clock) + LOAD_WAIT_NS, &handle, why);
    if (rc != SHOAL_OK) {
        return err_has_cause(why, ERR_CAUSE_MODEL_COMING) ? SHOAL_OK : rc;
    }
    model_cache_release(orders->cache, &handle);
    return SHOAL_OK;
}

/* Blocks until the model is in the store. */
static enum shoal_err fetch(const struct worker_orders *orders, struct errbuf *why)
{
    const struct model_transfer_config config = { .peers = orders->peers,
                                                  .name = orders->order.model,
                                                  .dir = orders->store,
                                                  .keys = orders->keys };
    struct listed_model file;
    return orders->has_store ? model_transfer_fetch(&config, &file, why)
                             : err_set(why, SHOAL_EUNSUPPORTED, "this generator fetches no models");
}

static enum shoal_err run(void *arg, struct errbuf *why)
{
    const struct worker_orders *orders = arg;
    const struct copy_order *order = &orders->order;
    log_info("the scheduler places a model here", LOG_STR("model", order->model),
             LOG_STR("step", order->is_fetch ? "fetch" : "load"));
    const enum shoal_err rc = order->is_fetch ? fetch(orders, why) : load(orders, why);
    if (rc != SHOAL_OK && rc != SHOAL_ECANCELED) {
        log_warn("a model cannot be placed here", LOG_STR("model", order->model), LOG_ERR(rc, why));
    }
    return rc;
}

void worker_orders_take(struct worker_orders *orders, const struct worker_instructions *reply)
{
    for (size_t i = 0; i < reply->keep_len; i++) {
        model_cache_touch(orders->cache, slice_from_str(reply->keep[i]));
    }
    if (orders->is_running || reply->order.id == 0 || reply->order.id == orders->order.id) {
        return;
    }
    orders->order = reply->order;
    orders->job = (struct job){ .name = "order", .run = run, .arg = orders };
    err_clear(&orders->why);
    orders->rc = job_start(&orders->job, &orders->why);
    orders->is_running = orders->rc == SHOAL_OK;
}

bool worker_orders_have_news(struct worker_orders *orders)
{
    return orders->is_running && !job_is_busy(&orders->job);
}

void worker_orders_tell(struct worker_orders *orders, struct worker_facts *facts)
{
    if (worker_orders_have_news(orders)) {
        worker_orders_release(orders);
        (void)model_cache_follow_store(orders->cache);
    }
    facts->can_fetch = orders->has_store;
    facts->order = orders->order.id;
    if (orders->is_running) {
        facts->order_state = ORDER_UNDER_WAY;
    } else if (orders->rc == SHOAL_OK) {
        facts->order_state = ORDER_DONE;
    } else {
        facts->order_state = ORDER_FAILED;
        struct errbuf trouble = { 0 };
        (void)err_set(&trouble, orders->rc, "%s: %s", orders->order.model,
                      err_why(&orders->why, orders->rc));
        memcpy(facts->order_trouble, trouble.text, sizeof(facts->order_trouble));
        facts->order_cause = orders->why.detail.cause;
        memcpy(facts->failed_model, orders->order.model, sizeof(facts->failed_model));
    }
}

void worker_orders_release(struct worker_orders *orders)
{
    if (orders->is_running) {
        orders->rc = job_wait(&orders->job, &orders->why);
        job_stop(&orders->job);
    }
    orders->is_running = false;
}
