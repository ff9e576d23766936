/* Routes of collections. */
#include "server/front/qdrant/collections.h"

#include "base/clock.h"
#include "base/json/json_view.h"
#include "base/scope.h"
#include "server/background/health.h"
#include "server/catalog/refusals.h"
#include "server/cluster/cluster_view.h"
#include "server/documents/layout.h"
#include "server/front/http/call.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/points.h"
#include "server/front/qdrant/schemas.h"
#include "server/front/qdrant/settings.h"
#include "server/front/qdrant/status.h"
#include "server/gateway/gateway_fence.h"
#include "server/gateway/write_mark.h"
#include "server/module.h"
#include "server/publication/publication_records.h"
#include "server/service/call_publication.h"
#include "server/service/call_zones.h"
#include "server/service/points/collection_copy.h"
#include "shard/field/field.h"

#include <math.h>

/* What a collection's state waits for shards that do not answer: a shard that is away is itself the
 * news, and clients give a request 5 s unless they are told otherwise. */
#define INFO_WAIT_NS UINT64_C(3000000000)

/* --- names ---------------------------------------------------------------------------------- */

const struct json_type qdrant_exists_type = {
    JSON_MEMBERS(
        { JSON_FIELD_BY("exists", json_bool_type), .description = "Whether the name is in use." }),
};

enum shoal_err rest_collection_exists(struct rest_call *call)
{
    const struct catalog_map *m = call_map(&call->base);
    TRY_ALLOC(m);
    const bool exists = catalog_map_resolve(m, call->base.names[0]) != NULL ||
                        attachment_find(m, call->base.names[0]) != NULL;
    return rest_answer(call, &qdrant_exists_type, &exists);
}

enum shoal_err rest_create_as_given(struct call *call, struct json_value body)
{
    struct collection_settings settings;
    TRY(rest_settings_read(body, call->arena, &settings, &call->why));
    TRY(MODULE_HOOK(check_collection, call, call->names[0], settings.embedder, &call->why));
    TRY(call_zones_settle_new(call, &settings));
    struct warning warning;
    struct json_value from;
    struct slice source;
    const bool has_from = json_given(body, "init_from", &from);
    const enum shoal_err rc = rest_settings_warn(&settings, 0, call->arena, &warning);
    if (rc == SHOAL_ENOMEM || /* The creation refuses settings that do not resolve. */
        (warning.text[0] != '\0' && call_warn(call, "%s", warning.text) != SHOAL_OK)) {
        return SHOAL_ENOMEM;
    }
    return has_from && json_get_string(from, "collection", &source)
               ? collection_copy_create(call, source, &settings)
               : gateway_create_collection(call->gateway, call->names[0], &settings,
                                           call->ctx.deadline_ns, &call->why);
}

enum shoal_err rest_create_collection(struct rest_call *call)
{
    struct json_value body;
    TRY(rest_body(call, &body));
    TRY(rest_create_as_given(&call->base, body));
    json_put_bool(&call->w, true);
    return SHOAL_OK;
}

struct settings_patch {
    struct call *call;
    struct json_value body;
    bool of_vectors; /* every shard has to know of it: a distance, or a datatype */
};

static bool changes_vectors(const struct collection_settings *changes)
{
    for (size_t i = 0; i < changes->vectors.len; i++) {
        const struct vector_settings *v = changes->vectors.list[i].settings;
        if (json_record_has(v, offsetof(struct vector_settings, distance)) ||
            json_record_has(v, offsetof(struct vector_settings, element))) {
            return true;
        }
    }
    return false;
}

/* A collection_change_fn. */
static enum shoal_err apply_change(void *arg, struct collection_settings *s, struct arena *arena,
                                   struct errbuf *why)
{
    struct settings_patch *change = arg;
    struct collection_settings changes;
    TRY(rest_settings_read_changes(change->body, s, arena, &changes, why));
    change->of_vectors = changes_vectors(&changes);
    const struct slice zones = s->zones;
    TRY(settings_change(s, &changes, arena, why));
    TRY(call_zones_check_change(change->call, zones, s->zones, why));
    return rest_settings_tell(change->call, s, arena);
}

enum shoal_err rest_update_collection(struct rest_call *call)
{
    struct settings_patch change = { .call = &call->base };
    TRY(rest_body_or_empty(call, &change.body));
    TRY(gateway_change_collection(call->base.gateway, call->base.names[0], apply_change, &change,
                                  call->base.ctx.deadline_ns, &call->base.why));
    if (change.of_vectors) {
        TRY(rest_tell_vectors(call, SHARD_IN_TIME, &(struct query_written){ 0 }));
    }
    json_put_bool(&call->w, true);
    return SHOAL_OK;
}

