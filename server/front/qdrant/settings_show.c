/* Clients expect settings that nobody gave to be there as well: the tables below hold what then is
 * in force, or, for settings that have no counterpart here, the value that clients know as their
 * default. */
#include "base/json/json_view.h"
#include "base/scan.h"
#include "base/scope.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/zones_json.h"
#include "server/collection/resolve.h"
#include "server/front/qdrant/settings_tables.h"
#include "server/service/call.h"

#include <inttypes.h>
#include <stdio.h>

struct setting {
    const char *name;
    const char *json; /* when it was not given */
};

#define LEN(array) (sizeof(array) / sizeof((array)[0]))

static const struct setting optimizer_settings[] = {
    { "deleted_threshold", "0.2" },    { "vacuum_min_vector_number", "1000" },
    { "default_segment_number", "0" }, { "max_segment_size", "null" },
    { "memmap_threshold", "null" },    { "indexing_threshold", "10000" },
    { "flush_interval_sec", "5" },     { "max_optimization_threads", "null" },
};

static const struct setting wal_settings[] = {
    { "wal_capacity_mb", "32" },
    { "wal_segments_ahead", "0" },
    { "wal_retain_closed", "1" },
};

static bool is_listed(struct slice key, const struct setting *settings, size_t len)
{
    size_t i = 0;
    while (i < len && !slice_is(key, settings[i].name)) {
        i++;
    }
    return i < len;
}

/* Writes what was given, or else the setting's own JSON if it has any. `record` may be NULL. */
static void put_setting(struct json_writer *w, const struct json_table *t, const void *record,
                        struct setting setting)
{
    const struct json_member *m = record == NULL ? NULL : json_record_find(t, record, setting.name);
    if (m != NULL) {
        json_key(w, setting.name);
        json_put_member(w, t, record, m);
    } else if (setting.json != NULL) {
        json_member_raw(w, setting.name, slice_from_str(setting.json));
    }
}

/* An object of settings: the listed ones, and all else that was given. */
static void put_config(struct json_writer *w, const struct json_table *t, const void *record,
                       const struct setting *settings, size_t len)
{
    const struct json_record *given = record;
    json_begin_object(w);
    for (size_t i = 0; i < len; i++) {
        put_setting(w, t, record, settings[i]);
    }
    for (size_t i = 0; given != NULL && i < given->len; i++) {
        const struct json_member *m = &given->members[i];
        const struct slice key = json_member_name(t, m);
        if (!m->null && !is_listed(key, settings, len)) {
            json_key_slice(w, key);
            json_put_member(w, t, record, m);
        }
    }
    json_end_object(w);
}

static void write_graph(struct json_writer *w, const void *collection)
{
    const struct graph_settings *s = ((const struct collection_settings *)collection)->graph;
    const uint32_t by_level = s == NULL ? 0 : settings_level_effort(s->effort_level);
    char effort[16];
    (void)snprintf(effort, sizeof(effort), "%" PRIu32, by_level != 0 ? by_level : 100);
    const struct setting settings[] = {
        { "m", "16" },
        { "ef_construct", effort },
        { "full_scan_threshold", "10000" },
        { "max_indexing_threads", "0" },
        { "on_disk", "false" },
    };
    put_config(w, &rest_hnsw_table, s, settings, LEN(settings));
}

static void write_optimizers(struct json_writer *w, const void *collection)
{
    const struct collection_settings *s = collection;
    put_config(w, &rest_optimizers_table, s->upkeep, optimizer_settings, LEN(optimizer_settings));
}

static void write_wal(struct json_writer *w, const void *collection)
{
    const struct collection_settings *s = collection;
    put_config(w, &rest_wal_table, s->log, wal_settings, LEN(wal_settings));
}

static void write_codes(struct json_writer *w, const void *collection)
{
    json_put_record(w, &rest_codes_table, ((const struct collection_settings *)collection)->codes);
}

static bool has_codes(const void *collection)
{
    const struct collection_settings *s = collection;
    return s->codes != NULL && !s->codes->off;
}

