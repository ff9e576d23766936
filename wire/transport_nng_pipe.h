/* One connection of the transport over NNG, on either side: whole messages come out of a byte
 * stream and go into it. Private to transport_nng_listener.c and transport_nng_peer.c.
 *
 * It speaks the protocol of NNG's REQ and REP sockets itself, so that each may be the other side.
 * Those sockets wake a thread for a message's length, for its bytes, for the message and for one
 * that was sent; here one is woken for all messages that come together.
 *
 * On the stream, by nanomsg's mappings of the scalability protocols: each side says hello (8 bytes:
 * "\0SP\0", its protocol, 0), then come messages: their length (8 bytes, big-endian; over ipc a
 * byte 1 before it), the ids of the devices a request went through, its own id, whose first bit is
 * set, and our frame. An answer repeats the ids. */
#ifndef SHOAL_WIRE_TRANSPORT_NNG_PIPE_H
#define SHOAL_WIRE_TRANSPORT_NNG_PIPE_H

#include "wire/tcp_port.h"
#include "wire/transport_nng.h"

struct pipe;
struct parcel; /* a message to be sent */

#define PIPE_ID_LEN 4u
#define PIPE_HELLO_REQ "\0SP\0\0\x30\0\0"
#define PIPE_HELLO_REP "\0SP\0\0\x31\0\0"

/* A message that came; freed by mem_free. */
struct message {
    union {
        struct transport_exchange exchange;
        struct transport_reply reply;
    } as;              /* first: what the transport's callers hold */
    struct pipe *pipe; /* where it came from; not held */
    size_t room;       /* for what is received */
    size_t len;        /* of that */
    size_t ids_len;
    _Alignas(16) char bytes[];
};

/* Called on NNG's threads or a port's with no lock held, `admit`, `take` and `over` never at the
 * same time but for a `take` that has not returned. */
struct pipe_ops {
    const char *hello;       /* ours */
    const char *hello_there; /* the other side's */
    bool takes_quickly; /* `take` never waits, so its thread goes on to read a port's connection. */
    /* It was heard; nothing came before. */
    void (*greeted)(struct pipe *p);
    /* Whether the message may be taken; if not, transport_nng__pipe_resume asks again. Nothing is
     * read behind it before this returns, so `over` comes later; it may come before `take`. */
    bool (*admit)(struct pipe *p, const struct message *m);
    /* Sees each admitted message before the next one is read. May be NULL. */
    void (*screen)(struct pipe *p, struct message *m);
    /* How many messages `take` may get at once, 1..TRANSPORT_BURST_MAX. */
    size_t (*burst_max)(struct pipe *p);
    /* The messages are the owner's now. The thread may be kept: the pipe is read on by another. */
    void (*take)(struct pipe *p, struct message *const *list, size_t len);
    /* Nothing is taken any more. */
    void (*over)(struct pipe *p);
    /* Nothing is left of the pipe; not called when it was never started. */
    void (*gone)(void *owner);
};

/* What carries the bytes: one of the two. */
struct pipe_link {
    nng_stream *stream;
    struct tcp_conn *conn;
};

/* Takes the link over, also on failure. One hold is the caller's. */
SHOAL_MUST_CHECK enum shoal_err transport_nng__pipe_new(const struct pipe_ops *ops, void *owner,
                                                        struct transport *t, struct pipe_link link,
                                                        const char *url, struct pipe **out);
/* Says hello and begins to read. */
void transport_nng__pipe_start(struct pipe *p);
/* Reads on, on another thread, after `admit` said no. */
void transport_nng__pipe_resume(struct pipe *p);
/* Takes nothing more; what is sent still goes out. */
void transport_nng__pipe_stop(struct pipe *p);
/* Ends both. */
void transport_nng__pipe_cut(struct pipe *p);
void transport_nng__pipe_hold(struct pipe *p);
void transport_nng__pipe_release(struct pipe *p); /* the last one frees it */
void *transport_nng__pipe_owner(const struct pipe *p);
/* Returns a place that the pipe keeps for a listener. It begins zeroed. */
struct peer_standing *transport_nng__pipe_standing(struct pipe *p);
/* Notes the zone of the other side, which has claimed one in its handshake. Its certificate counts
 * before its word. Only the first call has an effect. */
void transport_nng__pipe_take_zone(struct pipe *p, const char *claimed);
/* Returns that zone, which lives as long as the pipe, or an empty one. */
const char *transport_nng__pipe_zone(const struct pipe *p);
/* NNG's error that ended the reading; for `over`. */
int transport_nng__pipe_failure(const struct pipe *p);

/* Behind `ids`, which may be NULL: to be filled in by transport_nng__parcel_ids. NULL when out of
 * memory. */
struct parcel *transport_nng__parcel_new(const char *url, const char *ids, size_t ids_len,
                                         struct slice frame);
char *transport_nng__parcel_ids(struct parcel *parcel);
/* Sends it in its turn, or drops it when the pipe is cut. It heeds the thread's cork (cork.h). */
void transport_nng__pipe_send(struct pipe *p, struct parcel *parcel);

struct slice transport_nng__ids_of(const struct message *m);
struct slice transport_nng__frame_of(const struct message *m);

#endif
