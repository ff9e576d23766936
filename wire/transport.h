/* Transport: request and reply between processes, behind a small interface.
 *
 * transport_nng speaks NNG (tcp://, ipc://); transport_mem connects the parts of one process
 * without sockets, under a clock and a seed of the test's choosing, and can drop, delay and cut.
 *
 * Requests are never resent by the transport: a write carries an operation id, and whoever asks
 * decides to ask again. A reply that comes after the deadline is dropped.
 *
 * Threads: all calls from any thread. Callbacks run on the transport's own threads with no lock
 * held; they may only decode and enqueue, and must not block: but for as many at a time as the
 * transport lends, which may answer their request before they return. */
#ifndef SHOAL_WIRE_TRANSPORT_H
#define SHOAL_WIRE_TRANSPORT_H

#include "base/buf.h"
#include "base/err.h"
#include "base/remote_host.h"
#include "base/slice.h"
#include "base/thread.h"
#include "base/zone.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct clock;
struct peer_secrets;
struct transport;
struct transport_listener;
struct transport_peer;
struct transport_exchange; /* one request being answered */
struct transport_reply;    /* one reply received; owns its bytes */

/* A request arrived. `message` is borrowed until the exchange is answered. The callee answers by
 * transport_answer exactly once, now or later, from any thread. */
typedef void transport_on_request(void *arg, struct transport_exchange *x, struct slice message);

struct transport_request {
    struct transport_exchange *exchange;
    struct slice message;
};
#define TRANSPORT_BURST_MAX 64
/* As transport_on_request, for the requests that one connection has brought at once. */
typedef void transport_on_burst(void *arg, const struct transport_request *list, size_t len);

/* The answer, exactly once for each transport_call that returned SHOAL_OK. On success `reply` is
 * the callee's (transport_reply_free); on failure it is NULL and rc says why: SHOAL_ETIMEOUT,
 * SHOAL_EUNAVAILABLE (no connection, or it was lost: the request may or may not have been seen;
 * soon and not only at the deadline), SHOAL_ECANCELED (the peer was closed). */
typedef void transport_on_reply(void *arg, enum shoal_err rc, struct transport_reply *reply);

struct transport_ops {
    const char *name;
    enum shoal_err (*listen)(struct transport *t, const char *url, transport_on_request *on_request,
                             void *arg, struct transport_listener **out, struct errbuf *why);
    /* The URL it listens on, with the port that was really taken for port 0. */
    const char *(*listener_url)(const struct transport_listener *l);
    /* Accepts nothing new, waits for exchanges under way to be answered, frees. */
    void (*listener_free)(struct transport_listener *l);
    /* Returns at once; connects in the background and again after a loss. The URL may name who is
     * to answer there (address_make). */
    enum shoal_err (*dial)(struct transport *t, const char *url, struct transport_peer **out,
                           struct errbuf *why);
    void (*peer_close)(struct transport_peer *p);
    /* Ends every call under way with SHOAL_ECANCELED, waits for their callbacks, frees. */
    void (*peer_free)(struct transport_peer *p);
    /* Copies `message` before it returns. timeout_ms > 0. On failure the callback never runs:
     * SHOAL_ENOMEM, SHOAL_ETOOBIG, SHOAL_EBUSY (too many under way). */
    enum shoal_err (*call)(struct transport_peer *p, struct slice message, uint32_t timeout_ms,
                           transport_on_reply *on_reply, void *arg);
    void (*answer)(struct transport_exchange *x, struct slice message);
    struct slice (*reply_bytes)(const struct transport_reply *r);
    void (*reply_free)(struct transport_reply *r);
    void (*free)(struct transport *t);
    /* Whether a call would fail at once, because the peer is known not to answer. NULL: none ever
     * is known for it. */
    bool (*is_silent)(const struct transport_peer *p);
    /* Lets one thing happen (transport_mem's next event), for transports that do not move by
     * themselves; false when nothing is left to happen. NULL for all others. */
    bool (*step)(struct transport *t);
};

struct transport {
    const struct transport_ops *ops;
    unsigned lent; /* threads that callbacks of requests may keep for their work; 0: none */
    /* A process of a cluster sets this before it dials or listens. Its connections over NNG then
     * begin with a handshake (handshake.h), in which it shows the next two; 0 while unknown. */
    bool shakes_hands;
    _Atomic uint64_t cluster;
    _Atomic uint64_t node;
    /* The process's trust zone, which the handshake shows too, is set as early. If its certificate
     * names the zone, it believes only the certificates of others. */
    char zone[ZONE_NAME_MAX + 1];
    bool is_zone_certified;
    /* These follow the catalog's map, and peer_trust.h tells their effect. */
    atomic_bool may_meet_earlier;    /* The cluster may have a process before 0.7.0. */
    atomic_bool bars_other_machines; /* A tenant has a key. */
};

struct transport_listener {
    struct transport *transport;
    /* Its owner may set this once. A transport may then call it in the place of `on_request`, with
     * the same argument. */
    _Atomic(transport_on_burst *) on_burst;
};

struct transport_peer {
    struct transport *transport;
    const char *url; /* as dialled, without an id; lives as long as the peer */
};

struct transport_exchange {
    struct transport *transport;
    /* The asker has not proved the cluster's secret, or shown a certificate where there is none. */
    bool is_stranger;
    bool is_client;        /* It is a stranger who may not send the cluster's own messages. */
    bool has_shaken_hands; /* It says that it is a process of a cluster. */
    struct remote_host host;
    const char *zone; /* the zone that the asker has shown; NULL or empty: none */
};

