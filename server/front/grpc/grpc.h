/* gRPC: Qdrant's API over HTTP/2, as one more carrier of the REST API. A call becomes a request to
 * the application of the HTTP server, and runs in that server's lanes and within its limits.
 *
 * It does not listen. Its sockets come from the NNG port (wire/port_sharing.h), and its threads
 * start with the first of them.
 *
 * Threads: new, stop and free from one thread; grpc_server_take from one other. */
#ifndef SHOAL_SERVER_FRONT_GRPC_GRPC_H
#define SHOAL_SERVER_FRONT_GRPC_GRPC_H

#include "server/front/http/http.h"

struct grpc_server;
struct service;

/* What it points to outlives the server. */
struct grpc_config {
    struct http_server *http;
    struct service *service;
    bool has_certificate; /* http_tls_load has one. Without it, sockets of TLS are closed. */
    bool needs_tls;       /* Calls without TLS are refused. */
    bool needs_key;       /* Calls are refused while the service has no key. */
};

/* SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err grpc_server_new(const struct grpc_config *config,
                                                struct grpc_server **out);
/* Takes a socket over, and closes it if it cannot be served. It never blocks. */
void grpc_server_take(struct grpc_server *s, int fd, bool is_tls);
/* Refuses new calls, and waits until those under way are answered or until the deadline. Call it
 * before http_server_stop. NULL is fine. */
void grpc_server_stop(struct grpc_server *s, uint64_t deadline_ns);
/* Call it after http_server_stop, when no socket comes any more. NULL is fine. */
void grpc_server_free(struct grpc_server *s);

#endif
