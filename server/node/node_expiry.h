/* Expiry on a node: the time by which its shards hide points, and the job that deletes them
 * (shard/shard_expiry.h). The eraser then takes them off the disks.
 *
 * Both go by the time that a majority agrees on (vitals_rule.h). In doubt reads take the later
 * time, and deletions the earlier. A clock counts as right within TIME_SKEW_MS, so in a cluster the
 * job waits that much longer. Each node deletes in the shards that it leads.
 *
 * The keeper wakes the job when a shard may be due, so idle shards cost no wake-up.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_NODE_NODE_EXPIRY_H
#define SHOAL_SERVER_NODE_NODE_EXPIRY_H

#include "base/job.h"
#include "server/node/node.h"

/* Embedded in its node. */
struct node_expiry {
    struct job job;
    uint64_t look_ns; /* the keeper's: when it looks next */
    /* The time of reads minus the monotonic one, and until when that counts. */
    _Atomic int64_t offset_us;
    _Atomic uint64_t offset_until_ns;
};

/* Errors as job_start. The node stops the job. */
SHOAL_MUST_CHECK enum shoal_err node_expiry_start(struct node *n, struct errbuf *why);
/* The time of reads, as struct expiry_clock has it. */
int64_t node_expiry_now_us(void *node);
/* By the keeper, with the node's mutex held. */
void node_expiry_look(struct node *n);

/* Deletes all that has expired in a collection (empty: in any), where this node leads. Blocks.
 * Returns the last failure; the other shards are done all the same. */
SHOAL_MUST_CHECK enum shoal_err node_expire(struct node *n, struct slice collection,
                                            uint64_t deadline_ns, struct errbuf *why);
/* The same as a call, whose request is the name as a struct slice. It needs CLUSTER_0_7. */
extern const struct rpc node_expire_rpc;

#endif
