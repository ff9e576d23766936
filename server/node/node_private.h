/* The inside of a node. Private to
 *     node.c            opening and closing the node, and what others ask of it
 *     node_keeper.c     its keeper, the job that follows the map
 *     node_answer.c     what other processes ask of its shards
 *     node_opening.c    how a shard is opened
 *     node_health.c     replicas that are behind, or damaged
 *     node_raft.c       messages of all raft groups, the watch of their links, and resigning
 *     node_claim.c      whether its data directory is its own, and of this cluster
 *     node_join.c       what it tells the catalog of itself
 *     node_quota.c      whether it uses more than its quotas allow
 *     node_expiry.c     when points expire, and their deletion
 *     eraser.c          when deleted data leaves the files
 *     node_leftovers.c  what is left of shards that were deleted while the node was away */
#ifndef SHOAL_SERVER_NODE_PRIVATE_H
#define SHOAL_SERVER_NODE_PRIVATE_H

#include "base/job.h"
#include "base/thread.h"
#include "query/channel.h"
#include "server/catalog/control/membership.h"
#include "server/directory/vitals.h"
#include "server/node/node.h"
#include "server/node/node_expiry.h"
#include "server/node/node_quota.h"
#include "server/node/node_shards.h"

struct shard_split;
struct store_reserve;

/* Shards that stay open. Each takes some hundred kilobytes, and four descriptors beside those of
 * its segments. */
#define NODE_OPEN_MAX 256u

/* Wait before a shard that could not be opened is tried again. */
#define NODE_REOPEN_MS 2000u

/* For the catalog to take a command. */
#define NODE_PROPOSE_WAIT_NS UINT64_C(5000000000)

struct node {
    struct node_config config; /* strings owned */
    struct channel_source source;
    struct node_pictures *pictures;
    struct node_restores *restores;
    struct raft_post *post; /* NULL without a transport */
    struct shard_split *split;
    struct store_reserve *reserve; /* of all shards */
    struct job keeper;
    struct job link_watch;
    struct node_expiry expiry;
    atomic_bool is_refilling; /* as the membership says */
    /* the link watch's */
    unsigned probes;
    bool must_check_links;
    uint64_t catalog_heard_ns; /* when the map was last found current */
    bool may_be_replaced;      /* as for shard_renew_lease */
    /* the keeper's */
    struct membership membership;
    bool is_told;            /* that it cannot replace a node yet */
    bool is_zone_unproved;   /* Another node does not believe its --zone. */
    uint64_t zone_check_ns;  /* when it next asks one */
    size_t zone_checks;      /* how many it has asked */
    bool has_removed_marked; /* node__remove_leftovers has done that */
    bool is_tidy;            /* The leftovers are removed. */
    bool is_crowded;         /* Shards had to be closed, so any request may open one too many. */
    uint64_t swept_epoch;    /* of the map by which stray copies were last removed */
    /* any thread's */
    _Atomic uint64_t lost_below; /* as log_loss_read says */
    _Atomic uint64_t used_ms;    /* of the monotonic clock: when any shard was last used */
    struct mutex mutex;
    struct cond changed;
    /* guarded by mutex */
    uint64_t id;
    uint64_t joined_epoch;   /* This map shows the join of this process; 0: none does yet. */
    struct catalog_map *map; /* that the shards are of */
    struct node_shards shards;
    bool is_moving;       /* some shard's replicas come or go: each look is a step of that */
    bool has_work;        /* some shard is to leave, to be told of a change, or out of service */
    uint64_t looked_upto; /* the id up to which all were open since the last round began */
    uint64_t next_round_ns;
    bool some_begin;               /* replicas that have not caught up since they were opened */
    uint64_t looked_ns;            /* at all replicas */
    size_t full_nodes;             /* When their number changes, the next look does not wait. */
    struct errbuf refusal;         /* why it serves nothing, for good; SHOAL_OK: it does */
    struct node_quota_state quota; /* as it was last measured */
    uint64_t quota_revision;       /* of the record that it was held to then */
    bool stopping;
};

/* Proposes a printed command, waits for NODE_PROPOSE_WAIT_NS at most, and releases the command.
 * `value` may be NULL. */
