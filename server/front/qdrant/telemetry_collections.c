/* Collections in GET /telemetry, by the level of detail that is asked for:
 *
 *     1    how many vectors there are, and of what form; no names
 *     2    names and settings
 *     3    and the shards, with what they hold; whatever is above tells no more
 *
 * Of a collection that does not answer in time only what the catalog knows is told. What the form
 * has and is not counted here is null. */
#include "base/clock.h"
#include "server/cluster/cluster_view.h"
#include "server/front/http/call.h"
#include "server/front/qdrant/settings.h"
#include "server/front/qdrant/status.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* For what the shards of all collections have to say. */
#define WAIT_NS UINT64_C(500000000)
#define LEVEL_NAMES 2
#define LEVEL_SHARDS 3

struct telemetry {
    struct rest_call *call;
    struct json_writer *w;
    const struct catalog_map *map;
    struct query_context ctx;
};

static void put_null(struct json_writer *w, const char *key)
{
    json_key(w, key);
    json_put_null(w);
}

static void put_empty(struct json_writer *w, const char *key, const char *empty)
{
    json_member_raw(w, key, slice_from_str(empty));
}

/* Points that have a vector in the space; 0 when not all shards answer. */
static uint64_t count_space(const struct telemetry *t, const struct collection *c,
                            const struct space *space)
{
    const struct filter *filter = NULL;
    struct errbuf why = { 0 };
    uint64_t n = 0;
    if (filter_has_vector(slice_from_str(space->name), t->ctx.arena, &filter) != SHOAL_OK ||
        query_count(c, &t->ctx, filter, &n, &why) != SHOAL_OK) {
        return 0;
    }
    return n;
}

static void put_sum(const struct telemetry *t, const struct collection *c,
                    const struct query_info *info, const struct collection_settings *settings)
{
    uint64_t vectors = 0;
    for (uint32_t i = 0; c != NULL && i < c->schema.spaces_len; i++) {
        const struct space *space = &c->schema.spaces[i];
        vectors += space_is_gone(space) ? 0 : count_space(t, c, space);
    }
    json_member_u64(t->w, "vectors", vectors);
    json_key(t->w, "optimizers_status");
    rest_put_optimizer_status(t->w, info->sum.trouble);
    json_key(t->w, "params");
    rest_put_config_params(t->w, settings);
}

/* --- shards ----------------------------------------------------------------------------------- */

static void put_local(struct json_writer *w, const struct shard_info *info)
{
    json_begin_object(w);
    json_member_str(w, "variant_name", "local shard");
    json_member_str(w, "status", cluster_health_words[info->status]);
    json_member_u64(w, "total_optimized_points", info->indexed);
    json_member_u64(w, "vectors_size_bytes", info->vector_bytes);
    json_member_u64(w, "payloads_size_bytes", info->payload_bytes);
    json_member_u64(w, "num_points", info->points);
    put_null(w, "num_vectors");
    put_empty(w, "num_vectors_by_name", "{}");
    put_null(w, "optimizations");
    put_null(w, "async_scorer");
    json_key(w, "update_queue");
    json_begin_object(w);
    json_member_u64(w, "length", info->pending_ops);
    json_member_u64(w, "op_num", info->applied_index);
    json_end_object(w);
    json_end_object(w);
}

static void put_remote(struct json_writer *w, uint64_t shard, uint64_t node)
{
    json_begin_object(w);
    json_member_u64(w, "shard_id", shard);
    json_member_u64(w, "peer_id", node);
    json_end_object(w);
}

static void put_shard(const struct telemetry *t, const struct catalog_shard *shard, size_t at,
                      const struct query_shard_info *seen)
{
    struct json_writer *w = t->w;
    const uint64_t own = rest_own_node(t->call, t->map);
    json_begin_object(w);
    json_member_u64(w, "id", at);
    json_key(w, "key");
    if (shard->key == NULL) {
        json_put_null(w);
    } else {
        json_put_raw(w, slice_from_str(shard->key));
    }
    json_key(w, "local");
    if (catalog_shard_on(shard, own) != NULL && seen->answered) {
        put_local(w, &seen->info);
    } else {
        json_put_null(w);
    }
    json_key(w, "remote");
    json_begin_array(w);
    for (size_t i = 0; i < shard->replicas_len; i++) {
        if (shard->replicas[i].node != own) {
            put_remote(w, at, shard->replicas[i].node);
        }
    }
    json_end_array(w);
    json_key(w, "replicate_states");
    json_begin_object(w);
    for (size_t i = 0; i < shard->replicas_len; i++) {
        char node[24];
        (void)snprintf(node, sizeof(node), "%" PRIu64, shard->replicas[i].node);
        json_member_str(w, node, seen->answered ? "Active" : "Dead");
    }
    json_end_object(w);
    put_null(w, "partial_snapshot");
    json_end_object(w);
}

