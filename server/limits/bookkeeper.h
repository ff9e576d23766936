/* Bookkeeper: borrows from the quotas of days and months that the catalog counts, for the limiter
 * of this process (limit/ledger.h).
 *
 * Threads: one of its own, since the catalog may take a while to answer. */
#ifndef SHOAL_SERVER_LIMITS_BOOKKEEPER_H
#define SHOAL_SERVER_LIMITS_BOOKKEEPER_H

#include "limit/limit.h"
#include "server/directory/directory.h"

struct bookkeeper;

/* All outlive it. SHOAL_ENOMEM, SHOAL_EBUSY (no thread). */
SHOAL_MUST_CHECK enum shoal_err bookkeeper_new(struct limiter *limiter, struct directory *directory,
                                               const struct clock *clock, struct bookkeeper **out,
                                               struct errbuf *why);
/* From now on nothing is borrowed in advance, and what was is given back: the process ends, but
 * there may be requests under way. Returns when it is given back, or the catalog does not answer.
 */
void bookkeeper_close_books(struct bookkeeper *b);
/* Waits for the thread. NULL is fine. */
void bookkeeper_free(struct bookkeeper *b);

#endif
