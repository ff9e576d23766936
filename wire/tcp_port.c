/* Readers wait on one epoll. A wait is armed for one event (EPOLLONESHOT), so only one thread gets
 * it; Linux wakes the one that went to sleep last, whose caches are warm. The last free reader
 * starts another before it calls back, up to the port's number.
 *
 * One more thread, the keeper, does what is rare: it accepts, calls back who waits for room, from
 * an epoll of their own, and cuts connections that are over their time. It looks for these once a
 * second while there are connections. Where sockets may be diverted, it also waits for their first
 * bytes, which it only peeks at.
 *
 * No wait is ever taken back. Whoever wants one to end shuts the socket down, which is an event. */
#include "wire/tcp_port.h"

#include "base/mem.h"
#include "base/resolver.h"
#include "base/thread.h"
#include "wire/activation.h"
#include "wire/first_bytes.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <nng/nng.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define BACKLOG 128
#define SWEEP_MS 1000
/* Until the next try when there is no memory or no descriptor for a connection. */
#define REST_MS 100
#define NOT_WAITING 0u
#define NEVER UINT64_MAX
/* So many sockets wait for their first bytes. One more ends the wait of the oldest. */
#define ARRIVALS_MAX 256u

struct tcp_watch {
    bool added; /* to its epoll */
    void (*ready)(void *arg);
    void *arg;
    _Atomic uint64_t until_ns; /* storing it hands the others to the thread that gets the event */
};

struct tcp_conn {
    struct tcp_port *port;
    int fd;
    struct tcp_watch bytes, room;
    struct tcp_conn *prev, *next; /* guarded by the port's mutex */
};

struct tcp_arrival {
    int fd;
    size_t seen; /* of its first bytes */
    uint64_t until_ns;
};

struct tcp_port {
    struct tcp_port_config config; /* without the URL */
    struct listening listening;    /* without sockets if one is lent, whose copy `fd` then is */
    int bytes_fd, room_fd;         /* the epolls */
    int end_fd;                    /* an eventfd in both, readable when the threads are to end */
    atomic_bool stopped;
    struct mutex mutex;
    struct tcp_conn *conns;                    /* guarded by mutex */
    struct tcp_arrival arrivals[ARRIVALS_MAX]; /* the keeper's, the oldest first */
    size_t arrivals_len;
    struct thread keeper;
    atomic_uint readers_len;  /* changed under mutex */
    atomic_uint readers_busy; /* those that call back just now */
    struct thread readers[];
};

static int from_errno(int error)
{
    switch (error) {
    case EAGAIN: return NNG_EAGAIN;
    case EADDRINUSE: return NNG_EADDRINUSE;
    case EADDRNOTAVAIL: return NNG_EADDRINVAL;
    case EAFNOSUPPORT: return NNG_ENOTSUP;
    case EINVAL: return NNG_EINVAL;
    case EACCES:
    case EPERM: return NNG_EPERM;
    case ENOBUFS:
    case ENOMEM: return NNG_ENOMEM;
    case EMFILE:
    case ENFILE: return NNG_ENOFILES;
    default: return NNG_ESYSERR + error;
    }
}

/* --- connections ------------------------------------------------------------------------------ */

struct remote_host tcp_conn_host(const struct tcp_conn *c)
{
    return remote_host_of(c->fd);
}

int tcp_conn_read(struct tcp_conn *c, void *room, size_t room_len, size_t *len)
{
    assert(room_len > 0);
    const ssize_t n = recv(c->fd, room, room_len, 0);
    *len = n > 0 ? (size_t)n : 0;
    return n > 0 ? 0 : n == 0 ? NNG_ECONNSHUT : from_errno(errno == EINTR ? EAGAIN : errno);
}

int tcp_conn_send_pieces(struct tcp_conn *c, const struct slice *pieces, size_t pieces_len,
                         size_t *len)
{
    struct iovec list[TCP_PIECES_MAX];
    assert(pieces_len <= TCP_PIECES_MAX);
    for (size_t i = 0; i < pieces_len; i++) {
        list[i] = (struct iovec){ .iov_base = (void *)pieces[i].data, .iov_len = pieces[i].len };
    }
    const struct msghdr message = { .msg_iov = list, .msg_iovlen = pieces_len };
    const ssize_t n = sendmsg(c->fd, &message, MSG_NOSIGNAL);
    *len = n > 0 ? (size_t)n : 0;
    return n >= 0 ? 0 : from_errno(errno == EINTR ? EAGAIN : errno);
}

