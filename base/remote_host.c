#include "base/remote_host.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

/* Where the four bytes of IPv4 stand in a mapped address, behind two of 0xff. */
#define MAPPED_AT 12
#define LOOPBACK_NET 127

union socket_end {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

static struct in6_addr address_of(const union socket_end *name)
{
    if (name->any.sa_family == AF_INET6) {
        return name->v6.sin6_addr;
    }
    struct in6_addr mapped = IN6ADDR_ANY_INIT;
    memset(&mapped.s6_addr[MAPPED_AT - 2], 0xff, 2);
    memcpy(&mapped.s6_addr[MAPPED_AT], &name->v4.sin_addr, sizeof(name->v4.sin_addr));
    return mapped;
}

struct remote_host remote_host_of(int fd)
{
    union socket_end here = { .v6 = { 0 } };
    union socket_end there = { .v6 = { 0 } };
    socklen_t here_len = sizeof(here);
    socklen_t there_len = sizeof(there);
    if (getsockname(fd, &here.any, &here_len) != 0 ||
        getpeername(fd, &there.any, &there_len) != 0) {
        return (struct remote_host){ .is_other_machine = true };
    }
    const struct in6_addr own = address_of(&here);
    const struct in6_addr other = address_of(&there);
    const bool is_loopback = IN6_IS_ADDR_LOOPBACK(&other) ||
                             (IN6_IS_ADDR_V4MAPPED(&other) &&
                              other.s6_addr[MAPPED_AT] == LOOPBACK_NET);
    return (struct remote_host){
        .is_other_machine = !is_loopback && !IN6_ARE_ADDR_EQUAL(&own, &other), .address = other
    };
}

void remote_host_print(const struct remote_host *host, char out[INET6_ADDRSTRLEN])
{
    const struct in6_addr *a = &host->address;
    if (IN6_IS_ADDR_UNSPECIFIED(a)) {
        (void)snprintf(out, INET6_ADDRSTRLEN, "this machine");
    } else if (IN6_IS_ADDR_V4MAPPED(a)) {
        (void)inet_ntop(AF_INET, &a->s6_addr[MAPPED_AT], out, INET6_ADDRSTRLEN);
    } else {
        (void)inet_ntop(AF_INET6, a, out, INET6_ADDRSTRLEN);
    }
}