/* Where shards have keys the one without has no points. */
static void put_shards(const struct telemetry *t, const struct catalog_collection *c,
                       const struct query_info *info)
{
    static const struct query_shard_info silent;
    json_key(t->w, "shards");
    json_begin_array(t->w);
    for (size_t i = 0; i < catalog_serving_len(c); i++) {
        const bool seen = info->shards != NULL && i < info->coverage.asked &&
                          info->shards[i].id == c->shards[i].id;
        if (!c->keyed || c->shards[i].key != NULL) {
            put_shard(t, &c->shards[i], i, seen ? &info->shards[i] : &silent);
        }
    }
    json_end_array(t->w);
    put_empty(t->w, "transfers", "[]");
    put_empty(t->w, "resharding", "[]");
}

/* --- the whole -------------------------------------------------------------------------------- */

static void put_named(const struct telemetry *t, const struct catalog_collection *c,
                      const struct query_info *info, const struct collection_settings *settings)
{
    json_member_str(t->w, "id", c->name);
    put_null(t->w, "init_time_ms");
    json_key(t->w, "config");
    rest_put_config(t->w, settings);
    if (t->call->base.options.details_level >= LEVEL_SHARDS) {
        put_shards(t, c, info);
    }
}

static enum shoal_err put_collection(const struct telemetry *t, const struct catalog_collection *c)
{
    struct errbuf why = { 0 };
    struct arena arena;
    struct collection_settings settings;
    struct collection *collection = NULL;
    struct query_info info = { .coverage = { 0 } };
    const uint32_t level = t->call->base.options.details_level;
    arena_init(&arena, SETTINGS_ARENA_MAX);
    enum shoal_err rc = rest_settings_of(c, &arena, &settings, &t->call->base.why);
    if (rc == SHOAL_OK && settings.rescoring.len == 0) { /* Here clients insist on it. */
        settings.rescoring = SLICE_LIT("\"auto\"");
        rc = json_record_add(&settings, offsetof(struct collection_settings, rescoring), &arena);
    }
    if (rc != SHOAL_OK) {
        arena_release(&arena);
        return rc;
    }
    rest_settings_reset_invalid(&settings);
    if (level != LEVEL_NAMES &&
        gateway_collection_if_awake(t->call->base.gateway, slice_from_str(c->name), &collection,
                                    &why) == SHOAL_OK &&
        query_info(collection, &t->ctx, &info, &why) != SHOAL_OK) {
        (void)snprintf(info.sum.trouble, sizeof(info.sum.trouble), "%.200s", why.text);
    }
    json_begin_object(t->w);
    if (level < LEVEL_NAMES) {
        put_sum(t, collection, &info, &settings);
    } else {
        put_named(t, c, &info, &settings);
    }
    json_end_object(t->w);
    collection_unref(collection);
    arena_release(&arena);
    return SHOAL_OK;
}

enum shoal_err rest_put_telemetry_of_collections(struct rest_call *call,
                                                 const struct catalog_map *m)
{
    struct telemetry t = { .call = call, .w = &call->w, .map = m, .ctx = call->base.ctx };
    const uint64_t until_ns = clock_mono_ns(call->base.ctx.clock) + WAIT_NS;
    t.ctx.deadline_ns = until_ns < call->base.ctx.deadline_ns ? until_ns
                                                              : call->base.ctx.deadline_ns;
    enum shoal_err rc = SHOAL_OK;
    json_key(t.w, "collections");
    json_begin_array(t.w);
    for (size_t i = 0; i < m->collections_len && rc == SHOAL_OK; i++) {
        if (!catalog_is_pending(m->collections[i])) {
            rc = put_collection(&t, m->collections[i]);
        }
    }
    json_end_array(t.w);
    put_empty(t.w, "snapshots", "[]");
    return rc;
}
