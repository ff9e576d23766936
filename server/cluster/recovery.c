#include "server/cluster/recovery.h"

#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_group.h"
#include "server/collection/collection_indexes.h"
#include "server/directory/catalog_seat.h"
#include "server/gateway/gateway.h"
#include "server/gateway/gateway_config.h"
#include "server/node/node_calls.h"

/* A node is lost if it answers none of so many pings, which are so far apart. */
#define PINGS 3
#define PING_EVERY_MS 600u
/* The catalog has so long to find a leader if most of its copies answer, and if they do not. */
#define ELECTION_MS 6000u
#define NO_ELECTION_MS 200u
/* A node without a copy takes the map from before its start within this time. */
#define FIRST_MAP_MS 5000u

struct survey {
    const struct gateway_config *config;
    const struct catalog_map *map;
    uint64_t deadline_ns;
};

static uint64_t within(const struct query_context *ctx, uint64_t ms)
{
    const uint64_t until_ns = clock_mono_ns(ctx->clock) + ms * NS_PER_MS;
    return until_ns < ctx->deadline_ns ? until_ns : ctx->deadline_ns;
}

/* --- the plan --------------------------------------------------------------------------------- */

static void find_lost(struct gateway *g, const struct query_context *ctx, struct recovery *r)
{
    bool is_heard[CATALOG_NODES_MAX] = { false };
    for (int round = 0; round < PINGS; round++) {
        const uint64_t next_ns = clock_mono_ns(ctx->clock) + PING_EVERY_MS * NS_PER_MS;
        bool answers[CATALOG_NODES_MAX];
        gateway_hear_nodes(g, r->map, answers);
        r->plan.lost_len = 0;
        for (size_t i = 0; i < r->map->nodes_len; i++) {
            is_heard[i] = is_heard[i] || answers[i];
            if (!is_heard[i]) {
                r->plan.lost[r->plan.lost_len++] = r->map->nodes[i].id;
            }
        }
        if (r->plan.lost_len == 0 || round + 1 == PINGS) {
            return;
        }
        clock_pause_until(ctx->clock, next_ns);
    }
}

/* A copy in a process that is no node is taken to be there. */
static bool may_elect(const struct recovery *r)
{
    const struct catalog_shard *seats = &r->map->group.seats;
    size_t lost = 0;
    for (size_t i = 0; i < seats->replicas_len; i++) {
        lost += catalog_recovery_is_lost(&r->plan, seats->replicas[i].node);
    }
    return lost * 2 <= seats->replicas_len;
}

/* Chooses this process if it is a node. */
static uint64_t choose_founder(struct directory *d, const struct recovery *r)
{
    uint64_t founder = 0;
    for (size_t i = 0; i < r->map->nodes_len; i++) {
        const struct catalog_node *n = &r->map->nodes[i];
        if (!catalog_recovery_is_lost(&r->plan, n->id) &&
            (founder == 0 || directory_is_self(d, n))) {
            founder = n->id;
        }
    }
    return founder;
}

static enum shoal_err check_catalog(struct directory *d, const struct query_context *ctx,
                                    struct recovery *r, struct errbuf *why)
{
    const uint64_t until_ns = within(ctx, may_elect(r) ? ELECTION_MS : NO_ELECTION_MS);
    if (directory_confirm(d, until_ns, NULL) == SHOAL_OK) {
        return SHOAL_OK;
    }
    if (clock_mono_ns(ctx->clock) >= ctx->deadline_ns) {
        return err_set(why, SHOAL_ETIMEOUT,
                       "it is not known yet whether the catalog has a leader; give more time");
    }
    r->plan.founder = choose_founder(d, r);
    return SHOAL_OK;
}

/* A recovery_ask_fn. */
static enum shoal_err ask_position(void *arg, uint64_t node, uint64_t shard,
                                   struct replica_position *out, struct errbuf *why)
{
    const struct survey *s = arg;
    struct directory *d = s->config->directory;
    const struct catalog_node *n = catalog_map_node(s->map, node);
    struct rpc_call call = { &node_position_rpc, &shard, out, .deadline_ns = s->deadline_ns };
    return directory_rpc_node(d, n, s->config->node, &call, why);
}