int tcp_conn_wait(struct tcp_conn *c, enum tcp_wait what, void (*ready)(void *arg), void *arg)
{
    const struct tcp_port *port = c->port;
    const bool sends = what == TCP_WAIT_ROOM;
    struct tcp_watch *w = sends ? &c->room : &c->bytes;
    const int op = w->added ? EPOLL_CTL_MOD : EPOLL_CTL_ADD;
    struct epoll_event event = { .events = (sends ? EPOLLOUT : EPOLLIN) | EPOLLONESHOT,
                                 .data.ptr = w };
    assert(atomic_load(&w->until_ns) == NOT_WAITING);
    w->added = true;
    w->ready = ready;
    w->arg = arg;
    atomic_store(&w->until_ns, what == TCP_WAIT_IDLE ? NEVER
                                                     : clock_mono_ns(port->config.clock) +
                                                           TCP_STALLED_MS * NS_PER_MS);
    if (epoll_ctl(sends ? port->room_fd : port->bytes_fd, op, c->fd, &event) == 0) {
        return 0;
    }
    w->added = op == EPOLL_CTL_MOD;
    atomic_store(&w->until_ns, NOT_WAITING);
    return from_errno(errno);
}

/* Shutting down fails when the connection has ended before. */
void tcp_conn_stop(struct tcp_conn *c)
{
    (void)shutdown(c->fd, SHUT_RD);
}

void tcp_conn_cut(struct tcp_conn *c)
{
    (void)shutdown(c->fd, SHUT_RDWR);
}

void tcp_conn_free(struct tcp_conn *c)
{
    struct tcp_port *port = c->port;
    assert(c->bytes.until_ns == NOT_WAITING && c->room.until_ns == NOT_WAITING);
    mutex_lock(&port->mutex);
    *(c->prev != NULL ? &c->prev->next : &port->conns) = c->next;
    if (c->next != NULL) {
        c->next->prev = c->prev;
    }
    mutex_unlock(&port->mutex);
    tcp_conn_cut(c); /* a child that is just being started has the descriptor, too */
    (void)close(c->fd);
    mem_free(c);
}

/* --- threads ---------------------------------------------------------------------------------- */

static void read_all(void *arg);

static bool add_reader(struct tcp_port *port)
{
    char name[16];
    (void)snprintf(name, sizeof(name), "%s-read", port->config.name);
    SCOPED_LOCK(&port->mutex);
    const unsigned len = port->readers_len;
    if (len == port->config.readers ||
        thread_start(&port->readers[len], name, read_all, port, NULL) != SHOAL_OK) {
        return false;
    }
    port->readers_len++;
    return true;
}

/* Calls back for one event, if there is one. False when the threads are to end. */
static bool take_event(struct tcp_port *port, int epoll_fd, int timeout_ms)
{
    struct epoll_event event;
    const int n = epoll_wait(epoll_fd, &event, 1, timeout_ms);
    assert(n >= 0 || errno == EINTR);
    if (n <= 0) {
        return true;
    }
    struct tcp_watch *w = event.data.ptr;
    if (w == NULL) {
        return false;
    }
    const bool may_grow = epoll_fd == port->bytes_fd && port->readers_len < port->config.readers;
    if (may_grow && ++port->readers_busy >= port->readers_len) {
        (void)add_reader(port); /* Without it, other connections wait for this call. */
    }
    (void)atomic_exchange(&w->until_ns, NOT_WAITING);
    w->ready(w->arg);
    if (may_grow) {
        port->readers_busy--;
    }
    return true;
}

static void read_all(void *arg)
{
    struct tcp_port *port = arg;
    while (take_event(port, port->bytes_fd, -1)) {
    }
}

struct tcp_conn *tcp_port_adopt(struct tcp_port *port, int fd)
{
    struct tcp_conn *c = mem_calloc(1, sizeof(*c));
    if (c == NULL) {
        return NULL;
    }
    c->port = port;
    c->fd = fd;
    mutex_lock(&port->mutex);
    c->next = port->conns;
    if (c->next != NULL) {
        c->next->prev = c;
    }
    port->conns = c;
    mutex_unlock(&port->mutex);
    return c;
}

/* False when memory ran out. */
static bool hand_over(struct tcp_port *port, int fd)
{
    struct tcp_conn *c = tcp_port_adopt(port, fd);
    if (c == NULL) {
        (void)close(fd);
        return false;
    }
    port->config.accepted(port->config.arg, c);
    return true;
}

/* The socket counts as readable when it has so many bytes. */
static bool set_low_water(int fd, size_t bytes)
{
    const int mark = (int)bytes;
    return setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &mark, sizeof(mark)) == 0;
}

/* Passes an arrival on, unless it may wait and more of its first bytes are to come. A socket that
 * is readable without new bytes has ended. */
