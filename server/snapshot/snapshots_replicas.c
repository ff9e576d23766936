/* A restored shard begins with one replica. The catalog would add the others one at a time in the
 * whole cluster (replica_placement.h), so a restore orders them all at once, as a change of the
 * replication factor does, and waits for them. */
#include "base/log.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/replica_placement.h"
#include "server/snapshot/snapshots_private.h"

/* An order is refused when another change of the collection came first. */
#define ORDER_TRIES 20
/* While replicas are awaited, the nodes are asked so often whether they are there. */
#define LOOK_NS UINT64_C(1000000000)
/* So many such looks in a row must find that no replica can be made. */
#define STUCK_LOOKS 3
/* The wait leaves this much of the time for the answer. */
#define ANSWER_NS UINT64_C(500000000)

/* --- ordering --------------------------------------------------------------------------------- */

static bool is_short(const struct catalog_map *m, const struct catalog_shard *shard)
{
    struct catalog_health health;
    catalog_shard_health(m, shard, &health);
    return health.there < health.wanted;
}

static enum shoal_err order(struct snapshots *s, const struct catalog_map *m, struct slice name,
                            uint64_t deadline_ns, struct errbuf *why)
{
    const struct catalog_collection *c = catalog_map_find(m, name);
    bool lacks = false;
    for (size_t i = 0; c != NULL && i < c->shards_len; i++) {
        lacks = lacks || is_short(m, &c->shards[i]);
    }
    if (!lacks) {
        return SHOAL_OK;
    }
    const struct catalog_update update = { .name = name,
                                           .revision = c->revision,
                                           .schema = c->schema,
                                           .options = c->options,
                                           .settings = slice_from_str(c->settings),
                                           .replicas_len = c->shards[0].wanted };
    struct buf command;
    uint64_t revision = 0;
    buf_init(&command, SNAPSHOTS_COMMAND_MAX);
    (void)catalog_command_update(&command, &update);
    return directory_propose_printed(s->config.directory, &command, deadline_ns, &revision, why);
}

void snapshots__replicate(struct snapshots *s, struct slice collection, uint64_t deadline_ns)
{
    struct errbuf why = { 0 };
    enum shoal_err rc = SHOAL_ECONFLICT;
    for (unsigned i = 0; i < ORDER_TRIES && rc == SHOAL_ECONFLICT; i++) {
        struct catalog_map *m = directory_map(s->config.directory);
        const uint64_t epoch = m->epoch;
        rc = order(s, m, collection, deadline_ns, &why);
        catalog_map_unref(m);
        if (rc == SHOAL_ECONFLICT &&
            directory_wait(s->config.directory, epoch, deadline_ns) != SHOAL_OK) {
            break;
        }
    }
    if (rc != SHOAL_OK) {
        log_warn("the replicas of a restored collection are made one after the other",
                 LOG_ERR(rc, &why));
    }
}

/* --- waiting ---------------------------------------------------------------------------------- */

/* Tells whether a replica is on its way, and every node that takes part answers and has room. */
static bool can_progress(const struct catalog_map *m, const struct catalog_shard *shard,
                         const bool answers[CATALOG_NODES_MAX])
{
    for (size_t i = 0; i < m->nodes_len; i++) {
        const struct catalog_replica *r = catalog_shard_on(shard, m->nodes[i].id);
        if (r != NULL && !r->leaves && (!answers[i] || (r->comes && m->nodes[i].is_full))) {
            return false;
        }
    }
    return catalog_shard_moves(shard);
}

/* Counts the shards that lack a replica. With `answers`, it counts only those that get it now. */
static size_t count_short(const struct catalog_map *m, const struct slice *collections, size_t len,
                          const bool *answers)
{
    size_t count = 0;
    for (size_t i = 0; i < len; i++) {
        const struct catalog_collection *c = catalog_map_find(m, collections[i]);
        for (size_t k = 0; c != NULL && k < catalog_serving_len(c); k++) {
            count += is_short(m, &c->shards[k]) &&
                     (answers == NULL || can_progress(m, &c->shards[k], answers));
        }
    }
    return count;
}

size_t snapshots_await_replicas(struct snapshots *s, const struct slice *collections, size_t len,
                                uint64_t deadline_ns)
{
    unsigned stuck = 0;
    uint64_t look_ns = clock_mono_ns(s->config.clock) + LOOK_NS;
    enum shoal_err rc = SHOAL_OK;
    for (;;) {
        struct catalog_map *m = directory_map(s->config.directory);
        const uint64_t epoch = m->epoch;
        const uint64_t now_ns = clock_mono_ns(s->config.clock);
        const size_t count = count_short(m, collections, len, NULL);
        const bool is_late = now_ns + ANSWER_NS >= deadline_ns;
        if (count > 0 && now_ns >= look_ns && !is_late) {
            bool answers[CATALOG_NODES_MAX];
            gateway_hear_nodes(s->config.gateway, m, answers);
            stuck = count_short(m, collections, len, answers) == 0 ? stuck + 1 : 0;
            look_ns = now_ns + LOOK_NS;
        }
        catalog_map_unref(m);
        if (count == 0 || stuck == STUCK_LOOKS || is_late || rc == SHOAL_ECANCELED ||
            atomic_load(&s->stop)) {
            return count;
        }
        const uint64_t last_ns = deadline_ns - ANSWER_NS;
        rc = directory_wait(s->config.directory, epoch, look_ns < last_ns ? look_ns : last_ns);
    }
}
