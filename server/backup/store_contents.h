/* Store contents: all that could be restored from a store, as one list for the scrub.
 *
 * A copy is a collection in a backup, the aliases and tenants of a backup, or the snapshot of a
 * sleeping collection. Copies that share parts are checked together, as one subject:
 *
 *     collections/<name>    that collection in all backups
 *     backups/<name>        the aliases and tenants of that backup
 *     sleeping/<object>     that snapshot
 *
 * Threads: one at a time. Calls block. */
#ifndef SHOAL_SERVER_BACKUP_STORE_CONTENTS_H
#define SHOAL_SERVER_BACKUP_STORE_CONTENTS_H

#include "server/backup/backups_private.h"
#include "server/backup/sleep_store.h"

struct stored_copy {
    const char *subject;
    const char *collection;      /* empty: the aliases and tenants */
    const struct backup *backup; /* NULL: it is a sleeping snapshot */
    size_t n;                    /* its place among the backup's collections */
    uint64_t object;             /* of a sleeping snapshot, as is the next; else 0 */
    char sha256[DIGEST_HEX_LEN + 1];
    uint64_t written_ms; /* since 1970 */
    uint64_t bytes;
    bool may_read; /* Its zones allow its bytes to come to this gateway. */
};

/* It starts zeroed, and is valid while the index of the work does not change. */
struct store_contents {
    struct arena arena;
    struct stored_copy *list; /* ascending by subject, and in each the oldest first */
    size_t len, cap;
};

/* The caller releases `out` also after a failure. SHOAL_ENOMEM, and the store's errors. */
SHOAL_MUST_CHECK enum shoal_err store_contents_list(const struct backups_work *work,
                                                    struct store_contents *out, struct errbuf *why);
void store_contents_release(struct store_contents *contents);
SCOPE_VALUE(struct store_contents, store_contents_release);
/* Returns how many copies from this one on have its subject. */
size_t store_contents_run(const struct store_contents *contents, const struct stored_copy *first);

/* Loads the list of the copy's parts. Aliases and tenants have none, and are checked instead.
 * SHOAL_ECORRUPT: the list is lost or damaged. */
SHOAL_MUST_CHECK enum shoal_err stored_copy_load(const struct backups_work *work,
                                                 const struct stored_copy *copy,
                                                 struct backup_parts *out, struct errbuf *why);
/* Returns the store that has the copy's parts, which may lie in `room`. */
struct backup_store *stored_copy_store(const struct backups_work *work,
                                       const struct stored_copy *copy, struct sleep_store *room);

#endif
