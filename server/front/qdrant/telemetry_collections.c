/* Collections in GET /telemetry, by the level of detail that is asked for:
 *
 *     1    how many vectors there are, and of what form; no names
 *     2    names and settings
 *     3    and the shards, with what they hold; whatever is above tells no more
 *
 * Of a collection that does not answer in time only what the catalog knows is told. */
#include "base/clock.h"
#include "base/json/json_view.h"
#include "base/scope.h"
#include "server/cluster/cluster_view.h"
#include "server/front/http/call.h"
#include "server/front/qdrant/schemas.h"
#include "server/front/qdrant/settings.h"
#include "server/front/qdrant/status.h"

#include <stdio.h>

/* For what the shards of all collections have to say. */
#define WAIT_NS UINT64_C(500000000)
#define LEVEL_NAMES 2
#define LEVEL_SHARDS 3

struct collection_telemetry {
    const char *name;
    struct collection_settings settings;
    struct query_info info;
    uint64_t vectors;
    const struct rest_placement *shards; /* NULL: they are not shown */
};

static const struct json_key sums_keys[] = {
    { JSON_FIELD("vectors", struct collection_telemetry, vectors),
      .description = "The number of its vectors, under all names." },
    { JSON_FIELD_AS("optimizers_status", struct collection_telemetry, info.sum.trouble,
                    rest_trouble_type) },
    { JSON_FIELD_AS("params", struct collection_telemetry, settings, rest_params_type) },
};
static const struct json_type sums_type = { .name = "CollectionSums", JSON_KEYS(sums_keys) };

static const struct json_key details_keys[] = {
    { JSON_FIELD("id", struct collection_telemetry, name),
      .description = "The collection's name." },
    { JSON_ALWAYS_NULL("init_time_ms") },
    { JSON_FIELD_AS("config", struct collection_telemetry, settings, rest_config_type) },
    { JSON_FIELD_POINTER(NULL, struct collection_telemetry, shards, rest_shard_details_type),
      .if_empty = JSON_LEFT_OUT },
};
static const struct json_type details_type = { .name = "CollectionTelemetry",
                                               JSON_KEYS(details_keys) };

/* Points that have a vector in the space; 0 when not all shards answer. */
static uint64_t count_space(const struct query_context *ctx, const struct collection *c,
                            const struct space *space)
{
    const struct filter *filter = NULL;
    struct errbuf why = { 0 };
    uint64_t n = 0;
    if (filter_has_vector(slice_from_str(space->name), ctx->arena, &filter) != SHOAL_OK ||
        query_count(c, ctx, filter, &n, &why) != SHOAL_OK) {
        return 0;
    }
    return n;
}

static void ask_shards(const struct call *call, const struct query_context *ctx,
                       struct collection_telemetry *out)
{
    struct errbuf why = { 0 };
    SCOPED(collection_unref) struct collection *c = NULL;
    if (gateway_collection_if_awake(call->gateway, slice_from_str(out->name), &c, &why) !=
        SHOAL_OK) {
        return;
    }
    if (query_info(c, ctx, &out->info, &why) != SHOAL_OK) {
        (void)snprintf(out->info.sum.trouble, sizeof(out->info.sum.trouble), "%.200s", why.text);
    }
    for (uint32_t i = 0; call->options.details_level < LEVEL_NAMES && i < c->schema.spaces_len;
         i++) {
        const struct space *space = &c->schema.spaces[i];
        out->vectors += space_is_gone(space) ? 0 : count_space(ctx, c, space);
    }
}

static enum shoal_err put_collection(const struct rest_telemetry *t,
                                     const struct cluster_view *view,
                                     const struct query_context *ctx,
                                     const struct catalog_collection *c, struct json_writer *w)
{
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_ARENA_MAX);
    const uint32_t level = t->call->base.options.details_level;
    struct collection_telemetry one = { .name = c->name };
    TRY(rest_settings_of(c, &arena, &one.settings, &t->call->base.why));
    if (one.settings.rescoring.len == 0) { /* Here clients insist on it. */
        one.settings.rescoring = SLICE_LIT("\"auto\"");
        TRY(json_record_add(&one.settings, offsetof(struct collection_settings, rescoring),
                            &arena));
    }
    rest_settings_reset_invalid(&one.settings);
    if (level != LEVEL_NAMES) {
        ask_shards(&t->call->base, ctx, &one);
    }
    const struct rest_placement shards = { c, rest_own_node(t->call, t->map), &one.info, view };
    one.shards = level >= LEVEL_SHARDS ? &shards : NULL;
    json_type_write(w, level < LEVEL_NAMES ? &sums_type : &details_type, &one);
    return SHOAL_OK;
}

static void each_collection(const struct json_rows *out, const void *telemetry)
{
    const struct rest_telemetry *t = telemetry;
    struct query_context ctx = t->call->base.ctx;
    struct cluster_view view = { .map = t->map };
    if (t->call->base.options.details_level >= LEVEL_SHARDS) {
        cluster_view_take(&view, t->call->base.gateway, t->map);
    }
    const uint64_t until_ns = clock_mono_ns(ctx.clock) + WAIT_NS;
    ctx.deadline_ns = until_ns < ctx.deadline_ns ? until_ns : ctx.deadline_ns;
    for (size_t i = 0; i < t->map->collections_len && *t->rc == SHOAL_OK; i++) {
        if (!catalog_is_pending(t->map->collections[i])) {
            *t->rc = put_collection(t, &view, &ctx, t->map->collections[i], out->w);
        }
    }
}

static const struct json_key list_keys[] = {
    { JSON_FIELD_ROWS("collections", each_collection, JSON_ANY_OF(&sums_type, &details_type)),
      .description = "Totals at `details_level` 1; names and settings from 2." },
    { JSON_CONSTANT("snapshots", JSON_ARRAY_OF(&json_object_type), "[]"),
      .description = "Always empty." },
};
static const struct json_key keys[] = {
    { JSON_FIELD("number_of_collections", struct rest_telemetry, collections_len),
      .description = "How many there are." },
    { JSON_GROUP(NULL, list_keys), JSON_IF(struct rest_telemetry, has_details) },
};
const struct json_type rest_collections_telemetry_type = { JSON_KEYS(keys) };
