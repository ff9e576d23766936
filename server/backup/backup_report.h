/* Backup report: what a restore brought, and what its operator should know besides.
 *
 * Threads: a report belongs to one thread at a time. */
#ifndef SHOAL_SERVER_BACKUP_REPORT_H
#define SHOAL_SERVER_BACKUP_REPORT_H

#include "base/buf.h"

/* This is more than there are kinds of notes. */
#define BACKUP_NOTES_MAX 12
#define BACKUP_NOTE_MAX 768

struct backup_report {
    const char *backup;        /* its name; in the caller's arena, as is the next */
    struct slice *collections; /* their names */
    size_t collections_len;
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