static void sort_arrival(struct tcp_port *port, size_t index, bool may_wait)
{
    char bytes[FIRST_BYTES_MAX];
    struct tcp_arrival *arrival = &port->arrivals[index];
    const int fd = arrival->fd;
    const ssize_t n = recv(fd, bytes, sizeof(bytes), MSG_PEEK);
    const struct slice first = slice_make(bytes, n > 0 ? (size_t)n : 0);
    const size_t needed = first_bytes_needed(first);
    if (may_wait && first.len > arrival->seen && first.len < needed && set_low_water(fd, needed)) {
        arrival->seen = first.len;
        return;
    }
    if (arrival->seen > 0) {
        (void)set_low_water(fd, 1); /* It was possible before. */
    }
    port->arrivals_len--;
    memmove(arrival, arrival + 1, (port->arrivals_len - index) * sizeof(*arrival));
    if (!port->config.divert(port->config.arg, fd, first)) {
        (void)hand_over(port, fd);
    }
}

/* `polled` has an entry for each arrival. */
static void sort_arrivals(struct tcp_port *port, const struct pollfd *polled)
{
    const uint64_t now_ns = clock_mono_ns(port->config.clock);
    for (size_t i = port->arrivals_len; i-- > 0;) {
        const bool may_wait = now_ns < port->arrivals[i].until_ns;
        if (polled[i].revents != 0 || !may_wait) {
            sort_arrival(port, i, may_wait);
        }
    }
}

/* A connection works without these options, too. */
static void set_options(int fd)
{
    const int on = 1;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
}

/* Returns false if memory or descriptors ran out. After any other failure the peer sees its
 * connection closed. */
static bool accept_one(struct tcp_port *port)
{
    const int fd = port->config.lent != NULL ? activation_accept(port->config.lent, NULL, NULL)
                                             : listening_accept(&port->listening, NULL, NULL);
    if (fd < 0 && errno == ESHUTDOWN) {
        atomic_store(&port->stopped, true);
        return true;
    }
    if (fd < 0) {
        const int rv = from_errno(errno);
        return rv != NNG_ENOMEM && rv != NNG_ENOFILES;
    }
    set_options(fd);
    if (port->config.divert == NULL) {
        return hand_over(port, fd);
    }
    if (port->arrivals_len == ARRIVALS_MAX) {
        sort_arrival(port, 0, false);
    }
    port->arrivals[port->arrivals_len++] = (struct tcp_arrival){
        .fd = fd,
        .until_ns = clock_mono_ns(port->config.clock) + port->config.silence_ms * NS_PER_MS
    };
    return true;
}

static bool is_over(const struct tcp_watch *w, uint64_t now_ns)
{
    const uint64_t until_ns = atomic_load_explicit(&w->until_ns, memory_order_relaxed);
    return until_ns != NOT_WAITING && until_ns <= now_ns;
}

/* Cuts those that are over their time. False when there is no connection. */
static bool sweep(struct tcp_port *port)
{
    const uint64_t now_ns = clock_mono_ns(port->config.clock);
    mutex_lock(&port->mutex);
    for (struct tcp_conn *c = port->conns; c != NULL; c = c->next) {
        if (is_over(&c->bytes, now_ns) || is_over(&c->room, now_ns)) {
            tcp_conn_cut(c);
        }
    }
    const bool some = port->conns != NULL;
    mutex_unlock(&port->mutex);
    return some;
}

static void keep(void *arg)
{
    struct tcp_port *port = arg;
    bool rests = false;
    do {
        const bool accepts = !rests && !atomic_load(&port->stopped);
        struct pollfd fds[2 + ARRIVALS_MAX] = { { .fd = port->room_fd, .events = POLLIN },
                                                { .fd = accepts ? port->listening.fd : -1,
                                                  .events = POLLIN } };
        for (size_t i = 0; i < port->arrivals_len; i++) {
            fds[2 + i] = (struct pollfd){ .fd = port->arrivals[i].fd, .events = POLLIN };
        }
        const bool some = sweep(port) || port->arrivals_len > 0 || port->config.dials;
        const int n = poll(fds, 2 + port->arrivals_len, rests ? REST_MS : some ? SWEEP_MS : -1);
        sort_arrivals(port, fds + 2);
        rests = n > 0 && fds[1].revents != 0 && !accept_one(port);
    } while (take_event(port, port->room_fd, 0));
}

/* --- the port --------------------------------------------------------------------------------- */

static int resolve(const char *url, struct addrinfo **out)
{
    nng_url *parts = NULL;
    const int rv = nng_url_parse(&parts, url);
    if (rv != 0) {
        return rv;
    }
    const int failed = resolver_lookup(parts->u_hostname, parts->u_port, out);
    const int error = errno;
    nng_url_free(parts);
    switch (failed) {
    case 0: return 0;
    case EAI_MEMORY: return NNG_ENOMEM;
    case EAI_AGAIN: return NNG_EAGAIN;
    case EAI_SYSTEM: return from_errno(error);
    default: return NNG_EADDRINVAL;
    }
}

