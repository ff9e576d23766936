/* Tenant sweep: counts or deletes the points of one tenant in all collections. All points of
 * its vector stores are the tenant's (server/auth/owners.h).
 *
 * A sleeping collection is woken, and goes back to sleep before the next one is visited. A
 * collection that fails does not stop the others.
 *
 * Threads: as call.h. The calls block. Results live as long as the call. */
#ifndef SHOAL_SERVER_BACKGROUND_TENANT_SWEEP_H
#define SHOAL_SERVER_BACKGROUND_TENANT_SWEEP_H

#include "server/background/tenant_tombstone.h"
#include "server/backup/backup_report.h"

enum sweep_action { SWEEP_COUNT, SWEEP_DELETE };

struct swept_collection {
    const char *name;
    uint64_t points;
};

struct tenant_sweep {
    struct swept_collection *list; /* those that had points of the tenant */
    size_t len;
    uint64_t points;
    struct name_list missed; /* collections that were not reached */
    struct errbuf trouble;   /* of the first of them */
};

/* Sets `left` in the tombstone, which the caller then writes. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err tenant_sweep(struct call *call, struct slice tenant,
                                             enum sweep_action action,
                                             struct tenant_tombstone *tombstone,
                                             struct tenant_sweep *out);
/* Sweeps one collection, and adds to *points. Errors are those of gateway_wake, gateway_collection,
 * query_count and query_write. */
SHOAL_MUST_CHECK enum shoal_err tenant_sweep_collection(struct call *call, struct slice tenant,
                                                        enum sweep_action action, struct slice name,
                                                        uint64_t *points, struct errbuf *why);

#endif
