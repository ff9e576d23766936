/* The operation that shows this process, with its cluster's nodes, models and collections. */
#include "base/scope.h"
#include "server/auth/oidc.h"
#include "server/background/health.h"
#include "server/backup/backups_status.h"
#include "server/gateway/gateway_config.h"
#include "server/gateway/store_cache.h"
#include "server/gateway/write_mark.h"
#include "server/module.h"

/* The status waits so long for the shards of one collection. */
#define SHARDS_WAIT_MS 500

static const struct json_key node_keys[] = {
    { JSON_FIELD("name", struct cluster_node, name), .description = "Its name." },
    { JSON_FIELD("url", struct cluster_node, url), .description = "Its address." },
    { JSON_FIELD("zone", struct cluster_node, zone), .if_empty = JSON_LEFT_OUT,
      .description = "Its trust zone, if it has one." },
    { JSON_FIELD_AS("state", struct cluster_node, state, cluster_node_state_type) },
    { JSON_FIELD("shards", struct cluster_node, shards),
      .description = "How many replicas it has." },
};
static const struct json_type node_type = { JSON_OBJECT_TYPE(struct cluster_node, node_keys) };

struct collection_status {
    const char *name;
    struct shard_info sum;
    struct query_coverage coverage;
    size_t shortfalls;
    char write_mark[WRITE_MARK_MAX];
    bool is_asleep;
};

static const struct json_key collection_keys[] = {
    { JSON_FIELD("name", struct collection_status, name), .description = "Its name." },
    { JSON_FIELD_AS("status", struct collection_status, sum.status, cluster_health_type) },
    { JSON_FIELD("points", struct collection_status, sum.points),
      .description = "The number of its points." },
    { JSON_FIELD_OPT("write_mark", struct collection_status, write_mark),
      .description = "It changes with every write, and at times without one. It is left out if "
                     "the collection sleeps or a shard is missing." },
    { JSON_FIELD("shards_asked", struct collection_status, coverage.asked),
      .description = "How many shards were asked." },
    { JSON_FIELD("shards_answered", struct collection_status, coverage.answered),
      .description = "How many answered within half a second." },
    { JSON_FIELD("shards_short_of_copies", struct collection_status, shortfalls),
      .description = "How many have too few replicas." },
    { JSON_FIELD("asleep", struct collection_status, is_asleep), .if_empty = JSON_LEFT_OUT,
      .description = "It is kept in the backup store until it is written to." },
    { JSON_FIELD("trouble", struct collection_status, sum.trouble), .if_empty = JSON_LEFT_OUT,
      .description = "What is wrong with it." },
};
static const struct json_type collection_type = { JSON_OBJECT_TYPE(struct collection_status,
                                                                   collection_keys) };

static const struct json_type backup_state_type = {
    JSON_WORD_TYPE(backup_state_words),
    .description = "The worst state that applies. `none`: there is no backup yet. `incomplete`: a "
                   "collection is not saved. `late`: the schedule is overdue. `failed`: the store "
                   "or the last backup has failed, or something in the store is damaged. "
                   "`warning`: anything else that `trouble` reports."
};

static bool has_check(const void *status)
{
    return ((const struct backup_status *)status)->checked_s > 0;
}

static const struct json_key backup_keys[] = {
    { JSON_FIELD("store", struct backup_status, store), .if_empty = JSON_LEFT_OUT,
      .description = "The URL of a store of this process." },
    { JSON_FIELD("zone", struct backup_status, zone), .if_empty = JSON_LEFT_OUT,
      .description = "Its trust zone, if it has one." },
    { JSON_FIELD("gateway", struct backup_status, gateway), .if_empty = JSON_LEFT_OUT,
      .description = "Another gateway, which reports only its `state` and `trouble`." },
    { JSON_FIELD_AS("state", struct backup_status, state, backup_state_type) },
    { JSON_FIELD_AS("last_backup", struct backup_status, last_s, json_time_type),
      .if_empty = JSON_LEFT_OUT,
      .description = "When the last full backup began. While a gateway in another zone has yet to "
                     "add a collection, it is the time of that collection's last copy." },
    { JSON_FIELD_AS("oldest_check", struct backup_status, checked_s, json_time_type),
      .if_empty = JSON_LEFT_OUT,
      .description = "Every part in the store was read back or written at this time or later." },
    { JSON_FIELD("check_age_s", struct backup_status, check_age_s), .if_empty = JSON_LEFT_OUT,
      .is_there = has_check, .description = "The age of that check in seconds." },
    { JSON_FIELD("late", struct backup_status, is_late),
      .description = "Whether a scheduled backup is overdue." },
    { JSON_FIELD_LIST("missing", struct backup_status, missing, missing_len, json_str_type),
      .description = "The collections that are not saved." },
    { JSON_FIELD("trouble", struct backup_status, trouble), .if_empty = JSON_LEFT_OUT,
      .description = "All problems of the store." },
};
static const struct json_type backup_type = { JSON_OBJECT_TYPE(struct backup_status, backup_keys) };

