/* The generator role: a process around embedders, readers and language models, answering over the
 * wire and registering with a gateway every second. It registers at once, and requests wait for the
 * model that they need (model_cache.h).
 *
 *     EMBED                     texts to vectors
 *     CALL "read"               {"question", "text", "model"} -> {"begin", "end"} of the answer
 *     CALL "rank"               {"question", "texts", "within_ms"} -> {"scores"}
 *     STREAM_OPEN "generate"    generation.h
 *     STREAM_NEXT, STREAM_CANCEL
 *
 * Threads: open and close from one thread. */
#ifndef SHOAL_SERVER_MODELS_MODEL_WORKER_H
#define SHOAL_SERVER_MODELS_MODEL_WORKER_H

#include "base/err.h"
#include "server/models/models.h"
#include "wire/transport.h"

#include <stdint.h>

struct model_worker;

struct model_worker_config {
    struct transport *transport;
    const char *url;       /* to listen on */
    const char *advertise; /* where the gateway reaches it; NULL: there */
    const char *join;      /* the gateway's address */
    const char *name;
    const struct models *models; /* these two outlive the role */
    const char *store;           /* model_cache.h; may be NULL */
    uint32_t threads;            /* of each model; 0: one per core */
    uint64_t idle_ms;            /* model_cache.h */
    const struct clock *clock;
    const struct rand_source *rand; /* from any thread */
};

/* Does not wait for the models. SHOAL_EINVAL when there is none to embed or generate with. */
SHOAL_MUST_CHECK enum shoal_err model_worker_open(const struct model_worker_config *config,
                                                  struct model_worker **out, struct errbuf *why);
const char *model_worker_url(const struct model_worker *r);
void model_worker_close(struct model_worker *r); /* NULL is fine */

#endif
