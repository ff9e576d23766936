/* The inside of the backups, shared by their files:
 *     backups.c            life, turns, the list, and removing
 *     backups_create.c     making one, and removing those that are too old
 *     backups_encrypt.c    giving a store its key, and rotating the master key
 *     backups_schedule.c   the job that makes them when they are due
 *     backups_status.c     the job that watches a store, and what it tells
 *     backups_verify.c     scrubbing a store: beside a backup, as a job, and when asked
 *     backups_protections.c  the job that tells the stores what restores must obey
 *     backups_restore.c    restoring from one (restore_plan.h) */
#ifndef SHOAL_SERVER_BACKUPS_PRIVATE_H
#define SHOAL_SERVER_BACKUPS_PRIVATE_H

#include "base/job.h"
#include "server/backup/backup_checks.h"
#include "server/backup/backup_owner.h"
#include "server/backup/backup_target.h"
#include "server/backup/sleep_index.h"

/* What the job that watches a store remembers between its runs. */
struct store_watch {
    bool has_greeted;
    uint64_t looked_ms; /* 0: never */
    bool has_failed;
    bool has_woken_scrub;
    uint64_t posted_ms;
    uint64_t shared_ms;
    uint64_t tokens; /* the sum of those of the other gateways */
    unsigned misses;
};

/* A store with the jobs that work at it. */
struct backup_site {
    struct backups *backups;
    struct backup_target *target;
    struct sleeper *sleeper; /* NULL unless the store takes sleepers */
    struct job schedule;
    struct job watch;
    struct job scrub;
    struct store_watch watched;
    _Atomic uint64_t told_mark; /* of the log of protections, as the store has it */
    _Atomic uint64_t retell_ms; /* when that is checked again */
    struct metric_counter *failures;
    struct metric_counter *repairs;
    /* Guarded by the mutex of the backups; this is what the index said when it was last read. */
    uint64_t writes; /* counts how often it was read or written during a turn */
    bool is_detached;
    uint64_t last_s;    /* when the last backup of everything was begun; 0: there is none */
    uint64_t failed_s;  /* when the last one failed here */
    uint64_t checked_s; /* the oldest check; 0: not known */
    struct arena arena;
    const char *damage;      /* a sentence about the recorded losses, in the arena; NULL: none */
    struct backup_gap *gaps; /* of that backup; in the arena, as is the next */
    uint64_t *kept_s;        /* for each gap, the time of its last good copy; 0: there is none */
    size_t gaps_len;
    uint64_t *saved; /* the hashes of the names that it has a copy of; in the arena */
    size_t saved_len;
};

struct backups {
    struct backups_config config;
    struct backup_targets targets;
    struct backup_site sites[BACKUP_STORES_MAX]; /* one for each target */
    struct waker *waker;
    struct sleep_reader *reader;
    struct job teller;
    uint64_t started_s; /* since 1970 */
    struct mutex mutex;
};

/* What a process knows of a store. */
struct backups_work {
    struct backup_site *site;
    struct backup_store *store;  /* as the turn lets write to it */
    struct backup_index index;   /* in the arena */
    struct backup_checks checks; /* in the arena */
    struct errbuf scrub_failure; /* the first one during this work; its code is 0 otherwise */
    struct backup_owner owner;
    struct arena *arena;
    uint64_t deadline_ns;
    uint64_t begun_ms; /* since 1970; when it got the turn */
    bool has_turn;
    uint64_t writes; /* of the site, from before a look without the turn */
};

/* Reads the store without the turn, and so finds out whether it answers. */
SHOAL_MUST_CHECK enum shoal_err backups__look(struct backup_site *site, uint64_t deadline_ns,
                                              struct arena *arena, struct backups_work *out,
                                              struct errbuf *why);
/* Waits for the turn and reads the store. Only after success does backups__end follow. */
SHOAL_MUST_CHECK enum shoal_err backups__begin(struct backup_site *site, uint64_t deadline_ns,
                                               struct arena *arena, struct backups_work *out,
                                               struct errbuf *why);
