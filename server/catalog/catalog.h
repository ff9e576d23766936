/* Catalog: what collections there are, of what shape, and which node holds which shard.
 *
 * It is a small state machine over a replicated log of its own: every change is an entry, applied
 * in order and durable before it is answered. One process begins with it; in a cluster of three or
 * more others have a copy, too (catalog_group.h). This is one such copy. The processes without one
 * ask over the wire (directory.h), and go on serving with the last map they saw while no catalog
 * answers.
 *
 * Threads: any. Returned snapshots are immutable and reference-counted. */
#ifndef SHOAL_SERVER_CATALOG_H
#define SHOAL_SERVER_CATALOG_H

#include "base/clock.h"
#include "base/err.h"
#include "base/json/json.h"
#include "base/rand.h"
#include "base/scope.h"
#include "base/slice.h"
#include "index/index.h"
#include "shard/shard.h"
#include "wire/handshake.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* In log.mdb: of the process that began with the catalog, and of one that got its copy later. */
#define CATALOG_GROUP 1
#define CATALOG_GROUP_JOINED 2
/* Groups of shards begin here. */
#define CATALOG_FIRST_SHARD 16
/* From CLUSTER_0_7 on, those that sleep count only for the next. */
#define CATALOG_COLLECTIONS_MAX 10000
#define CATALOG_SLEEPERS_MAX 100000
/* So many more may be pending because they wake (catalog_sleep.h). */
#define CATALOG_WAKING_MAX 256
#define CATALOG_BEDS_LEN 1024
#define CATALOG_NODES_MAX 64
#define CATALOG_NAME_MAX 255
/* Bytes of the map as text: it travels as one message (WIRE_MESSAGE_MAX). */
#define CATALOG_TEXT_MAX (48u << 20)

struct catalog;
struct catalog_beds;
struct catalog_command;
struct log_store;
struct wipe_wait;

struct catalog_replica {
    uint64_t node;   /* catalog_node.id */
    uint64_t member; /* of the shard's raft group, 1.. */
    bool joined;     /* the group was there before it */
    bool comes;      /* it is no full member yet */
    bool leaves;     /* it goes when the others have what it has */
    bool is_gone;    /* it leaves for good, and the other one of two goes on without it */
};

#define CATALOG_REPLICAS_MAX 5
/* Where it is not said. */
#define CATALOG_REPLICAS_DEFAULT 3
struct catalog_shard {
    uint64_t id;         /* raft group of the shard, unique in the cluster */
    size_t wanted;       /* replicas that it is to have, as far as there are nodes; 0: as many as it
                            has, since earlier versions did not keep the number */
    size_t replicas_len; /* 1.., on different nodes */
    struct catalog_replica replicas[CATALOG_REPLICAS_MAX];
    uint64_t members;   /* given so far: none comes twice */
    char *key;          /* its shard key, as JSON; NULL: none */
    bool restored;      /* made from a snapshot: when its files are missing it is not begun anew */
    uint32_t slots_end; /* as in struct collection_shard */
    uint32_t parts;     /* it is to be split into so many (catalog_split.h); 0: it is not */
    const struct zone_set *zones; /* its collection's; NULL: anywhere */
    uint64_t fills; /* it is a part of this shard, and has not all of it yet; 0: it serves */
};

enum catalog_sleep_state { CATALOG_AWAKE, CATALOG_CLOSING, CATALOG_ASLEEP, CATALOG_WAKING };

/* catalog_sleep.h explains it. A collection that has never begun to sleep has zeros. */
struct catalog_sleep {
    enum catalog_sleep_state state;
    uint64_t turn;   /* by which its shards were last closed or opened (shard_set_closed) */
    uint64_t object; /* names its snapshot in the store; 0 while it is awake */
    uint64_t points; /* of the snapshot, as is the sum */
    char sha256[65];
    bool is_sealed; /* It answers reads where it is. Releases before 0.7.0 stored a file. */
};

