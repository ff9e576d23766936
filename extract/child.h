/* Child: starts and ends a process of shoal-extract. It gets none of the caller's descriptors but
 * those named here and the standard error, and no secret of the environment.
 *
 * Private to the room. Threads: any. */
#ifndef SHOAL_EXTRACT_CHILD_H
#define SHOAL_EXTRACT_CHILD_H

#include "extract/extract.h"

#include <sys/types.h>

struct extract_child {
    pid_t pid;
    int pipe;
    bool is_gone; /* it ended without telling how it went */
};

/* `mode` is a version of pipe.h. The child's standard output is the pipe. Its standard input is the
 * source's file, or without a source the pipe too, which then leads both ways.
 * SHOAL_EUNAVAILABLE: the program is missing; else the errors of err_errno(). */
SHOAL_MUST_CHECK enum shoal_err child__start(const char *mode, const struct extract_source *source,
                                             struct extract_child *out, struct errbuf *why);
/* Ends the child whatever it does. Returns its wait status, or 0 if the host program keeps none. */
int child__end(const struct extract_child *child);
/* Returns the error of a child that ended without a word. SHOAL_EUNAVAILABLE means that the program
 * cannot run at all; the others are about its input. */
enum shoal_err child__explain_death(int status, struct errbuf *why);
/* Logs, once in a process, that a child found no seccomp. */
void child__warn_unconfined(void);

#endif
