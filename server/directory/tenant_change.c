#include "server/directory/tenant_change.h"

#include "base/mem.h"
#include "server/catalog/catalog_command.h"
#include "server/directory/protection_log.h"

#include <string.h>

static enum shoal_err change_once(struct directory *d, const struct catalog_map *m,
                                  struct slice name, tenant_edit_fn *edit, void *arg,
                                  uint64_t deadline_ns, struct errbuf *why)
{
    const struct catalog_tenant *now = catalog_tenants_find(m, name);
    if (now == NULL) {
        return catalog_tenants_refuse(why, name);
    }
    SCOPED(mem_free) struct access_key *keys = mem_calloc(ACCESS_KEYS_MAX, sizeof(*keys));
    TRY_ALLOC(keys);
    struct catalog_tenant next = { .revision = now->revision,
                                   .name = now->name,
                                   .parent = now->parent,
                                   .limits = now->limits,
                                   .zones = now->zones,
                                   .weight = now->weight,
                                   .keys_len = now->keys_len,
                                   .keys = keys };
    memcpy(keys, now->keys, now->keys_len * sizeof(*keys));
    TRY(edit(arg, &next, why));
    /* The log comes first, since a revocation cannot be repeated. */
    TRY(protection_log_keys(d, now, &next, deadline_ns, why));
    struct buf command = buf_make(CATALOG_COMMAND_MAX);
    uint64_t value = 0;
    (void)catalog_command_tenant(&command, &next);
    return directory_propose_printed(d, &command, deadline_ns, &value, why);
}

enum shoal_err tenant_change(struct directory *d, struct slice name, tenant_edit_fn *edit,
                             void *arg, uint64_t deadline_ns, struct errbuf *why)
{
    enum shoal_err rc;
    do {
        struct catalog_map *m = directory_map(d);
        const uint64_t epoch = m->epoch;
        rc = change_once(d, m, name, edit, arg, deadline_ns, why);
        catalog_map_unref(m);
        if (rc == SHOAL_ECONFLICT && directory_wait(d, epoch, deadline_ns) != SHOAL_OK) {
            return err_set_about(why, ERR_ABOUT_REQUEST, SHOAL_EUNAVAILABLE, "%s",
                                 err_why(why, rc)); /* it says to repeat */
        }
    } while (rc == SHOAL_ECONFLICT);
    return rc;
}