struct problem_status {
    struct problem of;
    const char *kind, *severity, *remedy;
};

static const struct json_key problem_keys[] = {
    { JSON_FIELD("kind", struct problem_status, kind),
      .description = "A stable name, such as `disk_full` or `no_majority`." },
    { JSON_FIELD("severity", struct problem_status, severity),
      .description = "`error` if requests fail, otherwise `warning`." },
    { JSON_FIELD("collection", struct problem_status, of.collection), .if_empty = JSON_LEFT_OUT,
      .description = "The collection that it affects." },
    { JSON_FIELD("subject", struct problem_status, of.subject), .if_empty = JSON_LEFT_OUT,
      .description = "The node, model, provider, issuer, source or store." },
    { JSON_FIELD("cause", struct problem_status, of.cause), .description = "What is wrong." },
    { JSON_FIELD_AS("since", struct problem_status, of.since_s, json_time_type),
      .description = "When it was first noticed." },
    { JSON_FIELD("remedy", struct problem_status, remedy), .description = "What to do." },
};
static const struct json_type problem_type = { JSON_OBJECT_TYPE(struct problem_status,
                                                                problem_keys) };

static const struct json_key cache_keys[] = {
    { JSON_FIELD("limit_bytes", struct block_cache_stats, bytes_max),
      .description = "Its size, as by `--store-cache`." },
    { JSON_FIELD("block_bytes", struct block_cache_stats, block_bytes),
      .description = "What it holds in single blocks." },
    { JSON_FIELD("copy_bytes", struct block_cache_stats, room_bytes),
      .description = "What it holds in whole copies." },
    { JSON_FIELD("hits", struct block_cache_stats, hits),
      .description = "Blocks that it had, since the process started." },
    { JSON_FIELD("misses", struct block_cache_stats, misses),
      .description = "Blocks that it lacked." },
    { JSON_FIELD("requests", struct block_cache_stats, requests),
      .description = "Requests to stores for those." },
    { JSON_FIELD("fetched_bytes", struct block_cache_stats, fetched_bytes),
      .description = "Bytes that they brought." },
};
static const struct json_type cache_type = { JSON_OBJECT_TYPE(struct block_cache_stats,
                                                              cache_keys) };

struct process_status {
    const char *version, *name, *roles;
    bool is_ready;
    const char *health;
    struct problem_status *problems;
    size_t problems_len;
    struct cluster_nodes nodes;
    void *of_module;
    struct oidc_status issuers[1];
    size_t issuers_len;
    struct collection_status *collections;
    size_t collections_len;
    struct backup_status *backups;
    size_t backups_len;
    struct block_cache_stats *store_cache;
};

static const struct json_key status_keys[] = {
    { JSON_FIELD("version", struct process_status, version), .description = "Shoal's version." },
    { JSON_FIELD("name", struct process_status, name), .description = "The name of this process." },
    { JSON_FIELD("roles", struct process_status, roles),
      .description = "Its roles, separated by commas." },
    { JSON_FIELD("ready", struct process_status, is_ready),
      .description = "Whether it is ready for requests." },
    { JSON_FIELD("health", struct process_status, health),
      .description =
          "`red` with an error among the problems, `yellow` with a warning, else `green`." },
    { JSON_FIELD_LIST("problems", struct process_status, problems, problems_len, problem_type),
      .description = "All current problems of the cluster." },
    { JSON_FIELD_ARRAY("nodes", struct process_status, nodes.list, nodes.len, node_type),
      .description = "The nodes of the cluster." },
    { JSON_FIELD_POINTER(NULL, struct process_status, of_module, server_module.status) },
    { JSON_FIELD_ARRAY("issuers", struct process_status, issuers, issuers_len, oidc_status_type),
      .if_empty = JSON_LEFT_OUT, .description = "The issuer whose tokens this process accepts." },
    { JSON_FIELD_LIST("collections", struct process_status, collections, collections_len,
                      collection_type),
      .description = "All collections." },
    { JSON_FIELD_LIST("backups", struct process_status, backups, backups_len, backup_type),
      .description = "The backup stores in use." },
    { JSON_FIELD_POINTER("store_cache", struct process_status, store_cache, cache_type),
      .if_empty = JSON_LEFT_OUT,
      .description =
          "This process's cache of sleeping and published collections, once it is used." },
};
static const struct json_type status_type = { JSON_OBJECT_TYPE(struct process_status,
                                                               status_keys) };

