/* Group: searches of one shard of this process, which it answers together (shard/shard_batch.h).
 * Private to query/.
 *
 * A call with a group is started as any other. If its way leads to a local channel, it only joins
 * the group there, and ends in channel_group_answer.
 *
 * Threads: a group belongs to one thread. */
#ifndef SHOAL_QUERY_CHANNEL_LOCAL_H
#define SHOAL_QUERY_CHANNEL_LOCAL_H

#include "query/channel.h"

#define CHANNEL_GROUP_MAX 32U

struct channel_group {
    struct channel_call *calls[CHANNEL_GROUP_MAX];
    size_t len;
};

/* Ends all calls that have joined. */
void channel_group_answer(struct channel_group *g);

#endif