/* Maps share their collections: none is changed once it is in a map that others can see. */
struct catalog_collection {
    atomic_uint refs;
    char *text; /* as JSON: how it is kept and how it travels */
    size_t text_len;
    char *name;
    uint64_t revision; /* the map's epoch when it was last changed: no other state of a collection,
                          of this name or another, has the same */
    struct schema schema;
    struct shard_options options;
    size_t shards_len; /* 1..COLLECTION_SHARDS_MAX of query/collection.h; 0 while it sleeps */
    struct catalog_shard *shards;
    bool keyed;            /* those who write say by keys where points lie (query/collection.h) */
    char *settings;        /* as settings.h prints them */
    struct zone_set zones; /* as the settings say */
    struct catalog_sleep sleep;
};

/* A collection that is being restored stands in the map under a name that no user can give, so that
 * its shards have ids and places. Its nodes make them aside and open none; catalog_command_install
 * turns it into a collection in one step. */
#define CATALOG_PENDING "/restore/"
static inline bool catalog_is_pending(const struct catalog_collection *c)
{
    return c->name[0] == '/';
}

/* A collection that sleeps has no shards. It keeps `shards[0].id`, by which it is told from another
 * of the same name. */
static inline bool catalog_is_asleep(const struct catalog_collection *c)
{
    return c->sleep.state == CATALOG_ASLEEP;
}

struct catalog_node {
    uint64_t id;    /* 1.. */
    char *name;     /* unique */
    char *identity; /* made once for its data directory: who comes back with it is the same node */
    char *url;      /* where it serves shards; may change when it comes back */
    bool leaves;    /* it gets no shard, and goes when it holds none */
    bool drains;    /* the same, but it stays */
    bool is_lost;   /* it was away for so long that its replicas are made anew elsewhere */
    bool is_full;   /* it has no room for another shard */
    bool is_away;   /* set while a command is applied whose sender does not reach it */
    bool can_seat;  /* it has offered to hold a copy of the catalog */
    char zone[ZONE_NAME_MAX + 1]; /* its trust zone; empty: none */
};

/* Returns what is dialled to reach this node and no other process. */
static inline struct address catalog_node_address(const struct catalog_node *n)
{
    return address_in_zone(address_make(n->url, n->identity).text, n->zone);
}

/* Who has a copy of the catalog. */
struct catalog_group {
    uint64_t cluster;           /* its id; 0: there is one copy, and all below is 0 */
    uint64_t revision;          /* the map's epoch when the group was last changed */
    struct catalog_shard seats; /* its members, as the replicas of a shard; without id and key */
    /* The process that began with the catalog, if it is no node. Its replica is on node 0. */
    char *home_identity;
    char *home_url;
};

/* A command that was applied, so that it is not applied again when it comes twice. */
struct catalog_done {
    uint64_t op; /* the asker's own number for it */
    uint64_t value;
};

/* A replica that is to move, when its turn comes. */
struct catalog_step {
    uint64_t shard; /* catalog_shard.id */
    uint64_t from;  /* nodes */
    uint64_t to;
};

/* Another name of a collection. */
struct catalog_alias {
    char *name;
    char *collection;
};

/* One consistent picture. */
struct catalog_map {
    uint64_t cluster;    /* its id (catalog_cluster_id); 0: not known */
    uint64_t epoch;      /* grows with every change */
    uint64_t next_shard; /* ids not yet given out */
    uint64_t next_node;
    uint32_t cluster_version; /* as cluster_version.h says */
    size_t nodes_len;
    struct catalog_node *nodes;
    size_t collections_len;
    size_t collections_cap;
    struct catalog_collection **collections; /* sorted by name */
    size_t text_len;                         /* of the collections' texts, with what divides them */
    /* The places in `collections` of those that do not sleep, ascending. Until the map is sealed it
     * also has those that were added or changed. What runs for each map walks only these. */
    size_t *active;
    size_t active_len, active_cap;
    struct catalog_beds *beds; /* These two are private to catalog_beds.h. */
    uint64_t changed_beds[CATALOG_BEDS_LEN / 64];
    uint64_t collections_sum; /* of their names and revisions */
    size_t aliases_len;
    struct catalog_alias *aliases; /* sorted by name; none is a collection's name */
    struct catalog_group group;
    /* The data directories that the last recoveries went on without (catalog_recovery.h). */
    size_t expelled_len;
    uint64_t expelled[CATALOG_NODES_MAX];
    size_t steps_len; /* at most CATALOG_STEPS_MAX */
    struct catalog_step *steps;
    size_t
        done_len; /* at most CATALOG_DONE_MAX, the last ones; only copies of the catalog have it */
    struct catalog_done *done;
    size_t discarded_len;
    uint64_t *discarded; /* objects that are to be removed from the store (catalog_sleep.h) */
    size_t fences_len;
    struct catalog_fence *fences; /* of dropped shards, oldest first (catalog_fence.h) */
    size_t tenants_len, tenants_cap;
    struct catalog_tenant **tenants; /* sorted by name (catalog_tenants.h) */
    uint64_t tenants_sum;            /* of their records, as the catalog's file has it */
    size_t records_len;
    size_t records_cap;
    struct catalog_record **records; /* sorted by kind and name (catalog_records.h) */
    uint64_t records_sum;            /* as the catalog's file has it */
    struct catalog_ledger *ledger;   /* of copies of the catalog; NULL: empty (catalog_ledger.h) */
    uint64_t ledger_sum;             /* likewise */
    bool has_parts;                  /* some shard does not serve yet */
    atomic_uint refs;
};

