/* Ingest report: what became of each file, told to whoever listens at once and summed up.
 *
 * Threads: any. */
#ifndef SHOAL_SYNC_REPORT_H
#define SHOAL_SYNC_REPORT_H

#include "base/slice.h"
#include "base/thread.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* client/shoal.h explains these four under their public names. */
struct ingest_sums {
    uint64_t stored, chunks, unchanged, empty, left_out, failed, gone, removed;
    uint64_t warned;   /* files of which something was not read */
    uint64_t outdated; /* files that have not changed, and are read again by a better reader */
    uint64_t added, replaced, same; /* what the server has made of the files that were sent */
};

enum ingest_event_kind {
    INGEST_PROGRESS,
    INGEST_FAILED,
    INGEST_LEFT_OUT,
    INGEST_GONE,
    INGEST_NOTE
};

enum ingest_note {
    NOTE_OTHER,
    NOTE_WARNING,
    NOTE_CUT,
    NOTE_NO_TEXT,
    NOTE_NO_ORIGINALS,
    NOTE_IGNORED,
    NOTE_DOWNLOAD
};

struct ingest_event {
    enum ingest_event_kind kind;
    const char *path;
    const char *text;
    uint64_t files_done, files_total, text_done, text_left;
    uint64_t chunks_done; /* also of files that are not whole yet */
    uint32_t page, pages; /* of `path`, while OCR reads it; else 0 */
    struct ingest_sums so_far;
    enum ingest_note note;
};

struct ingest_report {
    /* immutable */
    void (*event)(void *arg, const struct ingest_event *event); /* any thread; may be NULL */
    void *arg;

    struct mutex mutex; /* never held while `event` runs */
    /* guarded by mutex */
    struct ingest_sums sums;
    bool is_canceled;
};

void report_init(struct ingest_report *r,
                 void (*event)(void *arg, const struct ingest_event *event), void *arg);
void report_release(struct ingest_report *r);

/* A file that was asked for and is not stored. */
void report_failed(struct ingest_report *r, const char *path, const char *why);
/* The same for an errno value. */
void report_errno(struct ingest_report *r, const char *path, int problem);
/* One that happened to lie in a folder. */
void report_left_out(struct ingest_report *r, const char *path, const char *why);
/* Anything else; `path` may be NULL. */
void report_note(struct ingest_report *r, const char *path, const char *text);
/* A note that programs can tell from others. */
void report_note_of(struct ingest_report *r, enum ingest_note note, const char *path,
                    const char *text);
/* The warnings of a file's reader, a line each. They become notes that begin with "warning: ". A
 * file counts once, by *is_counted. */
void report_warnings(struct ingest_report *r, const char *path, struct slice warnings,
                     bool *is_counted);
/* `status` is that of the server's reply. */
void report_stored(struct ingest_report *r, size_t chunks, struct slice status);
void report_unchanged(struct ingest_report *r);
/* Of the event only what belongs to INGEST_PROGRESS has to be set. */
void report_progress(struct ingest_report *r, struct ingest_event *event);

/* The sums begin anew. */
void report_restart(struct ingest_report *r);
struct ingest_sums report_sums(struct ingest_report *r);
void report_cancel(struct ingest_report *r);
/* Whether report_cancel() was called. */
bool report_is_canceled(struct ingest_report *r);

#endif
