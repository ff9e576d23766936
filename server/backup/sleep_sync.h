/* Sleep sync: keeps a store's list of sleeping collections (sleep_index.h) in step with the
 * catalog, and removes the snapshots that nobody needs.
 *
 *     asleep     the catalog names the snapshot
 *     woken      its collection has woken. It stays as the latest copy outside the cluster, until a
 *                backup or the next sleep takes its place, or the collection is deleted
 *     stray      the catalog does not know it, as after an older disk was put back. It may have
 *                the last writes, so it stays until the operator restores or deletes it
 *     removing   its objects are being removed
 *
 * Threads: any. Calls block. */
#ifndef SHOAL_SERVER_BACKUP_SLEEP_SYNC_H
#define SHOAL_SERVER_BACKUP_SLEEP_SYNC_H

#include "server/backup/backup_target.h"

/* What one process remembers between two runs. It starts zeroed. */
struct sleep_sync_state {
    struct catalog_map
        *synced;    /* a reference to what the store's list has caught up with, or NULL */
    size_t checked; /* counts the snapshots that were looked for, each in its turn */
    atomic_bool is_writing;
};

/* Reads first, and takes the turn only if something is to be changed. Of a split list it reads the
 * pages that have fallen behind since the last run. A full run reads all, compares with the backups
 * too, and looks for the objects of a few snapshots. */
SHOAL_MUST_CHECK enum shoal_err sleep_sync_run(struct backup_target *t, bool is_full,
                                               struct sleep_sync_state *state, struct errbuf *why);
/* Lists a collection whose snapshot was just sent. The caller has the turn. */
SHOAL_MUST_CHECK enum shoal_err sleep_sync_list(struct backup_target *t,
                                                const struct catalog_collection *c,
                                                const struct catalog_sleep *sleep, uint64_t bytes,
                                                struct errbuf *why);
/* Gives the snapshot that was last listed for a collection, or 0. The caller has the turn. */
SHOAL_MUST_CHECK enum shoal_err sleep_sync_find_last(struct backup_target *t, const char *name,
                                                     uint64_t *object, struct errbuf *why);
/* Deletes the entries that are called so, but none in which a collection of this cluster sleeps.
 * SHOAL_ENOTFOUND, SHOAL_ECONFLICT (only such an entry is called so). */
SHOAL_MUST_CHECK enum shoal_err sleep_sync_delete(struct backup_target *t, struct slice name,
                                                  uint64_t deadline_ns, struct errbuf *why);
/* Tells whether the catalog names the entry's snapshot as that of its collection. */
bool sleep_sync_is_held(const struct catalog_map *m, const struct sleep_copy *copy);

#endif
