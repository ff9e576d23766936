/* Backups: snapshots of collections, with the aliases, tenants and keys that clients need, kept in
 * a store (backup_store.h), made when asked for or on a schedule, and restored from there.
 *
 *     index.json                    all backups; written last, so that what it names is whole
 *     index-copy.json               the same again
 *     checks.json                   what the scrub has checked and found (backup_checks.h)
 *     backups/<name>/<n>.json       of one collection: the parts of its snapshot, in order
 *     backups/<name>/catalog.json   aliases, tenants and quotas (backup_catalog.h)
 *     parts/<xx>/<sha256>           a part, by the sum of its bytes
 *     sleeping.json, sleeping/...   collections that sleep (sleep_index.h, sleep_store.h)
 *     store.key, store-copy.key     the key of an encrypted store (store_keys.h)
 *     gateways/<process>            shows that a gateway shares the store (store_sharing.h)
 *     heirs/<cluster>               a cluster that takes the store over (backup_owner.h)
 *     restored/<cluster>            a cluster that has got keys from the store (backup_owner.h)
 *
 * A snapshot is cut where its members begin, and the state of a shard also by its content. So what
 * has not changed has the same parts, and a backup sends only what no earlier one has. It does not
 * even read a member that has the stamp which it had in the last backup (shard/snapshot.h). A
 * backup is begun in the index before its first part is sent. One that did not come to its end is
 * removed by the next.
 *
 * A backup fails if it cannot save a collection. A partial one, as the schedule makes them, names
 * the collection instead, and takes over its last good copy. A process may have a store for each
 * zone (backup_target.h). Each has its own index and schedule, and all the tenants.
 *
 * A store is scrubbed (backup_scrub.h), and its bad parts are sent again (backup_damage.h).
 *
 * One process of a cluster at a time writes to a store (backup_target.h). All that have a schedule
 * for it keep it together: whoever is there when a backup is due makes it, and the others see it in
 * the index. Threads: any. */
#ifndef SHOAL_SERVER_BACKUPS_H
#define SHOAL_SERVER_BACKUPS_H

#include "base/hash_map.h"
#include "base/master_keys.h"
#include "server/backup/backup_report.h"
#include "server/backup/backup_store.h"
#include "server/snapshot/snapshots.h"

struct backups;

#define BACKUP_NAME_MAX 40
#define BACKUP_STORES_MAX 8
/* Bytes of an arena for the lists of one store, which may have CATALOG_SLEEPERS_MAX sleepers. */
#define BACKUP_ARENA_MAX (512u << 20)
/* The name of a sleep_copy is this, and its object in 16 hexadecimal digits. */
#define SLEEP_COPY_PREFIX "sleep-"
/* An operator gets this advice while the cluster's backups are detached. */
#define BACKUP_DETACHED_ADVICE                                                                    \
    "the store has the backups of another cluster, which stay \"latest\" and are not pruned. Go " \
    "on from them by `shoal snapshot restore latest`, take the store over by `shoal snapshot "    \
    "adopt`, or give this cluster another --backup-to"

#define BACKUP_LOST_ADVICE "`shoal snapshot restore latest NAME` brings back its latest other copy"

/* All outlive it. */
struct backups_config {
    const char *url;         /* a line for each store, as --backup-to takes it; copied */
    const char *zone;        /* of the store whose line names none; NULL: none */
    const char *name;        /* of this process; NULL: it tells other processes nothing */
    uint64_t every_ms;       /* of all collections; 0: only when asked */
    uint32_t keep;           /* of those made on schedule; 0: all */
    bool takes_sleepers;     /* the operator has named the store, so collections may sleep there */
    uint64_t sleep_after_ms; /* 0: they sleep only when asked */
    struct key_source key_source; /* of the master key; with one, all stores are encrypted */
    struct snapshots *snapshots;
    struct gateway *gateway;
    struct directory *directory;
    const struct disk *disk;
    const struct clock *clock;
    const struct rand_source *rand;
    struct metrics *metrics;
};

struct backup_collection {
    const char *name;
    uint64_t bytes; /* of its snapshot; 0: it is not stored yet, or was dropped before its turn */
    uint64_t
        saved_ms;    /* since 1970; it is earlier than the backup for a copy that was taken over */
    uint64_t object; /* of the snapshot in which it slept then; 0: it was awake */
    const char *zones; /* as a zone_set lists them; NULL: it had none, or they are not known */
    bool is_encrypted;
    bool is_damaged; /* by the record of checks; not kept in the index */
};

