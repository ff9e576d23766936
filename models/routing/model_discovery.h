/* Model discovery: asks the other gateways of the cluster every second which models their workers
 * have, and registers each gateway as a remote worker with this one's router.
 *
 * Threads: it is a job (base/job.h). */
#ifndef SHOAL_MODELS_ROUTING_MODEL_DISCOVERY_H
#define SHOAL_MODELS_ROUTING_MODEL_DISCOVERY_H

#include "models/routing/model_router.h"
#include "server/directory/directory.h"

struct model_discovery;

/* The router, the directory and the peers outlive it. */
SHOAL_MUST_CHECK enum shoal_err model_discovery_new(struct model_router *model_router,
                                                    struct directory *directory,
                                                    struct peers *peers,
                                                    struct model_discovery **out,
                                                    struct errbuf *why);
/* Closes the connection to the gateway that is being asked, so nothing else may still be calling
 * other processes. NULL is fine. */
void model_discovery_free(struct model_discovery *d);

#endif
