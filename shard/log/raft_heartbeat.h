/* Heartbeats of raft, read as far as it takes to notice that a member has forgotten entries.
 *
 * A leader tells each member the commit index, but no more of it than that member has acknowledged.
 * So a heartbeat with an index beyond the member's log shows that the log is an older one than the
 * member once had. Raft refuses such a heartbeat, and sends the entries again only after new ones.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SHARD_RAFT_HEARTBEAT_H
#define SHOAL_SHARD_RAFT_HEARTBEAT_H

#include "base/slice.h"

#include <stdint.h>

/* The commit index of a heartbeat to this member. 0: the message is something else. */
uint64_t raft_heartbeat_commit(struct slice message, uint64_t to);

#endif
