/* Channel: the way to one shard, wherever it lives. A local channel calls the shard in this
 * process; a remote one speaks the wire schema to a node. The coordinator sees no difference.
 *
 * Calls are begun and then awaited, so that several shards work at the same time (fanout.h):
 *
 *     channel_prepare(ch[i], clock, request, &calls[i]) for each shard: calls[i].is_remote
 *     channel_start(&calls[i])        for each shard, the remote ones first
 *     channel_wait(&calls[i])         for each shard
 *     ... answers are read in place ...
 *     channel_call_release(&calls[i])
 *
 * A call ends by its deadline at the latest, because the transport ends it then.
 *
 * Threads: a channel may be used by any number of threads; a call by one at a time. */
#ifndef SHOAL_QUERY_CHANNEL_H
#define SHOAL_QUERY_CHANNEL_H

#include "base/arena.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/thread.h"
#include "shard/shard.h"
#include "wire/session.h"
#include "wire/transport.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct channel;
struct channel_group;
struct channel_round;
struct fetch_budget;
struct shard_job;

struct channel_call {
    struct channel *channel;
    bool is_remote;               /* begins elsewhere, and costs the caller's thread no time */
    const struct clock *clock;    /* of the request's deadline */
    struct shard_request request; /* what it points to is borrowed until the call is released */
    struct shard_answer result;   /* likewise it points into arena and reply */
    struct arena arena;
    struct transport_reply *reply; /* owned */
    struct mutex mutex;            /* guards done and reply until done */
    struct cond cond;
    struct channel_call *waiter; /* whose mutex and condition count: of a call that is made for
                                    another one, that one's */
    struct channel_round *round; /* of the fan-out that starts it (channel_round.h), or NULL */
    struct channel_group *group; /* A local shard answers it with these (channel_local.h). */
    struct fetch_budget *fetch_budget; /* of the request, for a sealed shard; NULL: none */
    /* A round that asks one shard several times sets these two. */
    const struct channel_call *lead; /* the first of those calls; NULL: this one */
    uint32_t together;               /* how many share the time that it takes; at least 1 */
    enum shoal_err refused;          /* by channel_refuse */
    bool begun;
    bool done;
    uint64_t begun_ns;
    size_t way; /* the channel's, as is the next */
    void *own;
};

/* Scratch and results of one call. */
#define CHANNEL_ARENA_MAX (256u << 20)

/* Where local channels find their shards. A shard is held only while a call runs, so that it can
 * be closed, or opened again after trouble, under a channel that stays. */
struct channel_source {
    /* Answers SHARD_INFO for a closed shard from what it was like when it closed, so that whoever
     * looks at all collections opens none. False: the shard is to be asked. */
    bool (*recall)(void *arg, uint64_t shard, struct arena *arena, struct shard_answer *out);
    enum shoal_err (*acquire)(void *arg, uint64_t shard, uint64_t deadline_ns, void **handle,
                              struct shard **out, struct errbuf *why);
    void (*release)(void *arg, void *handle);
    /* Takes the place of shard_answer for an acquired shard. May be NULL. */
    enum shoal_err (*answer)(void *handle, struct shard_request *request, struct arena *arena,
                             struct shard_answer *out);
    /* The same for shard_answer_all, with reads only. May be NULL. */
    void (*answer_all)(void *handle, const struct shard_job *jobs, size_t len);
    /* Is told of each request but SHARD_INFO, while the shard is held. May be NULL. */
    void (*note_use)(void *handle);
    /* Is called when a channel that was made with the source is freed. May be NULL. */
    void (*free)(void *arg);
    void *arg;
};

/* A peer that is kept for a channel until `release` (may be NULL) is called by channel_free. */
struct channel_peer {
    struct transport_peer *peer;
    void (*release)(void *arg);
    void *arg;
};

/* The source outlives the channel. */
SHOAL_MUST_CHECK enum shoal_err channel_local_new(const struct channel_source *source,
                                                  uint64_t shard, struct channel **out);
/* `shard` is the id at the node behind the peer. On failure the peer is not released. */
SHOAL_MUST_CHECK enum shoal_err channel_remote_new(const struct channel_peer *peer, uint64_t shard,
                                                   const struct schema *schema,
                                                   struct channel **out);
struct channel_replicas_config {
    uint64_t shard;
    uint32_t coming; /* a bit for each that has not everything yet: others are read before it */
    const struct rand_source *rand;
    /* What was written through this process, which all reads by it see. Shared by all channels, and
     * outlives them, since a change of the collection makes new ones. */
    struct session *written;
    const atomic_bool *stopping; /* once true, nothing is asked again; outlives the channel */
    /* Returns whether the shard exists no more, so that no replica will lead again. May be NULL. */
    bool (*is_gone)(void *arg, uint64_t shard);
    void *arg;
};
/* One way to several replicas of a shard, up to REPLICA_PICK_MAX: whichever answers. Takes the
 * channels over on success. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err channel_replicas_new(const struct channel_replicas_config *config,
                                                     struct channel *const *list, size_t len,
                                                     struct channel **out);
void channel_free(struct channel *ch); /* no call under way; NULL is fine */
bool channel_is_remote(const struct channel *ch);
/* Whether a call would fail at once: the shard's process does not answer anybody here. */
bool channel_is_silent(const struct channel *ch);

/* Chooses the way, if there are several. */
void channel_prepare(struct channel *ch, const struct clock *clock,
                     const struct shard_request *request, struct channel_call *call);
/* In the place of channel_prepare: the call ends with this error, and the shard is not asked. */
void channel_refuse(struct channel *ch, const struct clock *clock,
                    const struct shard_request *request, enum shoal_err rc,
                    struct channel_call *call);
/* Never fails to begin: what goes wrong is in the result. Local channels do the work here. */
void channel_start(struct channel_call *call);
/* Both. */
void channel_begin(struct channel *ch, const struct clock *clock,
                   const struct shard_request *request, struct channel_call *call);
/* Until the call has ended; then call->result is set. */
void channel_wait(struct channel_call *call);
void channel_call_release(struct channel_call *call);

#endif
