/* Clients expect settings that nobody gave to be there as well: the tables below hold what then is
 * in force, or, for settings that have no counterpart here, the value that clients know as their
 * default. */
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

static const struct setting param_settings[] = {
    { "shard_number", "1" },
    { "replication_factor", "1" },
    { "write_consistency_factor", "1" },
    { "on_disk_payload", "true" },
};

static bool is_listed(struct slice key, const struct setting *settings, size_t len)
{
    size_t i = 0;
    while (i < len && !slice_is(key, settings[i].name)) {
        i++;
    }
    return i < len;
}

/* `record` may be NULL. */
static void put_settings(struct json_writer *w, const struct json_table *t, const void *record,
                         const struct setting *settings, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        const struct json_member *m = record == NULL
                                          ? NULL
                                          : json_record_find(t, record, settings[i].name);
        json_key(w, settings[i].name);
        if (m != NULL) {
            json_put_member(w, t, record, m);
        } else {
            json_put_raw(w, slice_from_str(settings[i].json));
        }
    }
}

/* An object of settings: the listed ones, and all else that was given. */
static void put_config(struct json_writer *w, const struct json_table *t, const void *record,
                       const struct setting *settings, size_t len)
{
    const struct json_record *given = record;
    json_begin_object(w);
    put_settings(w, t, record, settings, len);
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

static void put_graph(struct json_writer *w, const struct graph_settings *s)
{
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

static void put_given(struct json_writer *w, const struct collection_settings *s, const char *name)
{
    const struct json_member *m = json_record_find(&rest_settings_table, s, name);
    if (m != NULL) {
        json_key(w, name);
        json_put_member(w, &rest_settings_table, s, m);
    }
}

enum shoal_err rest_settings_of(const struct catalog_collection *c, struct arena *arena,
                                struct collection_settings *out, struct errbuf *why)
{
    const size_t replicas = offsetof(struct collection_settings, replicas);
    uint64_t members[CATALOG_REPLICAS_MAX];
    const enum shoal_err rc = settings_parse(slice_from_str(c->settings), arena, out, why);
    if (rc == SHOAL_OK) {
        settings_drop_standby(out); /* Clients go on seeing the vectors that they know. */
    }
    if (rc != SHOAL_OK || json_record_has(out, replicas)) {
        return rc;
    }
    if (catalog_is_asleep(c)) { /* It has no shards to count. */
        return SHOAL_OK;
    }
    out->replicas = catalog_shard_members(&c->shards[0], members);
    return json_record_add(out, replicas, arena);
}

void rest_put_config_params(struct json_writer *w, const struct collection_settings *s)
{
    static const struct setting vectors = { "vectors", "{}" };
    json_begin_object(w);
    put_settings(w, &rest_settings_table, s, &vectors, 1);
    put_given(w, s, "sparse_vectors");
    put_settings(w, &rest_settings_table, s, param_settings, LEN(param_settings));
    put_given(w, s, "sharding_method");
    put_given(w, s, "read_fan_out_factor");
    put_given(w, s, "read_fan_out_delay_ms");
    put_given(w, s, "payload");
    put_given(w, s, "id_tracker");
    json_end_object(w);
}

void rest_put_config(struct json_writer *w, const struct collection_settings *s)
{
    json_begin_object(w);
    json_key(w, "params");
    rest_put_config_params(w, s);
    json_key(w, "hnsw_config");
    put_graph(w, s->graph);
    json_key(w, "optimizer_config");
    put_config(w, &rest_optimizers_table, s->upkeep, optimizer_settings, LEN(optimizer_settings));
    json_key(w, "wal_config");
    put_config(w, &rest_wal_table, s->log, wal_settings, LEN(wal_settings));
    if (s->codes != NULL && !s->codes->off) {
        put_given(w, s, "quantization_config");
    } else {
        json_key(w, "quantization_config");
        json_put_null(w);
    }
    put_given(w, s, "strict_mode_config");
    put_given(w, s, "metadata");
    put_given(w, s, "rescoring_strategy");
    put_given(w, s, "embedder");
    put_given(w, s, "embedder_config");
    put_given(w, s, "local_only");
    if (s->zones.len > 0) {
        json_key(w, "zones");
        zones_json_print(w, s->zones);
    }
    put_given(w, s, "keep_originals");
    put_given(w, s, "shoal");
    json_end_object(w);
}

/* The default stands first. */
static const char *const efforts[] = { "\"medium\"", "\"low\"", "\"high\"", "\"xhigh\"" };
static const char *const algorithms[] = { "\"auto\"", "\"hnsw\"" };
static const char *const rescorings[] = { "\"auto\"", "\"by_segment\"", "\"by_shard\"" };
static const char *const id_trackers[] = { "{}", "{\"memory\":\"cold\"}", "{\"memory\":\"cached\"}",
                                           "{\"memory\":\"pinned\"}" };

static struct slice valid_or_default(struct slice json, const char *const *valid, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (slice_is(json, valid[i])) {
            return json;
        }
    }
    return slice_from_str(valid[0]);
}

static void reset_invalid_graph(struct graph_settings *s)
{
    if (s != NULL) {
        s->effort_level = valid_or_default(s->effort_level, efforts, LEN(efforts));
        s->algorithm = valid_or_default(s->algorithm, algorithms, LEN(algorithms));
    }
}

void rest_settings_reset_invalid(struct collection_settings *s)
{
    s->id_tracker = valid_or_default(s->id_tracker, id_trackers, LEN(id_trackers));
    s->rescoring = valid_or_default(s->rescoring, rescorings, LEN(rescorings));
    reset_invalid_graph(s->graph);
    for (size_t i = 0; i < s->vectors.len; i++) {
        reset_invalid_graph(s->vectors.list[i].settings->graph);
    }
}

/* Whoever reads the settings again as they were given finds out again. */
enum shoal_err rest_settings_warn(const struct collection_settings *s, size_t replicas,
                                  struct arena *arena, struct warning *out)
{
    struct json_doc *doc = NULL;
    struct json_writer w;
    struct buf text;
    struct collection_settings again;
    struct catalog_create resolved;
    *out = (struct warning){ .text = "" };
    buf_init(&text, SETTINGS_TEXT_MAX);
    json_writer_init(&w, &text);
    json_put_record(&w, &rest_settings_table, s);
    enum shoal_err rc = text.failed;
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = json_parse(buf_slice(&text), &doc, NULL);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = rest_settings_read_again(json_root(doc), replicas, arena, &again, out, NULL);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = settings_resolve(&again, &resolved, out, NULL);
done:
    json_free(doc);
    buf_release(&text);
    return rc;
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
