/* Tenant tombstone: the record that the catalog keeps of a deleted tenant, until a new one inherits
 * from it. Points, quotas and costs are stored under the name, so a new tenant would get them.
 *
 *     "erases"  its points are to be deleted
 *     "limits"  its rules, which name its quotas in the ledger
 *     "left"    the collections in which the last sweep left points, or which it did not reach
 *
 * With "left", a sweep need not wake the other collections again, and gateways in different zones
 * can each do their part. While a tenant has its name, only restores read a tombstone.
 *
 * Threads: as call.h. The results live as long as the call. */
#ifndef SHOAL_SERVER_BACKGROUND_TENANT_TOMBSTONE_H
#define SHOAL_SERVER_BACKGROUND_TENANT_TOMBSTONE_H

#include "server/backup/catalog_restore.h"
#include "server/service/call.h"

struct tenant_tombstone {
    uint64_t revision; /* of the record; 0: there is none */
    bool erases;
    struct slice limits;
    bool is_swept; /* If not, `left` says nothing. */
    struct slice *left;
    size_t left_len;
};

/* Reads from the map as it is now. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err tenant_tombstone_read(struct call *call, struct slice tenant,
                                                      struct tenant_tombstone *out);
/* Replaces the record of t->revision, which may be RECORD_ANY. If the catalog has no room for it,
 * the call gets a warning. Other errors are those of record_put. */
SHOAL_MUST_CHECK enum shoal_err tenant_tombstone_write(struct call *call, struct slice tenant,
                                                       const struct tenant_tombstone *t);
/* Returns whether a sweep left no point in the collection, and the catalog has not changed it. */
bool tenant_tombstone_clears(const struct tenant_tombstone *t, const struct catalog_collection *c);

#endif
