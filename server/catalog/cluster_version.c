#include "server/catalog/cluster_version.h"

#include "server/catalog/catalog_apply.h"
#include "server/catalog/migrate/catalog_migrate.h"

enum shoal_err catalog_command_version(struct buf *out, uint32_t version, uint64_t epoch)
{
    return CATALOG_PRINT(out, "version", .release = version, .epoch = epoch);
}

enum shoal_err cluster_version_apply(struct catalog_map *m, struct catalog_command *cmd,
                                     struct errbuf *why)
{
    const uint32_t release = cmd->release;
    if (release < CATALOG_FIRST_CLUSTER_VERSION || release > CLUSTER_VERSION_OWN) {
        return err_set(why, SHOAL_EPROTO, "the version command names no known release");
    }
    if (cmd->epoch != m->epoch || release <= m->cluster_version) {
        return err_set(why, SHOAL_ECONFLICT, "the cluster has changed meanwhile");
    }
    m->cluster_version = release;
    return SHOAL_OK;
}
