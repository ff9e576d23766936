/* Bookkeeper: borrows from the quotas of days and months that the catalog counts, for the limiter
 * of this process (limit/ledger.h).
 *
 * Threads: one of its own, since the catalog may take a while to answer. */
#ifndef SHOAL_SERVER_LIMITS_QUOTA_CLIENT_H
#define SHOAL_SERVER_LIMITS_QUOTA_CLIENT_H

#include "limit/limit.h"
#include "server/directory/directory.h"

struct quota_client;

/* All outlive it. SHOAL_ENOMEM, SHOAL_EBUSY (no thread). */
SHOAL_MUST_CHECK enum shoal_err quota_client_new(struct limiter *limiter,
                                                 struct directory *directory,
                                                 const struct clock *clock,
                                                 struct quota_client **out, struct errbuf *why);
/* From now on nothing is borrowed in advance, and what was is given back: the process ends, but
 * there may be requests under way. Returns when it is given back, or the catalog does not answer.
 */
void quota_client_drain(struct quota_client *b);
/* Waits for the thread. NULL is fine. */
void quota_client_free(struct quota_client *b);

#endif
