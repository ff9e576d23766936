/* Worker peers: how a model worker finds the other workers of its cluster, and calls them.
 *
 * Its gateway lists its own workers and the other gateways, and those list theirs (worker_relay.h).
 * A worker that listens on a socket file, as a gateway's own does, cannot be dialled from another
 * machine. Calls to it go to its gateway, which relays them.
 *
 * Every call is a WIRE_WORKER_CALL, and is answered within about a second.
 *
 * Threads: any. */
#ifndef SHOAL_MODELS_WORKERS_WORKER_PEERS_H
#define SHOAL_MODELS_WORKERS_WORKER_PEERS_H

#include "base/rand.h"
#include "wire/rpc.h"

#define WORKER_PEERS_MAX 256
#define WORKER_PEER_NAME_MAX 127

struct worker_peers;
struct worker_link;

struct worker_address {
    char name[WORKER_PEER_NAME_MAX + 1];
    char url[WIRE_URL_MAX + 1];   /* as it has registered */
    char relay[WIRE_URL_MAX + 1]; /* its gateway's address; empty: it is dialled at `url` */
    char zone[ZONE_NAME_MAX + 1]; /* as it has registered */
    bool is_gateway;              /* Only a gateway's listing has other gateways. */
};

/* A gateway answers this call itself. Its request is the name of a model, as a struct slice. The
 * reply lists the live workers and other gateways that have the model's file, or all for "". */
#define WORKER_LIST_RPC                                                                 \
    .name = "workers", .request = &worker_question_type, .reply = &worker_listing_type, \
    .has_bytes = true
struct worker_listing {
    struct worker_address *list;
    size_t len;
};
extern const struct json_type worker_question_type, worker_listing_type;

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
SCOPE_POINTER(struct worker_link, worker_link_close);

/* Returns the link's connection, for calls of other kinds. It lives as long as the link. */
struct transport_peer *worker_link_peer(const struct worker_link *link);

/* Makes a call that `has_bytes`, and waits for a few seconds. Errors are those of rpc_wait. */
SHOAL_MUST_CHECK enum shoal_err worker_link_ask(struct worker_link *link, struct rpc_call call,
                                                struct errbuf *why);
/* Makes such a call, and appends its reply to `out` if that is verbatim. Otherwise `out` may be
 * NULL. */
SHOAL_MUST_CHECK enum shoal_err worker_link_call(struct worker_link *link, struct rpc_call call,
                                                 uint32_t timeout_ms, struct buf *out,
                                                 struct errbuf *why);

#endif
