#include "server/models/routing/model_bill.h"

#include "base/log.h"
#include "limit/budget.h"
#include "server/models/routing/alias_plan.h"
#include "server/models/routing/model_router_private.h"

#include <stdio.h>

#define BYTES_PER_TOKEN 4
/* Fewer tokens are no answer. */
#define OUTPUT_MIN 16U

static enum shoal_err reserve(struct model_bill *b, uint64_t input, uint32_t *output_max,
                              struct errbuf *why)
{
    const uint32_t output_min = *output_max < OUTPUT_MIN ? *output_max : OUTPUT_MIN;
    const struct limit_cost nothing = { .least = 0 };
    struct limit_cost cost = { .some = LIMIT_MONEY,
                               .least = money_to_millionths(
                                   model_price_cost(&b->price, input, 0, output_min)) };
    cost.amount[LIMIT_MONEY] = money_to_millionths(
        model_price_cost(&b->price, input, 0, *output_max));
    const enum shoal_err rc = budget_take(b->ctx->budget, &cost, &b->reserved, why);
    const uint64_t granted = b->reserved.cost.amount[LIMIT_MONEY];
    if (rc != SHOAL_OK || granted >= cost.amount[LIMIT_MONEY]) {
        return rc;
    }
    if (granted < cost.least) { /* A rule never holds so much, and says so to a plain check. */
        budget_settle(b->ctx->budget, &b->reserved, &nothing);
        cost.amount[LIMIT_MONEY] = cost.least;
        cost.least = 0;
        *output_max = output_min;
        return budget_take(b->ctx->budget, &cost, &b->reserved, why);
    }
    /* As less than the most was granted, the output has a price. */
    *output_max = (uint32_t)(((granted * MONEY_MILLION) - (input * b->price.input)) /
                             b->price.output);
    return SHOAL_OK;
}

enum shoal_err model_bill_open(struct model_bill *bill, struct slice model, uint64_t input_bytes,
                               uint32_t *output_max, struct errbuf *why)
{
    size_t prices = 0;
    struct catalog_map *m = alias_plan_map(bill->router);
    if (m == NULL || catalog_records_list(m, MODEL_PRICE_KIND, &prices) == NULL) {
        catalog_map_unref(m);
        return SHOAL_OK;
    }
    enum shoal_err rc = model_router_find(bill->router, bill->kind, model, &bill->model, why);
    if (rc == SHOAL_OK) {
        rc = model_price_find(m, bill->model.name, bill->model.provider, &bill->price, why);
    }
    if (rc == SHOAL_OK) {
        rc = reserve(bill, 1 + (input_bytes / BYTES_PER_TOKEN), output_max, why);
    }
    if (rc != SHOAL_OK) {
        catalog_map_unref(m);
        return rc;
    }
    bill->map = m;
    return SHOAL_OK;
}

void model_bill_set_model(struct model_bill *bill, const char *model, const char *provider)
{
    struct errbuf why = { 0 };
    struct model_price price;
    if (bill->map == NULL || model[0] == '\0') {
        return;
    }
    (void)slice_put(bill->model.name, sizeof(bill->model.name), 0, slice_from_str(model));
    const enum shoal_err rc = model_price_find(bill->map, model, provider, &price, &why);
    if (rc == SHOAL_OK) {
        bill->price = price;
    } else {
        log_warn("a call is charged at the price of the place that it was meant for",
                 LOG_ERR(rc, &why));
    }
}

static void count(const struct model_bill *b, uint64_t cost)
{
    const struct metric_label labels[] = { { "model", b->model.name },
                                           { "kind", model_kind_word(b->kind) } };
    const struct metric_desc desc = { "shoal_model_cost_nanos_total",
                                      "What calls of a model have cost, in billionths.", labels,
                                      2 };
    struct metric_counter *counter = NULL;
    if (b->router->metrics != NULL) {
        (void)metrics_counter(b->router->metrics, &desc, &counter); /* NULL counts nothing. */
        metric_add(counter, cost / 1000);
    }
    if (b->ctx->used != NULL) {
        b->ctx->used->money = money_add(b->ctx->used->money, 1, cost);
    }
}

void model_bill_close(struct model_bill *bill, uint64_t input, uint64_t cached, uint64_t output)
{
    if (bill->map == NULL) {
        return;
    }
    const uint64_t cost = model_price_cost(&bill->price, input, cached, output);
    const struct limit_cost actual = { .amount = { [LIMIT_MONEY] = money_to_millionths(cost) } };
    if (cost > 0 && bill->reserved.cost.amount[LIMIT_MONEY] == 0) {
        /* A free call has failed over to a place with a price. The budget pays while it has any. */
        const struct limit_cost token = { .amount = { [LIMIT_MONEY] = 1 } };
        if (budget_take(bill->ctx->budget, &token, &bill->reserved, NULL) != SHOAL_OK) {
            budget_forget_refusal(bill->ctx->budget);
        }
    }
    budget_settle(bill->ctx->budget, &bill->reserved, &actual);
    if (cost > 0) {
        count(bill, cost);
    }
    catalog_map_unref(bill->map);
    bill->map = NULL;
}
