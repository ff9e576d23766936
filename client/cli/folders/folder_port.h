/* Folder port: a loopback port for browsers and scripts, which lasts as long as their command. The
 * server of the folders has no port, and may live in another container. So the command accepts each
 * connection, and hands it to the server's inbox (base/unix_socket.h).
 *
 * Threads: one at a time. The port accepts on a thread of its own. */
#ifndef SHOAL_CLIENT_CLI_FOLDER_PORT_H
#define SHOAL_CLIENT_CLI_FOLDER_PORT_H

#include "base/resolver.h"
#include "base/scope.h"
#include "base/thread.h"
#include "client/cli/folders/folder.h"

#include <stdatomic.h>

#define FOLDER_ADDRESS_MAX 64

/* It begins zeroed, and stays where it is. */
struct folder_port {
    char url[FOLDER_ADDRESS_MAX]; /* http://HOST:PORT; empty until it listens */
    struct listening listening;
    struct thread acceptor;
    _Atomic(const char *) server_dir; /* NULL: the acceptor ends */
};

/* Leads connections to the session's server from now on. The first call opens the port. With
 * `is_console` it tries the address that the console had before, by which a browser keeps its
 * conversations. The session's folder must outlive the port. */
SHOAL_MUST_CHECK enum shoal_err folder_port_serve(struct folder_port *p,
                                                  const struct folder_session *session,
                                                  bool is_console, struct errbuf *why);
void folder_port_close(struct folder_port *p);
SCOPE_VALUE(struct folder_port, folder_port_close);

#endif
