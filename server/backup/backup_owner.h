/* Backup owner: which cluster a store belongs to, and what follows from that.
 *
 * The owner's backups are the store's line: "latest" is one of them, and the owner prunes them. The
 * owner is the cluster that made the last backup of the line with anything in it. A cluster that
 * restores all of such a backup, or adopts the store, becomes its heir, and counts as the owner
 * too. It says so by an object of its own, heirs/<cluster>, until its first backup does: a restore
 * never writes the index, which a cluster that still lives may be writing.
 *
 * While a store has no such backup, it belongs to the cluster whose collections sleep in it.
 *
 * Every other cluster makes detached backups. They can be restored by their names, and that cluster
 * prunes nothing but these. So a successor that has not restored yet does no harm, and is not left
 * without backups either.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_BACKUP_OWNER_H
#define SHOAL_SERVER_BACKUP_OWNER_H

#include "server/backup/backup_index.h"

/* Where this cluster stands with a store. */
struct backup_owner {
    uint64_t cluster; /* this one; 0: its catalog is of a version that does not tell */
    bool is_owner;
    bool is_heir; /* it is the owner by heirs/<cluster> */
};

/* Fails with what the store's calls return. */
SHOAL_MUST_CHECK enum shoal_err backup_owner_find(const struct backups_config *config,
                                                  struct backup_store *store,
                                                  const struct backup_index *index,
                                                  struct backup_owner *out, struct errbuf *why);
/* Makes this cluster the heir, unless it is the owner already. */
SHOAL_MUST_CHECK enum shoal_err backup_owner_inherit(struct backup_owner *owner,
                                                     struct backup_store *store,
                                                     struct errbuf *why);
/* Removes heirs/<cluster> once the index says the same, or has no line any more. */
SHOAL_MUST_CHECK enum shoal_err backup_owner_tidy(struct backup_owner *owner,
                                                  struct backup_store *store,
                                                  const struct backup_index *index,
                                                  struct errbuf *why);

/* Notes, as restored/<cluster>, that this cluster is about to get keys from the store. Returns true
 * if it is sure that it has had none of them before. */
bool backup_owner_note_keys(const struct backup_owner *owner, struct backup_store *store,
                            const struct backup_index *index);

/* Returns the backup that "latest" stands for, or NULL. `collection` is empty for all. It is
 * damaged only if all of its kind are: a restore then brings what is sound, and fails. */
const struct backup *backup_owner_latest(const struct backup_index *index, uint64_t cluster,
                                         struct slice collection);
/* Returns this cluster's last whole backup of everything, or of its schedule, or NULL. */
struct backup *backup_owner_last(const struct backup_owner *owner, const struct backup_index *index,
                                 bool is_scheduled);
/* Tells whether this cluster may prune the backup, or remove it when it was given up. */
bool backup_owner_may_prune(const struct backup_owner *owner, const struct backup *backup);
/* Marks as not whole the scheduled backups that are older than the last `keep`; 0 keeps all. An
 * empty backup takes the place of none that has something in it, and the last backup that is
 * neither partial nor damaged stays. */
void backup_owner_expire(const struct backup_owner *owner, struct backup_index *index,
                         uint32_t keep);

#endif
