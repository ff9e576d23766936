/* Model worker calls: those with one reply in JSON. Each may name a "model".
 *
 *     read     {"question", "text"}               {"begin", "end", "score"}
 *     rank     {"question", "texts", "within_ms"} {"scores", "tokens", "truncated"}
 *     locate   {"question", "texts"}              {"locations", "tokens"}
 *     entail   {"premise", "hypotheses"}          {"probabilities", "tokens", "truncated"}
 *     count    {"texts"}                          {"tokens_each", "tokens_max"}
 *
 * A location is the list of the logits of a text's lines (slm/probe.h).
 *
 * "tokens" are those that the model has read, and "truncated" lists the places of the texts that
 * were cut. A text that was not begun within "within_ms" scores null. "probabilities" has those of
 * entailment, neutrality and contradiction for each hypothesis. "count" asks an embedder.
 *
 * Threads: any. A call blocks until its model is done. */
#ifndef SHOAL_SERVER_MODELS_WORKERS_MODEL_WORKER_CALLS_H
#define SHOAL_SERVER_MODELS_WORKERS_MODEL_WORKER_CALLS_H

#include "base/json/json.h"
#include "server/models/workers/model_cache.h"

struct worker_call {
    struct model_cache *cache;
    const struct clock *clock;
    struct slice op;
    struct json_value arg;
    uint64_t deadline_ns;
};

/* Returns false for a call that is none of these. */
bool worker_call_kind(struct slice op, enum model_kind *out);
/* SHOAL_EPROTO: the call is unknown or malformed. The other errors are those of model_cache_acquire
 * and of the model. */
SHOAL_MUST_CHECK enum shoal_err worker_call_run(const struct worker_call *call,
                                                struct json_writer *out, struct errbuf *why);

#endif
