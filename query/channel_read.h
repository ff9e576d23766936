/* Reads of a shard with several replicas: any of them may answer (replica_pick.h). One that fails
 * leaves the read to the next, and beside one that is late another is asked. Private to the channel
 * of replicas.
 *
 * The calls of one round to one shard count as one read. They go to the replica of the first, and
 * have patience for the work of all. Only the first earns and spends second calls; if it has made
 * one, each of the others may too.
 *
 * Threads: as a channel. */
#ifndef SHOAL_QUERY_CHANNEL_READ_H
#define SHOAL_QUERY_CHANNEL_READ_H

#include "query/channel_ops.h"
#include "query/replica_pick.h"

struct channel_readers {
    struct channel *const *list;
    size_t len;
    uint64_t shard;
    replica_set coming;
    struct session *written;
    const atomic_bool *stopping;
    atomic_size_t leader; /* that took the last write; len: not known. It has the latest state */
    struct mutex mutex;
    struct replica_pick pick; /* mutex */
};

/* As the members of struct channel_ops. */
void channel_read__prepare(struct channel_readers *r, struct channel_call *call);
void channel_read__begin(struct channel_readers *r, struct channel_call *call);
void channel_read__wait(struct channel_readers *r, struct channel_call *call);
void channel_read__release(struct channel_call *call);

#endif
