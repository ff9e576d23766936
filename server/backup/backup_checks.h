/* Backup checks: the object checks.json, which records what the scrub (backup_scrub.h) knows of a
 * store: when each subject was last read back, which parts are bad, and what they cost.
 *
 * The record lies in the store, so it survives a restart, and all gateways and a successor see it.
 * It is only advice: without it the backups count as never checked, and a
 * restore checks each byte itself. Earlier releases ignore it.
 *
 * Threads: a record belongs to one thread at a time. It is saved during the turn of the backups. */
#ifndef SHOAL_SERVER_BACKUP_BACKUP_CHECKS_H
#define SHOAL_SERVER_BACKUP_BACKUP_CHECKS_H

#include "server/backup/backup_index.h"
#include "server/backup/backup_parts.h"

#define BACKUP_CHECKS "checks.json"
/* Further bad parts are found again when these are repaired. */
#define BAD_PARTS_MAX 65536U

/* A pass reads the parts of a subject (store_contents.h) in the order of their sums. */
struct subject_check {
    const char *subject;
    uint64_t checked_ms;           /* Each part was read or written then or later; 0: not known. */
    uint64_t begun_ms;             /* of the pass that is under way; 0: none is */
    char next[DIGEST_HEX_LEN + 1]; /* the sum at which that pass goes on */
};

struct bad_part {
    uint64_t object; /* of a sleeping snapshot; 0: it is a part of the backups */
    char sha256[DIGEST_HEX_LEN + 1];
    /* These are not stored. */
    bool is_repaired;
    bool was_seen;  /* to be bad, since the record was loaded */
    bool is_needed; /* by a copy that backup_damage_assess has met */
};

struct backup_checks {
    struct arena *arena;          /* has all lists and texts */
    struct subject_check *passes; /* ascending by subject */
    size_t passes_len;
    struct bad_part *bad;
    size_t bad_len, bad_cap;
    struct hash_map sums; /* of the bad parts */
    struct backup_loss *losses;
    size_t losses_len;
    bool wants_repair;    /* Some bad parts were not looked for in the live data yet. */
    const char *expiring; /* an object that a lifecycle rule will delete; may be empty */
    /* These are not stored. */
    bool has_findings; /* Something is or was bad, so the losses are to be assessed. */
    uint64_t repaired; /* parts, since the record was loaded */
};

/* The record is empty if the store has none, or one that this version cannot read. Errors are those
 * of the store. */
SHOAL_MUST_CHECK enum shoal_err backup_checks_load(struct backup_store *store, struct arena *arena,
                                                   struct backup_checks *out, struct errbuf *why);
/* A record without subjects is removed from the store. */
SHOAL_MUST_CHECK enum shoal_err backup_checks_save(const struct backup_checks *checks,
                                                   struct backup_store *store, struct errbuf *why);

/* Returns NULL unless the part is bad. */
struct bad_part *backup_checks_find(const struct backup_checks *checks, uint64_t object,
                                    const char *sha256);
/* Sets the parts that are known to be bad to PART_BAD. */
void backup_checks_mark(const struct backup_checks *checks, uint64_t object,
                        struct backup_parts *parts);
/* Records what the calls of backup_parts.h have found out about the parts. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err backup_checks_learn(struct backup_checks *checks, uint64_t object,
                                                    const struct backup_parts *parts);
/* Forgets the parts that are repaired or that no copy needs. */
void backup_checks_forget_unneeded(struct backup_checks *checks);

/* Marks the damaged backups and collections of the index, and forgets the losses of backups that
 * are gone. */
void backup_checks_apply(struct backup_checks *checks, struct backup_index *index);
/* Returns whether the snapshot of a sleeping collection is damaged. */
bool backup_checks_have_lost(const struct backup_checks *checks, uint64_t object);
/* Returns the time of the oldest check in milliseconds since 1970, or 0 if it is not known. */
uint64_t backup_checks_oldest_ms(const struct backup_checks *checks);

#endif
