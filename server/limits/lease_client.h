/* Courier: carries what the limiter of this process has to say to the owners of budgets, and
 * answers as an owner what others say (limit/lease.h). The processes with shards own the budgets,
 * as the catalog names them; while this one is alone there is nothing to carry. Or a Redis server
 * owns them all.
 *
 * Threads: one of its own. */
#ifndef SHOAL_SERVER_LIMITS_LEASE_CLIENT_H
#define SHOAL_SERVER_LIMITS_LEASE_CLIENT_H

#include "limit/limit.h"
#include "server/directory/directory.h"
#include "server/gateway/peers.h"
#include "server/limits/usage.h"

struct lease_client;

struct lease_client_config {
    struct limiter *limiter; /* outlives it, as do the others */
    struct directory *directory;
    struct peers *peers;
    const char *redis; /* the server that owns all budgets (lease_redis.h); NULL: nodes do */
    const struct clock *clock;
    const struct rand_source *rand;
};

/* SHOAL_ENOMEM, SHOAL_EBUSY (no thread). */
SHOAL_MUST_CHECK enum shoal_err lease_client_new(const struct lease_client_config *config,
                                                 struct lease_client **out, struct errbuf *why);
/* Waits for calls under way. NULL is fine. */
void lease_client_free(struct lease_client *c);

/* The call "limits.lease" of another process. SHOAL_EPARSE; SHOAL_EINVAL: it is not for this one.
 */
SHOAL_MUST_CHECK enum shoal_err lease_client_answer(struct lease_client *c, struct slice json,
                                                    struct buf *out, struct errbuf *why);
/* What tells who uses what; lives as long as the lease client. */
const struct usage_sources *lease_client_usage(const struct lease_client *c);

#endif