/* A collection that a backup could not save. */
struct backup_gap {
    const char *name;
    const char *reason;
    bool is_denied; /* by its zones */
};

/* sleep_sync.h explains them. */
enum sleep_copy_state { COPY_ASLEEP, COPY_WOKEN, COPY_STRAY, COPY_REMOVING };
extern const char *const sleep_copy_states[];

/* The snapshot with which a collection fell asleep. */
struct sleep_copy {
    const char *name;    /* of the collection */
    const char *aliases; /* their names, as a JSON array */
    const char *zone;    /* of its store; only backups_list tells it */
    uint64_t object;
    uint64_t cluster;  /* whose entry this is */
    uint64_t slept_ms; /* since 1970 */
    uint64_t points;
    uint64_t bytes;
    uint64_t epoch; /* of the map in which it was first seen awake, as is the next */
    uint64_t first_shard;
    enum sleep_copy_state state;
    bool is_detached; /* the store is another cluster's */
    bool is_damaged;  /* only backups_list tells it */
    bool is_encrypted;
    char sha256[DIGEST_HEX_LEN + 1];
};

struct backup {
    char name[BACKUP_NAME_MAX + 1];
    uint64_t created_s; /* since 1970 */
    uint64_t cluster;   /* that made it; 0: an earlier version has not noted it */
    bool is_detached;   /* the store was another cluster's (backup_owner.h) */
    bool is_latest;     /* "latest" stands for it; not kept in the store */
    bool is_damaged;    /* A collection is, or its catalog; not kept in the index. */
    bool is_scheduled;
    bool is_whole;     /* false: being made, or given up */
    bool is_of_all;    /* collections; false: one was asked for */
    bool is_encrypted; /* It was made with a key, but may have taken plain copies over. */
    struct backup_collection *collections;
    size_t collections_len;
    struct backup_gap *gaps;
    size_t gaps_len;
    struct hash_map names; /* of both lists */
    const char *zone;      /* of its store; not kept there */
    uint64_t aliases;
    uint64_t tenants;
    char catalog_sha256[DIGEST_HEX_LEN + 1]; /* empty: it has no catalog.json */
};

/* A copy in a store that cannot be restored. */
struct backup_loss {
    const char *backup;     /* the name of a backup or of a sleep_copy */
    const char *collection; /* empty: the backup's aliases and tenants */
    uint64_t object;        /* of a sleep_copy; else 0 */
    const char *reason;
};

struct verify_report {
    bool is_sound;         /* Both lists are empty. */
    uint64_t parts, bytes; /* that were read */
    uint64_t repaired;     /* parts */
    struct backup_loss *losses;
    size_t losses_len;
    const char **faults; /* sentences about whatever else is wrong */
    size_t faults_len;
};

/* All of it lies in an arena. */
struct backup_listing {
    struct backup *backups; /* store by store, and in each the oldest first */
    size_t backups_len;
    struct sleep_copy *copies;
    size_t copies_len;
    struct errbuf warning; /* tells of a store that could not be read; its code is 0 otherwise */
};

struct made_backups {
    struct backup list[BACKUP_STORES_MAX]; /* one for each store that it went to */
    size_t len;
    uint64_t sent; /* bytes that the stores did not have */
};

struct backup_request {
    struct slice collection; /* empty: all */
    bool adopts;             /* this cluster becomes the store's owner first */
    bool is_partial;         /* It goes on without the collections that cannot be saved. */
    uint64_t deadline_ns;
};

struct key_rotation {
    char master_key[MASTER_KEY_ID_LEN + 1]; /* the id of the one that is needed from now on */
    uint64_t stores;
    uint64_t rotated; /* those of them that needed another key before */
    uint64_t keys;    /* how many master keys were loaded */
};

struct restore_request {
    struct slice name;       /* of a backup or a sleep_copy, or "latest" */
    struct slice collection; /* empty: all, with the tenants */
    bool tenants_only;       /* no collections and aliases; `collection` is empty */
    uint64_t deadline_ns;
};

