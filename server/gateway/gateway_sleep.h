/* Gateway sleep: makes a collection that sleeps, or is about to, ready for a request
 * (catalog_sleep.h).
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_GATEWAY_GATEWAY_SLEEP_H
#define SHOAL_SERVER_GATEWAY_GATEWAY_SLEEP_H

#include "server/gateway/gateway_config.h"

enum gateway_access {
    GATEWAY_READS,  /* Any shards will do, also closed or sealed ones. */
    GATEWAY_LATEST, /* A read of the latest state needs sealed shards, or those of a write. */
    GATEWAY_FILES,  /* It needs shards on nodes. */
    GATEWAY_WRITES
};

/* Tells whether gateway_wake would do anything. It never blocks. */
bool gateway_must_wake(const struct gateway_config *g, struct slice name,
                       enum gateway_access access);
/* Returns when the collection of this name or alias can be used so, or there is none.
 * SHOAL_EUNAVAILABLE, SHOAL_ECORRUPT (the store has lost it), SHOAL_EFULL. */
SHOAL_MUST_CHECK enum shoal_err gateway_wake(const struct gateway_config *g, struct slice name,
                                             enum gateway_access access, uint64_t deadline_ns,
                                             struct errbuf *why);

#endif
