/* Inside of a channel: what its three kinds implement. Private to query/. */
#ifndef SHOAL_QUERY_CHANNEL_OPS_H
#define SHOAL_QUERY_CHANNEL_OPS_H

#include "query/channel_resort.h"

#include <stdatomic.h>

struct channel_ops {
    bool is_remote;
    /* Chooses the way of a call and sets call->is_remote; NULL: there is but one. */
    void (*prepare)(struct channel_call *call);
    /* Starts the call; channel__finish is called for it exactly once, here or later from another
     * thread. Until then nothing else reads call->result. */
    void (*begin)(struct channel *ch, struct channel_call *call);
    void (*wait)(struct channel_call *call); /* before the end is awaited; NULL: nothing */
    /* With the call; NULL: nothing. When this returns, channel__finish is called for it no more:
     * a remote call may be released before it has ended. */
    void (*release)(struct channel_call *call);
    /* Turns call->reply into call->result; on the waiter's thread. Returns the result's rc. */
    enum shoal_err (*read)(struct channel_call *call);
    void (*free)(struct channel *ch);
    bool (*is_silent)(const struct channel *ch);              /* NULL: never */
    struct transport_peer *(*peer)(const struct channel *ch); /* NULL: it has no single one */
};

struct channel {
    const struct channel_ops *ops;
    /* What the last call of each kind took: the best guess at the next. 0: there was none. */
    atomic_uint took_us[SHARD_REQUEST_KINDS];
    struct channel_resort resort;
};

/* As channel_prepare, for a call of that round, which may be NULL. */
void channel__prepare_in(struct channel *ch, const struct clock *clock,
                         const struct shard_request *request, struct channel_round *round,
                         struct channel_call *call);
/* Threads that read in shards of this process just now, whoever asks. */
unsigned channel__local_reads(void);
void channel__count_local_reads(int change);
/* Cores without such a thread, and without the caller's. There are none while rounds wait for one
 * (channel_round.h). */
unsigned channel__idle_cores(void);
/* Publishes the result; the call may be gone when this returns. */
void channel__finish(struct channel_call *call);
/* As channel_begin, for a call that is made for `by`, whose waiter is woken when either ends. */
void channel__begin_for(struct channel *ch, struct channel_call *by, struct channel_call *call);
/* Sets call->result, after the call has ended. */
void channel__take(struct channel_call *call);
/* What a call of this kind will probably take. Long, as long as there was none. */
unsigned channel__expected_us(const struct channel *ch, enum shard_request_kind kind);
/* Waits a moment for an election before replicas are asked again, at most until the deadline. */
void channel__pause(const struct channel_call *call);
/* What is left until the request's deadline, rounded up; 0 when it passed. */
uint32_t channel__timeout_ms(const struct channel_call *call);

#endif
