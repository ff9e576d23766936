/* Remote host: the machine at the other end of a TCP connection.
 *
 * Threads: any. Nothing blocks. */
#ifndef SHOAL_BASE_REMOTE_HOST_H
#define SHOAL_BASE_REMOTE_HOST_H

#include <netinet/in.h>
#include <stdbool.h>

/* A zeroed one is this machine. */
struct remote_host {
    bool is_other_machine;
    struct in6_addr address; /* An address of IPv4 is mapped. */
};

/* A connection is from this machine if it comes from a loopback address, or from the address that
 * it goes to. If the socket does not say, it is from another one. */
struct remote_host remote_host_of(int fd);
/* Writes the address, or "this machine" if it has none. */
void remote_host_print(const struct remote_host *host, char out[INET6_ADDRSTRLEN]);

#endif
