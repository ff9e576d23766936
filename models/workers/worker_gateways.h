/* Worker gateways: the gateways at which a worker may register, and whose turn it is.
 *
 * Those that the operator has named come first. The reply to each registration adds the cluster's
 * nodes. Those in the worker's own zone come first, since texts of a zone reach a worker only
 * through a gateway there.
 *
 * After a failure the next gateway is asked. A worker that has moved on keeps trying those before
 * its present one, so that workers do not gather at the gateway that was up the longest.
 *
 * Threads: one at a time. It sends nothing, and reads no clock. */
#ifndef SHOAL_MODELS_WORKERS_WORKER_GATEWAYS_H
#define SHOAL_MODELS_WORKERS_WORKER_GATEWAYS_H

#include "models/worker_facts.h"
#include "wire/message.h"

/* Further nodes of a large cluster are not noted. */
#define WORKER_GATEWAYS_MAX 24

struct worker_gateways {
    char urls[WORKER_GATEWAYS_MAX][WIRE_URL_MAX + 1];
    size_t len;
    size_t named_len;
    size_t at;       /* the present one */
    unsigned rounds; /* of worker_gateways_preferred */
};

/* `join` has addresses with commas between them. */
void worker_gateways_init(struct worker_gateways *g, const char *join);
/* Takes the present gateway's reply. That gateway stays the present one. */
void worker_gateways_learn(struct worker_gateways *g, const struct worker_instructions *reply,
                           const char *zone);
/* Call this after each registration that has succeeded. Now and then it returns the place of an
 * earlier gateway that is to be tried as well, and otherwise that of the present one. */
size_t worker_gateways_preferred(struct worker_gateways *g);

#endif
