#include "server/models/workers/model_worker_orders.h"

#include "base/log.h"

#include <string.h>

/* A model waits so long for the answers of the one that it replaces. */
#define LOAD_WAIT_NS UINT64_C(600000000000)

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
    if (rc == SHOAL_OK) {
        model_cache_release(orders->cache, &handle);
    }
    return rc;
}

static void run(void *arg)
{
    struct worker_orders *orders = arg;
    const struct copy_order *order = &orders->order;
    log_info("the scheduler places a model here", LOG_STR("model", order->model),
             LOG_STR("step", order->is_fetch ? "fetch" : "load"));
    if (!order->is_fetch) {
        orders->rc = load(orders, &orders->why);
    } else if (orders->fetch != NULL) {
        orders->rc = orders->fetch(orders->arg, order->model, &orders->why);
    } else {
        orders->rc = err_set(&orders->why, SHOAL_EUNSUPPORTED, "this generator fetches no models");
    }
    if (orders->rc != SHOAL_OK && orders->rc != SHOAL_ECANCELED) {
        log_warn("a model cannot be placed here", LOG_STR("model", order->model),
                 LOG_ERR(orders->rc, &orders->why));
    }
    orders->has_ended = true;
}

void worker_orders_take(struct worker_orders *orders, struct json_value reply)
{
    struct copy_order order;
    struct json_value each;
    struct slice name;
    if (json_get(reply, "keep", &each)) {
        for (struct json_iter it = json_iter(each); json_next(&it, NULL, &each);) {
            if (json_string(each, &name)) {
                model_cache_touch(orders->cache, name);
            }
        }
    }
    if (orders->is_running || !copy_order_parse(reply, &order) || order.id == orders->order.id) {
        return;
    }
    orders->order = order;
    orders->has_ended = false;
    err_clear(&orders->why);
    const enum shoal_err rc = thread_start(&orders->thread, "order", run, orders, NULL);
    orders->is_running = rc == SHOAL_OK;
    if (rc != SHOAL_OK) {
        orders->rc = rc;
    }
}

bool worker_orders_have_news(const struct worker_orders *orders)
{
    return orders->is_running && orders->has_ended;
}

void worker_orders_tell(struct worker_orders *orders, struct worker_facts *facts)
{
    if (worker_orders_have_news(orders)) {
        worker_orders_release(orders);
        (void)model_cache_follow_store(orders->cache);
    }
    facts->can_fetch = orders->fetch != NULL;
    facts->order = orders->order.id;
    if (orders->is_running) {
        facts->order_state = ORDER_UNDER_WAY;
    } else if (orders->rc == SHOAL_OK) {
        facts->order_state = ORDER_DONE;
    } else {
        facts->order_state = ORDER_FAILED;
        /* A gateway finds the model's name before the first ": ". */
        struct errbuf trouble = { 0 };
        (void)err_set(&trouble, orders->rc, "%s: %s", orders->order.model,
                      err_why(&orders->why, orders->rc));
        memcpy(facts->order_trouble, trouble.text, sizeof(facts->order_trouble));
    }
}

void worker_orders_release(struct worker_orders *orders)
{
    if (orders->is_running) {
        thread_join(&orders->thread);
    }
    orders->is_running = false;
}
