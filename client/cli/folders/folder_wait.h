/* Folder wait: how far an index must be before a command goes on. The server does the waiting. What
 * it has read meanwhile, and the progress, go to standard error.
 *
 * Threads: that of the session. */
#ifndef SHOAL_CLIENT_CLI_FOLDER_WAIT_H
#define SHOAL_CLIENT_CLI_FOLDER_WAIT_H

#include "client/cli/folders/folder.h"

/* Every command waits for the words of all files, and for a few scans. */
struct folder_wait {
    bool (*is_canceled)(void *arg); /* gets NULL; may be NULL */
    bool wants_vectors;   /* It waits for the embedder's download, and for a few of them. */
    bool needs_originals; /* It waits for all of them. */
    bool needs_all;       /* as with --wait */
    bool is_brief;        /* --wait does not apply. */
    bool shows_no_progress;
    uint64_t limit_ns; /* It goes on after this time, whatever is left; 0: no limit. */
};

/* Begins or renews the session, and waits. With --wait it waits for the whole index, and fails if
 * the folder cannot be read or the embedder keeps failing. SHOAL_ECANCELED. */
SHOAL_MUST_CHECK enum shoal_err folder_await(const struct cli *cli, struct folder_session *session,
                                             const struct folder_wait *wait, struct errbuf *why);

#endif
