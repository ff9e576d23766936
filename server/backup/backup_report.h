/* Backup report: what a restore brought, and what its operator should know besides.
 *
 * Threads: a report belongs to one thread at a time. */
#ifndef SHOAL_SERVER_BACKUP_REPORT_H
#define SHOAL_SERVER_BACKUP_REPORT_H

#include "base/buf.h"

/* Further notes go to the log, and the last one says so. */
#define BACKUP_NOTES_MAX 32
#define BACKUP_NOTE_MAX 768

/* A key that did not work before the restore. */
struct revived_key {
    const char *tenant;
    const char *id;
};

struct backup_report {
    const char *backup;        /* its name, or empty; in the caller's arena, as are the lists */
    struct slice *collections; /* their names */
    size_t collections_len;
    struct slice *asleep; /* those of them that sleep */
    size_t asleep_len;
    struct revived_key *revived; /* It has `keys` members. */
    size_t aliases;
    size_t tenants;
    size_t keys;
    size_t shards_short_of_copies;
    bool owns_store; /* this cluster's next backup continues the line (backup_owner.h) */
    size_t notes_len;
    char notes[BACKUP_NOTES_MAX][BACKUP_NOTE_MAX]; /* sentences */
};

/* Counts names, and keeps as many of the first as fit a note. */
struct name_list {
    size_t count;
    size_t shown;
    char text[BACKUP_NOTE_MAX / 2];
};

void name_list_add(struct name_list *list, const char *name);
void backup_report_note(struct backup_report *report, const char *format, ...) SHOAL_PRINTF(2, 3);
/* Notes "<what>: a, b and 3 more", unless the list is empty. */
void backup_report_names(struct backup_report *report, const char *what,
                         const struct name_list *list);

#endif
