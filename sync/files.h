/* Files: a file on its way to the store, and what the status of a local one tells.
 *
 * Threads: plain data and functions without state. */
#ifndef SHOAL_SYNC_FILES_H
#define SHOAL_SYNC_FILES_H

#include "base/err.h"
#include "base/json/json_literal.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#define FILES_LINK_TO_FOLDER "a link to another folder is not followed; name it to have it read"
#define FILES_UNMOUNTED                                                                           \
    "it is empty, as if its disk were not mounted, so nothing is removed; if its files are gone " \
    "for good, put any file into it"

struct ingest_file {
    char *path;             /* by which events name it */
    const char *name;       /* by whose ending it is read; borrowed */
    char *address;          /* its `source`; NULL: a pipe's, or it is not told */
    int fd;                 /* open while it is read */
    const char *readers;    /* as JSON, borrowed; NULL: those that are stored stay */
    const char *metadata;   /* likewise */
    const char *original;   /* a JSON object for a document in one piece, borrowed; may be NULL */
    struct json_kv members; /* further ones of its document; it may be zeroed */
    const char *set;        /* borrowed; NULL: the stored one stays */
    char *moved_from;       /* the id of the document whose readers it gets; may be NULL */
    bool may_be_empty;      /* Even without any text it has a document. */
    uint64_t bytes;
    int64_t modified_s;     /* for its document; 0: it is not sent */
    int64_t changed_ns;     /* when anything about it changed */
    bool is_named;          /* it was given, not just found in a folder */
    bool is_settled;        /* nothing is left to do for it as it is */
    bool was_stored;        /* the collection had a document of this id before */
    bool is_edited;         /* That document was made of other bytes. */
    bool needs_ocr;         /* It has scans. Unless it is settled, only OCR is left to do. */
    bool needs_original;    /* It is settled, but for its original. */
    char *id;               /* of its document */
    char hash[17];          /* of its bytes; empty: not known yet */
    enum shoal_err problem; /* why it could not be read */
    /* of the sender */
    uint64_t bytes_sent; /* as far as they count for the progress */
    size_t chunks;       /* so far */
    uint64_t tail_rows;  /* likewise: rows of large tables that are not embedded */
    bool is_refused;
    bool is_warned_of; /* The report has counted it for that. */
    /* Another thread may withdraw it. Once `requests` is 0 after that, nothing more is stored. */
    atomic_bool is_withdrawn;
    atomic_uint requests; /* under way that may carry it */
    atomic_bool was_sent;
};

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

#endif
