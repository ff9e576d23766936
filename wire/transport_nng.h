/* What the files of transport_nng share: its seam with NNG (errors, URLs) and its two sides,
 * transport_nng_peer.c and transport_nng_listener.c, which both stand on transport_nng_pipe.h, and
 * TLS (transport_nng_tls.c).
 * Private to wire/.
 *
 * NNG calls back on its own threads and holds none of its locks then, so ours may be taken before
 * NNG is called. */
#ifndef SHOAL_WIRE_TRANSPORT_NNG_H
#define SHOAL_WIRE_TRANSPORT_NNG_H

#include "wire/peer_trust.h"
#include "wire/port_sharing.h"
#include "wire/transport.h"

#include <nng/nng.h>
#include <stdbool.h>

#define TRANSPORT_NNG_URL_MAX 256u

struct nng_tls;
struct tcp_dialer;

struct nng_transport {
    struct transport base;
    const struct clock *clock;
    struct tcp_dialer *dialer; /* for tcp:// */
    struct nng_tls *tls;       /* NULL: connections over TCP are open */
    struct peer_trust trust;
    const struct activation_socket *activated; /* NULL: listeners make their own sockets */
    transport_on_http2 *on_http2;              /* NULL: its ports are not shared */
    void *http2_arg;
};

enum shoal_err transport_nng__err(int rv);
/* The same, with NNG's own words. */
enum shoal_err transport_nng__failed(int rv, struct errbuf *why);
bool transport_nng__has_scheme(const char *url, const char *scheme);
/* Copies the URL, if it is one of this transport's, with the scheme that it will speak. */
enum shoal_err transport_nng__take_url(const struct nng_transport *t, const char *url,
                                       char out[TRANSPORT_NNG_URL_MAX], struct errbuf *why);

/* TLS. `version` is the caller's for each stream, 0 at first: whose files the stream has. To be
 * called before each dial and accept, while no other is under way; returns NNG's error. */
int transport_nng__secure_dialer(const struct nng_transport *t, nng_stream_dialer *dialer,
                                 const char *url, uint64_t *version);
int transport_nng__secure_listener(const struct nng_transport *t, nng_stream_listener *listener,
                                   uint64_t *version);
/* A listener of TLS for sockets that were accepted elsewhere. Returns NNG's error; *out is the
 * caller's to free also then. */
int transport_nng__socket_listener(const char *url, nng_stream_listener **out);
/* Begins TLS on a socket, which it takes over also on failure. One thread at a time; it waits for
 * one of NNG's. Returns NNG's error. */
int transport_nng__secure_socket(nng_stream_listener *listener, int fd, nng_stream **out);
/* Returns whether the certificate of the other side names a zone. *zone is then its name, or empty
 * if it names several, or one that is malformed. */
bool transport_nng__certified_zone(nng_stream *stream, char zone[ZONE_NAME_MAX + 1]);
void transport_nng__tls_free(struct nng_tls *tls); /* NULL is fine */

/* Their contracts are those of struct transport_ops. */
enum shoal_err transport_nng__dial(struct transport *t, const char *url,
                                   struct transport_peer **out, struct errbuf *why);
void transport_nng__peer_close(struct transport_peer *p);
void transport_nng__peer_free(struct transport_peer *p);
enum shoal_err transport_nng__call(struct transport_peer *p, struct slice message,
                                   uint32_t timeout_ms, transport_on_reply *on_reply, void *arg);
struct slice transport_nng__reply_bytes(const struct transport_reply *r);
void transport_nng__reply_free(struct transport_reply *r);

enum shoal_err transport_nng__listen(struct transport *t, const char *url,
                                     transport_on_request *on_request, void *arg,
                                     struct transport_listener **out, struct errbuf *why);
const char *transport_nng__listener_url(const struct transport_listener *l);
void transport_nng__listener_free(struct transport_listener *listener);
void transport_nng__answer(struct transport_exchange *exchange, struct slice message);

#endif
