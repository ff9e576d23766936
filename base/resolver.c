#include "base/resolver.h"

#include "base/wait.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#define SOCKET_TYPE (SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK)
/* An attempt has so long before the next one begins beside it. */
#define HEAD_START_MS 250
/* After the last has begun, several have so long. Then the oldest is taken. */
#define RACE_MS 1000
#define RACERS_MAX 16
/* A free port of the first address may be taken at another. */
#define FREE_PORT_TRIES 8

union inet_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

int resolver_lookup(const char *host, const char *port, struct addrinfo **out)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE };
    const bool is_all = host[0] == '\0' || strcmp(host, "*") == 0;
    *out = NULL;
    /* getaddrinfo() cuts off what is over the greatest port. */
    return strtoul(port, NULL, 10) > UINT16_MAX
               ? EAI_SERVICE
               : getaddrinfo(is_all ? NULL : host, port, &hints, out);
}

/* Closes the socket, and keeps errno. */
static int give_up(int fd)
{
    const int error = errno;
    if (fd >= 0) {
        (void)close(fd);
    }
    errno = error;
    return -1;
}

/* --- dialling --------------------------------------------------------------------------------- */

struct race {
    struct pollfd sockets[RACERS_MAX]; /* the oldest first; fd is -1 after a failure */
    const struct addrinfo *addresses[RACERS_MAX];
    size_t len, running;
};

/* Returns the socket that has connected, or r->len. A failure ends the wait, and sets errno. */
static size_t await_winner(struct race *r, int timeout_ms)
{
    const int ready = wait_poll(r->sockets, r->len, timeout_ms);
    for (size_t i = 0; ready > 0 && i < r->len; i++) {
        if (r->sockets[i].revents == POLLOUT) {
            return i;
        }
        if (r->sockets[i].revents != 0) {
            errno = ECONNREFUSED;
            r->sockets[i].fd = give_up(r->sockets[i].fd);
            r->running--;
        }
    }
    return r->len;
}

int resolver_connect(const struct addrinfo *all, const struct addrinfo **chosen)
{
    struct race r = { .len = 0 };
    size_t won = 0;
    for (const struct addrinfo *at = all; at != NULL && won == r.len && r.len < RACERS_MAX;
         at = at->ai_next) {
        const int fd = socket(at->ai_family, SOCKET_TYPE, 0);
        if (fd < 0 || (connect(fd, at->ai_addr, at->ai_addrlen) != 0 && errno != EINPROGRESS)) {
            (void)give_up(fd);
            continue;
        }
        r.addresses[r.len] = at;
        r.sockets[r.len++] = (struct pollfd){ .fd = fd, .events = POLLOUT };
        r.running++;
        won = at->ai_next == NULL ? r.len : await_winner(&r, HEAD_START_MS);
    }
    for (size_t before = 0; won == r.len && r.running > 1 && r.running != before;) {
        before = r.running;
        won = await_winner(&r, RACE_MS);
    }
    for (size_t i = 0; i < r.len; i++) {
        if (won == r.len && r.sockets[i].fd >= 0) {
            won = i;
        } else if (i != won) {
            (void)give_up(r.sockets[i].fd);
        }
    }
    if (won < r.len && chosen != NULL) {
        *chosen = r.addresses[won];
    }
    return won < r.len ? r.sockets[won].fd : -1;
}

/* --- listening -------------------------------------------------------------------------------- */

/* /etc/hosts may have an address twice. */
static bool is_repeated(const struct addrinfo *all, const struct addrinfo *at)
{
    while (all->ai_addrlen != at->ai_addrlen ||
           memcmp(all->ai_addr, at->ai_addr, at->ai_addrlen) != 0) {
        all = all->ai_next;
    }
    return all != at;
}

/* [::] takes IPv4 too, as the system has it, unless it is one of several addresses. */
static int add_socket(struct listening *l, const struct addrinfo *at, bool is_alone, int backlog)
{
    const int on = 1;
    const bool is_v6 = at->ai_family == AF_INET6;
    union inet_address name = { .v6 = { 0 } };
    socklen_t len = at->ai_addrlen;
    memcpy(&name, at->ai_addr, len);
    in_port_t *port = is_v6 ? &name.v6.sin6_port : &name.v4.sin_port;
    *port = l->len > 0 ? htons((uint16_t)l->port) : *port;
    const int fd = socket(at->ai_family, SOCKET_TYPE, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0 ||
        (is_v6 && !is_alone && setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on)) != 0) ||
        bind(fd, &name.any, len) != 0 || listen(fd, backlog) != 0 ||
        getsockname(fd, &name.any, &len) != 0) {
        (void)give_up(fd);
        return errno;
    }
    l->port = ntohs(*port);
    l->sockets[l->len++] = fd;
    return 0;
}

static int open_all(struct listening *l, const struct addrinfo *all, int backlog)
{
    int error = 0;
    for (const struct addrinfo *at = all; at != NULL; at = at->ai_next) {
        if (!is_repeated(all, at)) {
            error = l->len < LISTENING_SOCKETS_MAX
                        ? add_socket(l, at, all->ai_next == NULL, backlog)
                        : E2BIG;
        }
        if (error != 0 && error != EADDRNOTAVAIL && error != EAFNOSUPPORT) {
            return error;
        }
    }
    if (l->len <= 1) {
        l->fd = l->sockets[0];
        return l->len == 1 ? 0 : error;
    }
    l->fd = epoll_create1(EPOLL_CLOEXEC);
    for (size_t i = 0; i < l->len; i++) {
        struct epoll_event event = { .events = EPOLLIN };
        if (l->fd < 0 || epoll_ctl(l->fd, EPOLL_CTL_ADD, l->sockets[i], &event) != 0) {
            return errno;
        }
    }
    return 0;
}

int listening_open(struct listening *l, const struct addrinfo *all, int backlog)
{
    int error = EADDRINUSE;
    for (int i = 0; i < FREE_PORT_TRIES && error == EADDRINUSE; i++) {
        *l = (struct listening){ .fd = -1, .sockets = { -1 } };
        error = open_all(l, all, backlog);
        if (error != 0) {
            listening_close(l);
        }
    }
    return error;
}

int listening_accept(struct listening *l, struct sockaddr *name, socklen_t *len)
{
    int fd = -1;
    errno = EAGAIN;
    for (size_t i = 0; i < l->len && fd < 0 && errno == EAGAIN; i++) {
        fd = accept4(l->sockets[l->next++ % l->len], name, len, SOCK_CLOEXEC | SOCK_NONBLOCK);
    }
    return fd;
}

void listening_stop(const struct listening *l)
{
    for (size_t i = 0; i < l->len; i++) {
        (void)shutdown(l->sockets[i], SHUT_RDWR); /* fails only when it does not listen */
    }
}

void listening_close(struct listening *l)
{
    (void)give_up(l->len > 1 ? l->fd : -1);
    while (l->len > 0) {
        (void)close(l->sockets[--l->len]);
    }
    l->fd = -1;
}
