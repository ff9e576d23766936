/* Tenant deletion: the operations that delete a tenant, with or without its points, and what keeps
 * a later tenant of that name apart from it (tenant_tombstone.h).
 *
 * Threads: as call.h. The calls block. */
#ifndef SHOAL_SERVER_SERVICE_ADMIN_TENANT_DELETION_H
#define SHOAL_SERVER_SERVICE_ADMIN_TENANT_DELETION_H

#include "server/service/call.h"

/* Creates the tenant. If a deleted tenant had the name and `inherits` is false, its quotas and
 * costs are reset first. SHOAL_ECONFLICT: it has left points. Other errors are those of the
 * catalog, and of a collection that cannot be checked. */
SHOAL_MUST_CHECK enum shoal_err tenant_create_after_deletion(struct call *call,
                                                             const struct catalog_tenant *tenant,
                                                             bool inherits);

/* Call it after a write. If one of the caller's owners was erased while the write was
 * under way, this deletes what it has stored and returns SHOAL_ENOKEY. */
SHOAL_MUST_CHECK enum shoal_err tenant_undo_late_write(struct call *call);

#endif
