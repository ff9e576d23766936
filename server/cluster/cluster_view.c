#include "server/cluster/cluster_view.h"

#include "server/catalog/replica_placement.h"

/* Of a list that people read. */
#define SHORT_MAX_TOLD 1000

void cluster_view_take(struct cluster_view *v, struct gateway *g)
{
    v->map = gateway_map(g);
    gateway_hear_nodes(g, v->map, v->answers);
}

void cluster_view_release(struct cluster_view *v)
{
    catalog_map_unref(v->map);
}

const char *cluster_view_state(const struct cluster_view *v, size_t node)
{
    const struct catalog_node *n = &v->map->nodes[node];
    if (!v->answers[node]) {
        return n->is_lost ? "lost" : "away";
    }
    return n->leaves ? "leaving" : n->drains ? "draining" : n->is_full ? "full" : "up";
}

static bool answers(const struct cluster_view *v, uint64_t node)
{
    size_t i = 0;
    while (i < v->map->nodes_len && v->map->nodes[i].id != node) {
        i++;
    }
    return i < v->map->nodes_len && v->answers[i];
}

struct cluster_copies cluster_view_copies(const struct cluster_view *v,
                                          const struct catalog_shard *shard)
{
    struct catalog_health health;
    catalog_shard_health(v->map, shard, &health);
    /* A small cluster wants no more copies than it has nodes, unless a recovery made it small. */
    const bool is_reduced = v->map->expelled_len > 0 && shard->wanted > health.wanted;
    struct cluster_copies copies = { .wanted = is_reduced ? shard->wanted : health.wanted };
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const struct catalog_replica *r = &shard->replicas[i];
        copies.there += !r->comes && !r->is_gone && answers(v, r->node);
    }
    return copies;
}

size_t cluster_view_short(const struct cluster_view *v, const struct catalog_collection *c)
{
    size_t len = 0;
    for (size_t i = 0; i < c->shards_len; i++) {
        const struct cluster_copies copies = cluster_view_copies(v, &c->shards[i]);
        len += copies.there < copies.wanted;
    }
    return len;
}

static void put_shard(struct json_writer *w, const char *collection, size_t number,
                      const struct cluster_copies *copies)
{
    json_begin_object(w);
    json_member_str(w, "collection", collection);
    json_member_u64(w, "shard", number);
    json_member_u64(w, "copies", copies->there);
    json_member_u64(w, "wanted", copies->wanted);
    json_end_object(w);
}

void cluster_view_put_short(const struct cluster_view *v, struct json_writer *w)
{
    size_t told = 0;
    json_key(w, "short_of_copies");
    json_begin_array(w);
    for (size_t i = 0; i < v->map->collections_len; i++) {
        const struct catalog_collection *c = v->map->collections[i];
        for (size_t s = 0; s < c->shards_len && !catalog_is_pending(c); s++) {
            const struct cluster_copies copies = cluster_view_copies(v, &c->shards[s]);
            if (copies.there < copies.wanted && told++ < SHORT_MAX_TOLD) {
                put_shard(w, c->name, s, &copies);
            }
        }
    }
    json_end_array(w);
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

void cluster_view_observe(struct gateway *g)
{
    struct cluster_view v;
    size_t away = 0;
    size_t lacking = 0;
    cluster_view_take(&v, g);
    for (size_t i = 0; i < v.map->nodes_len; i++) {
        away += !v.answers[i];
    }
    for (size_t i = 0; i < v.map->collections_len; i++) {
        const struct catalog_collection *c = v.map->collections[i];
        lacking += catalog_is_pending(c) ? 0 : cluster_view_short(&v, c);
    }
    cluster_view_release(&v);
    set_gauge(g, "shoal_nodes_away", "Nodes of the cluster that do not answer this process.", away);
    set_gauge(g, "shoal_shards_short_of_copies",
              "Shards with fewer whole copies on nodes that answer than they should have.",
              lacking);
    set_gauge(g, "shoal_catalog_current",
              "1 if the catalog has lately confirmed what this process knows of it, else 0.",
              gateway_check_keys(g, NULL) == SHOAL_OK);
}
