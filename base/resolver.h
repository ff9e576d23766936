/* Resolver: the addresses of a host, for every port that listens and every client that dials.
 *
 * It does not use AI_ADDRCONFIG, which hides 127.0.0.1 on a machine without another IPv4 address,
 * and ::1 on one without IPv6. An address that the machine cannot use fails when it is tried.
 *
 * Threads: any. Lookups block. */
#ifndef SHOAL_BASE_RESOLVER_H
#define SHOAL_BASE_RESOLVER_H

#include "base/scope.h"

#include <netdb.h>
#include <stddef.h>

#define LISTENING_SOCKETS_MAX 16

SCOPE_POINTER(struct addrinfo, freeaddrinfo);

/* A host that is empty or "*" stands for all addresses of this machine. Returns the code of
 * getaddrinfo; *out is for freeaddrinfo. */
int resolver_lookup(const char *host, const char *port, struct addrinfo **out);

/* Begins to connect to one address after the other (RFC 8305), and gives the socket of the first
 * that answers. It does not wait for the only one that is left, so it never blocks for a host with
 * one address. Returns -1 with errno, or a socket that does not block. `chosen` may be NULL. */
int resolver_connect(const struct addrinfo *all, const struct addrinfo **chosen);

/* The sockets of one port. */
struct listening {
    int fd; /* readable when a connection waits */
    unsigned port;
    int sockets[LISTENING_SOCKETS_MAX];
    size_t len, next;
};

/* Listens on each of the addresses that this machine has, with one port number. Returns 0, or an
 * errno and nothing to close. */
int listening_open(struct listening *l, const struct addrinfo *all, int backlog);
/* Works as accept4 with SOCK_CLOEXEC and SOCK_NONBLOCK. One thread at a time. */
int listening_accept(struct listening *l, struct sockaddr *name, socklen_t *len);
/* Refuses connections from now on, and makes `fd` readable. Without sockets, these two do nothing.
 */
void listening_stop(const struct listening *l);
void listening_close(struct listening *l);

#endif
