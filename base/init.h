/* Init: what a program must do as process 1 of a container. The kernel gives that process no signal
 * for which it has no handler, and makes it the parent of every orphan.
 *
 * Threads: call it first in main(), before there are any. */
#ifndef SHOAL_BASE_INIT_H
#define SHOAL_BASE_INIT_H

#include "base/err.h"

/* Does nothing unless this is process 1. Then it returns in a child. The parent passes signals on,
 * reaps orphans, and exits with the child's code, or with 128 plus the signal that has ended it.
 * Fails if there is no room for a process. */
SHOAL_MUST_CHECK enum shoal_err init_if_first(struct errbuf *why);

#endif
