/* Engine: the data side of one process: its log, its share of the catalog, the shards it holds,
 * and the gateway to all collections. No sockets are opened here; fronts (HTTP, NNG) stand on top,
 * and so does the embedded client, which needs nothing else.
 *
 *     <data>/identity        who this data directory is, made once
 *     <data>/log.mdb         write-ahead log of every group
 *     <data>/catalog.mdb     the catalog, where a cluster began; copies lie in <data>/catalog/
 *     <data>/shards/<id>/    one directory per shard
 *     <data>/cache/          files without names, of the store cache
 *
 * Threads: open and close from one thread; the parts it hands out as their headers say. */
#ifndef SHOAL_SERVER_ENGINE_H
#define SHOAL_SERVER_ENGINE_H

#include "base/err.h"
#include "base/master_keys.h"
#include "base/metrics.h"
#include "server/directory/catalog_seat.h"
#include "server/directory/directory.h"
#include "server/gateway/gateway.h"
#include "server/gateway/peers.h"
#include "server/gateway/store_cache.h"
#include "server/node/node.h"
#include "shard/upkeep/build_budget.h"
#include "wire/transport.h"

#include <stdbool.h>
#include <stdint.h>

enum engine_role { ENGINE_GATEWAY = 1 << 0, ENGINE_NODE = 1 << 1, ENGINE_CATALOG = 1 << 2 };

struct engine_config {
    const char *data_dir;    /* made when missing */
    unsigned roles;          /* enum engine_role, or-ed; at least one */
    const char *name;        /* NULL: "node-" and the identity's first digits */
    const char *url;         /* where other processes reach this one; "" when they do not */
    const char *catalog_url; /* the seeds, with commas between; needed without ENGINE_CATALOG */
    /* All outlive the engine. */
    struct transport *transport;
    struct transport *breaker; /* over it, for the messages of raft; NULL: none is needed */
    struct peers *peers;
    struct limiter *limiter; /* NULL: no limits */
    void *module;            /* as in struct gateway_config */
    struct metrics *metrics;
    const struct clock *clock;
    const struct rand_source *rand;

    unsigned builder_threads;          /* merges at once; 0: 1 */
    struct build_budget_config budget; /* but for merges_max */
    struct shard_scrub scrub;          /* of each shard */
    uint64_t log_bytes_keep;           /* of each shard; 0: 64 MiB */
    uint64_t copy_bytes_per_s;         /* as in struct node_config */
    uint64_t erase_within_ms;          /* as in struct eraser_config */
    uint64_t replace_after_ms;         /* of nodes that stay away; 0: ENGINE_REPLACE_AFTER_MS */
    struct store_cache_config store_cache;
    struct key_source publication_keys; /* is borrowed until the end */
    const char *publication_roots;      /* as publication_place.h has them; NULL: none */
};

/* How long a node may be away until its replicas are made anew on others. */
#define ENGINE_REPLACE_AFTER_MS (UINT64_C(10) * 60 * 1000)

struct engine;

/* Returns when the catalog is open, if it lives here; joining and opening shards go on in the
 * background (engine_wait_ready). SHOAL_EBUSY: another process uses the directory. */
SHOAL_MUST_CHECK enum shoal_err engine_open(const struct engine_config *config, struct engine **out,
                                            struct errbuf *why);
/* As eraser_finish. It comes before engine_stop. */
void engine_finish_erasing(struct engine *e);
/* Ends every wait with SHOAL_ECANCELED; call it before the fronts are drained. Idempotent. */
void engine_stop(struct engine *e);
/* Others lead from now on what this process led. After engine_stop, when the requests of its own
 * clients have ended, so that none of them fails over it; before the fronts close. Waits for the
 * handovers, 1.5 s at most. */
void engine_resign(struct engine *e);
/* No request is under way. NULL is fine. */
void engine_close(struct engine *e);

/* Until the map is known and every shard of this node is open. SHOAL_ETIMEOUT says what is
 * missing. */
SHOAL_MUST_CHECK enum shoal_err engine_wait_ready(struct engine *e, uint64_t deadline_ns,
                                                  struct errbuf *why);

struct gateway *engine_gateway(struct engine *e);           /* NULL without its role */
struct snapshots *engine_snapshots(struct engine *e);       /* NULL without the gateway role */
struct publications *engine_publications(struct engine *e); /* likewise */
struct node *engine_node(struct engine *e);                 /* NULL without its role */
struct catalog_seat *engine_seat(struct engine *e);         /* NULL without data */
struct directory *engine_directory(struct engine *e);
const char *engine_name(const struct engine *e);

#endif
