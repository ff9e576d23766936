/* Replica lag: whether a follower is too far behind to answer reads.
 *
 * One commit index of the leader at a time is awaited, and the follower lags while that stays
 * unapplied for half of REPLICA_LAG_NS. So no write is missing from its answers for longer than the
 * whole. The verdict lapses when the leader falls silent, since this replica may be the last one.
 * One that stays cut off loses its lease instead (shard/shard_fresh.h).
 *
 * Threads: any; of two messages at once, either may count. */
#ifndef SHOAL_SERVER_NODE_REPLICA_LAG_H
#define SHOAL_SERVER_NODE_REPLICA_LAG_H

#include "shard/log/raft_envelope.h"

#define REPLICA_LAG_NS UINT64_C(5000000000)

struct replica_lag {
    _Atomic uint64_t commit, awaited, since_ns;
    _Atomic uint64_t until_ns; /* It lags until then; 0: it does not. */
};

/* An append has the leader's own commit index. A heartbeat has no more than the follower has
 * acknowledged, and a snapshot is offered only to one that is behind. */
static inline void replica_lag_note(struct replica_lag *l, const struct raft_envelope *m,
                                    uint64_t applied, uint64_t now_ns)
{
    const uint64_t commit = m->type == RAFT_SNAPSHOT ? applied + 1 : m->commit;
    if (m->type != RAFT_APPEND && m->type != RAFT_HEARTBEAT && m->type != RAFT_SNAPSHOT) {
        return;
    }
    l->commit = m->type == RAFT_APPEND || commit > l->commit ? commit : l->commit;
    if (applied >= l->awaited || l->commit < l->awaited) {
        l->awaited = l->commit;
        l->since_ns = now_ns;
    }
    l->until_ns = now_ns >= l->since_ns + (REPLICA_LAG_NS / 2) ? now_ns + (REPLICA_LAG_NS / 2) : 0;
}

#endif