void backups__end(struct backups_work *work);
uint64_t backups__now_s(const struct backups *b);
enum shoal_err backups__refuse_missing(struct errbuf *why, struct slice name);
/* Returns the site of a collection's store. For NULL, or one without a store, it is the main one,
 * which refuses the work and says why. */
struct backup_site *backups__site_of(struct backups *b, const struct catalog_collection *c);
/* Puts the store's URL before the error, if the process has several. */
enum shoal_err backups__name_store(const struct backup_site *site, enum shoal_err rc,
                                   struct errbuf *why);

/* backups_create.c; the caller has the turn. */
struct backup_order {
    struct slice collection; /* empty: all */
    uint64_t created_s;
    bool is_scheduled;
    bool is_partial;
};
/* *sent grows by the bytes that the store did not have. */
SHOAL_MUST_CHECK enum shoal_err backups__make(struct backups_work *work,
                                              const struct backup_order *order, struct backup *out,
                                              uint64_t *sent, struct errbuf *why);
/* Removes what was given up, has expired or was deleted. Another cluster's may be under way, and
 * stays. A failure goes to the status, and keeps no backup from being made. */
void backups__prune(struct backups_work *work);
/* Tells whether this gateway may save a collection that the backup lacks. It needs no turn. */
bool backups__can_complete(const struct backups_work *work, const struct backup *backup);
/* Tries those collections again, and adds them to the backup. */
SHOAL_MUST_CHECK enum shoal_err backups__complete(struct backups_work *work, struct backup *backup,
                                                  struct errbuf *why);

/* backups_encrypt.c; none of them does anything without a master key. */
/* Gives the store its key and converts it, or replaces a bad copy of the key. The caller has the
 * turn. SHOAL_ECONFLICT: it is another cluster's. SHOAL_EUNAVAILABLE: CLUSTER_0_7 is not reached.
 */
SHOAL_MUST_CHECK enum shoal_err backups__encrypt(const struct backups_work *work,
                                                 struct errbuf *why);
/* Does the same, and takes the turn if there is something to do. */
SHOAL_MUST_CHECK enum shoal_err backups__encrypt_site(struct backup_site *site,
                                                      uint64_t deadline_ns, struct errbuf *why);
/* Tells whether the scrub is to do it. */
bool backups__must_encrypt(const struct backups_work *work);

/* backups_schedule.c: the job of one backup_site. */
enum shoal_err backups__run_schedule(void *arg, struct errbuf *why);

/* backups_verify.c; all but the job need the turn. Failures go to work->scrub_failure. */
enum shoal_err backups__run_scrub(void *arg, struct errbuf *why);
/* Reads a bounded share of the store back, and brings what it finds to the status. */
void backups__scrub_share(struct backups_work *work);
/* Runs backup_damage_assess. */
void backups__assess(struct backups_work *work);
/* Saves the record of checks, and brings it and the failure to the status. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err backups__record_checks(struct backups_work *work);
/* Does the same, and has the job repair the bad parts that are left. */
SHOAL_MUST_CHECK enum shoal_err backups__record_for_repair(struct backups_work *work);
/* If the work has met damage, this assesses it, and records it for repair. */
SHOAL_MUST_CHECK enum shoal_err backups__record_findings(struct backups_work *work);

/* backups_protections.c: */
SHOAL_MUST_CHECK enum shoal_err backups__start_telling(struct backups *b, struct errbuf *why);
/* Encrypts the objects of the owner, and of the clusters that have copies. It needs the turn. */
SHOAL_MUST_CHECK enum shoal_err backups__convert_protections(const struct backups_work *work,
                                                             const struct sleep_index *sleepers,
                                                             struct errbuf *why);
/* Gives the job a moment for the last changes, and cancels it. */
void backups__finish_telling(struct backups *b);

/* backups_status.c: */
enum shoal_err backups__run_watch(void *arg, struct errbuf *why);
void backups__register_counters(struct backup_site *site);
/* Takes over what the index says. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err backups__remember(const struct backups_work *work);
/* Tells whether the last backup of everything is known to have a copy of the collection. */
bool backups__has_saved(struct backup_site *site, const char *name);
/* Notes how a backup of everything has ended. */
void backups__note_outcome(struct backup_site *site, enum shoal_err rc, const struct errbuf *why);

#endif
