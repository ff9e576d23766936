/* Child: a process that is started, watched, and started again when it ends by itself.
 *
 * It dies with its parent (the kernel sees to that), so a killed server leaves nothing behind. A
 * child that keeps ending is started ever more rarely, up to CHILD_PAUSE_MS_MAX apart.
 *
 * Threads: start and stop from one thread. */
#ifndef SHOAL_SERVER_CHILD_H
#define SHOAL_SERVER_CHILD_H

#include "base/clock.h"
#include "base/err.h"
#include "base/slice.h"

#define CHILD_ARGS_MAX 64
#define CHILD_PAUSE_MS_MAX 30000
/* From SIGTERM to SIGKILL. */
#define CHILD_STOP_MS 2000

struct child;

/* Runs the program at this path, or this very one (CHILD_SELF), with other words; argv is copied,
 * NULL-terminated, argv[0] included. Ctrl-C on a terminal does not reach it: whoever started it
 * decides how long it is needed. The note is for what other users must not see; it is copied. */
#define CHILD_SELF "/proc/self/exe"
SHOAL_MUST_CHECK enum shoal_err child_start(const char *name, const char *program,
                                            const char *const *argv, struct slice note,
                                            const struct clock *clock, struct child **out,
                                            struct errbuf *why);
/* Replaces the note by one of the same length, and sends the child SIGHUP. A child begins with that
 * signal blocked, so that it cannot come too early. */
SHOAL_MUST_CHECK enum shoal_err child_set_note(struct child *c, struct slice note,
                                               struct errbuf *why);
/* Reads the note from this process's parent. Returns false if it has none of that length. */
bool child_read_note(void *out, size_t len);
/* Where a child and its parent talk: a socket in the directory, which only this user can reach, if
 * its path is short enough for one; else a free port of this machine. */
#define CHILD_URL_MAX 128
void child_url(const char *dir, const char *name, char out[CHILD_URL_MAX]);

/* SIGTERM, a while, SIGKILL; frees. NULL is fine. */
void child_stop(struct child *c);

#endif