/* How many of its shards serve: the first ones. The others are parts that are being filled
 * (catalog_split.h). */
size_t catalog_serving_len(const struct catalog_collection *c);
/* For who holds one for longer than its map. */
void catalog_collection_ref(struct catalog_collection *c);
void catalog_collection_unref(struct catalog_collection *c); /* NULL is fine */
SCOPE_POINTER(struct catalog_collection, catalog_collection_unref);

void catalog_map_ref(struct catalog_map *m);
void catalog_map_unref(struct catalog_map *m); /* NULL is fine */
SCOPE_POINTER(struct catalog_map, catalog_map_unref);
/* Not one that is pending. */
const struct catalog_collection *catalog_map_find(const struct catalog_map *m, struct slice name);
/* The pending one that is called so. */
const struct catalog_collection *catalog_map_pending(const struct catalog_map *m,
                                                     struct slice name);
/* By its name or an alias. */
const struct catalog_collection *catalog_map_resolve(const struct catalog_map *m,
                                                     struct slice name);
/* NULL: the node has none. */
const struct catalog_replica *catalog_shard_on(const struct catalog_shard *shard, uint64_t node);
const struct catalog_node *catalog_map_node(const struct catalog_map *m, uint64_t id);
/* The node with this data directory; NULL: none. */
const struct catalog_node *catalog_map_identity(const struct catalog_map *m, const char *identity);
/* How many shards a node holds. */
size_t catalog_map_held(const struct catalog_map *m, uint64_t node);
/* An empty map; a copy to be changed and published. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err catalog_map_new(struct catalog_map **out);
SHOAL_MUST_CHECK enum shoal_err catalog_map_copy(const struct catalog_map *m,
                                                 struct catalog_map **out);
/* Calls `each` for every collection that differs, by name, with what it was and is; NULL: it was
 * not there, or is not. Ends with the first failure. */
typedef enum shoal_err catalog_change_fn(void *arg, struct catalog_collection *was,
                                         struct catalog_collection *is, struct errbuf *why);
enum shoal_err catalog_map_compare(const struct catalog_map *was, const struct catalog_map *is,
                                   catalog_change_fn *each, void *arg, struct errbuf *why);
/* The map as one JSON text and back: how it travels to other processes. */
enum shoal_err catalog_map_print(const struct catalog_map *m, struct buf *out);
SHOAL_MUST_CHECK enum shoal_err catalog_map_parse(struct slice json, struct catalog_map **out,
                                                  struct errbuf *why);
/* The same for a process that has `base`: the text has only the collections that differ from it.
 * Parsing takes a whole map too, and `base` may then be NULL. */
enum shoal_err catalog_map_print_since(const struct catalog_map *m, const struct catalog_map *base,
                                       struct buf *out);
SHOAL_MUST_CHECK enum shoal_err catalog_map_parse_since(struct slice json,
                                                        const struct catalog_map *base,
                                                        struct catalog_map **out,
                                                        struct errbuf *why);

/* Private to the catalog: applies one kind of command (catalog_apply.h) to a copy of the map, or
 * refuses it. */
typedef enum shoal_err catalog_apply_fn(struct catalog_map *m, struct catalog_command *cmd,
                                        struct errbuf *why);

