#include "server/cluster/cluster_change.h"

#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_plan.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/catalog_split.h"
#include "server/catalog/control/catalog_preview.h"
#include "server/catalog/refusals.h"

#include <inttypes.h>
#include <stdio.h>

/* A rebalance advises at most so many splits. */
#define SPLITS_MAX 16

/* The command while it is being printed. */
struct cluster_draft {
    struct cluster_view *view;
    const struct cluster_change *change;
    struct buf *command;
    struct catalog_step *steps;    /* with room for CATALOG_STEPS_MAX */
    struct cluster_splits *splits; /* with room for SPLITS_MAX */
    struct errbuf *why;
};

/* --- names ------------------------------------------------------------------------------------ */

static enum shoal_err refuse_node(const struct cluster_draft *d, struct slice name)
{
    const struct catalog_map *m = d->view->map;
    char names[300] = "";
    size_t at = 0;
    for (size_t i = 0; i < m->nodes_len && at < sizeof(names) - 1; i++) {
        const int n = snprintf(names + at, sizeof(names) - at, "%s%s", i > 0 ? ", " : "",
                               m->nodes[i].name);
        at += n > 0 ? (size_t)n : 0;
    }
    return err_set(d->why, SHOAL_EINVAL, "there is no node \"%.*s\"; there are: %s",
                   (int)(name.len < 64 ? name.len : 64), name.data == NULL ? "" : name.data, names);
}

/* Gives the node's place in the map. A name goes before an id. */
static enum shoal_err find_node(const struct cluster_draft *d, struct slice name, size_t *out)
{
    const struct catalog_map *m = d->view->map;
    for (int by_id = 0; by_id <= 1; by_id++) {
        for (*out = 0; *out < m->nodes_len; (*out)++) {
            char id[24];
            (void)snprintf(id, sizeof(id), "%" PRIu64, m->nodes[*out].id);
            if (slice_is(name, by_id == 1 ? id : m->nodes[*out].name)) {
                return SHOAL_OK;
            }
        }
    }
    return refuse_node(d, name);
}

/* Gives the collection's place in the map, if it has the shard. */
static enum shoal_err find_collection(const struct cluster_draft *d, size_t *out)
{
    const struct catalog_collection *c = catalog_map_resolve(d->view->map, d->change->collection);
    *out = 0;
    if (c == NULL) {
        return refuse_no_collection(d->why, d->change->collection);
    }
    while (d->view->map->collections[*out] != c) {
        (*out)++;
    }
    return d->change->shard < catalog_serving_len(c)
               ? SHOAL_OK
               : refuse_no_shard(d->why, d->change->shard, c->name);
}

/* --- commands --------------------------------------------------------------------------------- */

static enum shoal_err print_move(struct cluster_draft *d)
{
    const struct catalog_map *m = d->view->map;
    size_t at = 0;
    size_t from = 0;
    size_t to = 0;
    TRY(find_collection(d, &at));
    TRY(find_node(d, d->change->from, &from));
    TRY(find_node(d, d->change->to, &to));
    const struct catalog_move move = { .collection = slice_from_str(m->collections[at]->name),
                                       .shard = m->collections[at]->shards[d->change->shard].id,
                                       .from = m->nodes[from].id,
                                       .to = m->nodes[to].id };
    return catalog_command_move(d->command, &move);
}

static enum shoal_err print_split(struct cluster_draft *d)
{
    const size_t shard = d->change->shard;
    const size_t parts = d->change->parts == 0 ? 2 : d->change->parts;
    size_t at = 0;
    TRY(find_collection(d, &at));
    const struct catalog_collection *c = d->view->map->collections[at];
    d->splits->list[d->splits->len++] = cluster_split_of(d->view, at, shard, parts);
    return catalog_command_split(d->command, slice_from_str(c->name), c->shards[shard].id, parts);
}

static enum shoal_err print_drain_or_remove(struct cluster_draft *d)
{
    size_t at = 0;
    TRY(find_node(d, d->change->node, &at));
    const uint64_t node = d->view->map->nodes[at].id;
    return d->change->action == CLUSTER_DRAIN
               ? catalog_command_mark(d->command, node, CATALOG_MARK_DRAINS, true)
               : catalog_command_remove_node(d->command, node, true, !d->view->answers[at]);
}

static struct catalog_size size_of(void *view, size_t collection, size_t shard)
{
    return cluster_view_size(view, collection, shard);
}

/* A shard that no move can balance is only advised to be split, because a split takes disk space
 * and changes the numbers of shards. */
static enum shoal_err print_rebalance(struct cluster_draft *d)
{
    struct catalog_large large[SPLITS_MAX];
    d->splits->len = catalog_balance_large(d->view->map, size_of, d->view, large, SPLITS_MAX);
    for (size_t i = 0; i < d->splits->len; i++) {
        d->splits->list[i] = cluster_split_of(d->view, large[i].collection, large[i].shard,
                                              large[i].parts);
        d->splits->list[i].state = CLUSTER_SPLIT_ADVISED;
    }
    size_t len = 0;
    TRY(catalog_balance(d->view->map, size_of, d->view, d->steps, CATALOG_STEPS_MAX, &len));
    return catalog_command_plan(d->command, d->steps, len);
}

static enum shoal_err print_command(struct cluster_draft *d)
{
    switch (d->change->action) {
    case CLUSTER_MOVE: return print_move(d);
    case CLUSTER_SPLIT: return print_split(d);
    case CLUSTER_DRAIN:
    case CLUSTER_REMOVE: return print_drain_or_remove(d);
    case CLUSTER_REBALANCE: return print_rebalance(d);
    case CLUSTER_CANCEL: break;
    }
    return catalog_command_cancel(d->command);
}

enum shoal_err cluster_change_run(struct gateway *g, const struct query_context *ctx,
                                  struct cluster_view *v, const struct cluster_change *change,
                                  struct cluster_preview *out, struct errbuf *why)
{
    SCOPED(buf_release) struct buf command = buf_make(CATALOG_COMMAND_MAX);
    struct cluster_draft d = {
        .view = v, .change = change, .command = &command, .splits = &out->splits, .why = why
    };
    size_t len = 0;
    d.steps = arena_array(ctx->arena, CATALOG_STEPS_MAX, sizeof(*d.steps));
    out->splits.len = 0;
    out->splits.list = arena_array(ctx->arena, SPLITS_MAX, sizeof(*out->splits.list));
    if (d.steps == NULL || out->splits.list == NULL) {
        return SHOAL_ENOMEM;
    }
    TRY(print_command(&d));
    TRY(catalog_preview(v->map, buf_slice(&command), d.steps, CATALOG_STEPS_MAX, &len, why));
    TRY(cluster_steps_name(v, d.steps, len, ctx->arena, &out->steps));
    return change->dry_run ? SHOAL_OK : gateway_change_cluster(g, &command, ctx->deadline_ns, why);
}