enum shoal_err recovery_plan(struct gateway *g, const struct query_context *ctx,
                             struct recovery *out, struct errbuf *why)
{
    const struct gateway_config *config = gateway_parts(g);
    struct directory *d = config->directory;
    *out = (struct recovery){ .map = NULL };
    if (directory_wait(d, 0, within(ctx, FIRST_MAP_MS)) != SHOAL_OK) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "this process knows nothing of a cluster; ask a node that has kept its "
                       "data, or restore a backup into a new cluster");
    }
    directory_gossip(d);
    out->map = directory_map(d);
    find_lost(g, ctx, out);
    if (out->plan.lost_len > 0 && out->plan.lost_len == out->map->nodes_len) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "no node answers; there is nothing to recover from");
    }
    TRY(check_catalog(d, ctx, out, why));
    struct survey survey = { .config = config, .map = out->map, .deadline_ns = ctx->deadline_ns };
    return catalog_recovery_plan(&out->plan, out->map, ask_position, &survey, ctx->arena, why);
}

void recovery_release(struct recovery *r)
{
    catalog_map_unref(r->map);
    r->map = NULL;
}

bool recovery_is_needed(const struct recovery *r)
{
    return r->plan.founder != 0 || r->plan.shards_len > 0;
}

/* Returns the first shard that has no survivor, or NULL. */
static const struct recovery_shard *find_empty(const struct recovery *r)
{
    for (size_t i = 0; i < r->plan.shards_len; i++) {
        if (r->plan.shards[i].loss == RECOVERY_EMPTY) {
            return &r->plan.shards[i];
        }
    }
    return NULL;
}

/* --- carrying it out -------------------------------------------------------------------------- */

static bool is_named(const struct recovery_consent *consent, const char *name)
{
    size_t i = 0;
    while (i < consent->lost_len && !slice_is(consent->lost[i], name)) {
        i++;
    }
    return i < consent->lost_len;
}

static enum shoal_err check_consent(const struct recovery *r,
                                    const struct recovery_consent *consent, struct errbuf *why)
{
    const struct recovery_shard *empty = find_empty(r);
    if (!consent->has_names && empty != NULL) {
        return err_set(why, SHOAL_ECONFLICT,
                       "shard %zu of `%s` has no copy on a node that answers; nothing was changed. "
                       "`shoal cluster recover` can begin it empty",
                       empty->number, empty->of->name);
    }
    for (size_t i = 0; consent->has_names && i < r->map->nodes_len; i++) {
        const struct catalog_node *n = &r->map->nodes[i];
        const bool is_lost = catalog_recovery_is_lost(&r->plan, n->id);
        if (is_lost != is_named(consent, n->name)) {
            return err_set(why, SHOAL_ECONFLICT,
                           "node \"%s\" %s; nothing was changed. Look at the plan again", n->name,
                           is_lost ? "does not answer, and is not named as lost"
                                   : "is named as lost, and answers");
        }
    }
    return SHOAL_OK;
}

static enum shoal_err apply(const struct gateway_config *config, const struct recovery *r,
                            struct slice command, uint64_t deadline_ns, struct errbuf *why)
{
    struct directory *d = config->directory;
    const struct catalog_node *founder = catalog_map_node(r->map, r->plan.founder);
    if (founder == NULL) {
        uint64_t value = 0;
        return directory_propose(d, command, deadline_ns, &value, why);
    }
    struct rpc_call call = { &catalog_found_rpc, &command, .deadline_ns = deadline_ns };
    TRY(directory_rpc_node(d, founder, config->seat, &call, why));
    return directory_is_self(d, founder)
               ? SHOAL_OK
               : directory_wait(d, r->map->epoch + CATALOG_EPOCH_JUMP, deadline_ns);
}

static bool has_heirs(const struct catalog_map *m)
{
    for (size_t i = 0; i < m->collections_len; i++) {
        for (size_t s = 0; s < m->collections[i]->shards_len; s++) {
            const struct catalog_shard *shard = &m->collections[i]->shards[s];
            for (size_t at = 0; at < shard->replicas_len; at++) {
                if (catalog_is_heir(shard, shard->replicas[at].node)) {
                    return true;
                }
            }
        }
    }
    return false;
}

