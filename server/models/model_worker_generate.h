/* Generation: a request for text, from the JSON that the wire brings to the pieces of a stream.
 *
 *     {"messages": [{"role", "content"}], "messages_constant", "max_tokens", "temperature",
 * "top_k", "top_p", "seed", "stop", "model", "begun": what was said of the answer elsewhere}
 *     -> pieces {"text": ".."}, then {"finish": "stop" | "length" | "canceled" | "deadline" |
 *        "failed", "prompt_tokens", "cached_tokens", "generated_tokens", "code", "error"}
 *
 * Without "model" the first on the model_cache generates. Temperature, top_k and top_p that are not
 * given are those that the model advises.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_MODELS_MODEL_WORKER_GENERATE_H
#define SHOAL_SERVER_MODELS_MODEL_WORKER_GENERATE_H

#include "base/arena.h"
#include "base/err.h"
#include "base/json/json.h"
#include "server/models/model_cache.h"
#include "wire/streams.h"

#include <stdint.h>

/* Where the text comes from, and where it goes. Both outlive every generation. */
struct generation_config {
    struct model_cache *model_cache;
    struct streams *streams;
};

/* Waits until the model is loaded, and for nothing else. `request` and `arena` are used during the
 * call. SHOAL_EINVAL; what model_cache_acquire and generator_submit return. */
SHOAL_MUST_CHECK enum shoal_err generation_open(const struct generation_config *config,
                                                struct json_value request, uint64_t deadline_ns,
                                                struct arena *arena, uint64_t *id_out,
                                                struct errbuf *why);

#endif
