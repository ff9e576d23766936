/* Gateway: what the REST and the NNG front both stand on: collections by name, admission, and the
 * way to the catalog and the nodes.
 *
 * A front turns its bytes into a call here or in query/query.h and turns the result back into
 * bytes; nothing below knows which front asked.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_GATEWAY_H
#define SHOAL_SERVER_GATEWAY_H

#include "base/clock.h"
#include "base/err.h"
#include "base/json/json.h"
#include "base/metrics.h"
#include "base/rand.h"
#include "base/slice.h"
#include "limit/limit.h"
#include "query/collection.h"
#include "query/query.h"
#include "server/catalog/catalog.h"
#include "server/catalog/catalog_keys.h"
#include "server/catalog/catalog_replicas.h"
#include "server/collection/collection_change.h"
#include "server/directory/tenant_change.h"

#include <stdbool.h>
#include <stdint.h>

struct gateway;

/* Whose budget a request counts against that brings no key which was checked. */
#define GATEWAY_TENANT_DEFAULT SLICE_LIT("default")

/* --- collections ---------------------------------------------------------------------------- */

/* Returns when every shard answers. SHOAL_EEXISTS, SHOAL_EVALIDATION, SHOAL_EFULL (a disk has no
 * room for its shard: the collection is taken back), SHOAL_ETIMEOUT. */
SHOAL_MUST_CHECK enum shoal_err gateway_create_collection(
    struct gateway *g, struct slice name, const struct collection_settings *settings,
    uint64_t deadline_ns, struct errbuf *why);
/* Creates a collection without waiting for its shards (gateway_await_collection). The id of its
 * first shard tells it from a later collection of that name. */
SHOAL_MUST_CHECK enum shoal_err gateway_propose_collection(
    struct gateway *g, struct slice name, const struct collection_settings *settings,
    uint64_t deadline_ns, uint64_t *first_shard, struct errbuf *why);
/* Returns when the catalog has the change, as collection_change does; the shards follow, and
 * gateway_collection_info tells when they have. They take other vectors by an OP_SET_SCHEMA, or
 * from their nodes. */
