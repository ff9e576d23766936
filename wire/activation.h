/* Socket activation: listening sockets that a service manager holds, and lends to this process.
 *
 * The manager keeps each socket open while no process runs, so a connection waits in the kernel
 * until a process accepts it. A process that ends therefore loses nothing that it has not accepted.
 * All accepting goes through activation_accept, so that activation_stop_if_idle can stop it and
 * find in the same step that no connection is open.
 *
 * A lent socket is never shut down, because that would end the manager's listening too.
 *
 * Threads: any, but take and free. */
#ifndef SHOAL_WIRE_ACTIVATION_H
#define SHOAL_WIRE_ACTIVATION_H

#include "base/clock.h"
#include "base/err.h"

#include <stdbool.h>
#include <stdint.h>
#include <unistd.h>

#define ACTIVATION_ADDRESS_MAX 64

enum activation_port { ACTIVATION_HTTP, ACTIVATION_NNG, ACTIVATION_PORTS };

struct activation;
struct sockaddr;

struct activation_socket {
    struct activation *owner;
    int fd; /* does not block; closed by activation_free */
    unsigned port;
    char address[ACTIVATION_ADDRESS_MAX]; /* "127.0.0.1:6333", "[::]:6333" */
};

/* Takes the sockets that LISTEN_FDS announces, before there are threads. *out is NULL if there are
 * none. The names "http" and "nng" in LISTEN_FDNAMES say what they are for; with other names the
 * first is for HTTP and the second for NNG. SHOAL_EINVAL, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err activation_take(const struct clock *clock, struct activation **out,
                                                struct errbuf *why);
/* Nobody accepts any more. NULL is fine, here and in the next three. */
void activation_free(struct activation *a);
/* Returns NULL if the manager has lent no socket for the port. */
const struct activation_socket *activation_socket(const struct activation *a,
                                                  enum activation_port port);
/* Lets connections be accepted, unless that was stopped. */
void activation_start(struct activation *a);
/* Leaves all further connections to the next process. */
void activation_stop(struct activation *a);
/* Stops, and returns true, if no connection is open or was seen within `idle_ms`. */
bool activation_stop_if_idle(struct activation *a, uint64_t idle_ms);

/* Works as accept4 with SOCK_CLOEXEC and SOCK_NONBLOCK. It waits for activation_start, and fails
 * with ESHUTDOWN after a stop. */
int activation_accept(const struct activation_socket *s, struct sockaddr *name, socklen_t *len);
/* Returns a descriptor that is readable after a stop. */
int activation_stop_fd(const struct activation_socket *s);

#endif
