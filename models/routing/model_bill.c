#include "models/routing/model_bill.h"

#include "base/log.h"
#include "limit/budget.h"
#include "models/routing/alias_plan.h"
#include "models/routing/model_router_registry.h"
#include "server/limits/cost_tally.h"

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
    struct served_model served;
    SCOPED(catalog_map_unref) struct catalog_map *m = alias_plan_map(bill->router);
    if (m == NULL || catalog_records_list(m, MODEL_PRICE_KIND, &prices) == NULL) {
        return SHOAL_OK;
    }
    TRY(model_router_find(bill->router, bill->kind, model, &served, why));
    TRY(model_price_find(m, served.name, served.provider, &bill->price, why));
    if (bill->price.input > 0 || bill->price.output > 0) {
        TRY(reserve(bill, 1 + (input_bytes / BYTES_PER_TOKEN), output_max, why));
    }
    bill->map = TAKE(m);
    return SHOAL_OK;
}

/* --- charging --------------------------------------------------------------------------------- */

/* Returns what the tokens cost, and counts that in the metrics. */
static uint64_t cost_of(const struct model_router *view, const struct catalog_map *m,
                        const struct served_model *model, const struct model_usage *usage)
{
    struct errbuf why = { 0 };
    struct model_price price;
    const enum shoal_err rc = model_price_find(m, model->name, model->provider, &price, &why);
    if (rc != SHOAL_OK) {
        log_warn("a call is not charged, since its price cannot be read",
                 LOG_STR("model", model->name), LOG_ERR(rc, &why));
        return 0;
    }
    const uint64_t cost = model_price_cost(&price, usage->input, usage->cached, usage->output);
    const struct metric_label labels[] = { { "model", model->name },
                                           { "kind", model_kind_word(model->kind) } };
    const struct metric_desc desc = { "shoal_model_cost_nanos_total",
                                      "What calls of a model have cost, in billionths.", labels,
                                      2 };
    struct metric_counter *counter = NULL;
    if (cost > 0 && view->metrics != NULL) {
        (void)metrics_counter(view->metrics, &desc, &counter); /* NULL counts nothing. */
        metric_add(counter, cost / 1000);
    }
    return cost;
}

void model_bill_charge(const struct model_router *router, struct slice tenant, uint64_t cost)
{
    struct worker_registry *r = router->registry;
    mutex_lock(&r->mutex);
    if (cost > 0 && r->costs != NULL) {
        cost_tally_add(r->costs, tenant, cost);
    }
    mutex_unlock(&r->mutex);
}

void model_bill_add(const struct model_router *view, const struct model_route *route)
{
    struct model_bill *bill = view->bill;
    if (bill != NULL && bill->map != NULL) {
        bill->cost = money_add(bill->cost, 1,
                               cost_of(view, bill->map, &route->model, &route->usage));
    }
    /* A call without a bill was meant for a worker, or is paid at the gateway that forwards it. */
    const bool has_payer = bill != NULL || view->reach == REACH_FORWARDED;
    struct model_usage unpaid = has_payer ? (struct model_usage){ .input = 0 } : route->usage;
    unpaid.input += route->probe_tokens;
    if (unpaid.input > 0 && route->model.provider[0] != '\0') {
        const struct model_router *plain = &view->registry->views[REACH_WORKERS];
        struct catalog_map *m = alias_plan_map(plain);
        model_bill_charge(view, SLICE_LIT(""), cost_of(plain, m, &route->model, &unpaid));
        catalog_map_unref(m);
    }
}

void model_bill_close(struct model_bill *bill)
{
    if (bill->map == NULL) {
        return;
    }
    const struct query_context *ctx = bill->ctx;
    const struct limit_cost actual = { .amount = {
                                           [LIMIT_MONEY] = money_to_millionths(bill->cost) } };
    if (bill->cost > 0 && bill->reserved.cost.amount[LIMIT_MONEY] == 0) {
        /* A free call has failed over to a place with a price. The budget pays while it has any. */
        const struct limit_cost token = { .amount = { [LIMIT_MONEY] = 1 } };
        if (budget_take(ctx->budget, &token, &bill->reserved, NULL) != SHOAL_OK) {
            budget_forget_refusal(ctx->budget);
        }
    }
    budget_settle(ctx->budget, &bill->reserved, &actual);
    if (ctx->used != NULL) {
        ctx->used->money = money_add(ctx->used->money, 1, bill->cost);
    } else {
        model_bill_charge(bill->router, SLICE_LIT(""), bill->cost);
    }
    catalog_map_unref(bill->map);
    bill->map = NULL;
}