struct catalog_config {
    const char *dir; /* catalog.mdb lies here */
    struct log_store *log;
    uint64_t log_group;   /* 0: CATALOG_GROUP */
    const char *identity; /* of this data directory, by which it finds itself among the members */
    /* A map that has this process as a new member. NULL: this copy is there, or begins the catalog.
     */
    const struct catalog_map *joins;
    /* The map with which the catalog begins anew, in a directory without a copy, and whose group is
     * this process alone (catalog_recovery.h). NULL: it does not. */
    struct catalog_map *founds;
    bool needs_others; /* a copy that never had any does not count: SHOAL_ENOTFOUND */
    /* As in struct rlog_config; NULL: there are no others. */
    void (*send)(void *arg, uint64_t to, struct slice message);
    void *send_arg;
    const struct clock *clock;
    const struct rand_source *rand;
    size_t text_len_max; /* of the map as text; a command that makes it longer is refused with
                            SHOAL_EFULL. 0: CATALOG_TEXT_MAX */
};

/* SHOAL_ENOTFOUND: the members are others by now, or this one has lost its log. */
SHOAL_MUST_CHECK enum shoal_err catalog_open(const struct catalog_config *config,
                                             struct catalog **out, struct errbuf *why);
void catalog_close(struct catalog *c); /* NULL is fine */
SCOPE_POINTER(struct catalog, catalog_close);
/* The present map, with a reference for the caller. */
struct catalog_map *catalog_map_get(struct catalog *c);

/* `changed` is called after each change, on the catalog's own thread: be short, and do not call
 * back. NULL ends it, and waits for a call under way. */
void catalog_listen(struct catalog *c, void (*changed)(void *arg), void *arg);

struct catalog_create {
    struct slice name; /* 1..CATALOG_NAME_MAX bytes, no '/', no control characters */
    struct schema schema;
    struct shard_options options;
    size_t shards_len;   /* dealt round robin over the nodes that are registered */
    size_t replicas_len; /* of each, as catalog_shard.wanted. 0: CATALOG_REPLICAS_DEFAULT */
    struct slice settings;
    bool keyed;              /* begins with one shard; catalog_keys.h has the commands for more */
    const char *const *keys; /* of a restore: those of its shards, as struct catalog_shard */
    const uint32_t *slots_ends; /* likewise; NULL: even */
    bool wakes;                 /* of a restore: it will replace a collection that sleeps */
    bool restored;              /* not of commands, which say so by being another */
};

/* What a collection becomes. Whoever asks has looked at one state of it, made the next one from
 * that, and says which it was: when another change came first, this one is refused with
 * SHOAL_ECONFLICT, to be made again from the new state. So no change is lost, and the state machine
 * need not know what a setting means. */
struct catalog_update {
    struct slice name;
    uint64_t revision;    /* of the state that was looked at */
    struct schema schema; /* the same spaces; others only at the end */
    struct shard_options options;
    struct slice settings;
    /* Of each shard; 0: as many as there are. Others come to the nodes that hold the fewest shards,
     * as far as there are nodes, or the last ones leave. */
    size_t replicas_len;
};

/* Commands: the changes a catalog can be asked for, as the JSON that travels and is logged. */
enum shoal_err catalog_command_create(struct buf *out, const struct catalog_create *create);
/* The command's value is the new revision. */
enum shoal_err catalog_command_update(struct buf *out, const struct catalog_update *update);
/* first_shard: only the collection that begins with this shard, as the create command's value says,
 * not one that took its name since; 0: whichever has the name. */
enum shoal_err catalog_command_delete(struct buf *out, struct slice name, uint64_t first_shard);
/* Begins a restore: `create` with a name of CATALOG_PENDING and something of the asker's own. The
 * command's value is the first shard's id. catalog_command_delete ends it without a result. */
enum shoal_err catalog_command_prepare(struct buf *out, const struct catalog_create *create);
/* Gives the pending collection the name, in the place of the one whose first shard is `replaces`
 * (0: there is none of that name). SHOAL_ECONFLICT when the name is not of that any more;
 * SHOAL_ENOTFOUND when nothing is pending under that name. */
enum shoal_err catalog_command_install(struct buf *out, struct slice pending, struct slice name,
                                       uint64_t replaces);
