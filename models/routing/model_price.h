/* Model price: what the tokens of a model cost. A price is a record of the catalog, named MODEL, or
 * MODEL@PROVIDER for one provider alone. A model without one is free.
 *
 * Threads: pure functions. */
#ifndef SHOAL_MODELS_ROUTING_MODEL_PRICE_H
#define SHOAL_MODELS_ROUTING_MODEL_PRICE_H

#include "limit/money.h"
#include "server/catalog/catalog_records.h"

#define MODEL_PRICE_KIND "model_price"
#define MODEL_PRICES_MAX 1000

/* Each is in millionths for a million tokens, which is in parts for one (limit/money.h). */
struct model_price {
    uint64_t input;
    uint64_t output;
    uint64_t cached_input; /* for those of a prompt that were not read again */
};

/* This is both the request and the record's value. */
extern const struct json_type model_price_type;

/* SHOAL_ENOMEM, or what json_type_read refuses. */
SHOAL_MUST_CHECK enum shoal_err model_price_parse(const struct catalog_record *record,
                                                  struct model_price *out, struct errbuf *why);
/* Finds the price of a served model, which is zero without a record or a map. `provider` is empty
 * for a worker's. Errors are those of model_price_parse. */
SHOAL_MUST_CHECK enum shoal_err model_price_find(const struct catalog_map *m, const char *model,
                                                 const char *provider, struct model_price *out,
                                                 struct errbuf *why);
/* Returns the cost in parts. The cached tokens are among those of the input. */
uint64_t model_price_cost(const struct model_price *price, uint64_t input, uint64_t cached,
                          uint64_t output);

/* Returns the name without the tag that Ollama's clients add. */
struct slice model_name_untagged(struct slice name);
/* Returns whether two names mean one model, wherever it runs: case, the owner, ":latest" and
 * "@PROVIDER" do not count. */
bool model_names_match(const char *a, const char *b);

#endif
