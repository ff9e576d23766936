/* Internal calls: what the processes of a cluster ask each other by name, with JSON both ways.
 *
 * A call is described once, by a row beside its handler:
 *
 *     static enum shoal_err answer_digest(void *node, struct rpc_call *call, struct errbuf *why)
 *     {
 *         const uint64_t *shard = call->request;
 *         return digest_of(node, *shard, call->deadline_ns, call->reply, why);
 *     }
 *     const struct rpc node_digest_rpc = { .name = "shard.digest",
 *         .request = RPC_ONE("shard", uint64_t, json_u64_type), .reply = &digest_type,
 *         .handler = answer_digest };
 *
 * The table in server/front/nng/front_calls.c lists the rows that nodes and gateways answer. A
 * model worker has a listener of its own, with the list in model_worker.c. A caller fills a struct
 * rpc_call, and chooses a form:
 *
 *     rpc_run                  waits; within this process it runs the handler and encodes nothing
 *     rpc_begin, rpc_end       has calls to several peers under way
 *     rpc_encode, rpc_decode   leave the sending to the caller, as for a callback
 *
 * Requests and replies are decoded leniently (base/json/json_codec.h), so either may gain members.
 * A new call waits for its cluster version (server/directory/directory_version.h).
 *
 * Threads: any. Functions that wait must not run on the transport's own threads. */
#ifndef SHOAL_WIRE_RPC_H
#define SHOAL_WIRE_RPC_H

#include "base/clock.h"
#include "base/json/json_type.h"
#include "wire/message.h"
#include "wire/transport.h"

struct rpc_call;

/* Reads call->request and fills call->reply, whose strings and lists belong in call->arena. The
 * owner is the object that answers, such as the node. */
typedef enum shoal_err rpc_handler(void *owner, struct rpc_call *call, struct errbuf *why);

struct rpc {
    const char *name;
    /* NULL stands for "{}", which is not read. A reply has no struct json_value, since its document
     * is freed after decoding. */
    const struct json_type *request;
    const struct json_type *reply;
    rpc_handler *handler;
    /* The request has an attachment and may be relayed, so it travels as a WIRE_WORKER_CALL. */
    bool has_bytes;
};

/* A struct slice that is the whole request or reply as it is: JSON with a codec of its own, or the
 * binary reply of a call that `has_bytes`. */
extern const struct json_type rpc_verbatim_type;

/* The type of an object whose one member is the whole C value, and is required. */
#define RPC_ONE(key, c_type, of)                                                      \
    (&(const struct json_type){                                                       \
        .size = sizeof(c_type),                                                       \
        .keys = &(const struct json_key){ JSON_FIELD_BY(key, of), .required = true }, \
        .keys_len = 1 })

/* One call, as both its caller and its handler see it. */
struct rpc_call {
    const struct rpc *rpc;
    const void *request;
    void *reply;          /* is set to its type's defaults before it is filled */
    struct arena *arena;  /* may be NULL if the reply needs no memory */
    uint64_t deadline_ns; /* of rpc_run and of the handler */

    /* These may be left out. */
    uint64_t trace_id;
    uint64_t flow;         /* as in struct wire_call */
    struct slice zones;    /* as in struct wire_call */
    struct slice bytes;    /* the attachment */
    struct slice relay_to; /* as `to` in struct wire_worker_call */

    /* A handler finds these if another process asks. To answer later, it takes the exchange and
     * leaves NULL. */
    struct transport_exchange *exchange;
    const struct frame *frame;

    /* After a failure, this tells the caller whether the peer has refused or was not reached. */
    bool was_answered;
};

struct rpc_target {
    void *owner; /* in this process; NULL: the peer is asked */
    struct transport_peer *peer;
    const struct clock *clock; /* of the deadline; needed with a peer */
};

SCOPE_POINTER(struct transport_reply, transport_reply_free);
SCOPE_POINTER(struct transport_peer, transport_peer_free);

/* --- calling ---------------------------------------------------------------------------------- */

/* Returns the handler's error with its text, the transport's, or SHOAL_EPROTO for a bad reply. */
SHOAL_MUST_CHECK enum shoal_err rpc_run(struct rpc_call *call, struct rpc_target to,
                                        struct errbuf *why);
/* Asks a peer, and waits for a fixed time instead of the deadline. */
SHOAL_MUST_CHECK enum shoal_err rpc_wait(struct rpc_call *call, struct transport_peer *peer,
                                         uint32_t timeout_ms, struct errbuf *why);
/* Does the same in two steps. Each begin that succeeds is followed by one end, which waits. */
SHOAL_MUST_CHECK enum shoal_err rpc_begin(const struct rpc_call *call, struct transport_peer *peer,
                                          uint32_t timeout_ms, struct transport_pending *out,
                                          struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err rpc_end(struct rpc_call *call, struct transport_pending *pending,
                                        struct errbuf *why);

/* Appends the request's frame. */
SHOAL_MUST_CHECK enum shoal_err rpc_encode(const struct rpc_call *call, uint32_t timeout_ms,
                                           struct buf *out);
/* Fills call->reply from a reply's frame, or returns the failure that it carries. A verbatim reply
 * is borrowed from the message, whereas the functions that wait copy it into the arena. */
SHOAL_MUST_CHECK enum shoal_err rpc_decode(struct rpc_call *call, struct slice message,
                                           struct errbuf *why);
/* Converts a deadline to the timeout of a frame. SHOAL_ETIMEOUT: it has passed. */
SHOAL_MUST_CHECK enum shoal_err rpc_timeout_ms(const struct clock *clock, uint64_t deadline_ns,
                                               uint32_t *out, struct errbuf *why);

/* --- answering -------------------------------------------------------------------------------- */

/* Copies what a handler has collected for its reply into call->arena. Returns NULL if the buf has
 * failed, or without memory. */
void *rpc_keep(struct rpc_call *call, const struct buf *collected);
/* Does the same for a reply that is one slice, such as a verbatim one. */
SHOAL_MUST_CHECK enum shoal_err rpc_keep_text(struct rpc_call *call, const struct buf *text);
/* Decodes the frame's request, runs the row's handler, and answers the exchange. */
void rpc_answer(const struct rpc *rpc, void *owner, struct transport_exchange *x,
                const struct frame *f, uint64_t deadline_ns);
/* Does the same with another handler than the row's, as when a gateway forwards the call. */
void rpc_answer_by(const struct rpc *rpc, rpc_handler *handler, void *owner,
                   struct transport_exchange *x, const struct frame *f, uint64_t deadline_ns);
/* Answers any exchange with the frame in `reply`, or with the error if there is one. */
void rpc_reply(struct transport_exchange *x, const struct frame *f, enum shoal_err rc,
               struct buf *reply, const struct errbuf *why);

#endif
