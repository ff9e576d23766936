/* Sleep index: the object sleeping.json, which lists the snapshots below sleeping/ by the names of
 * their collections. With it a successor finds them, although the catalog is lost.
 *
 * An entry is one cluster's claim to a snapshot. A cluster that adopts a snapshot adds its own
 * entry, and the objects stay until no entry is left. No cluster takes another's entry away
 * unasked, since the other may live, and have its only copy there.
 *
 * Threads: an index belongs to one thread at a time. It is saved during the turn of sleep. */
#ifndef SHOAL_SERVER_BACKUP_SLEEP_INDEX_H
#define SHOAL_SERVER_BACKUP_SLEEP_INDEX_H

#include "server/backup/backups.h"

#define SLEEP_INDEX "sleeping.json"

struct sleep_index {
    struct arena *arena; /* has the list, and all that it points to */
    struct sleep_copy *list;
    size_t len;
    size_t cap;
    struct hash_map objects; /* may have outdated positions */
    uint64_t owner; /* the cluster that last saved it as the store's owner (backup_owner.h) */
    bool is_damaged;
};

/* The index is empty if the store has none, or a damaged one, since that must stop no backup.
 * SHOAL_EUNSUPPORTED (of a later version), and what the store's calls return. */
SHOAL_MUST_CHECK enum shoal_err sleep_index_load(struct backup_store *store, struct arena *arena,
                                                 struct sleep_index *out, struct errbuf *why);
/* An index without entries is removed from the store. */
SHOAL_MUST_CHECK enum shoal_err sleep_index_save(const struct sleep_index *index,
                                                 struct backup_store *store, struct errbuf *why);
/* Appends the entry with a copy of its name, which may move the list. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err sleep_index_add(struct sleep_index *index, struct sleep_copy copy);
/* Returns the cluster's entry for the object, or NULL. */
struct sleep_copy *sleep_index_find(const struct sleep_index *index, uint64_t cluster,
                                    uint64_t object);
/* Tells whether any cluster still claims the object. */
bool sleep_index_keeps(const struct sleep_index *index, uint64_t object);
/* Tells whether the name is "sleep-" and the entry's object or cluster. */
bool sleep_copy_is_called(const struct sleep_copy *copy, struct slice name);
/* Returns the names of a collection's aliases as an entry has them, or NULL without memory. */
const char *sleep_copy_aliases(const struct catalog_map *m, const char *collection,
                               struct arena *arena);

#endif
