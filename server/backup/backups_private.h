/* The inside of the backups, shared by their files:
 *     backups.c          life, turns, the list and the schedule
 *     backups_create.c   making one, and removing those that are too old
 *     backups_restore.c  restoring from one */
#ifndef SHOAL_SERVER_BACKUPS_PRIVATE_H
#define SHOAL_SERVER_BACKUPS_PRIVATE_H

#include "base/thread.h"
#include "server/backup/backup_owner.h"
#include "server/backup/backup_turn.h"

struct backups {
    struct backups_config config;
    struct backup_turn *turn;
    struct backup_store *store;     /* as the turn lets write to it */
    struct backup_turn *sleep_turn; /* NULL unless the store takes sleepers, as is the next */
    struct sleeper *sleeper;
    struct waker *waker;
    struct thread thread; /* of the schedule */
    struct metric_gauge *last_gauge;
    struct metric_gauge *detached_gauge;
    atomic_bool stopping;
    atomic_bool is_looking; /* the schedule does not pause */
    struct mutex mutex;
    struct cond changed;
    /* guarded by mutex */
    bool working; /* one at a time changes the store */
};

/* What a process knows of the store while it has the turn. */
struct backups_work {
    struct backup_index index; /* in the arena */
    struct backup_owner owner;
    struct arena *arena;
    uint64_t deadline_ns;
};

/* Waits for the turn and reads the store. Only after success does backups__end follow. */
SHOAL_MUST_CHECK enum shoal_err backups__begin(struct backups *b, uint64_t deadline_ns,
                                               struct arena *arena, struct backups_work *out,
                                               struct errbuf *why);
void backups__end(struct backups *b);
/* Makes a backup during the turn. *sent grows by the bytes that the store did not have. */
SHOAL_MUST_CHECK enum shoal_err backups__make(struct backups *b, struct backups_work *work,
                                              struct slice collection, bool is_scheduled,
                                              struct backup *out, uint64_t *sent,
                                              struct errbuf *why);
enum shoal_err backups__refuse_missing(struct errbuf *why, struct slice name);

#endif
