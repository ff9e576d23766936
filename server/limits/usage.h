/* Usage: who uses what, in the whole cluster (limit/uses.h). No process knows all of it. A budget
 * is known to its owner, a quota of a day or a month to the copies of the catalog, and what Redis
 * owns or a dry run counts to the gateways that were asked for it lately. So all nodes are asked.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_LIMITS_USAGE_H
#define SHOAL_SERVER_LIMITS_USAGE_H

#include "limit/lease.h"
#include "limit/uses.h"
#include "server/directory/directory.h"
#include "server/gateway/peers.h"
#include "wire/rpc.h"

#define USAGE_USES_MAX 1000u
#define USAGE_WAIT_MS 1000u

/* What this process has. All of it outlives the calls. */
struct usage_sources {
    struct limiter *limiter;
    struct limiter *readers; /* of usage_readers_new */
    struct lease_owner *owner;
    struct directory *directory;
    struct peers *peers;
    const struct clock *clock;
};

/* Makes the limiter that counts how often usage_gather_own asks the other nodes for a tenant. It is
 * this process's alone, and is not listed. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err usage_readers_new(const struct rand_source *rand,
                                                  struct limiter **out, struct errbuf *why);

/* Fills the list, of at most USAGE_USES_MAX, with rules that are in force, and sorts it. Waits for
 * other nodes, for USAGE_WAIT_MS at most. One that does not answer is left out: gateways go on
 * without its budgets, too. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err usage_gather(const struct usage_sources *u,
                                             struct limit_uses *uses);
/* As usage_gather, for the budgets that a caller's requests are charged to. It refuses nobody: a
 * tenant that looks very often gets what this process knows, which costs next to nothing. */
SHOAL_MUST_CHECK enum shoal_err usage_gather_own(const struct usage_sources *u, struct slice tenant,
                                                 const struct limit_who *who,
                                                 struct limit_uses *uses);
/* The call of another process for what this one knows; its owner is a struct usage_sources. */
extern const struct rpc usage_rpc;

#endif
