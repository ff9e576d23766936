/* Backups' status: whether each store has what the operator counts on.
 *
 * A thread for each store reads its index once a minute, and at once when a call fails or stalls.
 * The status itself is told from memory, so it never waits for a store.
 *
 * Threads: any. No call blocks. */
#ifndef SHOAL_SERVER_BACKUPS_STATUS_H
#define SHOAL_SERVER_BACKUPS_STATUS_H

#include "server/backup/backups.h"

/* A later one is worse, and hides the earlier ones. Gateways tell each other these numbers. */
enum backup_state {
    BACKUPS_OK,
    BACKUPS_NONE, /* There is no backup of everything, and none is overdue. */
    BACKUPS_WARNING,
    BACKUPS_INCOMPLETE,
    BACKUPS_LATE,
    BACKUPS_FAILED
};
extern const char *const backup_state_words[];

struct backup_status {
    const char *store;   /* its URL; empty if another gateway tells this */
    const char *zone;    /* of the store */
    const char *gateway; /* that tells of its own stores; empty: this one */
    enum backup_state state;
    uint64_t last_s;     /* All but `missing` was saved then or later; 0: no backup is known. */
    uint64_t complete_s; /* the same with the collections that the last backup has failed on */
    uint64_t checked_s;  /* Every part was read back or written then or later; 0: not known. */
    uint64_t check_age_s;
    bool is_late;
    bool is_detached;
    const char **missing; /* collections that are not saved as they should be */
    size_t missing_len;
    const char *trouble; /* all that is wrong; may be empty */
};

/* Gives each store that is in use, and each other gateway that has trouble with its own. The result
 * lies in the arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err backups_status(struct backups *b, struct arena *arena,
                                               struct backup_status **out, size_t *len);
/* Tells whether the snapshot of a sleeping collection was found lost or damaged. */
bool backups_have_lost(struct backups *b, const struct catalog_collection *asleep);
/* Brings the gauges up to date. NULL is fine. */
void backups_observe(struct backups *b);

#endif
