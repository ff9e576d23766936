/* Backups: snapshots of collections, with the aliases, tenants and keys that clients need, kept in
 * a store (backup_store.h), made when asked for or on a schedule, and restored from there.
 *
 *     index.json                    all backups; written last, so that what it names is whole
 *     backups/<name>/<n>.json       of one collection: the parts of its snapshot, in order
 *     backups/<name>/catalog.json   aliases, tenants and quotas (backup_catalog.h)
 *     parts/<xx>/<sha256>           a part, by the sum of its bytes
 *     sleeping/...                  collections that sleep (sleep_store.h)
 *     heirs/<cluster>               a cluster that takes the store over (backup_owner.h)
 *     restored/<cluster>            a cluster that has got keys from the store (backup_owner.h)
 *
 * A snapshot is cut where its members begin, and each segment lies in parts of its own. Segments
 * never change: so a backup sends only what no earlier one has. A backup is begun in the index
 * before its first part is sent. One that did not come to its end is removed by the next.
 *
 * One process of a cluster at a time writes to a store (backup_turn.h). All that have a schedule
 * for it keep it together: whoever is there when a backup is due makes it, and the others see it in
 * the index. Threads: any. */
#ifndef SHOAL_SERVER_BACKUPS_H
#define SHOAL_SERVER_BACKUPS_H

#include "server/backup/backup_report.h"
#include "server/backup/backup_store.h"
#include "server/snapshot/snapshots.h"

struct backups;

#define BACKUP_NAME_MAX 40
/* An operator gets this advice while the cluster's backups are detached. */
#define BACKUP_DETACHED_ADVICE                                                                    \
    "the store has the backups of another cluster, which stay \"latest\" and are not pruned. Go " \
    "on from them by `shoal snapshot restore latest`, take the store over by `shoal snapshot "    \
    "adopt`, or give this cluster another --backup-to"

/* All outlive it. */
struct backups_config {
    const char *url;         /* of the store; copied */
    const char *zone;        /* of the store; NULL: none */
    uint64_t every_ms;       /* of all collections; 0: only when asked */
    uint32_t keep;           /* of those made on schedule; 0: all */
    bool takes_sleepers;     /* the operator has named the store, so collections may sleep there */
    uint64_t sleep_after_ms; /* 0: they sleep only when asked */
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
};

struct backup {
    char name[BACKUP_NAME_MAX + 1];
    uint64_t created_s; /* since 1970 */
    uint64_t cluster;   /* that made it; 0: an earlier version has not noted it */
    bool is_detached;   /* the store was another cluster's (backup_owner.h) */
    bool is_latest;     /* "latest" stands for it; not kept in the store */
    bool is_scheduled;
    bool is_whole;  /* false: being made, or given up */
    bool is_of_all; /* collections; false: one was asked for */
    struct backup_collection *collections;
    size_t collections_len;
    uint64_t aliases;
    uint64_t tenants;
    char catalog_sha256[DIGEST_HEX_LEN + 1]; /* empty: it has no catalog.json */
};

struct backup_request {
    struct slice collection; /* empty: all */
    bool adopts;             /* this cluster becomes the store's owner first */
    uint64_t deadline_ns;
};

struct restore_request {
    struct slice name;       /* of a backup, or "latest" */
    struct slice collection; /* empty: all, with the tenants */
    bool tenants_only;       /* no collections and aliases; `collection` is empty */
    uint64_t deadline_ns;
};

SHOAL_MUST_CHECK enum shoal_err backups_new(const struct backups_config *config,
                                            struct backups **out, struct errbuf *why);
/* Returns NULL if no collection may fall asleep through this process (sleeper.h). */
struct sleeper *backups_sleeper(struct backups *b);
/* Tells whether the schedule is at work, or a collection falls asleep or wakes. */
bool backups_are_busy(struct backups *b);
/* Ends the schedule; what is under way ends with the snapshots (snapshots_stop). Idempotent. */
void backups_stop(struct backups *b);
void backups_free(struct backups *b); /* NULL is fine */

/* Makes a backup, after waiting for one that any process is making. *out lies in the arena, and
 * *sent counts the bytes that the store did not have. */
SHOAL_MUST_CHECK enum shoal_err backups_create(struct backups *b,
                                               const struct backup_request *request,
                                               struct arena *arena, struct backup *out,
                                               uint64_t *sent, struct errbuf *why);
/* Oldest first. */
SHOAL_MUST_CHECK enum shoal_err backups_list(struct backups *b, struct arena *arena,
                                             struct backup **out, size_t *len, struct errbuf *why);
/* Puts one collection, or all of the backup, in the place of those of the same names, each in one
 * step, and then aliases and tenants (catalog_restore.h). Waits for the replicas of the shards as
 * snapshots_await_replicas does. SHOAL_ENOTFOUND, SHOAL_ECORRUPT (the store has other bytes). */
SHOAL_MUST_CHECK enum shoal_err backups_restore(struct backups *b,
                                                const struct restore_request *request,
                                                struct arena *arena, struct backup_report *out,
                                                struct errbuf *why);
/* With the parts that no other backup has. SHOAL_ENOTFOUND. */
SHOAL_MUST_CHECK enum shoal_err backups_remove(struct backups *b, struct slice name,
                                               uint64_t deadline_ns, struct errbuf *why);

#endif
