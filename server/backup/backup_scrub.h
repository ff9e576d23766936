/* Backup scrub: reads a store back, as a node does with its shards.
 *
 * A round takes the subjects (store_contents.h) that were checked longest ago, and reads their
 * parts until its budget is used up. A subject that is larger takes several rounds. What a round
 * finds goes into the record of the work (backup_checks.h); backup_damage.h acts on it.
 *
 * Threads: one at a time, with the turn of the backups. Calls block. */
#ifndef SHOAL_SERVER_BACKUP_BACKUP_SCRUB_H
#define SHOAL_SERVER_BACKUP_BACKUP_SCRUB_H

#include "server/backup/backups_private.h"

/* A subject is due when its last check is this old. */
#define SCRUB_PERIOD_MS (UINT64_C(7) * 24 * 3600 * 1000)

enum scrub_extent {
    SCRUB_DUE,   /* a bounded share of what is due */
    SCRUB_SHARE, /* that, and a little also if nothing is due */
    SCRUB_ALL
};

struct scrub_round {
    enum scrub_extent extent;
    /* These sleeping snapshots are read whole, beside the budget. */
    uint64_t suspects[BACKUP_SUSPECTS_MAX];
    size_t suspects_len;
    /* Results: */
    uint64_t parts, bytes;    /* that were read */
    struct name_list skipped; /* collections whose zones exclude this gateway */
};

/* Damage is no failure. The record keeps what was read before one. Errors are the store's. */
SHOAL_MUST_CHECK enum shoal_err backup_scrub_run(struct backups_work *work,
                                                 struct scrub_round *round, struct errbuf *why);
/* Brings the record's subjects in step with the store, and saves it. */
SHOAL_MUST_CHECK enum shoal_err backup_scrub_save(struct backups_work *work, struct errbuf *why);
/* Returns whether any subject is due. It needs no turn. */
bool backup_scrub_is_due(const struct backups_work *work);

#endif
