/* Model finder: asks the other gateways of the cluster every second which models their generators
 * have, so that this one can use them, too.
 *
 * Threads: one of its own. */
#ifndef SHOAL_SERVER_MODELS_MODEL_DISCOVERY_H
#define SHOAL_SERVER_MODELS_MODEL_DISCOVERY_H

#include "server/directory/directory.h"
#include "server/models/model_router.h"

struct model_discovery;

/* All outlive it. */
SHOAL_MUST_CHECK enum shoal_err model_discovery_new(struct model_router *model_router,
                                                    struct directory *directory,
                                                    struct peers *peers, const struct clock *clock,
                                                    struct model_discovery **out,
                                                    struct errbuf *why);
/* Nobody else calls other processes any more: it hangs up on the one that it asks. NULL is fine. */
void model_discovery_free(struct model_discovery *f);

#endif
