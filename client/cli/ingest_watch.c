#include "client/cli/ingest_watch.h"

#include "client/cli/cli.h"

#include <errno.h>
#include <poll.h>
#include <sys/inotify.h>
#include <unistd.h>

#define QUIET_MS 300
/* Something may go on changing: it is looked at all the same. */
#define BURST_MS 5000
#define AGAIN_MS 10000

#define EVENTS                                                                               \
    (IN_CLOSE_WRITE | IN_CREATE | IN_DELETE | IN_MOVED_FROM | IN_MOVED_TO | IN_DELETE_SELF | \
     IN_MOVE_SELF | IN_EXCL_UNLINK)

enum shoal_err watch_open(struct watch *w, const struct clock *clock, struct errbuf *why)
{
    *w = (struct watch){ .clock = clock, .fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK) };
    return w->fd >= 0 ? SHOAL_OK
           : errno == EMFILE
               ? err_set(why, SHOAL_EBUSY,
                         "too many programs watch files; raise fs.inotify.max_user_instances")
               : err_errno(why, errno, "cannot watch files");
}

void watch_folder(void *watch, const char *path)
{
    struct watch *w = watch;
    if (inotify_add_watch(w->fd, path, EVENTS) >= 0 || w->is_partial) {
        return;
    }
    struct errbuf why = { 0 };
    const int problem = errno;
    (void)err_errno(&why, problem, "%s cannot be watched, and all is looked at every %d seconds",
                    path, AGAIN_MS / 1000);
    (void)cli_fail(why.text);
    if (problem == ENOSPC) {
        (void)cli_fail("fs.inotify.max_user_watches says how many folders can be watched");
    }
    w->is_partial = true;
}

/* Waits for events and takes them all; false: none came in time. */
static bool take(const struct watch *w, int timeout_ms)
{
    char events[16384];
    struct pollfd fd = { .fd = w->fd, .events = POLLIN };
    if (poll(&fd, 1, timeout_ms) <= 0) {
        return false;
    }
    while (read(w->fd, events, sizeof(events)) > 0) {
    }
    return true;
}

bool watch_take(struct watch *w)
{
    return take(w, 0);
}

void watch_wait(struct watch *w, bool soon)
{
    const bool comes_back = soon || w->is_partial;
    while (!take(w, comes_back ? AGAIN_MS : -1) && !comes_back) {
    }
    const uint64_t until_ms = clock_mono_ms(w->clock) + BURST_MS;
    while (clock_mono_ms(w->clock) < until_ms && take(w, QUIET_MS)) {
    }
}
