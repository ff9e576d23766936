/* What operators ask of the cluster. Each request becomes one command for the catalog. The answer
 * has the steps that follow from it, found by a preview; with "dry_run" nothing else happens. */
#include "base/json/json_read.h"
#include "server/catalog/catalog_balance.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_plan.h"
#include "server/catalog/catalog_preview.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/catalog_split.h"
#include "server/catalog/refusals.h"
#include "server/cluster/cluster_view.h"
#include "server/front/http/call.h"
#include "server/front/v1/cluster_handlers.h"
#include "server/front/v1/steps.h"

#include <inttypes.h>
#include <stdio.h>

/* That an answer tells of. */
#define SPLITS_MAX 16

struct cluster_change {
    struct rest_call *call;
    struct cluster_view view;
    struct cluster_sizes sizes;
    struct json_value body; /* of the operation */
    struct buf command;
    struct cluster_split splits[SPLITS_MAX]; /* that the command asks for, or a plan advises */
    size_t splits_len;
};

struct cluster_words {
    struct slice collection;
    struct slice node;
    struct slice from;
    struct slice to;
    uint64_t shard;
    uint64_t parts;
};

/* --- names ------------------------------------------------------------------------------------ */

static enum shoal_err refuse_node(const struct cluster_change *c, struct slice name)
{
    const struct catalog_map *m = c->view.map;
    char names[300] = "";
    size_t at = 0;
    for (size_t i = 0; i < m->nodes_len && at < sizeof(names) - 1; i++) {
        const int n = snprintf(names + at, sizeof(names) - at, "%s%s", i > 0 ? ", " : "",
                               m->nodes[i].name);
        at += n > 0 ? (size_t)n : 0;
    }
    return err_set(&c->call->base.why, SHOAL_EINVAL, "there is no node \"%.*s\"; there are: %s",
                   (int)(name.len < 64 ? name.len : 64), name.data == NULL ? "" : name.data, names);
}

/* By its name, or else by its id. */
static enum shoal_err find_node(const struct cluster_change *c, struct slice name, size_t *out)
{
    const struct catalog_map *m = c->view.map;
    for (int by_id = 0; by_id <= 1; by_id++) {
        for (*out = 0; *out < m->nodes_len; (*out)++) {
            char id[24];
            (void)snprintf(id, sizeof(id), "%" PRIu64, m->nodes[*out].id);
            if (slice_is(name, by_id == 1 ? id : m->nodes[*out].name)) {
                return SHOAL_OK;
            }
        }
    }
    return refuse_node(c, name);
}

/* --- operations ------------------------------------------------------------------------------- */

#define TEXT(key, member)                                                 \
    {                                                                     \
        JSON_TO_TEXT(key, struct cluster_words, member), .required = true \
    }

static enum shoal_err read_words(const struct cluster_change *c, const char *name,
                                 const struct json_key *keys, size_t keys_len,
                                 struct cluster_words *out)
{
    struct json_reader r = { .why = &c->call->base.why, .manner = JSON_OF_SETTINGS };
    *out = (struct cluster_words){ .shard = 0 };
    const enum shoal_err rc = json_read_closed(&r, c->body, keys, keys_len, out);
    return rc == SHOAL_OK ? rc : json_at(&r, rc, slice_from_str(name));
}

static enum shoal_err read_node(const struct cluster_change *c, const char *name, size_t *out)
{
    static const struct json_key keys[] = { TEXT("node", node) };
    struct cluster_words words;
    const enum shoal_err rc = read_words(c, name, keys, 1, &words);
    return rc == SHOAL_OK ? find_node(c, words.node, out) : rc;
}

/* The shard that the words name, by its number. */
static enum shoal_err find_shard(const struct cluster_change *c, const struct cluster_words *words,
                                 const struct catalog_collection **of)
{
    *of = catalog_map_resolve(c->view.map, words->collection);
    if (*of == NULL) {
        return refuse_no_collection(&c->call->base.why, words->collection);
    }
    return words->shard < catalog_serving_len(*of)
               ? SHOAL_OK
               : refuse_no_shard(&c->call->base.why, words->shard, (*of)->name);
}

static enum shoal_err print_split(struct cluster_change *c)
{
    static const struct json_key keys[] = {
        TEXT("collection", collection),
        { JSON_TO_U64("shard", struct cluster_words, shard, 0, UINT64_MAX), .required = true },
        { JSON_TO_U64("parts", struct cluster_words, parts, 2, COLLECTION_SHARDS_MAX) }
    };
    struct cluster_words words;
    const struct catalog_collection *of = NULL;
    enum shoal_err rc = read_words(c, "split", keys, 3, &words);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = find_shard(c, &words, &of);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct cluster_split *split = &c->splits[c->splits_len++];
    *split = (struct cluster_split){ .of = of,
                                     .shard = (size_t)words.shard,
                                     .parts = words.parts == 0 ? 2 : (size_t)words.parts };
    return catalog_command_split(&c->command, slice_from_str(of->name), of->shards[words.shard].id,
                                 split->parts);
}

static enum shoal_err print_move(struct cluster_change *c)
{
    static const struct json_key keys[] = {
        TEXT("collection", collection),
        { JSON_TO_U64("shard", struct cluster_words, shard, 0, UINT64_MAX), .required = true },
        TEXT("from", from),
        TEXT("to", to)
    };
    struct cluster_words words;
    size_t from = 0;
    size_t to = 0;
    enum shoal_err rc = read_words(c, "move", keys, 4, &words);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct catalog_collection *of = NULL;
    rc = find_shard(c, &words, &of);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = find_node(c, words.from, &from);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = find_node(c, words.to, &to);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct catalog_move move = { .collection = slice_from_str(of->name),
                                       .shard = of->shards[words.shard].id,
                                       .from = c->view.map->nodes[from].id,
                                       .to = c->view.map->nodes[to].id };
    return catalog_command_move(&c->command, &move);
}

