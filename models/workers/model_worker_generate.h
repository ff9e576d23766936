/* The worker's side of the call "generate": a request in JSON becomes a stream of pieces.
 * generate_json.h describes both.
 *
 * Threads: any. */
#ifndef SHOAL_MODELS_WORKERS_MODEL_WORKER_GENERATE_H
#define SHOAL_MODELS_WORKERS_MODEL_WORKER_GENERATE_H

#include "base/arena.h"
#include "models/model_call.h"
#include "models/workers/model_cache.h"
#include "slm/generator.h"
#include "wire/streams.h"

/* All outlive every generation. */
struct generation_config {
    struct model_cache *model_cache;
    struct streams *streams;
    const struct rand_source *rand; /* It is used from any thread. */
};

/* Starts a generation and returns the id of its stream. It waits only until the model is loaded,
 * and keeps neither the request nor the arena. SHOAL_EINVAL, and the errors of model_cache_acquire
 * and generator_submit. */
SHOAL_MUST_CHECK enum shoal_err generation_open(const struct generation_config *config,
                                                struct json_value request, uint64_t deadline_ns,
                                                struct arena *arena, uint64_t *id_out,
                                                struct errbuf *why);

/* Returns a listener that sends what it gets as pieces, for a gateway that forwards a generation.
 */
struct generate_listener generation_listener(struct stream *stream);
/* Sends the last piece and finishes the stream. */
void generation_push_end(struct stream *stream, const struct generate_stats *stats,
                         enum shoal_err rc, const struct errbuf *why);

#endif
