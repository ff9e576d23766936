/* Waits for descriptors and child processes that lend the request's slot (base/pool_wait.h). `make
 * check` refuses the bare calls. They bound nothing: server/service/dependency.h does that.
 *
 * Threads: any. */
#ifndef SHOAL_BASE_WAIT_H
#define SHOAL_BASE_WAIT_H

#include <poll.h>
#include <sys/types.h>

/* As poll(), with its errno. */
int wait_poll(struct pollfd *fds, nfds_t len, int timeout_ms);
/* Reaps the child, as waitpid() does without options. A signal does not end the wait. */
pid_t wait_child(pid_t pid, int *status);

#endif
