/* What the files of folder.h share:
 *     folder.c       where the index lies, and the connection to its server
 *     folder_pass.c  reading the files, and waiting for what that has postponed */
#ifndef SHOAL_CLIENT_CLI_FOLDER_PRIVATE_H
#define SHOAL_CLIENT_CLI_FOLDER_PRIVATE_H

#include "base/thread.h"
#include "client/cli/folder.h"

#include <limits.h>

/* What a pass has postponed. */
struct folder_rest {
    size_t scans, originals;
};

struct folder {
    const struct config *options;
    const struct clock *clock;
    char path[PATH_MAX]; /* absolute, without links */
    const char *name;    /* how it is reached from the working directory */
    char index_dir[DISK_PATH_MAX];
    int cwd_fd;

    struct mutex mutex; /* guards all below */
    bool is_open;
    struct folder_server server;
    struct folder_address address;
    struct shoal *db; /* of that address; NULL: none yet */
    bool is_in_pass;  /* The lock of a turn does not keep the threads of one process apart. */
    bool is_closing;
    uint64_t passes; /* of folder_sync */
    uint64_t patient_until_ns;
    struct folder_rest rest;
    struct cond changed; /* `rest` or `is_closing` has */
    struct thread finisher;
};

#endif
