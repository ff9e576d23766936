/* Cost tally: what each tenant's requests have cost in each month of UTC. A gateway adds them up in
 * memory, and once a second to the catalog's ledger (server/catalog/catalog_ledger.h), each batch
 * exactly once. While the catalog is away the sums wait. A process that is killed loses those that
 * it has not sent.
 *
 * A tenant is named by its account (server/catalog/tenant_name.h). Requests of no tenant are
 * counted under the empty name.
 *
 * Threads: any; a job sends the sums. */
#ifndef SHOAL_SERVER_LIMITS_COST_TALLY_H
#define SHOAL_SERVER_LIMITS_COST_TALLY_H

#include "server/catalog/catalog_ledger.h"
#include "server/directory/directory.h"

/* The present month and those before it that the ledger still has. */
#define COST_MONTHS 4
/* Sums that wait for the catalog. */
#define COST_WAITING_MAX 100000U

struct cost_tally;

/* The arguments outlive the tally. SHOAL_ENOMEM, SHOAL_EBUSY (no thread). */
SHOAL_MUST_CHECK enum shoal_err cost_tally_new(struct directory *directory,
                                               const struct clock *clock, struct cost_tally **out,
                                               struct errbuf *why);
/* Sends nothing more. NULL is fine. */
void cost_tally_free(struct cost_tally *t);

/* Adds a cost in parts (limit/money.h). It never waits for the catalog. */
void cost_tally_add(struct cost_tally *t, struct slice tenant, uint64_t cost);
/* Sends all that waits. Errors are those of directory_propose. */
SHOAL_MUST_CHECK enum shoal_err cost_tally_flush(struct cost_tally *t, uint64_t deadline_ns,
                                                 struct errbuf *why);

/* Tries the same for a second, for a process that ends, and logs a failure. NULL is fine. */
void cost_tally_drain(struct cost_tally *t);

/* Returns the ledger's entry, without an amount, of the month that lies `months_ago` before the one
 * of `now_s`. *month_s, unless it is NULL, gets a time in that month. */
struct catalog_ledger_entry cost_tally_entry(struct slice tenant, uint64_t now_s,
                                             unsigned months_ago, uint64_t *month_s);

#endif
