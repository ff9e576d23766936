#include "server/gateway/gateway_sleep.h"

#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_sleep.h"

static bool is_ready(const struct catalog_collection *c, enum gateway_access access)
{
    if (c == NULL || c->sleep.state == CATALOG_AWAKE) {
        return true;
    }
    return catalog_is_asleep(c)
               ? c->sleep.is_sealed && (access == GATEWAY_READS || access == GATEWAY_LATEST)
               : access == GATEWAY_READS || access == GATEWAY_FILES;
}

bool gateway_must_wake(const struct gateway_config *g, struct slice name,
                       enum gateway_access access)
{
    struct catalog_map *m = directory_map(g->directory);
    const bool must = !is_ready(catalog_map_resolve(m, name), access);
    catalog_map_unref(m);
    return must;
}

/* Returns SHOAL_ECONFLICT if the next map is to be waited for. */
static enum shoal_err take_step(const struct gateway_config *g, const struct catalog_collection *c,
                                uint64_t deadline_ns, struct errbuf *why)
{
    struct buf command;
    uint64_t value = 0;
    if (c->sleep.state == CATALOG_WAKING) {
        return SHOAL_ECONFLICT;
    }
    if (catalog_is_asleep(c)) {
        return g->wake != NULL ? g->wake(g->wake_arg, c, deadline_ns, why)
                               : err_set(why, SHOAL_EUNAVAILABLE,
                                         "the collection `%s` sleeps in a store, from which only "
                                         "shoald can wake it",
                                         c->name);
    }
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_reopen(&command, slice_from_str(c->name), c->sleep.object);
    const enum shoal_err rc = directory_propose_printed(g->directory, &command, deadline_ns, &value,
                                                        why);
    return rc == SHOAL_ENOTFOUND ? SHOAL_ECONFLICT : rc;
}

enum shoal_err gateway_wake(const struct gateway_config *g, struct slice name,
                            enum gateway_access access, uint64_t deadline_ns, struct errbuf *why)
{
    for (;;) {
        struct catalog_map *m = directory_map(g->directory);
        const struct catalog_collection *c = catalog_map_resolve(m, name);
        const uint64_t epoch = m->epoch;
        const bool is_done = is_ready(c, access);
        const enum shoal_err rc = is_done ? SHOAL_OK : take_step(g, c, deadline_ns, why);
        catalog_map_unref(m);
        if (is_done || (rc != SHOAL_OK && rc != SHOAL_ECONFLICT)) {
            return rc;
        }
        err_clear(why);
        if (directory_wait(g->directory, epoch, deadline_ns) != SHOAL_OK) {
            return err_set(why, SHOAL_EUNAVAILABLE,
                           "the collection is waking, and does not have its replicas yet; repeat "
                           "the request");
        }
    }
}
