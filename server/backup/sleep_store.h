/* Sleep store: the snapshot of one sleeping collection, in the store of the backups.
 *
 *     sleeping/<object>.parts.json   its parts; written first and removed last
 *     sleeping/<object>.<sha256>     a part
 *
 * It may be the only copy of the data. So it shares no part with a backup or another collection,
 * and no removal of those can touch it.
 *
 * Threads: as the store. */
#ifndef SHOAL_SERVER_BACKUP_SLEEP_STORE_H
#define SHOAL_SERVER_BACKUP_SLEEP_STORE_H

#include "server/backup/backup_parts.h"
#include "server/catalog/catalog.h"

/* It is a store itself, for the calls of backup_parts.h, and needs no release. */
struct sleep_store {
    struct backup_store base;
    struct backup_store *inner;
    uint64_t object;
};

struct sleep_store sleep_store_make(struct backup_store *inner, uint64_t object);
/* Sends the snapshot's file, and reads all of it back. */
SHOAL_MUST_CHECK enum shoal_err sleep_store_send(struct sleep_store *s, const char *path,
                                                 const char *sha256, const atomic_bool *cancel,
                                                 struct errbuf *why);
/* Loads the list of the parts. SHOAL_ECORRUPT: it is missing, or not of the collection. */
SHOAL_MUST_CHECK enum shoal_err sleep_store_load(struct sleep_store *s,
                                                 const struct catalog_collection *asleep,
                                                 struct backup_parts *out, struct errbuf *why);
/* Removes as much of the snapshot as there is. */
SHOAL_MUST_CHECK enum shoal_err sleep_store_remove(struct sleep_store *s, struct errbuf *why);

#endif
