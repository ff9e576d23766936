/* Replica rule: what a node does about its replica of a shard, by the catalog's map and by what its
 * disk has. The node carries it out, and so does the simulation.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_REPLICA_RULE_H
#define SHOAL_SERVER_REPLICA_RULE_H

#include "server/catalog/catalog.h"

struct replica_files {
    bool has_log;
    bool has_dir;
    uint64_t lost_below; /* as log_loss_read says */
    bool is_map_current; /* The map is at least as late as the join of this process. */
};

enum replica_opening {
    REPLICA_OPENS,
    /* It has lost its log, so it does not know what it has acknowledged and whom it has voted for.
     * As the same member it could elect a leader that lacks acknowledged writes. It tells the
     * catalog that it is gone (catalog_command_lose), and comes as a new member. */
    REPLICA_IS_LOST,
    REPLICA_IS_GONE, /* the catalog knows that already */
    /* It was the only one. It is not begun anew: it would be empty, and nobody would notice. */
    REPLICA_LACKS_LOG,
    REPLICA_LACKS_DIR,
    /* It has no files, and the node may have removed them by a later map than it has recalled at
     * its start. Begun anew, it would take writes for a shard that has moved away. */
    REPLICA_AWAITS_MAP
};

/* Says whether the replica of this node may be opened. */
enum replica_opening replica_rule_open(const struct catalog_shard *shard, uint64_t node,
                                       const struct replica_files *files);

/* What an open replica knows of its raft group. */
struct replica_view {
    bool is_in_place; /* it leads, and the members are those that the map wants */
    bool is_led;
    uint64_t now_ns;
};

enum replica_move {
    REPLICA_RESTS,
    REPLICA_WAITS,
    REPLICA_SETTLES,   /* propose the command; once it is taken, the replicas are in place */
    REPLICA_GIVES_UP,  /* propose the command, which gives up the other one of two */
    REPLICA_GOES_ALONE /* force the group down to this member, unless it has one beyond
                          catalog_shard.members: the map may be an old one */
};

/* Says how the group gets to the members that the map wants. *unled_ns is the replica's memory,
 * and 0 at first. Appends the command, if any. */
enum replica_move replica_rule_move(const struct catalog_collection *of,
                                    const struct catalog_shard *shard, uint64_t node,
                                    const struct replica_view *view, uint64_t *unled_ns,
                                    struct buf *command);

#endif
