/* The index of a store: all backups in it. Private to backup*.c. */
#ifndef SHOAL_SERVER_BACKUP_INDEX_H
#define SHOAL_SERVER_BACKUP_INDEX_H

#include "server/backup/backups.h"

struct backup_index {
    struct backup *list; /* oldest first; in the arena, as all that it points to */
    size_t len;
    bool is_from_copy; /* The object itself is lost or damaged. */
};

/* No backup can be found without the index, so the store has it twice. */
#define BACKUP_INDEX_COPY "index-copy.json"

/* Of a store without one: empty. There is room for one more in the list. SHOAL_ECORRUPT,
 * SHOAL_EUNSUPPORTED (of a later version). */
SHOAL_MUST_CHECK enum shoal_err backup_index_load(struct backup_store *store, struct arena *arena,
                                                  struct backup_index *out, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err backup_index_save(const struct backup_index *index,
                                                  struct backup_store *store, struct errbuf *why);
/* Writes again whichever of the two objects is lost or damaged. The index counts in *repaired. */
SHOAL_MUST_CHECK enum shoal_err backup_index_mend(struct backup_index *index,
                                                  struct backup_store *store, uint64_t *repaired,
                                                  struct errbuf *why);
/* NULL: there is none. */
struct backup *backup_index_find(const struct backup_index *index, struct slice name);
/* The object that lists the parts of its n-th collection. */
#define BACKUP_OBJECT_NAME_MAX (BACKUP_NAME_MAX + 40)
void backup_object(const struct backup *backup, size_t n, char out[BACKUP_OBJECT_NAME_MAX]);
/* The object with its aliases and tenants. */
void backup_catalog_object(const struct backup *backup, char out[BACKUP_OBJECT_NAME_MAX]);

/* Fills backup->names from its lists, with room for `more` additions. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err backup_index_names(struct backup *backup, size_t more,
                                                   struct arena *arena);
/* These two count only collections that are stored. */
bool backup_has(const struct backup *backup, struct slice collection);
size_t backup_stored_len(const struct backup *backup);
/* Returns NULL unless the backup names the collection as not saved. */
struct backup_gap *backup_find_gap(const struct backup *backup, struct slice collection);
/* Tells whether it has neither a collection nor a tenant. */
bool backup_is_empty(const struct backup *backup);

/* Removes one of the index, with the parts that no other one has (backup_remove.c).
 * SHOAL_ECONFLICT: nothing tells which parts another one needs. It then stays, but is not whole. */
SHOAL_MUST_CHECK enum shoal_err backup_remove(struct backup_index *index,
                                              struct backup_store *store, struct backup *gone,
                                              struct errbuf *why);

#endif