SHOAL_MUST_CHECK enum shoal_err backups_new(const struct backups_config *config,
                                            struct backups **out, struct errbuf *why);
/* Returns when the collection of this name or alias sleeps. SHOAL_EINVAL (no store takes sleepers),
 * and as sleeper_put_to_sleep. */
SHOAL_MUST_CHECK enum shoal_err backups_put_to_sleep(struct backups *b, struct slice name,
                                                     uint64_t deadline_ns, struct errbuf *why);
/* Waits until no gateway has anything cached of sleeping collections as they were before the map of
 * this epoch, and then calls `each` for those that still may. SHOAL_ENOMEM. */
typedef void stale_cache_fn(void *arg, const char *gateway);
SHOAL_MUST_CHECK enum shoal_err backups_await_caches(struct backups *b, uint64_t epoch,
                                                     uint64_t deadline_ns, stale_cache_fn *each,
                                                     void *arg);
/* Tells whether the schedule or the scrub is at work, or a collection falls asleep or wakes. */
bool backups_are_busy(struct backups *b);
/* Returns the name of the cluster lock under which the backups of a store are made, or NULL behind
 * the last store. It lives as long as `b`. */
const char *backups_lock_name(const struct backups *b, size_t store);
/* Ends the schedule; what is under way ends with the snapshots (snapshots_stop). Idempotent. */
void backups_stop(struct backups *b);
void backups_free(struct backups *b); /* NULL is fine */
SCOPE_POINTER(struct backups, backups_free);

/* Makes a backup in each store, after waiting for one that any process is making. What *out points
 * to lies in the arena. If a store fails, the others still get their backups. SHOAL_EUNAVAILABLE
 * names a collection that cannot be saved now, and SHOAL_EDENIED one that its zones keep out. */
SHOAL_MUST_CHECK enum shoal_err backups_create(struct backups *b,
                                               const struct backup_request *request,
                                               struct arena *arena, struct made_backups *out,
                                               struct errbuf *why);
/* It fails only if no store can be read. */
SHOAL_MUST_CHECK enum shoal_err backups_list(struct backups *b, uint64_t deadline_ns,
                                             struct arena *arena, struct backup_listing *out,
                                             struct errbuf *why);
/* Reads all of each store back, and repairs what it can. Damage is no failure. The report lies in
 * the arena. If a store fails, the others are still checked. */
SHOAL_MUST_CHECK enum shoal_err backups_verify(struct backups *b, uint64_t deadline_ns,
                                               struct arena *arena, struct verify_report *out,
                                               struct errbuf *why);
/* Loads the master keys again, and has the first one wrap the key of each store. If a store fails,
 * the others are still rotated. SHOAL_EINVAL: there is no master key. */
SHOAL_MUST_CHECK enum shoal_err backups_rotate_key(struct backups *b, uint64_t deadline_ns,
                                                   struct key_rotation *out, struct errbuf *why);
/* Gives the name of the sleep_copy with this object. */
void backups_name_copy(uint64_t object, char out[BACKUP_NAME_MAX]);
/* Tells whether a name is that of a sleep_copy, and not of a backup. */
static inline bool backups_names_a_copy(struct slice name)
{
    const size_t len = strlen(SLEEP_COPY_PREFIX);
    return name.len > len && memcmp(name.data, SLEEP_COPY_PREFIX, len) == 0;
}
/* Returns the backup's copy of a collection, or NULL. */
const struct backup_collection *backup_find(const struct backup *backup, struct slice collection);
/* Puts one collection, or all of the backup, in the place of those of the same names, each in one
 * step, and then aliases and tenants (catalog_restore.h). "latest" also brings the collections that
 * sleep in the stores (restore_plan.h). Waits for the replicas as snapshots_await_replicas does.
 * SHOAL_ENOTFOUND, SHOAL_ECORRUPT (the store has other bytes). */
SHOAL_MUST_CHECK enum shoal_err backups_restore(struct backups *b,
                                                const struct restore_request *request,
                                                struct arena *arena, struct backup_report *out,
                                                struct errbuf *why);
/* Removes a backup with the parts that no other one has, or a sleep_copy. SHOAL_ENOTFOUND. */
SHOAL_MUST_CHECK enum shoal_err backups_remove(struct backups *b, struct slice name,
                                               uint64_t deadline_ns, struct errbuf *why);

#endif