static void write_zones(struct json_writer *w, const void *collection)
{
    zones_json_print(w, ((const struct collection_settings *)collection)->zones);
}

static bool has_zones(const void *collection)
{
    return ((const struct collection_settings *)collection)->zones.len > 0;
}

/* A row that is not computed shows the setting of its name as that was given. Otherwise it is left
 * out, unless it has a default. */
#define OR_DEFAULT(key, type, json) JSON_FIELD_BY(key, *(type)), .of = (json)

static void put_rows(struct json_writer *w, const struct json_type *t, const void *collection)
{
    json_begin_object(w);
    for (const struct json_key *key = t->keys; key < t->keys + t->keys_len; key++) {
        if (json_key_is_view(key)) {
            json_type_write_members(w, JSON_TYPE(.keys = key, .keys_len = 1), collection);
        } else {
            put_setting(w, &rest_settings_table, collection,
                        (struct setting){ key->name, key->of });
        }
    }
    json_end_object(w);
}

static void write_params(struct json_writer *w, const void *collection)
{
    put_rows(w, &rest_params_type, collection);
}

static void write_config(struct json_writer *w, const void *collection)
{
    put_rows(w, &rest_config_type, collection);
}

static const struct json_key params_keys[] = {
    { OR_DEFAULT("vectors", &qdrant_vectors_config_type, "{}") },
    { JSON_FIELD_BY_OPT("sparse_vectors", *JSON_MAP_OF(&qdrant_sparse_type)),
      .description = "The sparse vectors by name." },
    { OR_DEFAULT("shard_number", &json_u64_type, "1"),
      .description = "The number of shards, or that of each shard key." },
    { OR_DEFAULT("replication_factor", &json_u64_type, "1"),
      .description = "Replicas of each shard." },
    { OR_DEFAULT("write_consistency_factor", &json_u64_type, "1"),
      .description = "It has no effect." },
    { OR_DEFAULT("on_disk_payload", &json_bool_type, "true"), .description = "It has no effect." },
    { JSON_FIELD_BY_OPT("sharding_method", *JSON_ENUM("auto", "custom")),
      .description = "`auto` distributes points by id, `custom` by shard key." },
    { JSON_FIELD_BY_OPT("read_fan_out_factor", json_u64_type), .description = "It has no effect." },
    { JSON_FIELD_BY_OPT("read_fan_out_delay_ms", json_u64_type),
      .description = "It has no effect." },
    { JSON_FIELD_BY_OPT("payload", qdrant_payload_config_type) },
    { JSON_FIELD_BY_OPT("id_tracker", json_raw_type), .description = "It has no effect." },
};
const struct json_type rest_params_type = { .name = "CollectionParams",
                                            JSON_KEYS(params_keys),
                                            .write = write_params,
                                            .description =
                                                "The collection's vectors, shards and replicas." };

static const struct json_key config_keys[] = {
    { JSON_COMPUTED("params", &rest_params_type, write_params) },
    { JSON_COMPUTED("hnsw_config", &qdrant_hnsw_type, write_graph) },
    { JSON_COMPUTED("optimizer_config", &qdrant_optimizers_type, write_optimizers) },
    { JSON_COMPUTED("wal_config", &qdrant_wal_type, write_wal) },
    { JSON_COMPUTED("quantization_config", &qdrant_codes_type, write_codes),
      .if_empty = JSON_AS_NULL, .is_there = has_codes,
      .description = "The requested quantization, or null." },
    { JSON_FIELD_BY_OPT("strict_mode_config", qdrant_strict_type) },
    { JSON_FIELD_BY_OPT("metadata", json_object_type),
      .description = "The object that was given." },
    { JSON_FIELD_BY_OPT("rescoring_strategy", json_raw_type), .description = "It has no effect." },
    { JSON_FIELD_BY_OPT("embedder", json_slice_type),
      .description = "The model that embeds documents and questions." },
    { JSON_FIELD_BY_OPT("embedder_config", qdrant_embedder_type) },
    { JSON_FIELD_BY_OPT("local_only", json_bool_type),
      .description = "With `true`, none of its texts goes to a model provider." },
    { JSON_COMPUTED("zones", &zones_json_type, write_zones), .if_empty = JSON_LEFT_OUT,
      .is_there = has_zones },
    { JSON_FIELD_BY_OPT("keep_originals", json_bool_type),
      .description = "With `false`, uploaded files are not kept." },
    { JSON_FIELD_BY_OPT("chunk_words", json_u64_type),
      .description = "The maximum size of a document's chunks, in words." },
    { JSON_FIELD_BY_OPT("shoal", qdrant_tuning_type) },
};
const struct json_type rest_config_type = { .name = "CollectionConfig",
                                            JSON_KEYS(config_keys),
                                            .write = write_config,
                                            .description = "The collection's settings." };

