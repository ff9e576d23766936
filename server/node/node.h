/* Node: the shards this process holds. It follows the directory: a shard that the map gives to
 * this node is opened when it is first asked for, one that a later map no longer has is closed and
 * removed. A shard that cannot be opened is out of service, says why, and is tried again; the
 * others go on.
 *
 * A shard directory that no map seen by this process ever named is left alone: a lost catalog must
 * not take the data with it. Only what the map of the same cluster has no more is removed
 * (node_leftovers.c).
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_NODE_H
#define SHOAL_SERVER_NODE_H

#include "base/clock.h"
#include "base/disk.h"
#include "base/err.h"
#include "base/metrics.h"
#include "base/pool.h"
#include "base/rand.h"
#include "server/directory/directory.h"
#include "shard/log/log_store.h"
#include "shard/shard.h"
#include "wire/transport.h"

#include <stdbool.h>
#include <stdint.h>

struct node;
struct node_shard;
struct frame;

struct node_config {
    const char *name;            /* copied */
    const char *identity;        /* copied; see catalog_node */
    const char *url;             /* where other processes reach it; copied */
    const char *dir;             /* shards lie in <dir>/shards/<id>; copied */
    bool is_new;                 /* the data directory was made by this start */
    struct directory *directory; /* outlives the node, as do all below */
    struct transport *transport; /* to other nodes; NULL: shards have one replica */
    struct transport *breaker;   /* over it, for the messages of raft */
    struct log_store *log;
    struct pool *builders;
    struct pool *awaited_builders;
    struct build_budget *budget;
    struct shard_scrub scrub;  /* of each shard, as is the next */
    uint64_t log_bytes_keep;   /* as in struct shard_config */
    uint64_t copy_bytes_per_s; /* of each shard that is fetched, at most; 0: no bound */
    uint64_t replace_after_ms; /* The catalog replaces a node that is silent for so long. */
    const struct disk *disk;
    const struct clock *clock;
    const struct rand_source *rand;
    struct metrics *metrics;
};

/* Returns whether a data directory has the files of any shard. */
bool node_has_shards(const struct disk *disk, const char *dir);
/* Returns the id of the cluster that a data directory was last used with, or 0. */
uint64_t node_read_cluster(const struct disk *disk, const char *dir);
/* Returns SHOAL_ECONFLICT for a data directory that has learned that it is expelled. */
SHOAL_MUST_CHECK enum shoal_err node_check_expelled(const struct disk *disk, const char *dir,
                                                    struct errbuf *why);

/* Returns at once; joining the catalog goes on in the background. */
SHOAL_MUST_CHECK enum shoal_err node_open(const struct node_config *config, struct node **out,
                                          struct errbuf *why);
/* Ends waits with SHOAL_ECANCELED, and builds. Does not wait for them. Idempotent. */
void node_stop(struct node *n);
/* Other nodes lead its shards from now on, where they have replicas. After node_stop, when its own
 * requests have ended. True: a handover is under way, as in rlog_resign. */
bool node_resign(struct node *n);
/* Every shard handle was released before. Closes the shards. NULL is fine. */
void node_close(struct node *n);

/* That deadlines are told by. */
const struct clock *node_clock(const struct node *n);
/* Given by the catalog; 0 until the node has joined. */
uint64_t node_id(struct node *n);
/* True when it has joined and no shard of the present map is out of service. */
bool node_ready(struct node *n);
/* Returns whether it has replaced a node whose replicas are still being made anew. */
bool node_is_refilling(struct node *n);
/* Waits until it has joined and knows its shards. SHOAL_ETIMEOUT, SHOAL_ECANCELED.
 * SHOAL_ECONFLICT: its data directory is of another cluster, or a copy of one that is in use. */
SHOAL_MUST_CHECK enum shoal_err node_wait_ready(struct node *n, uint64_t deadline_ns,
                                                struct errbuf *why);

/* Opens the shard if need be, or waits for whoever does. SHOAL_EUNAVAILABLE when this node
 * does not come to hold it by the deadline, or, once it has seen a map, within two seconds: whoever
 * asks has an older map, and finds the collection as it is now when it asks again. */
SHOAL_MUST_CHECK enum shoal_err node_shard_acquire(struct node *n, uint64_t shard,
                                                   uint64_t deadline_ns, struct node_shard **out,
                                                   struct errbuf *why);
struct shard *node_shard_get(struct node_shard *h);
/* Fills the answer to SHARD_INFO for a closed shard, with what it was like when it closed. False:
 * it is open, or was not open since the start or since its settings changed. */
bool node_shard_recall(struct node *n, uint64_t shard, struct arena *arena,
                       struct shard_answer *out);
void node_shard_release(struct node_shard *h);
SCOPE_POINTER(struct node_shard, node_shard_release);

/* The node's shards for local channels. Lives as long as the node. */
struct channel_source;
const struct channel_source *node_source(struct node *n);

/* Answers the wire's SHARD_* messages and those of raft, on the caller's thread. */
void node_answer(struct node *n, struct transport_exchange *x, const struct frame *f);

#endif
