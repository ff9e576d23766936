/* Ingest files: what an ingest is to read, found from the paths that were given.
 *
 * A folder is read with all in it that selection.h takes. In a folder a link to another one
 * is not followed: it may lead round in circles, or to all of the disk. One that was given is.
 * A file that several paths or links lead to is one file.
 *
 * Threads: one. */
#ifndef SHOAL_SYNC_FILES_H
#define SHOAL_SYNC_FILES_H

#include "sync/report.h"
#include "sync/selection.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/stat.h>

#define FILES_LINK_TO_FOLDER "a link to another folder is not followed; name it to have it read"
#define FILES_UNMOUNTED                                                                           \
    "it is empty, as if its disk were not mounted, so nothing is removed; if its files are gone " \
    "for good, put any file into it"

struct ingest_file {
    char *path;    /* as it was given, without "./" before it */
    char *address; /* file://, by which it is the same whatever way leads to it */
    FILE *copy;    /* of what came through a pipe and has no address; else NULL */
    const int *fd; /* is read in the place of `path`; may be NULL */
    char *readers; /* as JSON; NULL: those that are stored stay */
    uint64_t bytes;
    int64_t modified_s;  /* for its document; 0: it is not sent, since earlier servers refuse it */
    int64_t changed_ns;  /* when anything about it changed */
    bool is_named;       /* it was given, not just found in a folder */
    bool is_settled;     /* nothing is left to do for it as it is */
    bool was_stored;     /* the collection had a document of this id before the pass */
    bool is_edited;      /* That document was made of other bytes. */
    bool needs_ocr;      /* It has scans. Unless it is settled, only OCR is left to do. */
    bool needs_original; /* It is settled, but for its original. */
    char *id;            /* of its document; NULL: not chosen yet */
    char hash[17];       /* of its bytes; empty: not known yet */
    /* of the sender */
    uint64_t bytes_sent; /* as far as they count for the progress */
    size_t chunks;       /* so far */
    bool is_refused;
    /* Another thread may withdraw it. Once `requests` is 0 after that, nothing more is stored. */
    atomic_bool is_withdrawn;
    atomic_uint requests; /* under way that may carry it */
    atomic_bool was_sent;
};

struct ingest_folder {
    char *path;
    char *address;
};

struct ingest_files {
    struct ingest_report *report;     /* borrowed; is told what cannot be read */
    struct file_selection *selection; /* borrowed; set before the first folder is added */
    /* Is told of each folder before it is read; NULL: nobody is. */
    void (*on_folder)(void *arg, const char *path);
    void *on_folder_arg;
    struct ingest_file *list; /* by address, after files_settle() */
    size_t len, cap;
    struct ingest_folder *folders; /* that were given */
    size_t folders_len;
    /* private */
    const char *dir;
    unsigned depth;
};

/* Whether the file has still to be read for its words. */
static inline bool files_is_due(const struct ingest_file *f)
{
    return !f->is_settled && !f->needs_ocr;
}

static inline bool files_awaits_ocr(const struct ingest_file *f)
{
    return !f->is_settled && f->needs_ocr && !f->is_refused;
}

/* When anything about the file changed, as in changed_ns. */
int64_t files_changed_ns(const struct stat *st);
/* A hash of the size, the times and the inode. */
uint64_t files_version(const struct stat *st);
/* Tells whether a folder is empty, but not because the files that were stored from it at this time
 * were deleted: it has never held anything, or has not changed since before then. */
bool files_is_unmounted(const char *folder, int64_t stored_s);
/* Adds what a path names: a file, a folder, or a pipe, which is read to its end. False: out of
 * memory. */
bool files_add(struct ingest_files *f, const char *path);
/* Adds standard input, read to its end, as a file of this name. */
bool files_add_input(struct ingest_files *f, const char *name);
/* Puts them in order, and each once. */
void files_settle(struct ingest_files *f);
/* The file with this address; NULL: none. */
struct ingest_file *files_find(const struct ingest_files *f, const char *address);
void files_release(struct ingest_files *f);

#endif
