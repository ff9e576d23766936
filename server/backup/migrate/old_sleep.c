#include "server/backup/migrate/old_sleep.h"

#include "server/backup/sleep_store.h"

static enum shoal_err restore_through(struct backup_target *t, const struct catalog_collection *c,
                                      const char *path, uint64_t deadline_ns, struct errbuf *why)
{
    struct sleep_store store = sleep_store_make(backup_target_store(t, CHANNEL_WAKE),
                                                c->sleep.object);
    SCOPED(backup_parts_release) struct backup_parts parts = { .list = NULL };
    TRY(sleep_store_load(&store, c->sleep.sha256, &parts, why));
    /* A backup that was made while it slept has the same parts. */
    TRY(backup_parts_fetch(&parts, &store.base, store.inner, path, &t->all->stopping, why));
    for (size_t i = 0; i < parts.len; i++) {
        if (parts.list[i].health == PART_BAD) { /* It stays the last copy outside the cluster. */
            (void)backup_target_suspect(t, c->sleep.object);
        }
    }
    return snapshots_wake(t->config->snapshots, c, path, deadline_ns, why);
}

enum shoal_err old_sleep_wake(struct backup_target *t, const struct catalog_collection *asleep,
                              uint64_t deadline_ns, struct errbuf *why)
{
    const struct backups_config *config = t->config;
    char path[DISK_PATH_MAX];
    TRY(snapshots_upload_path(config->snapshots, path, why));
    const enum shoal_err rc = restore_through(t, asleep, path, deadline_ns, why);
    (void)config->disk->remove_file(config->disk->arg, path, NULL); /* A start removes it too. */
    return rc;
}
