/* Port sharing: the TCP listeners of a transport over NNG pass connections of HTTP/2 on to another
 * server. first_bytes.h tells them apart, and consumes nothing.
 *
 * Such a listener says its hello when the client has begun to speak. A client that stays silent is
 * taken for one of NNG after SHARING_SILENCE_MS.
 *
 * Threads: call it before the transport listens. */
#ifndef SHOAL_WIRE_PORT_SHARING_H
#define SHOAL_WIRE_PORT_SHARING_H

#include "wire/transport.h"

#define SHARING_SILENCE_MS 3000u
/* Under TLS every client speaks first, so nobody waits for the listener. */
#define SHARING_SILENCE_TLS_MS 10000u

/* The socket does not block, and belongs to the callee, who must not block either. It is not called
 * after transport_listener_free has returned. */
typedef void transport_on_http2(void *arg, int fd, bool is_tls);

/* The process must ignore SIGPIPE: NNG writes to the sockets that it is given without MSG_NOSIGNAL.
 */
void transport_nng_share_ports(struct transport *t, transport_on_http2 *on_http2, void *arg);

/* The listener for the socket's address takes its connections from that socket (activation.h).
 * Under TLS the ports must be shared. The socket outlives the transport. */
struct activation_socket;
void transport_nng_use_socket(struct transport *t, const struct activation_socket *lent);

#endif