static enum shoal_err await_heirs(struct directory *d, uint64_t deadline_ns)
{
    for (;;) {
        SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(d);
        if (!has_heirs(m)) {
            return SHOAL_OK;
        }
        TRY(directory_wait(d, m->epoch, deadline_ns));
    }
}

static enum shoal_err index_all(struct gateway *g, const struct query_context *ctx,
                                struct slice name, struct errbuf *why)
{
    SCOPED(collection_unref) struct collection *c = NULL;
    TRY(gateway_await_collection(g, name, ctx->deadline_ns, why));
    TRY(gateway_collection(g, name, &c, why));
    return collection_index_all(c, c, ctx, why);
}

/* An empty shard gets the payload indexes that the other shards of its collection have. */
static enum shoal_err index_empty_shards(struct gateway *g, const struct query_context *ctx,
                                         const struct recovery *r, struct errbuf *why)
{
    const struct catalog_collection *done = NULL;
    for (size_t i = 0; i < r->plan.shards_len; i++) {
        const struct recovery_shard *s = &r->plan.shards[i];
        if (s->loss == RECOVERY_EMPTY && s->of != done) {
            done = s->of;
            TRY_PREFIX(index_all(g, ctx, slice_from_str(done->name), why), why,
                       "the cluster is recovered, but the new shards of `%s` may lack its payload "
                       "indexes; create them again",
                       done->name);
        }
    }
    return SHOAL_OK;
}

enum shoal_err recovery_run(struct gateway *g, const struct query_context *ctx,
                            const struct recovery *r, const struct recovery_consent *consent,
                            struct errbuf *why)
{
    if (!recovery_is_needed(r)) {
        return SHOAL_OK;
    }
    TRY(check_consent(r, consent, why));
    const struct gateway_config *config = gateway_parts(g);
    SCOPED(buf_release) struct buf command = buf_make(CATALOG_COMMAND_MAX);
    TRY(catalog_command_recover(&command, &r->plan));
    TRY(apply(config, r, buf_slice(&command), ctx->deadline_ns, why));
    const enum shoal_err rc = await_heirs(config->directory, ctx->deadline_ns);
    if (rc != SHOAL_OK) {
        return err_set(why, rc,
                       "the recovery has begun and goes on by itself, but some shards take no "
                       "writes yet; `shoal cluster status` shows them as moving");
    }
    return index_empty_shards(g, ctx, r, why);
}

static const struct recovery_consent no_names = { .has_names = false };

enum shoal_err recovery_plan_and_run(struct gateway *g, const struct query_context *ctx,
                                     struct errbuf *why)
{
    SCOPED(recovery_release) struct recovery r = { .map = NULL };
    TRY(recovery_plan(g, ctx, &r, why));
    return recovery_run(g, ctx, &r, &no_names, why);
}

static bool is_silent(struct gateway *g, uint64_t node)
{
    bool answers[CATALOG_NODES_MAX];
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(g);
    const struct catalog_node *n = catalog_map_node(m, node);
    gateway_hear_nodes(g, m, answers);
    return n != NULL && !answers[n - m->nodes];
}

enum shoal_err recovery_remove_node(struct gateway *g, const struct query_context *ctx,
                                    uint64_t node, bool force, struct errbuf *why)
{
    SCOPED(recovery_release) struct recovery r = { .map = NULL };
    if (force && is_silent(g, node)) {
        TRY(recovery_plan(g, ctx, &r, why));
    }
    /* While the catalog works and the node has the only copy of a shard, the removal waits for the
     * node, as any removal does. */
    if (recovery_is_needed(&r) && catalog_recovery_is_lost(&r.plan, node) &&
        (r.plan.founder != 0 || find_empty(&r) == NULL)) {
        return recovery_run(g, ctx, &r, &no_names, why);
    }
    struct buf command = buf_make(CATALOG_COMMAND_MAX);
    (void)catalog_command_remove_node(&command, node, force, force && is_silent(g, node));
    return gateway_change_cluster(g, &command, ctx->deadline_ns, why);
}
