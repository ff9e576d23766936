/* What the reading and the sending side of a pipe share. */
#ifndef SHOAL_WIRE_TRANSPORT_NNG_PIPE_PRIVATE_H
#define SHOAL_WIRE_TRANSPORT_NNG_PIPE_PRIVATE_H

#include "base/thread.h"
#include "wire/transport_nng_pipe.h"

#include <stdatomic.h>

#define LENGTH_LEN 8u
#define IPC_MESSAGE 1 /* the byte before the length over ipc */

/* Who does not go on with a message, or does not take one, loses the connection after so long. */
#define STALLED_MS ((nng_duration)TCP_STALLED_MS)

struct parcel {
    struct parcel *next;
    size_t len;
    size_t sent;
    size_t ids_at;
    char bytes[];
};

struct pipe {
    const struct pipe_ops *ops;
    void *owner;
    struct transport *transport;
    size_t prefix_len; /* of a message: up to its ids */
    bool tls;
    struct pipe_link link;
    nng_aio *receive;     /* calls back */
    nng_aio *send;        /* does not; over TLS it waits for the other side to close, and does */
    nng_aio *send_slowly; /* calls back */
    nng_aio *end;         /* takes the stream to NNG's reaper */
    /* Beside those of others one for who reads, one for who sends, one for each `take` that has not
     * returned. Who reads and who sends are roles, not threads: an aio's callback plays them on. */
    atomic_uint holds;
    atomic_bool stopped;
    atomic_bool parted; /* said goodbye */
    atomic_bool over;   /* nobody reads any more */
    atomic_bool cut;
    atomic_bool has_claimed; /* a zone */
    atomic_bool has_zone;    /* The next is set, and never changes. */
    char zone[ZONE_NAME_MAX + 1];
    bool started;
    /* the reader's */
    bool greeted;
    int failure;
    struct message *in;
    size_t taken; /* bytes at the beginning of `in` that were copied out as messages */
    struct peer_standing standing;

    struct mutex mutex;
    /* guarded by mutex; the first parcel belongs to who sends */
    struct parcel *parcels;
    struct parcel **parcels_end;
    bool is_sending;            /* Somebody has that role. */
    bool is_promised;           /* A cork holds the pipe, and will send its parcels. */
    struct pipe *next_promised; /* that cork's own */
};

/* The bytes before a message's ids. */
size_t transport_nng__prefix_len(const char *url);
/* Sends until no parcel waits. The caller has the role of who sends, and passes on a hold. */
void transport_nng__pipe_send_on(struct pipe *p);
/* The callback of `send_slowly`. */
void transport_nng__pipe_sent(void *arg);

#endif
