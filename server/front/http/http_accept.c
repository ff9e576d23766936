/* The thread that accepts connections, keeps their bounds, and gives each to a socket thread.
 *
 * A socket thread is a daemon of libmicrohttpd that does not listen. A connection gets one for
 * itself while there are enough: that thread answers its requests without handing them over, and
 * holds up nobody else by it. Further connections share the first io_threads, which only read and
 * write. A thread begins when it is first needed, and stays until the server stops.
 *
 * libmicrohttpd takes a connection up later, on its own thread, and is silent when it has no memory
 * then: it only closes the socket. So a connection is among the `coming` until it is taken up, and
 * is known to be lost when its descriptor is accepted again. */
#include "server/front/http/http_conn.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/remote_host.h"
#include "base/unix_socket.h"
#include "wire/activation.h"

#include <assert.h>
#include <errno.h>
#include <microhttpd.h>
#include <netdb.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

/* Until the next try when there is no memory or no descriptor, unless a connection ends before. */
#define REST_NS UINT64_C(100000000)

struct http_peer {
    struct http_peer *next; /* in its chain */
    unsigned conns;
    char name[INET6_ADDRSTRLEN];
};

/* --- peers ------------------------------------------------------------------------------------ */

/* Where the peer of this name is in its chain, or would be. */
static struct http_peer **find_peer(struct http_server *s, const char *name)
{
    assert(mutex_is_held(&s->conns_mutex));
    const uint64_t hash = hash64_seeded(name, strlen(name), s->trace_seed);
    struct http_peer **at = &s->peers[hash % HTTP_PEER_CHAINS];
    while (*at != NULL && strcmp((*at)->name, name) != 0) {
        at = &(*at)->next;
    }
    return at;
}

/* False when it has as many connections as it may, or there is no memory. */
static bool count_peer(struct http_server *s, const char name[INET6_ADDRSTRLEN])
{
    struct http_peer **at = find_peer(s, name);
    if (*at == NULL) {
        *at = mem_calloc(1, sizeof(**at));
        if (*at == NULL) {
            return false;
        }
        memcpy((*at)->name, name, INET6_ADDRSTRLEN);
    }
    const bool may = (*at)->conns < s->config.connections_per_address_max;
    (*at)->conns += may;
    return may;
}

static void uncount_peer(struct http_server *s, const char *name)
{
    struct http_peer **at = find_peer(s, name);
    struct http_peer *peer = *at;
    assert(peer != NULL && peer->conns > 0);
    if (--peer->conns == 0) {
        *at = peer->next;
        mem_free(peer);
    }
}

bool http_guest_enter(struct http_server *s, const char peer[INET6_ADDRSTRLEN])
{
    mutex_lock(&s->conns_mutex);
    const bool may = s->conns_len + s->guests_len < s->config.connections_max &&
                     count_peer(s, peer);
    s->guests_len += may;
    mutex_unlock(&s->conns_mutex);
    return may;
}

void http_guest_leave(struct http_server *s, const char *peer)
{
    mutex_lock(&s->conns_mutex);
    s->guests_len--;
    uncount_peer(s, peer);
    cond_signal(&s->conn_left);
    mutex_unlock(&s->conns_mutex);
}

/* --- connections ------------------------------------------------------------------------------ */

/* A thread of its own, or else the shared one with the fewest connections. Only the accepting
 * thread adds to these, so the choice stays good. */
static struct http_socket_thread *choose_thread(struct http_server *s)
{
    struct http_socket_thread *const lone = s->threads + s->config.io_threads;
    struct http_socket_thread *shared = s->threads;
    struct http_socket_thread *own = NULL;
    mutex_lock(&s->conns_mutex);
    for (struct http_socket_thread *t = s->threads; t < lone; t++) {
        shared = t->conns < shared->conns ? t : shared;
    }
    for (unsigned i = 0; i < s->config.lone_threads && own == NULL; i++) {
        own = lone[i].conns == 0 ? &lone[i] : NULL;
    }
    mutex_unlock(&s->conns_mutex);
    struct http_socket_thread *chosen = own != NULL ? own : shared;
    if (chosen->daemon == NULL) {
        chosen->daemon = http__daemon_start(s);
    }
    return chosen->daemon != NULL ? chosen : s->threads; /* The first runs from the start. */
}

/* False when its address has too many. */
static bool enter(struct http_conn *c)
{
    struct http_server *s = c->server;
    mutex_lock(&s->conns_mutex);
    const bool may = count_peer(s, c->peer);
    if (may) {
        c->next = s->conns;
        if (s->conns != NULL) {
            s->conns->prev = c;
        }
        s->conns = c;
        c->next_coming = s->coming;
        s->coming = c;
        c->thread->conns++;
        if (++s->conns_len == 1) {
            http__sweep_soon(s);
        }
    }
    mutex_unlock(&s->conns_mutex);
    return may;
}