/* The only shard of the pending collection takes the place of the shard with this id, and gets its
 * further replicas on the nodes that had that one. SHOAL_ENOTFOUND: it is gone, or nothing is
 * pending under that name. SHOAL_ECONFLICT: it is being split, or the collection has changed in a
 * way that the new shard has missed. */
enum shoal_err catalog_command_install_shard(struct buf *out, struct slice pending,
                                             struct slice collection, uint64_t shard);
/* `actions` as catalog_aliases_check wants them: all or none of them come to hold. */
enum shoal_err catalog_command_aliases(struct buf *out, struct json_value actions);
/* Registers a node, or renews the URL of the node with this identity. The command's value is the
 * node's id. Refused with SHOAL_ECONFLICT when another node has the name. */
enum shoal_err catalog_command_join(struct buf *out, const char *name, const char *identity,
                                    const char *url);
/* Joins likewise, and gives a node that is there already this name. */
enum shoal_err catalog_command_rename(struct buf *out, const char *name, const char *identity,
                                      const char *url);
/* Joins likewise, and takes back the removal of a node that is there already. */
enum shoal_err catalog_command_stay(struct buf *out, const char *name, const char *identity,
                                    const char *url);

/* Proposes a command and waits until it is durable and applied. The refusals: SHOAL_EEXISTS,
 * SHOAL_ENOTFOUND, SHOAL_EVALIDATION, SHOAL_EUNAVAILABLE (no node to place shards on).
 * SHOAL_ENOTLEADER: another copy takes it. SHOAL_EPROTO: no command. *value is the command's own.
 * deadline_ns: real monotonic clock. */
SHOAL_MUST_CHECK enum shoal_err catalog_propose(struct catalog *c, struct slice command,
                                                uint64_t deadline_ns, uint64_t *value,
                                                struct errbuf *why);

/* Waits until this copy has every change that was acknowledged before the call.
 * SHOAL_ENOTLEADER: it hears no leader. */
SHOAL_MUST_CHECK enum shoal_err catalog_read(struct catalog *c, uint64_t deadline_ns,
                                             struct errbuf *why);

/* Between the copies: */
uint64_t catalog_member(const struct catalog *c); /* this one */
uint64_t catalog_leader(struct catalog *c);       /* member; 0: none is known */
uint64_t catalog_leads(struct catalog *c);        /* raft's term; 0: another one leads, or none */
/* As rlog_receive and rlog_set_members. */
void catalog_receive(struct catalog *c, struct slice message);
SHOAL_MUST_CHECK enum shoal_err catalog_set_members(struct catalog *c, const uint64_t *members,
                                                    size_t len);
/* As rlog_resign. */
bool catalog_resign(struct catalog *c);
/* Removes a copy that is closed, or was never there. */
SHOAL_MUST_CHECK enum shoal_err catalog_remove(const char *dir, struct log_store *log,
                                               uint64_t log_group, struct errbuf *why);
/* Erases what the copy has of dropped collections and deleted tenants: wipes catalog.mdb and cuts
 * the log, if anything was dropped since the last time, or `always`. The call blocks. Errors are
 * those of store_wipe and rlog_erase. */
SHOAL_MUST_CHECK enum shoal_err catalog_erase(struct catalog *c, bool always,
                                              const struct wipe_wait *wait, struct errbuf *why);

/* The log of a copy differs from that of the majority after one of them was started from an older
 * copy of its disk.
 *
 * Mostly the majority lacks only that leaders were elected and nodes were started, and the copy is
 * simply replaced (catalog_seat.c). If it lacks other commands, it may give out the ids of this
 * node's shards again. Then catalog_has_diverged is true, and the node stops (node_claim.c). */

/* Returns whether the other copies went on without commands that this one has applied. */
bool catalog_has_diverged(struct catalog *c);
/* Returns whether the copy has lost against a majority, whatever that lacks. */
bool catalog_is_outvoted(struct catalog *c);
/* Returns whether the copy is the older one, and lacks commands that it has acknowledged to the
 * present leader, which therefore never sends them again. */
bool catalog_has_forgotten(struct catalog *c);
/* Returns whether this map may be of a majority that lacks commands of this copy. A node that
 * followed it would delete the shards that these commands have made. */
bool catalog_doubts_map(struct catalog *c, const struct catalog_map *m);

#endif
