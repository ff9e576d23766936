/* Sleep store: the snapshot of one sleeping collection, in the store of the backups.
 *
 *     sleeping/<object>.parts.json        its parts; written first and removed last
 *     sleeping/<object>.collection.json   the collection as the catalog had it
 *     sleeping/<object>.<sha256>          a part (sealed_copy.h)
 *
 * It may be the only copy of the data. So it shares no object with a backup or another snapshot,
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

#define SLEEP_PARTS "parts.json"
#define SLEEP_DESCRIPTION "collection.json"
#define SLEEP_OBJECT_NAME_MAX 128
/* Gives the name in the store of the snapshot's object that is called `last`. */
void sleep_store_name(uint64_t object, const char *last, char out[SLEEP_OBJECT_NAME_MAX]);

struct sleep_store sleep_store_make(struct backup_store *inner, uint64_t object);
/* Saves the list, stores its parts from `first` on, and reads those back. The store copies the ones
 * that it has in the `earlier` snapshot of the collection, or with 0 in its backups. The others
 * come from `from`, and *sent grows by them. */
SHOAL_MUST_CHECK enum shoal_err sleep_store_add(struct sleep_store *s, uint64_t earlier,
                                                const struct backup_parts *parts, size_t first,
                                                struct backup_store *from,
                                                const atomic_bool *cancel, uint64_t *sent,
                                                struct errbuf *why);
/* Loads the list of the parts. SHOAL_ECORRUPT: it is missing, or has another sum. */
SHOAL_MUST_CHECK enum shoal_err sleep_store_load(struct sleep_store *s, const char *sha256,
                                                 struct backup_parts *out, struct errbuf *why);
/* Looks for the list of the parts. SHOAL_ENOTFOUND. */
SHOAL_MUST_CHECK enum shoal_err sleep_store_look(struct sleep_store *s, struct errbuf *why);
/* Runs backup_parts_look for all parts, or with a `sampler` for a few dozen. SHOAL_ECORRUPT. */
SHOAL_MUST_CHECK enum shoal_err sleep_store_check(struct sleep_store *s, const char *sha256,
                                                  const struct rand_source *sampler,
                                                  struct errbuf *why);
/* These save and append what catalog_command_adopt needs. SHOAL_ECORRUPT: it is lost. */
SHOAL_MUST_CHECK enum shoal_err sleep_store_describe(struct sleep_store *s,
                                                     const struct catalog_collection *c,
                                                     struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err sleep_store_read_description(struct sleep_store *s, struct buf *out,
                                                             struct errbuf *why);
/* Removes as much of the snapshot as there is. */
SHOAL_MUST_CHECK enum shoal_err sleep_store_remove(struct sleep_store *s, struct errbuf *why);

#endif
