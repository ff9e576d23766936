/* Tenant change: makes the next state of a tenant from the present one, and again when somebody
 * else's change came first. */
#ifndef SHOAL_SERVER_DIRECTORY_TENANT_CHANGE_H
#define SHOAL_SERVER_DIRECTORY_TENANT_CHANGE_H

#include "server/catalog/catalog_tenants.h"
#include "server/directory/directory.h"

/* Changes `t`, a copy with room for ACCESS_KEYS_MAX keys. What it puts there lives until
 * tenant_change returns. */
typedef enum shoal_err tenant_edit_fn(void *arg, struct catalog_tenant *t, struct errbuf *why);

/* Returns when the map here shows the change. SHOAL_ENOTFOUND, what catalog_command_tenant refuses,
 * and what `edit` returns. */
SHOAL_MUST_CHECK enum shoal_err tenant_change(struct directory *d, struct slice name,
                                              tenant_edit_fn *edit, void *arg, uint64_t deadline_ns,
                                              struct errbuf *why);

#endif
