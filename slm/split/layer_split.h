/* Layer split: the parts of a split model, as the devices that libllama loads its last layers onto.
 * A generator takes one in its config.
 *
 * Threads: one at a time. */
#ifndef SHOAL_SLM_SPLIT_LAYER_SPLIT_H
#define SHOAL_SLM_SPLIT_LAYER_SPLIT_H

#include "base/err.h"
#include "slm/split/rpc_channel.h"

#include <stdint.h>

struct layer_split;
struct llama_model_params;

/* Returns an error from the moment that a channel has broken. It is called from any thread. */
typedef enum shoal_err layer_split_check_fn(void *arg, struct errbuf *why);

/* SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err layer_split_new(layer_split_check_fn *check, void *arg,
                                                struct layer_split **out);
/* Its generator was closed before. The channels are not used afterwards. NULL is fine. */
void layer_split_free(struct layer_split *split);

/* Adds the part with the next layers, of at most LAYER_PLAN_PARTS_MAX. It greets the part, and
 * blocks meanwhile. SHOAL_EBUSY: this process has too many parts. */
SHOAL_MUST_CHECK enum shoal_err layer_split_add(struct layer_split *split,
                                                const struct rpc_channel *channel, uint32_t layers,
                                                struct errbuf *why);

/* Makes libllama load the model over the parts. The parameters then point into the split. */
void layer_split__place(struct layer_split *split, struct llama_model_params *params);
/* After an error, nothing that the model has computed may be used. NULL is fine. */
SHOAL_MUST_CHECK enum shoal_err layer_split__check(const struct layer_split *split,
                                                   struct errbuf *why);

#endif
