/* A recording: what processes asked of the files below one directory, call by call. The shim
 * (record.c) writes it, recording.h reads it.
 *
 *     head, path, second path, data;  head, ...
 *
 * A call is recorded when it has ended, so a cut between two records is a state that the disk may
 * have been in. A sync is two records, since it covers what had ended before it began. Paths are
 * relative to the directory, "" being the directory itself; files go by their inode's number, which
 * may be used again after the file was removed: RECORD_CREATE tells. */
#ifndef SHOAL_TESTS_DURABILITY_RECORD_H
#define SHOAL_TESTS_DURABILITY_RECORD_H

#include <stdint.h>

#define RECORD_MAGIC 0x52434544u
/* What the shim looks for in its environment. */
#define RECORD_ENV_DIR "SHOAL_RECORD_DIR" /* canonical path of the directory */
#define RECORD_ENV_TO "SHOAL_RECORD_TO"   /* the recording; appended to */
/* SIGKILL comes after so many records of the process. */
#define RECORD_ENV_KILL_AT "SHOAL_RECORD_KILL_AT"
/* If this is set too, it waits for a write that syncs itself, and comes between the two. */
#define RECORD_ENV_KILL_UNSYNCED "SHOAL_RECORD_KILL_UNSYNCED"

enum record_kind {
    RECORD_CREATE = 1, /* path, file: a new file of this name */
    RECORD_MKDIR,      /* path */
    RECORD_RENAME,     /* path, second path */
    RECORD_UNLINK,     /* path: of a file */
    RECORD_RMDIR,      /* path */
    RECORD_WRITE,      /* file, at, data */
    RECORD_WRITTEN,    /* the write before this one was synced on its own (O_DSYNC) */
    RECORD_LENGTH,     /* file, at: its new length */
    RECORD_SYNC,       /* file, or 0 and the path of a directory; at: a number for its end */
    RECORD_SYNCED,     /* at: that number */
    RECORD_MAPPED,     /* path, file: written through a map from here on, where nobody sees it */
    RECORD_UNKNOWN     /* path: the name of a call that cannot be replayed */
};

struct record_head {
    uint32_t magic;
    uint32_t kind;
    uint64_t file;
    uint64_t at;
    uint32_t path_len;
    uint32_t second_len;
    uint64_t data_len;
};

#endif