/* One that is not there is no error: the answer is false. */
enum shoal_err rest_delete_collection(struct rest_call *call)
{
    TRY(MODULE_HOOK(drop, &call->base, call->base.names[0], SLICE_LIT("")));
    const enum shoal_err rc = gateway_delete_collection(
        call->base.gateway, call->base.names[0], call->base.ctx.deadline_ns, &call->base.why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    json_put_bool(&call->w, rc == SHOAL_OK);
    return SHOAL_OK;
}

/* --- info ----------------------------------------------------------------------------------- */

struct collection_report {
    struct query_info info;
    struct collection_settings settings;
    struct warning warning[1];
    size_t warnings_len;
    char write_mark[WRITE_MARK_MAX];
    bool is_read_only;
    bool has_graph_settings;
    bool has_trial;            /* A trial has chosen an index. */
    double graph_us, lists_us; /* what a search of its sample took */
};

#define SUM(key, member) JSON_FIELD(key, struct collection_report, info.sum.member)

static const struct json_type error_type = {
    JSON_MEMBERS({ JSON_FIELD_BY("error", json_chars_type), .description = "What has failed." }),
};

static void write_trouble(struct json_writer *w, const void *text)
{
    if (*(const char *)text == '\0') {
        json_put_str(w, "ok");
    } else {
        json_type_write(w, &error_type, text);
    }
}

const struct json_type rest_trouble_type = {
    JSON_CHOICES(JSON_ENUM("ok"), &error_type),
    .write = write_trouble,
    .description = "`ok`, or why the background work or a shard has failed.",
};

/* Rounds to a tenth. */
static double mean_us(uint64_t weighted_ns, uint64_t vectors)
{
    return vectors == 0 ? 0 : round((double)weighted_ns / ((double)vectors * 1e3) * 10) / 10;
}

static const struct json_key by_index_keys[] = {
    { SUM("hnsw", indexes.graph_vectors), .description = "The vectors in HNSW indexes." },
    { SUM("ivf_flat", indexes.lists_vectors), .description = "The vectors in IVF indexes." },
    { SUM("flat", indexes.scanned_vectors),
      .description = "The vectors that are searched by brute force." },
};
static const struct json_key trial_keys[] = {
    { JSON_FIELD("hnsw_us", struct collection_report, graph_us),
      .description = "Microseconds with HNSW." },
    { JSON_FIELD("ivf_flat_us", struct collection_report, lists_us),
      .description = "Microseconds with IVF." },
};
static const struct json_key storage_keys[] = {
    { SUM("pending_rows", pending_rows), .description = "New points that wait to be sealed." },
    { SUM("pending_segments", pending_segments), .description = "Segments that are merged next." },
    { SUM("pending_indexes", pending_indexes),
      .description = "Segments whose index does not match the settings." },
    { SUM("growing_rows", growing_rows),
      .description = "Points that are in no sealed segment yet." },
    { SUM("dead_rows", dead_rows),
      .description = "Deleted points that still occupy sealed segments." },
    { SUM("disk_bytes", disk_bytes),
      .description = "The size on disk of one replica of each shard." },
    { SUM("writes_held_back_ms", paced_ms),
      .description = "How long writes were delayed since the shards were opened." },
    { JSON_GROUP("vectors_by_index", by_index_keys),
      .description = "How many vectors each kind of index searches." },
    { JSON_GROUP("index_trial", trial_keys), JSON_NULL_UNLESS(struct collection_report, has_trial),
      .description = "The time of a sample search, if a trial chose the index." },
    { JSON_FIELD_OPT("hnsw_config_is_set", struct collection_report, has_graph_settings),
      .description = "The collection was given an `hnsw_config`. Otherwise that shows defaults." },
    { JSON_FIELD_OPT("write_mark", struct collection_report, write_mark),
      .description = "It changes with every write, and at times without one, as after a restart. "
                     "It is left out if a shard is missing, or the caller sees only some points." },
    { JSON_FIELD_OPT("read_only", struct collection_report, is_read_only),
      .description = "The collection is an attached publication, which refuses all writes." },
};
static const struct json_type storage_type = {
    .name = "CollectionStorage",
    .description = "The contents of the shards, and their pending background work.",
    JSON_KEYS(storage_keys)
};

static void each_field(const struct json_rows *out, const void *report)
{
    const struct query_info *info = &((const struct collection_report *)report)->info;
    for (size_t i = 0; i < info->fields_len; i++) {
        struct shard_field f = info->fields[i];
        const bool is_object = f.schema.len > 0 && f.schema.data[0] == '{';
        f.schema = is_object ? word_index_shown(f.schema) : slice_make(NULL, 0);
        json_named_row(out, f.name, &f);
    }
}

static const struct json_key field_keys[] = {
    { JSON_FIELD_DESCRIBED("data_type", struct shard_field, type, &json_str_type,
                           &qdrant_field_kind_type),
      .description = "The type of the index." },
    { JSON_FIELD_DESCRIBED("params", struct shard_field, schema, &json_raw_type,
                           &qdrant_field_params_type),
      .if_empty = JSON_LEFT_OUT, .description = "Its definition, if that was given as an object." },
    { JSON_FIELD("points", struct shard_field, points),
      .description = "How many points it covers." },
};
static const struct json_type field_type = { .name = "FieldIndexInfo", JSON_KEYS(field_keys) };

static const struct json_type warning_type = {
    .size = sizeof(struct warning),
    JSON_MEMBERS({ JSON_FIELD("message", struct warning, text),
                   .description = "The setting and the reason." }),
};
static const struct json_key queue_keys[] = {
    { SUM("length", pending_ops), .description = "Their number." },
};
static const struct json_key collection_keys[] = {
    { JSON_FIELD_AS("status", struct collection_report, info.sum.status, cluster_health_type) },
    { JSON_FIELD_AS("optimizer_status", struct collection_report, info.sum.trouble,
                    rest_trouble_type) },
    { SUM("points_count", points), .description = "The number of its points." },
    { SUM("indexed_vectors_count", indexed),
      .description = "How many points are in indexed segments." },
    { SUM("segments_count", segments), .description = "The number of sealed segments." },
    { JSON_GROUP("update_queue", queue_keys),
      .description = "Writes that are logged, and that reads do not see yet." },
    { JSON_FIELD_ARRAY("warnings", struct collection_report, warning, warnings_len, warning_type),
      .if_empty = JSON_LEFT_OUT,
      .description = "The first setting that does not take effect as requested." },
    { JSON_FIELD_BY("shoal", storage_type) },
    { JSON_FIELD_AS("created_at", struct collection_report, settings.created_s, json_time_type),
      .if_empty = JSON_LEFT_OUT,
      .description = "When it was created, if that is known. A restore keeps the time." },
    { JSON_FIELD_AS("config", struct collection_report, settings, rest_config_type) },
    { JSON_FIELD_MAP("payload_schema", each_field, &field_type),
      .description = "The payload indexes, by field." },
};
const struct json_type qdrant_collection_type = { .name = "CollectionInfo",
                                                  JSON_KEYS(collection_keys) };

/* A tenant is told of its own points: how many others have shows nowhere. */
static enum shoal_err hide_others(struct rest_call *call, struct query_info *info)
{
    struct collection *own = NULL;
    uint64_t points = 0;
    TRY(call_collection(&call->base, &own));
    TRY(query_count(own, &call->base.ctx, NULL, &points, &call->base.why));
    info->sum =
        (struct shard_info){ .status = info->sum.status, .points = points, .indexed = points };
    for (size_t i = 0; i < info->fields_len; i++) {
        info->fields[i].points = 0;
    }
    return SHOAL_OK;
}

/* `limits` may be NULL. */
static enum shoal_err warn_of_tenant_filter(struct rest_call *call,
                                            const struct limit_settings *limits,
                                            const struct query_info *info, struct warning *warning)
{
    if (limits == NULL || !limits->enabled || !limits->needs_tenant) {
        return SHOAL_OK;
    }
    for (size_t i = 0; i < info->fields_len; i++) {
        struct field field;
        const enum shoal_err rc = field_define(info->fields[i].name, info->fields[i].schema,
                                               call->base.arena, &field, &call->base.why);
        if (rc != SHOAL_OK || field.tenant) {
            return rc;
        }
    }
    warning_set(warning, "require_tenant_filter has no effect until a payload index has is_tenant");
    return SHOAL_OK;
}

enum shoal_err rest_get_collection(struct rest_call *call)
{
    const struct slice name = call->base.names[0];
    const struct catalog_collection *c = NULL;
    TRY(call_stored_collection(&call->base, name, &c));
    struct collection_report r = { .warnings_len = 0 };
    TRY(rest_settings_of(c, call->base.arena, &r.settings, &call->base.why));
    TRY(rest_settings_warn(&r.settings, c->shards[0].replicas_len, call->base.arena, r.warning));
    rest_settings_reset_invalid(&r.settings);
    uint64_t deadline_ns = clock_mono_ns(call->base.ctx.clock) + INFO_WAIT_NS;
    if (deadline_ns > call->base.ctx.deadline_ns) {
        deadline_ns = call->base.ctx.deadline_ns;
    }
    const bool is_confined = caller_shares(call->base.caller, name) ||
                             (r.settings.has_readers &&
                              caller_obeys_readers(call->base.caller, name));
    TRY(health_collection_info(&call->base, is_confined, deadline_ns, &r.info));
    if (is_confined) {
        TRY(hide_others(call, &r.info));
    } else {
        write_mark_of(&r.info, r.write_mark);
    }
    const struct catalog_map *m = call_map(&call->base);
    TRY_ALLOC(m);
    r.is_read_only = attachment_find(m, name) != NULL;
    TRY(warn_of_tenant_filter(call, r.settings.limits, &r.info, r.warning));
    const struct shard_indexes *indexes = &r.info.sum.indexes;
    r.has_graph_settings = r.settings.graph != NULL;
    r.has_trial = indexes->tried_vectors > 0;
    r.graph_us = mean_us(indexes->tried_graph_ns, indexes->tried_vectors);
    r.lists_us = mean_us(indexes->tried_lists_ns, indexes->tried_vectors);
    r.warnings_len = r.warning->text[0] != '\0';
    call->base.coverage = r.info.coverage;
    return rest_answer(call, &qdrant_collection_type, &r);
}
