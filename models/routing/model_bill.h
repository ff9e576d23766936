/* Model bill: the money side of one call of a model. Before the call, the most that it may cost is
 * reserved from the request's budget. The tokens of each attempt are then charged at the price of
 * its model and place, also if the attempt fails.
 *
 * What no request pays counts in the costs under no tenant: a change of the embedder, and the fixed
 * texts by which the router examines a provider's models.
 *
 * Threads: the request's thread. */
#ifndef SHOAL_MODELS_ROUTING_MODEL_BILL_H
#define SHOAL_MODELS_ROUTING_MODEL_BILL_H

#include "limit/limit.h"
#include "models/routing/model_price.h"
#include "models/routing/model_router.h"
#include "query/query.h"

struct model_route;

struct model_bill {
    struct model_router *router;
    const struct query_context *ctx;
    enum model_kind kind;
    /* model_bill_open sets the rest. */
    struct catalog_map *map;  /* NULL: there are no prices */
    struct model_price price; /* of the place that the call is meant for */
    struct limit_reservation reserved;
    uint64_t cost; /* of the attempts so far */
};

/* Reserves the cost of so many bytes of input and *output_max tokens. If the budget has less, it
 * lowers *output_max, but not below a short answer. A failure leaves nothing reserved.
 * Errors are those of model_router_find and budget_take. */
SHOAL_MUST_CHECK enum shoal_err model_bill_open(struct model_bill *bill, struct slice model,
                                                uint64_t input_bytes, uint32_t *output_max,
                                                struct errbuf *why);
/* Adds the tokens of an attempt to the view's bill. */
void model_bill_add(const struct model_router *view, const struct model_route *route);
/* Charges the cost to the budget and to ctx->used. A bill whose opening has failed is fine. */
void model_bill_close(struct model_bill *bill);
SCOPE_VALUE(struct model_bill, model_bill_close);
/* Adds a cost that no request has to the tenant's month. An empty name is that of no tenant. */
void model_bill_charge(const struct model_router *router, struct slice tenant, uint64_t cost);

#endif
