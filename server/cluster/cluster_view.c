#include "server/cluster/cluster_view.h"

#include "server/catalog/catalog_group.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/catalog_zones.h"
#include "server/catalog/replica_placement.h"
#include "server/directory/vitals.h"
#include "server/gateway/gateway_config.h"

/* The shards of one collection have so long to tell their sizes. */
#define SIZE_WAIT_MS 1000

const char *const cluster_health_words[] = { "green", "yellow", "grey", "red", NULL };
const struct json_type cluster_health_type = {
    JSON_WORD_TYPE(cluster_health_words),
    .description = "`green`: healthy and idle. `yellow`: indexing, or a warning. `grey`: indexing "
                   "is pending. `red`: reads or writes fail."
};

void cluster_view_take(struct cluster_view *v, struct gateway *g, const struct catalog_map *m)
{
    v->map = m;
    v->sizes = NULL;
    gateway_hear_nodes(g, m, v->answers);
    for (size_t i = 0; i < m->nodes_len; i++) {
        const uint64_t process = identity_number(m->nodes[i].identity);
        v->is_full[i] = m->nodes[i].is_full &&
                        !directory_is_sick(gateway_parts(g)->directory, process);
    }
}

/* --- sizes ------------------------------------------------------------------------------------ */

enum shoal_err cluster_ask_shards(struct gateway *g, const struct query_context *ctx,
                                  const char *collection, uint64_t wait_ms, struct query_info *out,
                                  struct errbuf *why)
{
    const uint64_t until_ns = clock_mono_ns(ctx->clock) + wait_ms * UINT64_C(1000000);
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(g);
    const struct catalog_collection *c = catalog_map_find(m, slice_from_str(collection));
    if (c != NULL && catalog_is_asleep(c)) { /* A look at the cluster reads nothing of a store. */
        *out = (struct query_info){ 0 };
        return err_set(why, SHOAL_EUNAVAILABLE, "the collection `%s` sleeps", collection);
    }
    return gateway_collection_info(g, slice_from_str(collection),
                                   until_ns < ctx->deadline_ns ? until_ns : ctx->deadline_ns,
                                   ctx->arena, out, why);
}

enum shoal_err cluster_view_measure(struct cluster_view *v, struct gateway *g,
                                    const struct query_context *ctx)
{
    v->sizes = (struct catalog_size **)arena_array(ctx->arena, v->map->collections_len,
                                                   sizeof(struct catalog_size *));
    if (v->sizes == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < v->map->collections_len; i++) {
        const struct catalog_collection *c = v->map->collections[i];
        struct query_info info;
        struct errbuf why = { 0 };
        if (catalog_is_pending(c) ||
            cluster_ask_shards(g, ctx, c->name, SIZE_WAIT_MS, &info, &why) != SHOAL_OK) {
            continue;
        }
        v->sizes[i] = arena_array(ctx->arena, c->shards_len, sizeof(struct catalog_size));
        if (v->sizes[i] == NULL) {
            return SHOAL_ENOMEM;
        }
        for (size_t s = 0; s < c->shards_len && s < info.coverage.asked; s++) {
            v->sizes[i][s].bytes = info.shards[s].info.disk_bytes;
            v->sizes[i][s].reads_per_hour = info.shards[s].info.reads_per_hour;
        }
    }
    return SHOAL_OK;
}

struct catalog_size cluster_view_size(const struct cluster_view *v, size_t collection, size_t shard)
{
    return v->sizes == NULL || v->sizes[collection] == NULL ? (struct catalog_size){ .bytes = 0 }
                                                            : v->sizes[collection][shard];
}

/* --- nodes ------------------------------------------------------------------------------------ */

static const char *const state_words[] = { [CLUSTER_NODE_UP] = "up",
                                           [CLUSTER_NODE_AWAY] = "away",
                                           [CLUSTER_NODE_LOST] = "lost",
                                           [CLUSTER_NODE_LEAVING] = "leaving",
                                           [CLUSTER_NODE_DRAINING] = "draining",
                                           [CLUSTER_NODE_FULL] = "full",
                                           NULL };
const struct json_type cluster_node_state_type = {
    JSON_WORD_TYPE(state_words),
    .description =
        "`away`: it does not answer. `lost`: its replicas are rebuilt elsewhere. `leaving`, "
        "`draining`: its shards are moving to other nodes. `full`: it lacks disk space."
};

static enum cluster_node_state state_of(const struct catalog_node *n, bool answers, bool is_full)
{
    if (!answers) {
        return n->is_lost ? CLUSTER_NODE_LOST : CLUSTER_NODE_AWAY;
    }
    if (n->leaves || n->drains) {
        return n->leaves ? CLUSTER_NODE_LEAVING : CLUSTER_NODE_DRAINING;
    }
    return is_full ? CLUSTER_NODE_FULL : CLUSTER_NODE_UP;
}

/* A copy of the catalog that is still being made, or is about to leave, does not count. */
static bool has_catalog(const struct catalog_map *m, const struct catalog_node *n)
{
    const struct catalog_replica *copy = catalog_group_seat(m, n->identity);
    return m->group.cluster == 0 ? m->cluster == catalog_cluster_id(n->identity)
                                 : copy != NULL && !copy->comes && !copy->leaves;
}

