/* Backup target: one store of this process, with its zone and with what is known of its health.
 *
 * The main store takes every collection that may go to its zone. Each other store takes the
 * remaining collections that may go to its own.
 *
 * Backups, sleep, reading and waking each have their own channel to a store, so that none waits for
 * another. A request that waits for a channel holds a thread which other requests need. So only a
 * few requests of a process may go on waiting while a channel stalls; the others are refused.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_BACKUP_TARGET_H
#define SHOAL_SERVER_BACKUP_TARGET_H

#include "base/job.h"
#include "base/range_source.h"
#include "base/thread.h"
#include "server/backup/backups.h"
#include "server/backup/store_cipher.h"
#include "server/directory/cluster_lock.h"
#include "server/directory/vitals.h"

/* So many snapshots of sleeping collections may wait for the scrub. */
#define BACKUP_SUSPECTS_MAX 64
#define BACKUP_EXPIRING_MAX 128

/* The first two write only during a turn of the cluster. The last has no lock. */
enum channel_use { CHANNEL_BACKUPS, CHANNEL_SLEEP, CHANNEL_READ, CHANNEL_WAKE, CHANNELS_LEN };

struct store_channel {
    struct backup_store base; /* It notes when calls end, and passes them on. */
    struct backup_store *inner;
    struct store_cipher cipher; /* lies above `base` */
    struct backup_target *target;
    struct cluster_lock turn;
    atomic_bool may_write_freely; /* It needs no turn, or the catalog knows none. */
    _Atomic uint64_t deadline_ns; /* of whoever has the lock */
    atomic_uint calls;            /* under way */
    _Atomic uint64_t progress_ns; /* when a call last ended, or began alone */
    bool is_locked;               /* guarded by the target's mutex */
};

/* What can be wrong with a store, beside late and incomplete backups. */
enum store_trouble {
    TROUBLE_READ,
    TROUBLE_BACKUP,
    TROUBLE_KEY_FILE, /* It would not open the store after a restart. */
    TROUBLE_SHARING,
    TROUBLE_SLEEPERS, /* the list of them cannot be kept */
    TROUBLE_STRAYS,
    TROUBLE_PRUNING,
    TROUBLE_SCRUB,
    TROUBLE_EXPIRY,
    TROUBLES_LEN
};

struct backup_target {
    const struct backups_config *config;
    struct backup_targets *all;
    char *url;                    /* without its zone */
    char zone[ZONE_NAME_MAX + 1]; /* empty: none */
    struct store_channel channels[CHANNELS_LEN];
    struct store_keys keys;
    atomic_bool has_failed_call; /* since the store was last looked at */
    atomic_bool has_entries;     /* Its list of sleeping collections has some of this cluster. */
    atomic_bool needs_sync;      /* its backups or its owner have changed (sleep_sync.h) */
    struct job *scrub;           /* takes up the suspects (backups_verify.c) */
    struct mutex mutex;
    struct cond unlocked;
    /* guarded by mutex */
    char troubles[TROUBLES_LEN][ERRBUF_TEXT_MAX]; /* each is a sentence, or empty */
    char expiring[BACKUP_EXPIRING_MAX];           /* the object of TROUBLE_EXPIRY, or empty */
    /* These are objects of sleeping collections. */
    uint64_t suspects[BACKUP_SUSPECTS_MAX]; /* This process has met damage in them. */
    size_t suspects_len;
    uint64_t *lost; /* ascending; the store's record has them as damaged (backup_checks.h) */
    size_t lost_len;
};

struct backup_targets {
    struct backup_target list[BACKUP_STORES_MAX]; /* The first is the main store. */
    size_t len;
    uint64_t token; /* is drawn at each start (store_sharing.h) */
    atomic_bool stopping;
    atomic_uint stalled_waiters;
    /* The cache has nothing of copies that this map does not name (sleep_reader.h). */
    _Atomic uint64_t dropped_epoch;
};

/* Opens the stores that config->url names, and reads none of them. `all` starts zeroed, and is
 * released also after a failure. SHOAL_EINVAL, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err backup_targets_open(struct backup_targets *all,
                                                    const struct backups_config *config,
                                                    struct errbuf *why);
/* Ends all waits, for good. */
void backup_targets_stop(struct backup_targets *all);
void backup_targets_release(struct backup_targets *all);
/* Returns the store of a collection with these zones, or NULL if it may go to none. */
struct backup_target *backup_targets_choose(struct backup_targets *all,
                                            const struct zone_set *zones);
/* SHOAL_EDENIED: the collection may not go to this store, or not through this gateway. */
SHOAL_MUST_CHECK enum shoal_err backup_target_admit(const struct backup_target *t,
                                                    const struct catalog_collection *c,
                                                    struct errbuf *why);

