/* Model bill: the money side of one call of a model. Before the call, the most that it may cost is
 * reserved from the request's budget. Afterwards the tokens are charged at the price of the model
 * and the place that have served it.
 *
 * Threads: the request's thread. */
#ifndef SHOAL_SERVER_MODELS_ROUTING_MODEL_BILL_H
#define SHOAL_SERVER_MODELS_ROUTING_MODEL_BILL_H

#include "limit/limit.h"
#include "query/query.h"
#include "server/models/routing/model_price.h"
#include "server/models/routing/model_router.h"

struct model_bill {
    struct model_router *router;
    const struct query_context *ctx;
    enum model_kind kind;
    /* model_bill_open sets the rest. */
    struct catalog_map *map;   /* NULL: there are no prices */
    struct served_model model; /* The caller corrects it if another one has served. */
    struct model_price price;
    struct limit_reservation reserved;
};

/* Reserves the cost of so many bytes of input and *output_max tokens. If the budget has less, it
 * lowers *output_max, but not below a short answer. A failure leaves nothing reserved.
 * Errors are those of model_router_find and budget_take. */
SHOAL_MUST_CHECK enum shoal_err model_bill_open(struct model_bill *bill, struct slice model,
                                                uint64_t input_bytes, uint32_t *output_max,
                                                struct errbuf *why);
/* Tells which model has served, if any. `provider` is empty for a worker. */
void model_bill_set_model(struct model_bill *bill, const char *model, const char *provider);
/* Charges the tokens to the budget, to ctx->used and to the metrics. */
void model_bill_close(struct model_bill *bill, uint64_t input, uint64_t cached, uint64_t output);

#endif