static uint64_t held_bytes(const struct cluster_view *v, uint64_t node)
{
    uint64_t bytes = 0;
    for (size_t i = 0; v->sizes != NULL && i < v->map->collections_len; i++) {
        const struct catalog_collection *c = v->map->collections[i];
        for (size_t s = 0; s < c->shards_len; s++) {
            if (catalog_shard_on(&c->shards[s], node) != NULL) {
                bytes += cluster_view_size(v, i, s).bytes;
            }
        }
    }
    return bytes;
}

void cluster_view_nodes(const struct cluster_view *v, struct cluster_nodes *out)
{
    out->len = v->map->nodes_len;
    for (size_t i = 0; i < out->len; i++) {
        const struct catalog_node *n = &v->map->nodes[i];
        out->list[i] = (struct cluster_node){ .id = n->id,
                                              .name = n->name,
                                              .url = n->url,
                                              .zone = n->zone,
                                              .state = state_of(n, v->answers[i], v->is_full[i]),
                                              .has_catalog = has_catalog(v->map, n),
                                              .shards = catalog_map_held(v->map, n->id),
                                              .bytes = held_bytes(v, n->id) };
    }
}

/* --- under-replicated shards ------------------------------------------------------------------ */

static const struct json_key shortfall_keys[] = {
    { JSON_FIELD("collection", struct cluster_shortfall, collection),
      .description = "The collection's name." },
    { JSON_FIELD("shard", struct cluster_shortfall, shard),
      .description = "The shard's number in the collection." },
    { JSON_FIELD("copies", struct cluster_shortfall, copies),
      .description = "Its complete replicas on nodes that answer." },
    { JSON_FIELD("wanted", struct cluster_shortfall, wanted),
      .description = "How many it should have." },
};
static const struct json_type shortfall_type = { JSON_OBJECT_TYPE(struct cluster_shortfall,
                                                                  shortfall_keys) };
static const struct json_key shortfalls_key = { JSON_FIELD_ARRAY(NULL, struct cluster_shortfalls,
                                                                 list, len, shortfall_type) };
const struct json_type cluster_shortfalls_type = {
    JSON_BARE_TYPE(struct cluster_shortfalls, shortfalls_key),
    .description = "Up to 1,000 under-replicated shards."
};

static bool answers(const struct cluster_view *v, uint64_t node)
{
    const struct catalog_node *n = catalog_map_node(v->map, node);
    return n != NULL && v->answers[n - v->map->nodes];
}

/* Counts the shard's copies, and returns whether there are too few. */
static bool is_short(const struct cluster_view *v, const struct catalog_collection *c, size_t at,
                     struct cluster_shortfall *out)
{
    const struct catalog_shard *shard = &c->shards[at];
    struct catalog_health health;
    catalog_shard_health(v->map, shard, &health);
    /* A small cluster wants no more copies than it has nodes, unless a recovery made it small. */
    const bool is_reduced = v->map->expelled_len > 0 && shard->wanted > health.wanted;
    *out = (struct cluster_shortfall){ .collection = c->name,
                                       .shard = at,
                                       .wanted = is_reduced ? shard->wanted : health.wanted };
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const struct catalog_replica *r = &shard->replicas[i];
        out->copies += !r->comes && !r->is_gone && answers(v, r->node);
    }
    return out->copies < out->wanted;
}

void cluster_view_shortfalls(const struct cluster_view *v, struct cluster_shortfalls *out)
{
    out->len = 0;
    for (size_t i = 0; i < v->map->collections_len; i++) {
        const struct catalog_collection *c = v->map->collections[i];
        for (size_t s = 0; s < c->shards_len && out->len < CLUSTER_SHORTFALLS_MAX; s++) {
            out->len += !catalog_is_pending(c) && is_short(v, c, s, &out->list[out->len]);
        }
    }
}

size_t cluster_view_count_shortfalls(const struct cluster_view *v,
                                     const struct catalog_collection *c)
{
    struct cluster_shortfall shortfall;
    size_t len = 0;
    for (size_t s = 0; s < c->shards_len && !catalog_is_pending(c); s++) {
        len += is_short(v, c, s, &shortfall);
    }
    return len;
}

/* --- metrics ---------------------------------------------------------------------------------- */

/* A gauge that cannot be made is NULL, which every update takes. */
static void set_gauge(struct gateway *g, const char *name, const char *help, size_t value)
{
    struct metric_gauge *gauge = NULL;
    (void)metrics_gauge(gateway_metrics(g), &(struct metric_desc){ .name = name, .help = help },
                        &gauge);
    metric_set(gauge, (double)value);
}

void cluster_view_observe(const struct cluster_view *v, struct gateway *g)
{
    const struct catalog_map *m = v->map;
    size_t away = 0;
    size_t lacking = 0;
    size_t outside = 0;
    for (size_t i = 0; i < m->nodes_len; i++) {
        away += !v->answers[i];
    }
    for (size_t i = 0; i < m->collections_len; i++) {
        lacking += cluster_view_count_shortfalls(v, m->collections[i]);
        outside += catalog_zones_outside_all(m, m->collections[i]);
    }
    set_gauge(g, "shoal_nodes_away", "Nodes of the cluster that do not answer this process.", away);
    set_gauge(g, "shoal_shards_short_of_copies",
              "Shards with fewer whole copies on nodes that answer than they should have.",
              lacking);
    set_gauge(g, "shoal_replicas_outside_zones",
              "Replicas that are still to move into their collection's zones.", outside);
    set_gauge(g, "shoal_catalog_current",
              "1 if the catalog has lately confirmed what this process knows of it, else 0.",
              gateway_check_keys(g, NULL) == SHOAL_OK);
}
