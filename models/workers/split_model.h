/* Split model: the parts that other workers hold of a language model which is too large for this
 * worker, its *head*. To the router it is one of the head's models like any other.
 *
 * The head asks the workers of its zone for their free memory, makes a plan
 * (slm/split/layer_plan.h), and reserves the parts (lent_parts.h). libllama then sends them their
 * weights, so they need no file. A job renews their leases every second.
 *
 * When a call to a part fails, the whole split is lost for good. Its generator fails every request
 * with the reason, and the model cache frees both and makes a new plan for the next request.
 *
 * Threads: open and close from one; the others from any. */
#ifndef SHOAL_MODELS_WORKERS_SPLIT_MODEL_H
#define SHOAL_MODELS_WORKERS_SPLIT_MODEL_H

#include "models/workers/worker_peers.h"
#include "slm/hub/store.h"
#include "slm/split/layer_split.h"

struct split_model;

struct split_model_config {
    const struct listed_model *file;
    uint32_t context_tokens;
    uint64_t room_bytes; /* of the head */
    bool has_authenticated_links;
    const char *zone;
    struct worker_peers *peers; /* They outlive the split. */
};

/* Blocks. SHOAL_EDENIED: the links are not authenticated; SHOAL_EUNSUPPORTED: this build cannot
 * split; SHOAL_EFULL says how much memory is missing; or the error of a call to a worker. */
SHOAL_MUST_CHECK enum shoal_err split_model_open(const struct split_model_config *config,
                                                 struct split_model **out, struct errbuf *why);
/* Gives the parts' memory back. Its generator was closed before. NULL is fine. */
void split_model_close(struct split_model *split);

/* Returns what the generator's config needs. */
struct layer_split *split_model_layers(const struct split_model *split);
/* Returns the memory that the plan takes of the head. */
uint64_t split_model_head_bytes(const struct split_model *split);
/* Prints the plan, as in "10 layers here, 12 on w2, 10 on w3". A text that is cut ends in "...". */
void split_model_print(const struct split_model *split, char *out, size_t size);
/* NULL is never lost. */
bool split_model_is_lost(const struct split_model *split);

#endif