enum shoal_err rest_settings_of(const struct catalog_collection *c, struct arena *arena,
                                struct collection_settings *out, struct errbuf *why)
{
    const size_t replicas = offsetof(struct collection_settings, replicas);
    uint64_t members[CATALOG_REPLICAS_MAX];
    TRY(settings_parse(slice_from_str(c->settings), arena, out, why));
    settings_drop_standby(out); /* Clients go on seeing the vectors that they know. */
    /* A collection that sleeps has no shards to count. */
    if (json_record_has(out, replicas) || catalog_is_asleep(c)) {
        return SHOAL_OK;
    }
    out->replicas = catalog_shard_members(&c->shards[0], members);
    return json_record_add(out, replicas, arena);
}

/* The default stands first. */
#define EFFORTS "\"medium\" \"low\" \"high\" \"xhigh\""
#define ALGORITHMS "\"auto\" \"hnsw\""
#define RESCORINGS "\"auto\" \"by_segment\" \"by_shard\""
#define ID_TRACKERS "{} {\"memory\":\"cold\"} {\"memory\":\"cached\"} {\"memory\":\"pinned\"}"

static struct slice valid_or_default(struct slice json, const char *valid)
{
    return line_is_one_of(json, valid) ? json : slice_make(valid, strcspn(valid, " "));
}

static void reset_invalid_graph(struct graph_settings *s)
{
    if (s != NULL) {
        s->effort_level = valid_or_default(s->effort_level, EFFORTS);
        s->algorithm = valid_or_default(s->algorithm, ALGORITHMS);
    }
}

void rest_settings_reset_invalid(struct collection_settings *s)
{
    s->id_tracker = valid_or_default(s->id_tracker, ID_TRACKERS);
    s->rescoring = valid_or_default(s->rescoring, RESCORINGS);
    reset_invalid_graph(s->graph);
    for (size_t i = 0; i < s->vectors.len; i++) {
        reset_invalid_graph(s->vectors.list[i].settings->graph);
    }
}

/* Whoever reads the settings again as they were given finds out again. */
enum shoal_err rest_settings_warn(const struct collection_settings *s, size_t replicas,
                                  struct arena *arena, struct warning *out)
{
    SCOPED(buf_release) struct buf text = buf_make(SETTINGS_TEXT_MAX);
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_writer w;
    struct collection_settings again;
    struct catalog_create resolved;
    *out = (struct warning){ .text = "" };
    json_writer_init(&w, &text);
    json_put_record(&w, &rest_settings_table, s);
    TRY(text.failed);
    TRY(json_parse(buf_slice(&text), &doc, NULL));
    TRY(rest_settings_read_again(json_root(doc), replicas, arena, &again, out, NULL));
    return settings_resolve(&again, &resolved, out, NULL);
}

enum shoal_err rest_settings_tell(struct call *call, const struct collection_settings *s,
                                  struct arena *arena)
{
    struct warning warning;
    /* The caller's own checks refuse settings that do not resolve, and say why. */
    if (rest_settings_warn(s, 0, arena, &warning) == SHOAL_ENOMEM) {
        return SHOAL_ENOMEM;
    }
    return warning.text[0] == '\0' ? SHOAL_OK : call_warn(call, "%s", warning.text);
}
