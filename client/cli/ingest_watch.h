/* Ingest watch: tells when something in the folders has changed, by inotify.
 *
 * It does not matter what has changed: whoever waits looks at all files anew, and skips by their
 * times those that are as they were. So nothing is lost when events are, when a folder is moved, or
 * when an editor writes aside and renames. After the first event it is waited until there is quiet,
 * for a moment at the most.
 *
 * Where not all folders can be watched, the wait ends by itself now and then.
 *
 * Threads: one. */
#ifndef SHOAL_CLIENT_CLI_INGEST_WATCH_H
#define SHOAL_CLIENT_CLI_INGEST_WATCH_H

#include "base/clock.h"
#include "base/err.h"

#include <stdbool.h>

struct watch {
    const struct clock *clock;
    int fd;
    bool is_partial; /* not all can be watched */
};

/* SHOAL_EBUSY, SHOAL_ENOMEM: the system gives no more of it. */
SHOAL_MUST_CHECK enum shoal_err watch_open(struct watch *w, const struct clock *clock,
                                           struct errbuf *why);
/* Also watches this folder, but not those in it; one that is watched already is fine. Called before
 * the folder is read, so that nothing is missed in between. `watch` is a struct watch. */
void watch_folder(void *watch, const char *path);
/* Returns whether something has changed, and forgets that. Never blocks. */
bool watch_take(struct watch *w);
/* Waits until something has changed since the folders were read. With `soon` it comes back in any
 * case, to try again what has failed. */
void watch_wait(struct watch *w, bool soon);

#endif
