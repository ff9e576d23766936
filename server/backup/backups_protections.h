/* The protections (server/directory/protections.h) in the stores of backups:
 *
 *     protections.json             of the clusters that have owned the store
 *     protections/<cluster>.json   of a cluster whose backups are detached (backup_owner.h)
 *
 * Each gateway has a job that copies the catalog's log there when it changes, and then trims it. A
 * store without any copy of a collection is left alone until the log has to be trimmed. An object
 * is written under a lock of its own, so it waits for no backup.
 *
 * Threads: any. The calls block. */
#ifndef SHOAL_SERVER_BACKUP_BACKUPS_PROTECTIONS_H
#define SHOAL_SERVER_BACKUP_BACKUPS_PROTECTIONS_H

#include "server/backup/backups.h"

/* The stores that could not be told. */
struct untold_stores {
    struct {
        const char *zone; /* lives as long as the backups; empty: none */
        struct errbuf why;
    } list[BACKUP_STORES_MAX];
    size_t len;
};

/* Copies the log into the stores now. The job goes on trying those that fail. */
void backups_tell_stores(struct backups *b, uint64_t deadline_ns, struct untold_stores *out);

#endif