struct transport_reply {
    struct transport *transport;
};

/* Requests answered at once by one listener, and calls under way to one peer. */
#define TRANSPORT_EXCHANGES_MAX 256
#define TRANSPORT_CALLS_MAX 1024
/* Connections over NNG to one listener. One beyond them is closed at once, and its caller sees no
 * connection (SHOAL_EUNAVAILABLE) until another one goes. */
#define TRANSPORT_CONNECTIONS_MAX 512

/* How long a call over NNG waits for a connection when there is none: until the first time has
 * passed since the dial, or since a connection was lost that had lasted as long, so that a listener
 * that starts or restarts is not missed; then for the second time only, twice the longest pause
 * between two dials, so that a dead one costs its callers little. After that the call ends with
 * SHOAL_EUNAVAILABLE. */
#define TRANSPORT_PATIENCE_MS 1000u
#define TRANSPORT_RETRY_PATIENCE_MS 200u

/* URLs: tcp://HOST:PORT (port 0 takes a free one), ipc://PATH (a socket file left behind by a dead
 * process is replaced; only this user may connect), and tls+tcp://HOST:PORT after
 * transport_nng_set_tls. A connection that is lost is dialled again after 10 to 100 ms. A message
 * over WIRE_MESSAGE_MAX is never received: its connection is closed.
 *
 * NNG has one set of threads for a process: as many are lent as the first transport wants. The
 * clock must run as fast as the machine's: NNG wakes by that one. */
SHOAL_MUST_CHECK enum shoal_err transport_nng_new(unsigned lent, const struct clock *clock,
                                                  struct transport **out, struct errbuf *why);
void transport_free(struct transport *t); /* all listeners and peers were freed before */

/* Files in PEM: a certificate with those between it and its signer, its key, and who signs the
 * certificates of the other side. */
struct transport_tls {
    const char *cert;
    const char *key;
    const char *ca;
};
/* From now on tcp:// means tls+tcp://. Both sides of a connection show a certificate; that of a
 * listener names the host that was dialled. May be called again while connections are there: the
 * files are read anew for those that come, but for the next one of each listener. On failure all
 * stays as it was: SHOAL_EINVAL, and what reading says. */
SHOAL_MUST_CHECK enum shoal_err transport_nng_set_tls(struct transport *t,
                                                      const struct transport_tls *files,
                                                      struct errbuf *why);

/* A certificate names a zone by a URI among its subject's alternative names. */
#define TRANSPORT_ZONE_URI "urn:shoal:zone:"

/* Sets what the processes of a cluster know each other by (peer_proof.h), and returns whether that
 * is a change. With a secret, a peer gets no call until it has proved one too. May be called while
 * connections are there, but the token is set before the first and stays. */
bool transport_nng_set_secrets(struct transport *t, const struct peer_secrets *secrets);

SHOAL_MUST_CHECK enum shoal_err transport_listen(struct transport *t, const char *url,
                                                 transport_on_request *on_request, void *arg,
                                                 struct transport_listener **out,
                                                 struct errbuf *why);
const char *transport_listener_url(const struct transport_listener *l);
void transport_listener_free(struct transport_listener *l); /* NULL is fine */
SHOAL_MUST_CHECK enum shoal_err transport_dial(struct transport *t, const char *url,
                                               struct transport_peer **out, struct errbuf *why);
/* Ends every call under way with SHOAL_ECANCELED and refuses new ones; idempotent, never blocks.
 * NULL is fine. */
void transport_peer_close(struct transport_peer *p);
void transport_peer_free(struct transport_peer *p); /* closes too; NULL is fine */
SHOAL_MUST_CHECK enum shoal_err transport_call(struct transport_peer *p, struct slice message,
                                               uint32_t timeout_ms, transport_on_reply *on_reply,
                                               void *arg);
/* What it says may have changed when it returns. */
bool transport_peer_is_silent(const struct transport_peer *p);
/* Calls and waits for the answer; not from a transport callback. */
SHOAL_MUST_CHECK enum shoal_err transport_call_wait(struct transport_peer *p, struct slice message,
                                                    uint32_t timeout_ms,
                                                    struct transport_reply **reply,
                                                    struct errbuf *why);
/* The same in two steps, for whoever has several calls under way. Embedded, stays where it is, and
 * is private to transport.c. After a begin that succeeded comes one end, which waits; after one
 * that failed none. */
struct transport_pending {
    struct transport_peer *peer;
    uint32_t timeout_ms;
    struct mutex mutex;
    struct cond answered;
    /* guarded by mutex */
    bool done;
    enum shoal_err rc;
    struct transport_reply *reply;
};
SHOAL_MUST_CHECK enum shoal_err transport_call_begin(struct transport_peer *p, struct slice message,
                                                     uint32_t timeout_ms,
                                                     struct transport_pending *out,
                                                     struct errbuf *why);
/* *reply is NULL after a failure. */
enum shoal_err transport_call_end(struct transport_pending *c, struct transport_reply **reply,
                                  struct errbuf *why);
void transport_answer(struct transport_exchange *x, struct slice message);
struct slice transport_reply_bytes(const struct transport_reply *r);
void transport_reply_free(struct transport_reply *r); /* NULL is fine */

#endif
