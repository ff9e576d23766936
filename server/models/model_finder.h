/* Model finder: asks the other gateways of the cluster every second which models their generators
 * have, so that this one can use them, too.
 *
 * Threads: one of its own. */
#ifndef SHOAL_SERVER_MODELS_MODEL_FINDER_H
#define SHOAL_SERVER_MODELS_MODEL_FINDER_H

#include "server/directory/directory.h"
#include "server/models/generators.h"

struct model_finder;

/* All outlive it. */
SHOAL_MUST_CHECK enum shoal_err model_finder_new(struct generators *generators,
                                                 struct directory *directory, struct peers *peers,
                                                 const struct clock *clock,
                                                 struct model_finder **out, struct errbuf *why);
/* Nobody else calls other processes any more: it hangs up on the one that it asks. NULL is fine. */
void model_finder_free(struct model_finder *f);

#endif
