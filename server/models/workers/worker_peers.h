/* Worker peers: how a model worker finds the other workers of its cluster, and calls them.
 *
 * Its gateway lists its own workers and the other gateways, and those list theirs (worker_relay.h).
 * A worker that listens on a socket file, as a gateway's own does, cannot be dialled from another
 * machine. Calls to it go to its gateway, which relays them.
 *
 * Every call is a WIRE_WORKER_CALL, and is answered within about a second.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_MODELS_WORKERS_WORKER_PEERS_H
#define SHOAL_SERVER_MODELS_WORKERS_WORKER_PEERS_H

#include "base/json/json.h"
#include "base/rand.h"
#include "wire/message.h"
#include "wire/transport.h"

#define WORKER_PEERS_MAX 256
#define WORKER_PEER_NAME_MAX 127
#define WORKER_RELAY_LIST "workers" /* the call that a gateway answers itself */

struct worker_peers;
struct worker_link;

struct worker_address {
    char name[WORKER_PEER_NAME_MAX + 1];
    char url[WIRE_URL_MAX + 1];   /* as it has registered */
    char relay[WIRE_URL_MAX + 1]; /* its gateway's address; empty: it is dialled at `url` */
    char zone[ZONE_NAME_MAX + 1]; /* as it has registered */
};

struct worker_list {
    struct worker_address workers[WORKER_PEERS_MAX];
    size_t len;
};

/* `gateway` is the address of this worker's gateway, and is copied. The transport and the source
 * outlive the peers. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err worker_peers_new(struct transport *transport,
                                                 const struct rand_source *rand,
                                                 const char *gateway, struct worker_peers **out);
/* Says what this worker registers as its URL. Call it before the first list. */
void worker_peers_set_own_url(struct worker_peers *peers, const char *url);
/* Says at which gateway this worker is registered now. */
void worker_peers_set_gateway(struct worker_peers *peers, const char *url);
/* Ends the calls under way, and all later ones, with SHOAL_ECANCELED. NULL is fine. */
void worker_peers_stop(struct worker_peers *peers);
/* Every link was closed before. NULL is fine. */
void worker_peers_free(struct worker_peers *peers);

/* Lists the other workers in random order; with a model's name, only those that have its file. It
 * blocks, and fails only if this worker's own gateway does not answer. */
SHOAL_MUST_CHECK enum shoal_err worker_peers_list(struct worker_peers *peers, const char *model,
                                                  struct worker_list *out, struct errbuf *why);

/* Does not wait for a connection. The address is copied. Unless `zone` is empty, whoever is dialled
 * gets no call before it has shown that zone. */
SHOAL_MUST_CHECK enum shoal_err worker_link_open(struct worker_peers *peers,
                                                 const struct worker_address *address,
                                                 const char *zone, struct worker_link **out,
                                                 struct errbuf *why);
/* No call may be under way. NULL is fine. */
void worker_link_close(struct worker_link *link);

/* Returns the link's connection, for calls of other kinds. It lives as long as the link. */
struct transport_peer *worker_link_peer(const struct worker_link *link);

/* Sends the call, whose `to` it sets, and appends the bytes of the reply to `out`. It returns the
 * other side's error, or one of transport_call_wait. */
SHOAL_MUST_CHECK enum shoal_err worker_link_call(struct worker_link *link,
                                                 struct wire_worker_call call, uint32_t timeout_ms,
                                                 struct buf *out, struct errbuf *why);
/* Ends the object that the writer has begun, sends it as the argument of `op`, and releases the
 * writer's buf. The reply is JSON. The caller frees *out, which is NULL after a failure. */
SHOAL_MUST_CHECK enum shoal_err worker_link_ask(struct worker_link *link, const char *op,
                                                struct json_writer *w, struct json_doc **out,
                                                struct errbuf *why);

#endif
