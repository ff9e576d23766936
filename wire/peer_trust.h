/* Peer trust: which connections of the transport over NNG are processes of the cluster. Private to
 * wire/.
 *
 * With a secret, those are the ones that have proved it (peer_proof.h). There are two exceptions:
 *
 * - A node before 0.7.0 with only an API key proves nothing, and lets everybody in. While this
 *   process is connected to such a node of its catalog, refusing would protect no data and would
 *   split the cluster, so everybody counts as a process. That ends with the last such connection.
 *   Only this process's own dials count, so nobody opens the port by connecting to it.
 * - After a change of the secrets, a connection keeps its trust for PEER_TRUST_GRACE_MS, in which
 *   the other side can change too. It then sends a new proof over the open connection.
 *
 * Without a secret, everybody is one. But once the transport bars other machines, only those are
 * that come from this machine or from that of a node, or that have a certificate.
 *
 * Threads: any, but one at a time for a struct peer_standing. */
#ifndef SHOAL_WIRE_PEER_TRUST_H
#define SHOAL_WIRE_PEER_TRUST_H

#include "base/clock.h"
#include "base/remote_host.h"
#include "wire/peer_proof.h"
#include "wire/transport.h"

#define PEER_TRUST_GRACE_MS 60000U
/* Beyond so many machines of nodes, the one that was learnt first is forgotten. */
#define PEER_MACHINES_MAX 1024U

struct peer_trust {
    const struct transport *transport;
    const struct clock *clock;
    /* These are set before the first connection. */
    char token[PEER_TOKEN_LEN];
    size_t token_len;

    atomic_bool has_secret;
    _Atomic uint64_t version;    /* counts the changes of the secrets, from 1 */
    atomic_size_t earlier_links; /* dialled connections to processes that let everybody in */

    struct mutex mutex;
    /* guarded by mutex */
    struct peer_secrets secrets;
    struct peer_secrets former; /* before the last change */
    uint64_t former_until_ns;
    struct in6_addr machines[PEER_MACHINES_MAX]; /* a ring */
    size_t machines_added;
};

/* What a listener knows of one connection. */
struct peer_standing {
    struct remote_host host;
    bool has_certificate;
    bool is_on_node; /* Its machine was found among those of nodes. */
    bool has_shaken_hands;
    atomic_bool has_nonces; /* They never change afterwards. */
    struct peer_nonces nonces;
    struct peer_proof latest;   /* It may be of a secret that this process has yet to get. */
    struct peer_proof accepted; /* the last one that was good */
    uint64_t proved_version;    /* under which one of them is known to be good; 0: none */
};

void peer_trust_init(struct peer_trust *t, const struct transport *transport,
                     const struct clock *clock);
void peer_trust_release(struct peer_trust *t);

/* As transport_nng_set_secrets. */
bool peer_trust_set(struct peer_trust *t, const struct peer_secrets *secrets);
/* `version` may be NULL. */
struct peer_secrets peer_trust_secrets(struct peer_trust *t, uint64_t *version);
/* Notes where a node of the catalog has answered. */
void peer_trust_add_machine(struct peer_trust *t, const struct remote_host *host);

/* Says in the exchange who has sent a request, and notes a challenge or a proof. It must see the
 * requests of a connection in their order. */
void peer_trust_screen(struct peer_trust *t, struct peer_standing *s, struct slice ids,
                       struct slice message, struct transport_exchange *x);
/* Returns whether the request is a challenge or a proof, and appends the reply to it then. It may
 * run beside the screening of later requests. */
bool peer_trust_answer(struct peer_trust *t, const struct peer_standing *s, struct slice message,
                       struct buf *reply);

#endif