enum shoal_err node__propose(const struct node *n, struct buf *command, uint64_t *value,
                             struct errbuf *why);
void node__set_gauge(const struct node *n, const struct metric_desc *desc, size_t value);
/* `asker` is the zone that the asking process has shown, or NULL. SHOAL_EDENIED: it may not have
 * the shard's data. SHOAL_EUNAVAILABLE: a write would reach a replica outside the zones. */
SHOAL_MUST_CHECK enum shoal_err node__check_zones(struct node_shard *h, const char *asker,
                                                  bool writes, struct errbuf *why);
/* Hands a frame's letters to the replicas, and appends the reply. A letter that finds no open shard
 * is lost, which raft makes up for. */
enum shoal_err node__answer_letters(struct node *n, const struct frame *f, struct buf *reply,
                                    struct errbuf *why);
/* Mutex held. Takes what is new in the catalog's map. Without memory the same is tried again. */
void node__follow_map(struct node *n);
/* Mutex held, and given away meanwhile. Opens a closed shard, or keeps why that failed. */
enum shoal_err node__open_shard(struct node *n, struct node_shard *h, struct errbuf *why);
/* Mutex held. It is out of service, and is tried again later. */
void node__note_failure(struct node *n, struct node_shard *h, enum shoal_err rc,
                        const struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err node__shard_dir(const struct node *n, uint64_t id,
                                                char out[DISK_PATH_MAX], struct errbuf *why);
struct shard_config node__shard_config(const struct node *n, const struct node_shard *h,
                                       const struct catalog_collection *of, const char *dir);
/* Returns the collection that has the shard, or NULL. */
struct catalog_collection *node__collection_of(const struct catalog_map *m, uint64_t shard);
/* Returns whether the node knows the shard, which may be leaving. Takes the mutex. */
bool node__holds(struct node *n, uint64_t shard);
/* The collection has it. */
const struct catalog_shard *node__shard_of(const struct catalog_collection *c, uint64_t id);
/* New vectors are there when this returns, or are tried again with the next look at the map. */
enum shoal_err node_shard__bring_schema(const struct node_shard *h,
                                        const struct catalog_collection *of, struct shard *shard);
/* By the node's keeper. Mutex held, and given away meanwhile. True: to be called again soon. */
bool node__look_at_replicas(struct node *n);
/* As shard_remove, but the directory goes to <data>/damaged or <data>/diverged. */
SHOAL_MUST_CHECK enum shoal_err node__put_aside(const struct node *n,
                                                const struct shard_config *shard,
                                                struct errbuf *why);
/* Without the mutex. Closes it, if it is open; nobody uses it. Files that were fetched from another
 * replica take the place of its own, unless it leaves. */
void node_shard__close(struct node_shard *h);
/* By the node's keeper, without the mutex. While the catalog has no leader, a node that was there
 * before serves what it held, and joins later. Returns its id; 0: the node stops, or is refused. */
uint64_t node__join(struct node *n);
/* Joins, if it has not; tells when there is no room for another shard here, and when there is.
 * False: another process has taken this node's place. */
bool node__tell_catalog(struct node *n);
/* Tells the shards how much disk space their merges may plan with. */
void node__plan_large_segments(struct node *n);
/* Removes what is left of shards that were deleted while the node was away. Once it has joined, so
 * that the map is a late one. False: the map cannot tell yet. */
bool node__remove_leftovers(struct node *n, const struct catalog_map *m);
/* By the node's keeper, without the mutex; may ask another process. SHOAL_ECONFLICT: the node is
 * refused from now on. SHOAL_EUNAVAILABLE: it takes a map to tell. */
SHOAL_MUST_CHECK enum shoal_err node__check_claim(struct node *n, struct errbuf *why);
/* The node serves nothing from now on, for this reason. */
void node__refuse(struct node *n, const struct errbuf *why);
/* Refuses the node, and every later start with its data directory. */
void node__expel(struct node *n, const struct errbuf *why);
/* One round of the keeper. */
enum shoal_err node__keep(void *node, struct errbuf *why);
/* One probe of the links, which wakes quiescent replicas when one has changed. */
enum shoal_err node__watch_links(void *node, struct errbuf *why);

#endif
