/* What grpc.c and connection.c share. The server's lock is taken before a connection's. */
#ifndef SHOAL_SERVER_FRONT_GRPC_CONNECTION_H
#define SHOAL_SERVER_FRONT_GRPC_CONNECTION_H

#include "base/job.h"
#include "base/thread.h"
#include "server/front/grpc/channel.h"
#include "server/front/grpc/grpc.h"
#include "wire/tcp_port.h"

#include <netinet/in.h>
#include <nghttp2/nghttp2.h>
#include <stdatomic.h>

struct grpc_stream;

struct grpc_server {
    struct grpc_config config;
    const struct http_config *limits;
    gnutls_certificate_credentials_t credentials; /* NULL: there is no certificate */
    atomic_uint staying;                          /* readers that may be running a call */
    unsigned staying_max;                         /* one fewer than there are readers */

    struct mutex mutex;
    struct cond changed; /* A connection has gone. */
    /* guarded by mutex */
    struct tcp_port *port; /* NULL until the first connection */
    struct job sweeper;
    struct grpc_conn *conns;
    bool is_stopping;
};

/* A client is first told that the connection will end, and then which call is its last. */
enum grpc_farewell { FAREWELL_NONE, FAREWELL_ANNOUNCED, FAREWELL_SAID };

struct grpc_conn {
    struct grpc_server *server;
    struct grpc_conn *prev, *next; /* guarded by the server's mutex */
    struct tcp_conn *socket;
    char peer[INET6_ADDRSTRLEN];
    bool is_remote; /* The peer is another machine. */

    struct mutex mutex;
    /* guarded by mutex */
    unsigned holds; /* one for the reader, one for a wait for room, and one for each running call */
    struct grpc_channel channel;
    nghttp2_session *session;
    struct grpc_stream *streams; /* those that HTTP/2 has not closed */
    struct grpc_stream *ready;   /* those that have come whole since the last read */
    struct buf out;
    size_t out_sent;
    uint64_t stuck_since_ns; /* 0: it does not wait for room */
    uint64_t idle_until_ns;
    bool is_greeted; /* The client's first settings have come. */
    bool is_cut;
    enum grpc_farewell farewell;
};

/* Begins to serve a socket, which it takes over. It returns NULL if there is no memory or no place
 * among the connections. The caller holds the server's lock, and puts it into the server's list. */
struct grpc_conn *grpc__conn_open(struct grpc_server *s, int fd, bool is_tls);
/* The caller of these holds the server's lock. The first ends what is over its time. */
void grpc__conn_sweep(struct grpc_conn *c);
/* The connection takes no more calls, and ends when those under way are answered. */
void grpc__conn_dismiss(struct grpc_conn *c);
void grpc__conn_cut(struct grpc_conn *c);

#endif
