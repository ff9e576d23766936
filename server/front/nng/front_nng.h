/* NNG front: takes frames from clients, other processes and generators, and hands each to whom it
 * is for. A search is answered by the thread that brought it, while the transport can spare one:
 * waking another costs as much as a small search. All else is queued for pools of the front's own;
 * tenants take turns there, and when a queue is full the answer is SHOAL_EBUSY at once. Searches of
 * shards that come together may share a job (search_jobs.h).
 *
 * Whoever is no process of the cluster (wire/peer_trust.h) can ask for the last three alone, and
 * needs a key as over HTTP.
 *
 * Its address is known before the parts it hands frames to are open, because a node tells the
 * catalog where it can be reached; until front_nng_serve() the answer is SHOAL_EUNAVAILABLE.
 *
 *     SHARD_*                   the node
 *     CALL with a name          its row in the table of front_calls.c
 *     EMBED, "generate"         the module, whose models serve another gateway
 *     UPSERT, SEARCH            the service, without JSON
 *     CALL "METHOD /path"       any route of the HTTP API
 *     STREAM_*                  answers that come in pieces
 *
 * Threads: open and close from one thread. */
#ifndef SHOAL_SERVER_FRONT_NNG_FRONT_NNG_H
#define SHOAL_SERVER_FRONT_NNG_FRONT_NNG_H

#include "base/err.h"
#include "server/auth/caller.h"
#include "server/engine.h"
#include "server/limits/lease_client.h"
#include "wire/session.h"
#include "wire/streams.h"
#include "wire/transport.h"

struct frame;
struct front_nng;
struct request_log;

struct front_nng_config {
    struct transport *transport; /* outlives the front */
    const char *url;             /* to listen on; borrowed during the call */
    unsigned threads_len;        /* of each pool but that for generation */
    size_t queue_len_max;        /* of the same pools */
    const struct clock *clock;
};

/* Whom frames are for. All outlive the front. */
struct front_nng_parts {
    struct engine *engine;
    void *module;     /* the state of server/module.h; NULL: there are no models here */
    const char *name; /* of this process, and where others reach it; with generators */
    const char *url;
    bool has_authenticated_links; /* by a secret or by certificates */
    const struct clock *clock;    /* front_nng_serve sets it, and the next */
    const char *zone;
    struct streams *streams;
    /* Serves "METHOD /path" calls, streams included; NULL: not offered. */
    const struct front_routes *routes;
    struct lease_client *lease_client; /* NULL: this process owns no limits */
    struct request_log *log;           /* for calls of models with zones; may be NULL */
};

struct front_request {
    struct slice method, path, body;
    struct slice credential; /* an access key; may be empty */
    bool is_stranger;        /* false: who asks without a key is trusted */
    bool is_remote;          /* It comes from another machine. */
    struct session *session; /* goes on with what the request sees and writes; NULL: none */
};

/* How calls by route reach the HTTP API's handlers without HTTP. */
struct front_routes {
    /* Appends the JSON answer. A failure's text goes to `why`. */
    enum shoal_err (*call)(void *arg, const struct front_request *request, uint64_t deadline_ns,
                           struct buf *json, struct errbuf *why);
    /* Starts an answer that comes in pieces; pushes them to the stream from a thread of its own
     * and finishes it. On failure the stream stays the caller's. */
    enum shoal_err (*open)(void *arg, const struct front_request *request, struct stream *stream,
                           struct errbuf *why);
    /* Returns the flags of the route's operation. Does not block. NULL: none has any. */
    unsigned (*flags)(struct slice method, struct slice path);
    /* As caller_identify. */
    enum shoal_err (*identify)(void *arg, struct slice credential, struct arena *arena,
                               struct caller *out, struct errbuf *why);
    /* Answers an UPSERT or a SEARCH, as front_points.h does. */
    void (*points)(void *arg, struct transport_exchange *x, const struct frame *f,
                   uint64_t deadline_ns);
    void *arg;
};

SHOAL_MUST_CHECK enum shoal_err front_nng_open(const struct front_nng_config *config,
                                               struct front_nng **out, struct errbuf *why);
/* The address it listens on, with the real port. */
const char *front_nng_url(const struct front_nng *f);
/* Listens at a second address too, once, and gives it with the real port. */
SHOAL_MUST_CHECK enum shoal_err front_nng_listen_also(struct front_nng *f, const char *url,
                                                      const char **real_url, struct errbuf *why);
/* From now on frames are handed on. Once. */
void front_nng_serve(struct front_nng *f, const struct front_nng_parts *parts);
/* Answers what it has accepted, then frees. NULL is fine. */
void front_nng_close(struct front_nng *f);

#endif