/* A collection whose shards do not answer is red and no error: the status is for just that time. */
static void ask_collection(struct call *call, const struct catalog_collection *c,
                           struct collection_status *out)
{
    struct query_info info = { .sum.points = c->sleep.points };
    struct errbuf why = { 0 };
    if (!catalog_is_asleep(c)) {
        const enum shoal_err rc = cluster_ask_shards(call->gateway, &call->ctx, c->name,
                                                     SHARDS_WAIT_MS, &info, &why);
        health_note_shards(call, c->name, rc, &info, &why);
    }
    *out = (struct collection_status){ .name = c->name,
                                       .sum = info.sum,
                                       .coverage = info.coverage,
                                       .is_asleep = catalog_is_asleep(c) };
    write_mark_of(&info, out->write_mark);
}

static enum shoal_err add_health(struct call *call, struct process_status *out)
{
    struct cluster_view v;
    struct problem_list all;
    TRY(health_survey(call, true, &v, &all));
    cluster_view_nodes(&v, &out->nodes);
    for (size_t i = 0; i < out->collections_len; i++) {
        struct collection_status *s = &out->collections[i];
        const struct catalog_collection *c = catalog_map_find(v.map, slice_from_str(s->name));
        s->shortfalls = c == NULL ? 0 : cluster_view_count_shortfalls(&v, c);
        health_apply(all, s->name, &s->sum);
    }
    out->health = cluster_health_words[health_colour(all)];
    out->problems = arena_array(call->arena, all.len, sizeof(*out->problems));
    for (size_t i = 0; out->problems != NULL && i < all.len; i++) {
        const struct problem_class *of = &problem_classes[all.items[i].kind];
        out->problems[out->problems_len++] =
            (struct problem_status){ all.items[i], of->name, problem_severity(of), of->remedy };
    }
    return out->problems == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static enum shoal_err add_store_cache(struct call *call, struct process_status *out)
{
    struct block_cache_stats *stats = arena_array(call->arena, 1, sizeof(*stats));
    TRY_ALLOC(stats);
    *stats = store_cache_stats(gateway_parts(call->gateway)->store_cache);
    out->store_cache = stats->requests > 0 ? stats : NULL;
    return SHOAL_OK;
}

static enum shoal_err get_status(struct call *call, const void *request, void *reply)
{
    struct process_status *out = reply;
    const struct service_config *config = &call->service->config;
    const struct catalog_map *m = call_map(call);
    (void)request;
    out->of_module = arena_array(call->arena, 1, server_module.status.size);
    TRY_ALLOC(m);
    TRY_ALLOC(out->of_module);
    out->version = config->version;
    out->name = config->name;
    out->roles = config->roles;
    out->is_ready = service_is_ready(call->service);
    if (config->keys.oidc != NULL) {
        oidc_get_status(config->keys.oidc, &out->issuers[out->issuers_len++]);
    }
    out->collections = arena_array(call->arena, m->collections_len, sizeof(*out->collections));
    TRY_ALLOC(out->collections);
    TRY(MODULE_HOOK(get_status, call, out->of_module));
    for (size_t i = 0; i < m->collections_len; i++) {
        if (!catalog_is_pending(m->collections[i])) {
            ask_collection(call, m->collections[i], &out->collections[out->collections_len++]);
        }
    }
    TRY(add_store_cache(call, out));
    TRY(add_health(call, out));
    return config->backups == NULL
               ? SHOAL_OK
               : backups_status(config->backups, call->arena, &out->backups, &out->backups_len);
}

const struct handler get_status_handler = {
    .summary = "Shows this process, and the nodes, models and collections of its cluster.",
    .reply = &status_type,
    .run = get_status,
};
