/* Restore plan: which copy of each collection a restore brings back, and bringing it. It is private
 * to backups_restore.c.
 *
 * A collection may be in a backup, and in the snapshot with which it fell asleep (sleep_index.h).
 * "latest" takes that snapshot if it is the later one and comes from the store's line. A cluster's
 * own snapshots count only if its catalog does not know them, since whoever restores a collection
 * that is still there wants the backup. A snapshot is adopted as it lies, and so sleeps on.
 *
 * Threads: one at a time. Calls block. */
#ifndef SHOAL_SERVER_BACKUP_RESTORE_PLAN_H
#define SHOAL_SERVER_BACKUP_RESTORE_PLAN_H

#include "server/backup/backups_private.h"
#include "server/backup/sleep_index.h"
#include "server/directory/protections.h"

/* A store whose turn the restore has. */
struct restore_source {
    struct backups_work work;
    const struct backup *backup; /* NULL: it has none of that name */
    struct catalog_map *saved;   /* of that backup, and with the aliases of adopted collections */
    struct sleep_index sleepers;
    bool is_short; /* Something that it offers was not restored. */
};

struct restore_plan {
    struct backups *backups;
    const struct restore_request *request;
    struct arena *arena;
    struct backup_report *report;
    struct name_list plain; /* collections whose copy is so, although there is a master key */
    struct restore_source sources[BACKUP_STORES_MAX];
    size_t sources_len;
    struct restore_item *items; /* one for each collection */
    size_t items_len;
    struct hash_map names;          /* of the items */
    struct protections protections; /* all that is known, indexed */
};

/* Fills the items from the sources. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err restore_plan_choose(struct restore_plan *plan);
/* Restores the items, and goes on past one that is damaged or refused. It then returns the first
 * failure, with the names of all that failed. */
SHOAL_MUST_CHECK enum shoal_err restore_plan_run(struct restore_plan *plan, struct errbuf *why);

#endif
