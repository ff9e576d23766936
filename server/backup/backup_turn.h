/* Backup turn: the store of the backups, which one process of the cluster at a time may write to
 * (server/directory/turns.h). It is a store around the real one: reading is always possible, and
 * writing fails outside of the turn, also when the turn was lost on the way.
 *
 * A process that stands still between the look at its turn and the write may still write late, for
 * stores know no conditions that all of them keep.
 *
 * Threads: the store's calls from any; begin and end from one at a time. During the turn a thread
 * of its own asks for it to last. */
#ifndef SHOAL_SERVER_BACKUP_TURN_H
#define SHOAL_SERVER_BACKUP_TURN_H

#include "base/rand.h"
#include "server/backup/backup_store.h"
#include "server/directory/directory.h"

struct backup_turn;

struct backup_turn_config {
    const char *url; /* of the store: other ones have turns of their own */
    /* Outlive it. */
    struct directory *directory;
    const struct clock *clock;
    const struct rand_source *rand;
};

/* Takes over the store on success. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err backup_turn_new(const struct backup_turn_config *config,
                                                struct backup_store *inner,
                                                struct backup_turn **out);
/* Frees the real store with it. NULL is fine. */
void backup_turn_free(struct backup_turn *t);
struct backup_store *backup_turn_store(struct backup_turn *t);

/* Waits until other processes are done. SHOAL_ETIMEOUT; SHOAL_ECANCELED; SHOAL_EUNAVAILABLE: the
 * catalog has no leader. Only after success does backup_turn_end follow. */
SHOAL_MUST_CHECK enum shoal_err backup_turn_begin(struct backup_turn *t, uint64_t deadline_ns,
                                                  struct errbuf *why);
void backup_turn_end(struct backup_turn *t);
/* Ends waits, for good. */
void backup_turn_stop(struct backup_turn *t);

#endif
