/* Unix socket: paths of any length for such sockets, and inboxes. An inbox is a datagram socket at
 * which a process receives the connections that others have accepted. These may have come to a port
 * in another network namespace.
 *
 * Threads: any. Only unix_inbox_send blocks. */
#ifndef SHOAL_BASE_UNIX_SOCKET_H
#define SHOAL_BASE_UNIX_SOCKET_H

#include "base/err.h"

#include <stdbool.h>
#include <sys/un.h>

/* A name of a socket file that fits an address. A zeroed one may be closed. */
struct unix_path {
    struct sockaddr_un address;
    bool holds_dir;
    int dir_fd;
};

/* A path that is too long becomes one through /proc and a descriptor of its directory. That works
 * until unix_path_close, also for this user's other processes that have the same /proc. */
SHOAL_MUST_CHECK enum shoal_err unix_path_open(struct unix_path *p, const char *path,
                                               struct errbuf *why);
void unix_path_close(struct unix_path *p);

/* Makes an inbox in the place of the file at `path`. Only this user may send to it. */
SHOAL_MUST_CHECK enum shoal_err unix_inbox_open(const char *path, int *out, struct errbuf *why);
/* Sends a copy of the descriptor. It waits some seconds if the inbox is full. */
SHOAL_MUST_CHECK enum shoal_err unix_inbox_send(const char *path, int fd, struct errbuf *why);
/* Returns the next descriptor, or -1 with errno. */
int unix_inbox_receive(int inbox);

#endif