static enum shoal_err print_drain(struct cluster_change *c)
{
    size_t at = 0;
    const enum shoal_err rc = read_node(c, "drain", &at);
    return rc == SHOAL_OK ? catalog_command_mark(&c->command, c->view.map->nodes[at].id,
                                                 CATALOG_MARK_DRAINS, true)
                          : rc;
}

static enum shoal_err print_remove(struct cluster_change *c)
{
    size_t at = 0;
    const enum shoal_err rc = read_node(c, "remove", &at);
    return rc == SHOAL_OK ? catalog_command_remove_node(&c->command, c->view.map->nodes[at].id,
                                                        true, !c->view.answers[at])
                          : rc;
}

static struct catalog_size size_of(void *arg, size_t collection, size_t shard)
{
    const struct cluster_change *c = arg;
    return cluster_size(&c->sizes, collection, shard);
}

/* What no move can balance. It is only told of: a split takes room, and changes shards' numbers. */
static void advise_splits(struct cluster_change *c)
{
    struct catalog_large large[SPLITS_MAX];
    c->splits_len = catalog_balance_large(c->view.map, size_of, c, large, SPLITS_MAX);
    for (size_t i = 0; i < c->splits_len; i++) {
        c->splits[i] = (struct cluster_split){ .of = c->view.map->collections[large[i].collection],
                                               .shard = large[i].shard,
                                               .parts = large[i].parts,
                                               .is_advised = true };
    }
}

static enum shoal_err print_rebalance(struct cluster_change *c)
{
    advise_splits(c);
    size_t len = 0;
    struct catalog_step *steps = arena_array(c->call->base.arena, CATALOG_STEPS_MAX,
                                             sizeof(*steps));
    if (steps == NULL) {
        return SHOAL_ENOMEM;
    }
    const enum shoal_err rc = catalog_balance(c->view.map, size_of, c, steps, CATALOG_STEPS_MAX,
                                              &len);
    return rc == SHOAL_OK ? catalog_command_plan(&c->command, steps, len) : rc;
}

static enum shoal_err print_cancel(struct cluster_change *c)
{
    return catalog_command_cancel(&c->command);
}

static const struct cluster_operation {
    const char *name;
    enum shoal_err (*print)(struct cluster_change *c);
} operations[] = { { "move", print_move },           { "split", print_split },
                   { "drain", print_drain },         { "remove", print_remove },
                   { "rebalance", print_rebalance }, { "cancel", print_cancel } };

/* --- the request ------------------------------------------------------------------------------ */

static enum shoal_err print_command(struct cluster_change *c, struct json_value body)
{
    for (size_t i = 0; i < sizeof(operations) / sizeof(operations[0]); i++) {
        if (json_given(body, operations[i].name, &c->body)) {
            return operations[i].print(c);
        }
    }
    return err_set(&c->call->base.why, SHOAL_EINVAL,
                   "give one of move, split, drain, remove, rebalance, cancel and recover");
}

/* Reads "dry_run". */
static enum shoal_err read_dry_run(struct rest_call *call, struct json_value body, bool *out)
{
    struct json_value v;
    *out = false;
    return !json_given(body, "dry_run", &v) || json_bool(v, out)
               ? SHOAL_OK
               : err_set(&call->base.why, SHOAL_EINVAL, "dry_run: must be true or false");
}

static enum shoal_err run(struct cluster_change *c, struct json_value body, bool dry_run)
{
    struct rest_call *call = c->call;
    size_t len = 0;
    struct catalog_step *steps = arena_array(call->base.arena, CATALOG_STEPS_MAX, sizeof(*steps));
    if (steps == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = cluster_sizes_take(&c->sizes, call, c->view.map);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = print_command(c, body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = catalog_preview(c->view.map, buf_slice(&c->command), steps, CATALOG_STEPS_MAX, &len,
                         &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!dry_run) {
        rc = gateway_change_cluster(call->base.gateway, buf_slice(&c->command),
                                    call->base.ctx.deadline_ns, &call->base.why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    json_begin_object(&call->w);
    json_key(&call->w, "steps");
    cluster_put_steps(&call->w, c->view.map, &c->sizes, steps, len);
    json_key(&call->w, "splits");
    json_begin_array(&call->w);
    for (size_t i = 0; i < c->splits_len; i++) {
        cluster_put_split(&call->w, c->view.map, &c->sizes, &c->splits[i]);
    }
    json_end_array(&call->w);
    json_member_bool(&call->w, "dry_run", dry_run);
    json_end_object(&call->w);
    return SHOAL_OK;
}

enum shoal_err rest_change_cluster(struct rest_call *call)
{
    struct cluster_change c = { .call = call };
    struct json_value body;
    enum shoal_err rc = rest_body(call, &body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    bool dry_run = false;
    rc = read_dry_run(call, body, &dry_run);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (json_given(body, "recover", &c.body)) {
        return cluster_recover(call, c.body, dry_run);
    }
    buf_init(&c.command, CATALOG_COMMAND_MAX);
    cluster_view_take(&c.view, call->base.gateway);
    rc = run(&c, body, dry_run);
    cluster_view_release(&c.view);
    buf_release(&c.command);
    return rc;
}