/* Draws the number of a snapshot that goes to this store. It tells the store's zone, since the
 * catalog keeps nothing else of a snapshot that is to be removed. */
uint64_t backup_target_draw_object(const struct backup_target *t);
bool backup_target_drew(const struct backup_target *t, uint64_t object);
/* Returns the store in which a sleeping collection is to be looked for. */
struct backup_target *backup_targets_locate(struct backup_targets *all,
                                            const struct catalog_collection *asleep);

/* Returns the channel as a store that encrypts and decrypts (store_cipher.h). */
struct backup_store *backup_target_store(struct backup_target *t, enum channel_use use);
/* Runs store_keys_renew through the channel. */
SHOAL_MUST_CHECK enum shoal_err backup_target_renew_keys(struct backup_target *t,
                                                         enum channel_use use, struct errbuf *why);
/* Takes a channel for this thread, whose calls then have the deadline. SHOAL_ETIMEOUT,
 * SHOAL_EUNAVAILABLE (it stalls), SHOAL_ECANCELED. */
SHOAL_MUST_CHECK enum shoal_err backup_target_lock(struct backup_target *t, enum channel_use use,
                                                   uint64_t deadline_ns, struct errbuf *why);
void backup_target_unlock(struct backup_target *t, enum channel_use use);
/* These take and give back the lock together with the cluster's turn, outside of which writes
 * fail. A process that stands still between the check and the write may still write late, because
 * stores have no conditional writes in common. SHOAL_ETIMEOUT, SHOAL_ECANCELED; SHOAL_EUNAVAILABLE:
 * the catalog has no leader. SHOAL_EDENIED: the store needs a master key that the process lacks, so
 * nothing in it is replaced or removed. */
SHOAL_MUST_CHECK enum shoal_err backup_target_begin(struct backup_target *t, enum channel_use use,
                                                    uint64_t deadline_ns, struct errbuf *why);
void backup_target_end(struct backup_target *t, enum channel_use use);

/* A request's wait for something that needs a channel. */
struct store_wait {
    struct store_channel *channel;
    uint64_t deadline_ns;
    bool is_counted; /* among the few that outlast a stall */
};

/* Waits a moment for the condition, whose mutex is held. Errors are those of backup_target_lock,
 * without a text. store_wait_end follows the last step in any case. */
SHOAL_MUST_CHECK enum shoal_err store_wait_step(struct store_wait *w, struct cond *cond,
                                                struct mutex *mutex);
void store_wait_end(struct store_wait *w);
bool store_channel_stalls(struct store_channel *channel);
/* As range_source_read. If it is for a request, it is refused while the channel stalls and a few
 * calls wait already. */
SHOAL_MUST_CHECK enum shoal_err store_channel_read(struct store_channel *channel,
                                                   bool is_for_request, struct range_get *gets,
                                                   size_t len, struct errbuf *why);

/* An empty text ends the trouble. */
void backup_target_set_trouble(struct backup_target *t, enum store_trouble kind, const char *text);

/* Reports damage in a sleeping snapshot, and has the scrub read it unless the damage is recorded.
 * Returns false if there is no room for another suspect. */
bool backup_target_suspect(struct backup_target *t, uint64_t object);
/* Copies the suspects, the oldest first, and returns their number. */
size_t backup_target_suspects(struct backup_target *t, uint64_t out[BACKUP_SUSPECTS_MAX]);
/* Forgets the first `len` of them, which the scrub has read. */
void backup_target_clear_suspects(struct backup_target *t, size_t len);
/* Takes over the sleeping snapshots among the recorded losses. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err backup_target_set_lost(struct backup_target *t,
                                                       const struct backup_loss *losses,
                                                       size_t len);
/* Returns whether the snapshot is a suspect, or recorded as damaged. */
bool backup_target_has_lost(struct backup_target *t, uint64_t object);
/* Returns how many collections of the map sleep in such a snapshot. */
size_t backup_target_count_lost(struct backup_target *t, const struct catalog_map *m);
/* Has the scrub assess the recorded losses again, if a sleeping snapshot is among them. */
void backup_target_note_removal(struct backup_target *t);

/* Gives an object that a lifecycle rule will delete, or an empty name. */
void backup_target_expiring(struct backup_target *t, char out[BACKUP_EXPIRING_MAX]);
/* Asks the store whether that object still expires, or without one the `recorded` object. */
void backup_target_look_at_expiring(struct backup_target *t, struct backup_store *store,
                                    const char *recorded);
/* SHOAL_EINVAL: there is such an object. */
enum shoal_err backup_target_check_expiry(struct backup_target *t, struct errbuf *why);

#endif
