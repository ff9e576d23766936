/* Heartbeats of raft, read as far as it takes to notice that another member leads, and that this
 * one has forgotten entries.
 *
 * A leader tells each member the commit index, but no more of it than that member has acknowledged.
 * So a heartbeat with an index beyond the member's log shows that the log is an older one than the
 * member once had. Raft refuses such a heartbeat, and sends the entries again only after new ones.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SHARD_RAFT_HEARTBEAT_H
#define SHOAL_SHARD_RAFT_HEARTBEAT_H

#include "base/slice.h"

#include <stdbool.h>
#include <stdint.h>

/* Whether it is a heartbeat to this member, and its commit index then. */
bool raft_heartbeat_read(struct slice message, uint64_t to, uint64_t *commit);

#endif