void http__conn_leave(struct http_conn *c)
{
    struct http_server *s = c->server;
    mutex_lock(&s->conns_mutex);
    *(c->prev != NULL ? &c->prev->next : &s->conns) = c->next;
    if (c->next != NULL) {
        c->next->prev = c->prev;
    }
    s->conns_len--;
    c->thread->conns--;
    uncount_peer(s, c->peer);
    cond_signal(&s->conn_left);
    mutex_unlock(&s->conns_mutex);
    http__conn_unref(c);
}

struct http_conn *http__conn_take_up(struct http_server *s, int fd)
{
    mutex_lock(&s->conns_mutex);
    struct http_conn **at = &s->coming;
    while (*at != NULL && (*at)->fd != fd) {
        at = &(*at)->next_coming;
    }
    struct http_conn *c = *at;
    if (c != NULL) {
        *at = c->next_coming;
    }
    mutex_unlock(&s->conns_mutex);
    return c;
}

/* What is still coming with this descriptor was closed by libmicrohttpd. */
static void forget(struct http_server *s, int fd)
{
    struct http_conn *c = http__conn_take_up(s, fd);
    if (c != NULL) {
        http__conn_leave(c);
    }
}

/* Of what fails here the client sees its connection closed. */
static void hand_over(struct http_server *s, int fd, const struct sockaddr *name, socklen_t len)
{
    forget(s, fd);
    struct http_conn *c = http__conn_new(s, fd);
    if (c == NULL) {
        (void)close(fd);
        return;
    }
    if (getnameinfo(name, len, c->peer, sizeof(c->peer), NULL, 0, NI_NUMERICHOST) != 0) {
        c->peer[0] = '\0';
    }
    c->is_remote = remote_host_of(fd).is_other_machine;
    struct http_socket_thread *thread = choose_thread(s);
    c->thread = thread;
    c->is_alone = thread >= s->threads + s->config.io_threads;
    if (!enter(c)) {
        http__conn_unref(c);
        (void)close(fd);
    } else if (MHD_add_connection(thread->daemon, fd, name, len) != MHD_YES) {
        forget(s, fd);
    }
}

/* --- the thread ------------------------------------------------------------------------------- */

/* Works as listening_accept. A path as the address is that of an inbox (http_listen.c). */
static int next_connection(struct http_server *s, struct sockaddr *name, socklen_t *len)
{
    if (s->config.lent != NULL) {
        return activation_accept(s->config.lent, name, len);
    }
    if (s->address[0] != '/') {
        return listening_accept(&s->listening, name, len);
    }
    const int fd = unix_inbox_receive(s->listening.fd);
    if (fd >= 0 && getpeername(fd, name, len) != 0) {
        (void)close(fd);
        errno = ECONNABORTED;
        return -1;
    }
    return fd;
}

/* False when memory or descriptors ran out, or a lent socket is left to the next process. */
static bool accept_one(struct http_server *s)
{
    struct sockaddr_storage name;
    socklen_t len = sizeof(name);
    const struct activation_socket *lent = s->config.lent;
    struct pollfd polled[2] = { { .fd = s->listening.fd, .events = POLLIN },
                                { .fd = lent == NULL ? -1 : activation_stop_fd(lent),
                                  .events = POLLIN } };
    if (poll(polled, 2, -1) < 0) {
        return errno == EINTR;
    }
    const int fd = next_connection(s, (struct sockaddr *)&name, &len);
    if (fd < 0) {
        return errno != EMFILE && errno != ENFILE && errno != ENOMEM && errno != ENOBUFS &&
               errno != ESHUTDOWN;
    }
    hand_over(s, fd, (struct sockaddr *)&name, len);
    return true;
}

void http__accept(void *server)
{
    struct http_server *s = server;
    mutex_lock(&s->conns_mutex);
    while (!s->acceptor_ends) {
        if (s->conns_len + s->guests_len >= s->config.connections_max) {
            cond_wait(&s->conn_left, &s->conns_mutex);
            continue;
        }
        mutex_unlock(&s->conns_mutex);
        const bool rests = !accept_one(s);
        mutex_lock(&s->conns_mutex);
        if (rests && !s->acceptor_ends) {
            (void)clock_wait_until(s->config.clock, &s->conn_left, &s->conns_mutex,
                                   clock_mono_ns(s->config.clock) + REST_NS);
        }
    }
    mutex_unlock(&s->conns_mutex);
}

void http__accept_stop(struct http_server *s)
{
    mutex_lock(&s->conns_mutex);
    s->acceptor_ends = true;
    cond_signal(&s->conn_left);
    mutex_unlock(&s->conns_mutex);
    listening_stop(&s->listening); /* That ends its poll. A lent socket is not among them. */
    thread_join(&s->acceptor);
    listening_close(&s->listening);
    for (unsigned i = 0; i < s->config.io_threads + s->config.lone_threads; i++) {
        if (s->threads[i].daemon != NULL) {
            MHD_stop_daemon(s->threads[i].daemon);
        }
    }
    while (s->coming != NULL) { /* nobody else is left who changes it */
        forget(s, s->coming->fd);
    }
}
