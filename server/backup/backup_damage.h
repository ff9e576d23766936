/* Backup damage: what the bad parts of a store cost, and their repair.
 *
 * A part is named by its content, so whatever has those bytes can replace it in every backup at
 * once. The backups and the sleeping snapshot of a collection repair each other, and a collection
 * that is awake gives the parts that it still has.
 *
 * Threads: one at a time, with the turn of the backups. Calls block. */
#ifndef SHOAL_SERVER_BACKUP_BACKUP_DAMAGE_H
#define SHOAL_SERVER_BACKUP_BACKUP_DAMAGE_H

#include "server/backup/backups_private.h"

/* If the record has findings, this reads all lists of parts, sets the record's losses, and marks
 * them in the index. It reads the bad parts again, since they may have been put back. Errors are
 * the store's, and leave the losses as they were. */
SHOAL_MUST_CHECK enum shoal_err backup_damage_assess(struct backups_work *work, struct errbuf *why);
/* Sends the bad parts again that can be had, and assesses what is left. It follows an assessment.
 * A collection that fails keeps no other from being repaired; the last failure is returned. */
SHOAL_MUST_CHECK enum shoal_err backup_damage_repair(struct backups_work *work, struct errbuf *why);

#endif
