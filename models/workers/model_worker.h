/* Model worker: the process that runs inference for gateways. Users know it as the role
 * "generator". It registers with a gateway's router (model_router.h) at once and then every
 * second, and with another when that one is gone (worker_gateways.h). A request waits until the
 * model cache has loaded its model.
 *
 *     EMBED                     texts to vectors
 *     CALL                      model_worker_calls.h
 *     STREAM_OPEN "generate"    model_worker_generate.h
 *     STREAM_NEXT, STREAM_CANCEL
 *     WORKER_CALL               model_transfer.h, lent_parts.h
 *
 * Threads: open and close from one thread. */
#ifndef SHOAL_MODELS_WORKERS_MODEL_WORKER_H
#define SHOAL_MODELS_WORKERS_MODEL_WORKER_H

#include "base/err.h"
#include "models/worker_facts.h"
#include "models/workers/models.h"
#include "slm/generator.h"
#include "wire/transport.h"

#include <stdint.h>

struct model_worker;

struct model_worker_config {
    struct transport *transport;
    const char *url;       /* to listen on */
    const char *advertise; /* where the gateway reaches the worker; NULL: at `url` */
    const char *join;      /* addresses of gateways, with commas between them */
    const char *name;
    const struct models *models;       /* This and the next outlive the worker. */
    const char *store;                 /* as in model_cache.h; may be NULL */
    uint32_t threads;                  /* for each model; 0: one per core */
    uint64_t idle_ms;                  /* as in model_cache.h */
    uint64_t memory_bytes;             /* as in model_cache.h */
    const char *labels;                /* at most WORKER_LABELS_MAX bytes; may be NULL */
    struct generator_config generator; /* as in model_cache.h */
    const struct trusted_keys *keys;   /* as in model_cache.h */
    const struct model_fit *fit;       /* as in model_cache.h */
    bool has_authenticated_links;      /* Without them it takes no part in split models. */
    const struct clock *clock;
    const struct rand_source *rand; /* It is used from any thread. */
};

/* Does not wait for the models. There may be none, since its peers can give it some. */
SHOAL_MUST_CHECK enum shoal_err model_worker_open(const struct model_worker_config *config,
                                                  struct model_worker **out, struct errbuf *why);
const char *model_worker_url(const struct model_worker *worker);
void model_worker_close(struct model_worker *worker); /* NULL is fine */

#endif