SHOAL_MUST_CHECK enum shoal_err gateway_change_collection(struct gateway *g, struct slice name,
                                                          collection_change_fn *change, void *arg,
                                                          uint64_t deadline_ns, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err gateway_delete_collection(struct gateway *g, struct slice name,
                                                          uint64_t deadline_ns, struct errbuf *why);
/* Deletes the collection only if it begins with this shard; 0 fits any. SHOAL_ENOTFOUND otherwise.
 */
SHOAL_MUST_CHECK enum shoal_err gateway_delete_collection_if(struct gateway *g, struct slice name,
                                                             uint64_t first_shard,
                                                             uint64_t deadline_ns,
                                                             struct errbuf *why);
/* A shard key more, with shards of its own and the payload indexes of the others; returns when they
 * answer. Or fewer, with all that lies there. Keys as collection_keys.h takes them. SHOAL_EINVAL:
 * the key is there, or is not; or the collection has none. */
SHOAL_MUST_CHECK enum shoal_err gateway_add_key(struct gateway *g, const struct catalog_key *key,
                                                uint64_t deadline_ns, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err gateway_drop_key(struct gateway *g, const struct catalog_key *key,
                                                 uint64_t deadline_ns, struct errbuf *why);
/* Sends a printed command of catalog_plan.h, catalog_replicas.h or catalog_tenants.h to the
 * catalog, unless printing it has failed, and releases it. Returns the command's refusals. */
SHOAL_MUST_CHECK enum shoal_err gateway_change_cluster(struct gateway *g, struct buf *command,
                                                       uint64_t deadline_ns, struct errbuf *why);
/* As tenant_change. */
SHOAL_MUST_CHECK enum shoal_err gateway_change_tenant(struct gateway *g, struct slice name,
                                                      tenant_edit_fn *edit, void *arg,
                                                      uint64_t deadline_ns, struct errbuf *why);
/* A command that makes shards (catalog.h), which come to lie on nodes that answer now, as far as
 * there are enough. As directory_propose. */
SHOAL_MUST_CHECK enum shoal_err gateway_place(struct gateway *g, struct slice command,
                                              uint64_t deadline_ns, uint64_t *value,
                                              struct errbuf *why);
/* Which nodes of the map answer now; as node_pings. */
void gateway_hear_nodes(struct gateway *g, const struct catalog_map *m,
                        bool answers[CATALOG_NODES_MAX]);
/* Waits until every shard answers; nodes open them as they see the map. */
SHOAL_MUST_CHECK enum shoal_err gateway_await_collection(struct gateway *g, struct slice name,
                                                         uint64_t deadline_ns, struct errbuf *why);
/* All or none of the actions (catalog_aliases_check) come to hold. SHOAL_EINVAL, SHOAL_EVALIDATION,
 * SHOAL_ENOTFOUND, SHOAL_EEXISTS, SHOAL_ETIMEOUT. */
SHOAL_MUST_CHECK enum shoal_err gateway_change_aliases(struct gateway *g, struct json_value actions,
                                                       uint64_t deadline_ns, struct errbuf *why);
/* The map as it is known here; release with catalog_map_unref. */
struct catalog_map *gateway_map(struct gateway *g);
/* Waits until the map is a later one than of this epoch. SHOAL_ETIMEOUT, SHOAL_ECANCELED. */
SHOAL_MUST_CHECK enum shoal_err gateway_wait_map(struct gateway *g, uint64_t epoch,
                                                 uint64_t deadline_ns);
/* A reference to the collection of this name or alias (collection_unref). SHOAL_ENOTFOUND:
 * "Collection `x` doesn't exist!". */
SHOAL_MUST_CHECK enum shoal_err gateway_collection(struct gateway *g, struct slice name,
                                                   struct collection **out, struct errbuf *why);
/* SHOAL_EDENIED: this process is outside the zones. gateway_collection checks the collection's. */
SHOAL_MUST_CHECK enum shoal_err gateway_check_zones(struct gateway *g, const struct zone_set *zones,
                                                    struct errbuf *why);
/* gateway_collection gives a collection that sleeps with its sealed shards, or wakes one that has
 * none. Both may take a while. This one refuses it with SHOAL_EUNAVAILABLE. */
SHOAL_MUST_CHECK enum shoal_err gateway_collection_if_awake(struct gateway *g, struct slice name,
                                                            struct collection **out,
                                                            struct errbuf *why);
/* Restores a collection that sleeps. SHOAL_ECONFLICT: a later map has another state of it. */
typedef enum shoal_err gateway_wake_fn(void *arg, const struct catalog_collection *c,
                                       uint64_t deadline_ns, struct errbuf *why);
/* Call it before requests come. Without it no collection wakes. */
void gateway_set_waker(struct gateway *g, gateway_wake_fn *wake, void *arg);
/* Opens a collection that sleeps in sealed shards (sealed_shelf.h). SHOAL_ECONFLICT as above. */
typedef enum shoal_err gateway_read_fn(void *arg, const struct catalog_collection *c,
                                       uint64_t deadline_ns, struct collection **out,
                                       struct errbuf *why);
void gateway_set_reader(struct gateway *g, gateway_read_fn *read, void *arg);
/* Tells whether the collection sleeps, or is not in the catalog, as a publication is not. A read
 * then adds no index that it can do without. */
bool gateway_is_sealed(struct gateway *g, struct slice name);
/* Gives a collection that the catalog lacks: an attached publication. If there is none either, it
 * returns SHOAL_ENOTFOUND and leaves `why` alone. */
typedef enum shoal_err gateway_find_fn(void *arg, struct slice name, struct collection **out,
                                       struct errbuf *why);
void gateway_set_finder(struct gateway *g, gateway_find_fn *find, void *arg);
/* Comes before a read. If the collection sleeps in sealed shards, it opens them within the
 * deadline, and makes sure that they have all that the session, which may be NULL, has seen. */
SHOAL_MUST_CHECK enum shoal_err gateway_prepare_read(struct gateway *g, struct slice name,
                                                     const struct session *session,
                                                     uint64_t deadline_ns, struct errbuf *why);
/* If the name is an alias, waits until the map has every change that was acknowledged before the
 * call. For another name it does so only after a pause (directory_catch_up). Writes and reads of
 * the latest state begin with it. SHOAL_EUNAVAILABLE. */
SHOAL_MUST_CHECK enum shoal_err gateway_confirm_alias(struct gateway *g, struct slice name,
                                                      uint64_t deadline_ns, struct errbuf *why);
/* SHOAL_EUNAVAILABLE: there is no map yet, which must not be taken for an empty cluster. */
SHOAL_MUST_CHECK enum shoal_err gateway_check_map(struct gateway *g, struct errbuf *why);
/* SHOAL_EUNAVAILABLE: the map is too old to say which keys of tenants hold. Never blocks. */
SHOAL_MUST_CHECK enum shoal_err gateway_check_keys(struct gateway *g, struct errbuf *why);

/* As query_info(), but the status is yellow at least while a shard has older settings. */
SHOAL_MUST_CHECK enum shoal_err gateway_collection_info(struct gateway *g, struct slice name,
                                                        uint64_t deadline_ns, struct arena *arena,
                                                        struct query_info *out, struct errbuf *why);

/* --- what the fronts need beside ------------------------------------------------------------- */

struct limiter *gateway_limiter(struct gateway *g); /* NULL: no limits configured */
struct metrics *gateway_metrics(struct gateway *g);
const struct clock *gateway_clock(struct gateway *g);
const struct rand_source *gateway_rand(struct gateway *g);
struct gateway_config;
const struct gateway_config *gateway_parts(struct gateway *g);
/* Returns why this process should get no requests, or NULL if it is ready. Never blocks. */
const char *gateway_unready(struct gateway *g);
bool gateway_ready(struct gateway *g);

#endif