int tcp_port_connect(struct tcp_port *port, const char *url, struct tcp_conn **out)
{
    SCOPED(freeaddrinfo) struct addrinfo *addresses = NULL;
    *out = NULL;
    const int rv = resolve(url, &addresses);
    if (rv != 0) {
        return rv;
    }
    const int fd = resolver_connect(addresses, NULL);
    if (fd < 0) {
        return from_errno(errno);
    }
    set_options(fd);
    *out = tcp_port_adopt(port, fd);
    if (*out == NULL) {
        (void)close(fd);
    }
    return *out == NULL ? NNG_ENOMEM : 0;
}

/* False with errno. */
static bool open_epoll(const struct tcp_port *port, int *fd)
{
    struct epoll_event end = { .events = EPOLLIN, .data.ptr = NULL };
    *fd = epoll_create1(EPOLL_CLOEXEC);
    return *fd >= 0 && epoll_ctl(*fd, EPOLL_CTL_ADD, port->end_fd, &end) == 0;
}

static int listen_on(struct tcp_port *port, const char *url)
{
    SCOPED(freeaddrinfo) struct addrinfo *addresses = NULL;
    if (port->config.lent != NULL) {
        port->listening.port = port->config.lent->port;
        port->listening.fd = fcntl(port->config.lent->fd, F_DUPFD_CLOEXEC, 0);
        return port->listening.fd < 0 ? from_errno(errno) : 0;
    }
    const int rv = resolve(url, &addresses);
    if (rv != 0) {
        return rv;
    }
    const int error = listening_open(&port->listening, addresses, BACKLOG);
    return error == 0 ? 0 : from_errno(error);
}

/* The keeper is the last, so that nothing is accepted by a port that then fails. */
static int start(struct tcp_port *port, const char *url)
{
    char name[16];
    const int rv = url == NULL ? 0 : listen_on(port, url);
    if (rv != 0) {
        return rv;
    }
    port->end_fd = eventfd(0, EFD_CLOEXEC);
    if (port->end_fd < 0 || !open_epoll(port, &port->bytes_fd) ||
        !open_epoll(port, &port->room_fd)) {
        return from_errno(errno);
    }
    if (!add_reader(port)) {
        return NNG_ENOMEM;
    }
    (void)snprintf(name, sizeof(name), "%s-port", port->config.name);
    return thread_start(&port->keeper, name, keep, port, NULL) == SHOAL_OK ? 0 : NNG_ENOMEM;
}

int tcp_port_open(const struct tcp_port_config *config, struct tcp_port **out)
{
    *out = NULL;
    assert(config->readers > 0);
    struct tcp_port *port = mem_calloc(1, sizeof(*port) + config->readers * sizeof(struct thread));
    if (port == NULL) {
        return NNG_ENOMEM;
    }
    port->config = *config;
    port->config.url = NULL;
    port->listening.fd = port->bytes_fd = port->room_fd = port->end_fd = -1;
    mutex_init(&port->mutex);
    const int rv = start(port, config->url);
    if (rv != 0) {
        tcp_port_free(port);
        return rv;
    }
    *out = port;
    return 0;
}

unsigned tcp_port_number(const struct tcp_port *port)
{
    return port->listening.port;
}

void tcp_port_stop(struct tcp_port *port)
{
    atomic_store(&port->stopped, true);
    listening_stop(&port->listening);
}

void tcp_port_free(struct tcp_port *port)
{
    if (port == NULL) {
        return;
    }
    if (port->end_fd >= 0) {
        (void)eventfd_write(port->end_fd, 1); /* fails only when its count is full */
    }
    thread_join(&port->keeper);
    for (unsigned i = 0; i < port->readers_len; i++) { /* A running reader may add one. */
        thread_join(&port->readers[i]);
    }
    assert(port->conns == NULL);
    for (size_t i = 0; i < port->arrivals_len; i++) {
        (void)close(port->arrivals[i].fd);
    }
    const int lent_fd = port->config.lent != NULL ? port->listening.fd : -1;
    listening_close(&port->listening);
    const int fds[] = { lent_fd, port->bytes_fd, port->room_fd, port->end_fd };
    for (size_t i = 0; i < sizeof(fds) / sizeof(fds[0]); i++) {
        if (fds[i] >= 0) {
            (void)close(fds[i]);
        }
    }
    mutex_release(&port->mutex);
    mem_free(port);
}
