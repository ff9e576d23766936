/* TCP port: a listening socket and the connections that came to it, or were dialled, over epoll.
 *
 * The thread that the kernel wakes for a connection's bytes is the one that reads them, and may go
 * on to answer them: other threads wait for the other connections meanwhile. NNG's streams read in
 * one thread and call back in another, which costs a second wake-up for each request.
 *
 * Errors are NNG's, as those of its streams.
 *
 * Threads: any. Of a connection one thread at a time reads, and one sends. */
#ifndef SHOAL_WIRE_TCP_PORT_H
#define SHOAL_WIRE_TCP_PORT_H

#include "base/clock.h"
#include "base/remote_host.h"
#include "base/slice.h"

#include <stddef.h>

/* The other side of a connection is given so long for what it has begun. */
#define TCP_STALLED_MS 30000u

struct activation_socket;
struct tcp_port;
struct tcp_conn;

struct tcp_port_config {
    /* tcp://HOST:PORT; without a host, or with *, all addresses. NULL: the port does not listen,
     * and gets its connections by tcp_port_adopt or tcp_port_connect. */
    const char *url;
    const struct activation_socket *lent; /* if set, it listens there in place of `url` */
    const char *name;                     /* of its threads */
    unsigned readers; /* threads that call back when a connection can be read; at most */
    const struct clock *clock;
    bool dials; /* It cuts stalled connections, although it does not listen. */
    /* The connection is the callee's. Must not block. */
    void (*accepted)(void *arg, struct tcp_conn *c);
    /* If set, a socket is first offered to this, with the first bytes that first_bytes.h needs, or
     * with what has come in `silence_ms`. If it returns true, the socket is the callee's. */
    bool (*divert)(void *arg, int fd, struct slice first);
    uint32_t silence_ms;
    void *arg;
};

/* Listens when it returns; `accepted` may have been called by then. */
int tcp_port_open(const struct tcp_port_config *config, struct tcp_port **out);
/* The one that was taken, where the URL has 0. */
unsigned tcp_port_number(const struct tcp_port *port);
/* Makes a connection of a socket that does not block. NULL without memory; the socket then stays
 * the caller's. */
struct tcp_conn *tcp_port_adopt(struct tcp_port *port, int fd);
/* Looks up tcp://HOST:PORT, which may block, and connects as resolver_connect does. Sending
 * and reading wait for the connection, and fail if it is refused. */
int tcp_port_connect(struct tcp_port *port, const char *url, struct tcp_conn **out);
/* Refuses connections from now on; one that was just accepted may still be handed over. */
void tcp_port_stop(struct tcp_port *port);
/* Waits for the callbacks under way. No connection is left when these have returned. NULL is
 * fine. */
void tcp_port_free(struct tcp_port *port);

struct remote_host tcp_conn_host(const struct tcp_conn *c);

/* Never block. NNG_EAGAIN: not now. NNG_ECONNSHUT: the other side sends no more. */
int tcp_conn_read(struct tcp_conn *c, void *room, size_t room_len, size_t *len);
/* Sends up to TCP_PIECES_MAX pieces by one system call. */
#define TCP_PIECES_MAX 32U
int tcp_conn_send_pieces(struct tcp_conn *c, const struct slice *pieces, size_t pieces_len,
                         size_t *len);

enum tcp_wait {
    TCP_WAIT_IDLE, /* for bytes, however long it takes */
    TCP_WAIT_REST, /* for bytes; after TCP_STALLED_MS a port that listens cuts the connection */
    TCP_WAIT_ROOM  /* until more can be sent; likewise. Its callback must not block */
};
/* Calls `ready` once, on a thread of the port, also when the connection has ended; after an error
 * never. One wait for bytes and one for room at a time. `c` must live until this returns. */
int tcp_conn_wait(struct tcp_conn *c, enum tcp_wait what, void (*ready)(void *arg), void *arg);

/* Ends waits for bytes, now and later. */
void tcp_conn_stop(struct tcp_conn *c);
/* Ends all waits, and the connection. */
void tcp_conn_cut(struct tcp_conn *c);
/* Nothing waits on it. */
void tcp_conn_free(struct tcp_conn *c);

#endif
