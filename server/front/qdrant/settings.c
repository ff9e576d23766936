#include "server/front/qdrant/settings_tables.h"

#include "base/scope.h"
#include "query/collection.h"
#include "server/catalog/migrate/catalog_migrate.h"
#include "server/catalog/refusals.h"
#include "server/catalog/zones_json.h"
#include "shard/field/schema.h"

#include <stdio.h>
#include <string.h>

/* --- vectors ---------------------------------------------------------------------------------- */

static enum shoal_err take_datatype(struct json_reader *r, struct json_value v, void *word_out)
{
    const unsigned *word = word_out;
    TRY(json_take_word(r, v, word_out));
    if (*word >= SETTINGS_TURBO4) {
        warning_set(r->warning,
                    "%s: \"%s\": vectors are kept as \"%s\"; searches go by codes of a few "
                    "bits a component all the same",
                    r->key->name, settings_elements.list[*word],
                    *word == SETTINGS_TURBO4 ? "float32" : "float16");
    }
    return SHOAL_OK;
}

static enum shoal_err take_sparse_datatype(struct json_reader *r, struct json_value v,
                                           void *word_out)
{
    const unsigned *word = word_out;
    TRY(json_take_word(r, v, word_out));
    if (*word != 0) {
        warning_set(r->warning, "%s: \"%s\": sparse vectors are kept as \"float32\"", r->key->name,
                    settings_elements.list[*word]);
    }
    return SHOAL_OK;
}

#define DATATYPE(s, taker)                                                  \
    JSON_KEEP(unsigned, "datatype", s, element, taker, json_put_kept_word), \
        .of = &settings_elements, .type = &qdrant_datatype_type

static const char *const comparator_words[] = { "max_sim" };
static const struct json_words comparators = JSON_WORDS(comparator_words, "\"max_sim\"");
static const struct json_key multivector_keys[] = {
    { JSON_KEEP_WORD("comparator", struct multivector_settings, comparator, comparators),
      .description = "Each query vector takes its best match in the point, and these are summed." },
};
static const struct json_table multivector_table = { JSON_TABLE(struct multivector_settings,
                                                                multivector_keys) };

#define DISTANCE                                                                          \
    {                                                                                     \
        JSON_KEEP_WORD("distance", struct vector_settings, distance, settings_distances), \
            .type = &qdrant_distance_type                                                 \
    }
#define VECTOR_HNSW                                                                           \
    {                                                                                         \
        JSON_KEEP_RECORD(struct graph_settings, "hnsw_config", struct vector_settings, graph, \
                         rest_hnsw_table),                                                    \
            .type = &qdrant_hnsw_type                                                         \
    }

static const struct json_key dense_keys[] = {
    { JSON_KEEP_U64("size", struct vector_settings, dim, 1, VECTOR_DIM_MAX),
      .description = "The number of dimensions." },
    DISTANCE,
    VECTOR_HNSW,
    { REST_KEEP_CODES("quantization_config", struct vector_settings, rest_take_codes),
      .type = &qdrant_codes_type },
    { JSON_KEEP_BOOL("on_disk", struct vector_settings, on_disk),
      .description = "It has no effect." },
    { REST_KEEP_STORAGE_MEMORY(struct vector_settings) },
    { DATATYPE(struct vector_settings, take_datatype) },
    { JSON_KEEP_RECORD(struct multivector_settings, "multivector_config", struct vector_settings,
                       multivector, multivector_table),
      .description = "Lets each point have several vectors under this name." },
};
const struct json_type qdrant_dense_type = {
    .name = "VectorParams",
    JSON_KEYS(dense_keys),
    .required = JSON_NAMES("size", "distance"),
    .description = "The settings of a dense vector or a multivector.",
};
static const struct json_table dense_table = { JSON_TABLE(struct vector_settings, dense_keys) };
/* What can be changed. */
static const struct json_key dense_change_keys[] = {
    DISTANCE,
    { DATATYPE(struct vector_settings, take_datatype) },
    VECTOR_HNSW,
    { JSON_KEEP_BOOL("on_disk", struct vector_settings, on_disk),
      .description = "It has no effect." },
    { REST_KEEP_CODES("quantization_config", struct vector_settings, rest_take_codes_or_none),
      .type = &qdrant_codes_or_none_type },
    { REST_KEEP_STORAGE_MEMORY(struct vector_settings) },
};
static const struct json_type dense_change_type = {
    .name = "VectorChanges",
    JSON_KEYS(dense_change_keys),
    .is_closed = true,
};
static const struct json_table dense_change_table = { JSON_TABLE(struct vector_settings,
                                                                 dense_change_keys) };

static const struct json_key sparse_index_keys[] = {
    { JSON_KEEP_COUNT("full_scan_threshold", struct sparse_index_settings, scan_below),
      .description = "It has no effect." },
    { JSON_KEEP_BOOL("on_disk", struct sparse_index_settings, on_disk),
      .description = "It has no effect." },
    { REST_KEEP_MEMORY(struct sparse_index_settings) },
    { DATATYPE(struct sparse_index_settings, take_sparse_datatype),
      .description = "It has no effect: values are stored as `float32`." },
};
static const struct json_table sparse_index_table = { JSON_TABLE(struct sparse_index_settings,
                                                                 sparse_index_keys) };
static const char *const modifier_words[] = { "idf", "none" };
static const struct json_words modifiers = JSON_WORDS(modifier_words, "\"idf\" or \"none\"");
static const struct json_key sparse_keys[] = {
    { JSON_KEEP_RECORD(struct sparse_index_settings, "index", struct vector_settings, index,
                       sparse_index_table),
      .description = "It has no effect." },
    { JSON_KEEP_WORD("modifier", struct vector_settings, weights, modifiers),
      .description = "`idf` weighs rare indices higher; `none` by default." },
};
const struct json_type qdrant_sparse_type = { .name = "SparseVectorParams",
                                              JSON_KEYS(sparse_keys) };
static const struct json_table sparse_table = { JSON_TABLE(struct vector_settings, sparse_keys) };

/* What some takers know besides. */
struct settings_reading {
    const struct collection_settings *so_far;
    bool is_change;    /* of vectors that are there */
    bool has_embedder; /* The caller has chosen it, so the member is passed over. */
    bool is_stored;    /* An earlier version has accepted the settings. */
    size_t replicas;   /* that each shard has; 0: not known */
};

static bool is_named(const struct vector_list *vectors, struct slice name)
{
    for (size_t i = 0; i < vectors->len; i++) {
        if (slice_equal(vectors->list[i].name, name)) {
            return true;
        }
    }
    return false;
}

/* Of a vector that is to be there, beside the others of the settings. */
static enum shoal_err check_name(struct json_reader *r, struct slice name)
{
    const struct settings_reading *reading = r->context;
    const struct collection_settings *s = reading->so_far;
    if (name.len > SPACE_NAME_MAX || (name.len > 0 && memchr(name.data, '\0', name.len) != NULL)) {
        return err_set(r->why, SHOAL_EVALIDATION,
                       "a name of %zu bytes; names have up to %d, and no zero among them", name.len,
                       SPACE_NAME_MAX);
    }
    if (is_named(&s->vectors, name) || is_named(&s->sparse_vectors, name)) {
        return err_set_about(r->why, ERR_ABOUT_NAMED, SHOAL_EINVAL,
                             "Dense and sparse vector names must be unique - duplicate found with "
                             "'%.*s'",
                             (int)name.len, name.data);
    }
    return s->vectors.len + s->sparse_vectors.len < SPACES_MAX
               ? SHOAL_OK
               : err_set(r->why, SHOAL_EUNSUPPORTED, "more than %d names are not supported",
                         SPACES_MAX);
}

/* `object` is what the vector is called in the settings. */
static enum shoal_err add_vector(struct json_reader *r, struct json_value v, const char *object,
                                 struct slice name, const struct json_table *t,
                                 struct vector_list *out)
{
    const struct settings_reading *reading = r->context;
    TRY(reading->is_change ? SHOAL_OK : check_name(r, name));
    if (t == &sparse_table && name.len == 0) {
        return err_set_about(r->why, ERR_ABOUT_NAMED, SHOAL_EINVAL,
                             "Sparse vector name cannot be empty");
    }
    const struct named_vector vector = {
        .name = slice_make(arena_strndup(r->arena, name.data, name.len), name.len),
        .settings = arena_array(r->arena, 1, sizeof(*vector.settings)),
    };
    if (vector.name.data == NULL || vector.settings == NULL) {
        return SHOAL_ENOMEM;
    }
    r->object = object;
    const enum shoal_err rc = json_read_record(r, v, t, vector.settings);
    if (rc != SHOAL_OK) {
        return name.len == 0 ? rc : json_at(r, rc, slice_from_str(strchr(object, '.')));
    }
    out->list[out->len++] = vector;
    return SHOAL_OK;
}

/* An object of names. */
static enum shoal_err add_vectors(struct json_reader *r, struct json_value v,
                                  const struct json_table *t, struct vector_list *out)
{
    const char *key = r->key->name;
    struct json_value member;
    struct slice name;
    if (json_kind(v) != JSON_OBJECT) {
        return json_wrong(r, v, "an object");
    }
    out->len = 0; /* Of a key that is given twice, the last value counts. */
    out->list = arena_array(r->arena, json_len(v), sizeof(*out->list));
    TRY_ALLOC(out->list);
    for (struct json_iter it = json_iter(v); json_next(&it, &name, &member);) {
        char object[SPACE_NAME_MAX + 24];
        (void)snprintf(object, sizeof(object), "%s%s%.*s", key, name.len == 0 ? "" : ".",
                       (int)name.len, name.data);
        TRY(add_vector(r, member, object, name, t, out));
    }
    return SHOAL_OK;
}

static enum shoal_err check_given(struct json_reader *r, struct json_value v,
                                  const struct vector_list *vectors)
{
    for (size_t i = 0; i < vectors->len; i++) {
        const struct vector_settings *s = vectors->list[i].settings;
        const bool sized = json_record_has(s, offsetof(struct vector_settings, dim));
        if (!sized || !json_record_has(s, offsetof(struct vector_settings, distance))) {
            return json_at(r, json_wrong(r, v, "given"),
                           sized ? SLICE_LIT(".distance") : SLICE_LIT(".size"));
        }
    }
    return SHOAL_OK;
}

/* One vector {"size": ..}, which has no name, or an object of names. */
static enum shoal_err take_vectors(struct json_reader *r, struct json_value v, void *list_out)
{
    const struct settings_reading *reading = r->context;
    struct vector_list *out = list_out;
    struct json_value size;
    if (reading->is_change) {
        return add_vectors(r, v, &dense_change_table, out);
    }
    *out = (struct vector_list){ .single = json_get(v, "size", &size) &&
                                           json_kind(size) != JSON_OBJECT };
    if (!out->single) {
        TRY(add_vectors(r, v, &dense_table, out));
    } else {
        out->list = arena_array(r->arena, 1, sizeof(*out->list));
        TRY_ALLOC(out->list);
        TRY(add_vector(r, v, r->key->name, SLICE_LIT(""), &dense_table, out));
    }
    return check_given(r, v, out);
}

static enum shoal_err take_sparse_vectors(struct json_reader *r, struct json_value v,
                                          void *list_out)
{
    struct vector_list *out = list_out;
    *out = (struct vector_list){ .len = 0 };
    return add_vectors(r, v, &sparse_table, out);
}

/* --- the whole -------------------------------------------------------------------------------- */

static enum shoal_err take_replicas(struct json_reader *r, struct json_value v, void *u64_out)
{
    const struct settings_reading *reading = r->context;
    const uint64_t *n = u64_out;
    TRY(json_take_u64(r, v, u64_out));
    if (reading->replicas > 0 && *n > reading->replicas) {
        warning_set(r->warning,
                    "%s: each shard has %zu replica%s so far; it gets others when nodes join",
                    r->key->name, reading->replicas, reading->replicas == 1 ? "" : "s");
    }
    return SHOAL_OK;
}

/* Whether there is such a model is known to those who use it. */
static enum shoal_err take_embedder(struct json_reader *r, struct json_value v, void *slice_out)
{
    const struct settings_reading *reading = r->context;
    struct slice name;
    if (reading->has_embedder) {
        return SHOAL_OK;
    }
    return json_string(v, &name) && name.len > 0 && name.len <= SETTINGS_EMBEDDER_MAX
               ? json_take_kept_text(r, v, slice_out)
               : json_wrong(r, v, "the name of a model");
}

/* Whoever has chosen the embedder has read this too. */
static enum shoal_err take_dimensions(struct json_reader *r, struct json_value v, void *out)
{
    const struct settings_reading *reading = r->context;
    (void)v;
    (void)out;
    return reading->has_embedder ? SHOAL_OK
                                 : err_refuse(r->why, "give it as the `size` of `vectors`");
}

static enum shoal_err take_flag(struct json_reader *r, struct json_value v, void *bool_out)
{
    const struct settings_reading *reading = r->context;
    return (reading->is_stored ? settings_take_stored_flag : json_take_bool)(r, v, bool_out);
}

/* What earlier versions kept under this name meant nothing. */
static enum shoal_err take_zones(struct json_reader *r, struct json_value v, void *slice_out)
{
    const struct settings_reading *reading = r->context;
    return reading->is_stored ? SHOAL_OK : zones_json_take(r, v, slice_out);
}

static const struct json_key source_keys[] = {
    { JSON_BY("collection", json_take_seen), .type = &json_slice_type,
      .description = "The name of that collection, or an alias." },
};
static const struct json_type source_type = {
    .description = "Copies the points, documents, shard keys and indexes of another collection.",
    JSON_KEYS(source_keys),
};

/* The source is no setting, so it is only checked here. */
static enum shoal_err take_source(struct json_reader *r, struct json_value v, void *out)
{
    const struct settings_reading *reading = r->context;
    struct slice name;
    if (reading->is_stored) {
        return SHOAL_OK;
    }
    return json_get_string(v, "collection", &name) ? JSON_READ_CLOSED(r, v, source_keys, out)
                                                   : json_wrong(r, v, "{\"collection\": NAME}");
}

static enum shoal_err take_rescoring(struct json_reader *r, struct json_value v, void *slice_out)
{
    struct slice word;
    return json_string(v, &word) && slice_is(word, "auto") ? json_keep(r, v, slice_out)
                                                           : rest_take_unused(r, v, slice_out);
}

static const char *const sharding_words[] = { "auto", "custom" };
static const struct json_words sharding_methods = JSON_WORDS(sharding_words,
                                                             "\"auto\" or \"custom\"");

#define REPLICAS(name, member)                                                   \
    JSON_KEEP(uint64_t, name, struct collection_settings, member, take_replicas, \
              json_put_kept_u64),                                                \
        .min = 1, .max = UINT32_MAX

static const struct json_key keys[] = {
    { SETTINGS_KEEP_VECTORS("vectors", struct collection_settings, vectors, take_vectors,
                            dense_table),
      .type = &qdrant_vectors_config_type },
    { SETTINGS_KEEP_VECTORS("sparse_vectors", struct collection_settings, sparse_vectors,
                            take_sparse_vectors, sparse_table),
      .type = JSON_MAP_OF(&qdrant_sparse_type), .description = "The sparse vectors by name." },
    { JSON_KEEP_U64("shard_number", struct collection_settings, shards, 1, COLLECTION_SHARDS_MAX),
      .description = "The number of shards, or that of each shard key; 1 by default." },
    { JSON_KEEP_WORD("sharding_method", struct collection_settings, sharding, sharding_methods),
      .description = "`auto`, the default, distributes points by id; `custom` by shard key." },
    { REPLICAS("replication_factor", replicas),
      .description =
          "Replicas of each shard, up to the number of nodes; 3 by default, 5 at most." },
    { REPLICAS("write_consistency_factor", write_replicas), .description = "It has no effect." },
    { JSON_KEEP_BOOL("on_disk_payload", struct collection_settings, payload_on_disk),
      .description = "It has no effect." },
    { JSON_KEEP_COUNT("read_fan_out_factor", struct collection_settings, read_fan_out),
      .description = "It has no effect." },
    { JSON_KEEP_COUNT("read_fan_out_delay_ms", struct collection_settings, read_fan_out_ms),
      .description = "It has no effect." },
    { JSON_KEEP_RECORD(struct payload_settings, "payload", struct collection_settings, payload,
                       rest_payload_table),
      .type = &qdrant_payload_config_type },
    { JSON_KEEP_RECORD(struct graph_settings, "hnsw_config", struct collection_settings, graph,
                       rest_hnsw_table),
      .type = &qdrant_hnsw_type },
    { JSON_KEEP_RECORD(struct upkeep_settings, "optimizers_config", struct collection_settings,
                       upkeep, rest_optimizers_table),
      .type = &qdrant_optimizers_type },
    { JSON_KEEP_RECORD(struct upkeep_settings, "optimizer_config", struct collection_settings,
                       upkeep, rest_optimizers_table),
      .type = &qdrant_optimizers_type, .description = "Another name for `optimizers_config`." },
    { REST_KEEP_CODES("quantization_config", struct collection_settings, rest_take_codes_or_none),
      .type = &qdrant_codes_or_none_type },
    { REST_KEEP_CODES("quantization", struct collection_settings, rest_take_codes_or_none),
      .type = &qdrant_codes_or_none_type,
      .description = "Another name for `quantization_config`." },
    { JSON_KEEP_RECORD(struct limit_settings, "strict_mode_config", struct collection_settings,
                       limits, rest_strict_table),
      .type = &qdrant_strict_type },
    { JSON_KEEP_OBJECT("metadata", struct collection_settings, metadata),
      .description = "Any object. It is stored and shown." },
    { JSON_KEEP_RECORD(struct tuning_settings, "shoal", struct collection_settings, tuning,
                       rest_own_table),
      .type = &qdrant_tuning_type },
    { JSON_KEEP_RECORD(struct log_settings, "wal_config", struct collection_settings, log,
                       rest_wal_table),
      .type = &qdrant_wal_type },
    { JSON_KEEP(struct slice, "embedder", struct collection_settings, embedder, take_embedder,
                json_put_kept_text),
      .description = "The model that embeds documents and questions; or `caller:NAME` if the "
                     "caller brings the vectors, or `none` for words alone." },
    { JSON_KEEP_RECORD(struct embedder_settings, "embedder_config", struct collection_settings,
                       embedder_config, settings_embedder_table),
      .type = &qdrant_embedder_type },
    { JSON_KEEP(bool, "local_only", struct collection_settings, local_only, take_flag,
                json_put_kept_bool),
      .description = "With `true`, none of its texts goes to a model provider." },
    { JSON_KEEP(struct slice, "zones", struct collection_settings, zones, take_zones,
                zones_json_put),
      .type = &zones_json_type },
    { JSON_KEEP(bool, "keep_originals", struct collection_settings, keep_originals, take_flag,
                json_put_kept_bool),
      .description = "With `false`, uploaded files are not kept; `true` by default." },
    { JSON_KEEP_U64("chunk_words", struct collection_settings, chunk_words,
                    SETTINGS_CHUNK_WORDS_MIN, SETTINGS_CHUNK_WORDS_MAX),
      .description = "The maximum size of a document's chunks, in words; 150 by default." },
    { SETTINGS_KEEP_JSON("id_tracker", struct collection_settings, id_tracker, rest_take_unused),
      .type = &json_raw_type, .description = "It has no effect." },
    { SETTINGS_KEEP_JSON("rescoring_strategy", struct collection_settings, rescoring,
                         take_rescoring),
      .type = &json_raw_type, .description = "It has no effect." },
    { JSON_BY("init_from", take_source), .type = &source_type },
    { JSON_BY("dimensions", take_dimensions), .type = &json_u32_type,
      .description = "The dimension of the caller's embedder, which needs it." },
};
const struct json_table rest_settings_table = { JSON_TABLE(struct collection_settings, keys) };
/* "vectors" is the first key, and "dimensions" the last. */
const struct json_type qdrant_settings_type = { .keys = keys,
                                                .keys_len = sizeof(keys) / sizeof(keys[0]) - 1 };
const struct json_type qdrant_documents_settings_type = {
    .keys = keys + 1, .keys_len = sizeof(keys) / sizeof(keys[0]) - 1
};

/* A graph has only codes beside its links, and only of single vectors. */
static void note_inline(const struct collection_settings *s, struct warning *warning)
{
    const size_t at = offsetof(struct graph_settings, inline_vectors);
    for (size_t i = 0; i < s->vectors.len; i++) {
        const struct vector_settings *v = s->vectors.list[i].settings;
        const struct graph_settings *said = v->graph != NULL && json_record_has(v->graph, at)
                                                ? v->graph
                                                : s->graph;
        const bool coded = v->codes != NULL || s->codes != NULL;
        if (said != NULL && said->inline_vectors && (v->multivector != NULL || !coded)) {
            warning_set(warning, "hnsw_config.inline_storage: has no effect %s",
                        v->multivector != NULL ? "on multivectors" : "without quantization_config");
        }
    }
}

static enum shoal_err read_body(struct json_value body, const struct settings_reading *reading,
                                struct arena *arena, struct collection_settings *out,
                                struct warning *warning, struct errbuf *why)
{
    struct json_reader r = { .arena = arena,
                             .why = why,
                             .manner = JSON_OF_SETTINGS,
                             .warning = warning,
                             .context = reading };
    *out = (struct collection_settings){ .shards = 0 };
    if (json_kind(body) != JSON_OBJECT) {
        return json_at(&r, json_wrong(&r, body, "an object"), SLICE_LIT("body"));
    }
    TRY(json_read_record(&r, body, &rest_settings_table, out));
    note_inline(out, warning);
    return SHOAL_OK;
}

enum shoal_err rest_settings_read_again(struct json_value body, size_t replicas,
                                        struct arena *arena, struct collection_settings *out,
                                        struct warning *warning, struct errbuf *why)
{
    const struct settings_reading reading = { .so_far = out, .replicas = replicas };
    return read_body(body, &reading, arena, out, warning, why);
}

enum shoal_err rest_settings_read(struct json_value body, struct arena *arena,
                                  struct collection_settings *out, struct errbuf *why)
{
    return rest_settings_read_again(body, 0, arena, out, NULL, why);
}

static enum shoal_err set_embedder(const char *name, uint32_t dim, struct arena *arena,
                                   struct collection_settings *out)
{
    struct vector_settings *v = arena_array(arena, 1, sizeof(*v));
    *out = (struct collection_settings){ .embedder = slice_from_str(name) };
    TRY_ALLOC(v);
    *v = (struct vector_settings){ .dim = dim, .distance = 0 /* "Cosine" */ };
    const struct named_vector vector = { .name = SLICE_LIT(""), .settings = v };
    TRY(json_record_add(v, offsetof(struct vector_settings, dim), arena));
    TRY(json_record_add(v, offsetof(struct vector_settings, distance), arena));
    TRY(settings_add_vector(out, false, &vector, arena));
    out->vectors.single = true;
    return SHOAL_OK;
}

enum shoal_err rest_settings_read_for_embedder(struct json_value body, const char *embedder,
                                               uint32_t dim, struct arena *arena,
                                               struct collection_settings *out, struct errbuf *why)
{
    const struct settings_reading reading = { .so_far = out, .has_embedder = true };
    struct json_reader r = {
        .arena = arena, .why = why, .manner = JSON_OF_SETTINGS, .context = &reading
    };
    struct json_member *given = arena_array(arena, json_len(body) + 2, sizeof(*given));
    TRY_ALLOC(given);
    TRY(set_embedder(embedder, dim, arena, out));
    TRY(json_read_record(&r, body, &rest_settings_table, out));
    size_t len = 0;
    given[len++].at = offsetof(struct collection_settings, vectors);
    given[len++].at = offsetof(struct collection_settings, embedder);
    for (size_t i = 0; i < out->given.len; i++) {
        if (out->given.members[i].at != offsetof(struct collection_settings, embedder)) {
            given[len++] = out->given.members[i];
        }
    }
    out->given = (struct json_record){ .members = given, .len = len };
    return SHOAL_OK;
}

/* --- as earlier versions kept them ------------------------------------------------------------ */

enum shoal_err settings_parse_earlier(struct json_value v, struct arena *arena,
                                      struct collection_settings *out, struct errbuf *why)
{
    const struct settings_reading reading = { .so_far = out, .is_stored = true };
    return read_body(v, &reading, arena, out, NULL, why);
}

/* --- changes ---------------------------------------------------------------------------------- */

/* These say what may be changed. The table of all settings reads it. */
static const struct json_key params_change_keys[] = {
    { JSON_FIELD_BY_OPT("replication_factor", qdrant_limit_type),
      .description = "Replicas of each shard, up to the number of nodes; 5 at most." },
    { JSON_FIELD_BY_OPT("write_consistency_factor", qdrant_limit_type),
      .description = "It has no effect." },
    { JSON_FIELD_BY_OPT("on_disk_payload", json_bool_type), .description = "It has no effect." },
    { JSON_FIELD_BY_OPT("read_fan_out_factor", json_u64_type), .description = "It has no effect." },
    { JSON_FIELD_BY_OPT("read_fan_out_delay_ms", json_u64_type),
      .description = "It has no effect." },
    { JSON_FIELD_BY_OPT("payload", qdrant_payload_config_type) },
    { JSON_FIELD_BY_OPT("id_tracker", json_raw_type), .description = "It has no effect." },
};
static const struct json_type params_change_type = { .is_closed = true,
                                                     JSON_KEYS(params_change_keys) };
static const struct json_key change_keys[] = {
    { JSON_FIELD_BY_OPT("vectors", *JSON_MAP_OF(&dense_change_type)),
      .description = "Changes by vector name; the unnamed vector is `\"\"`." },
    { JSON_FIELD_BY_OPT("sparse_vectors", *JSON_MAP_OF(&qdrant_sparse_type)),
      .description = "Changes to sparse vectors, by name." },
    { JSON_FIELD_BY_OPT("params", params_change_type),
      .description = "Changes to the collection's parameters." },
    { JSON_FIELD_BY_OPT("hnsw_config", qdrant_hnsw_type) },
    { JSON_FIELD_BY_OPT("optimizers_config", qdrant_optimizers_type) },
    { JSON_FIELD_BY_OPT("quantization_config", qdrant_codes_or_none_type) },
    { JSON_FIELD_BY_OPT("strict_mode_config", qdrant_strict_type) },
    { JSON_FIELD_BY_OPT("metadata", json_object_type),
      .description = "Members to set in the collection's metadata." },
    { JSON_FIELD_BY_OPT("rescoring_strategy", json_raw_type), .description = "It has no effect." },
    { JSON_FIELD_BY_OPT("shoal", qdrant_tuning_type) },
    { JSON_FIELD_BY_OPT("embedder_config", qdrant_embedder_type) },
    { JSON_FIELD_BY_OPT("local_only", json_bool_type),
      .description = "With `true`, none of its texts goes to a model provider." },
    { JSON_FIELD_BY_OPT("zones", zones_json_type) },
    { JSON_FIELD_BY_OPT("keep_originals", json_bool_type),
      .description = "With `false`, files that are uploaded from now on are not kept." },
    { JSON_FIELD_BY_OPT("chunk_words", json_u64_type),
      .description = "The chunk size of the documents that are stored from now on." },
    /* These other names are accepted, but not documented. */
    { .name = "optimizer_config" },
    { .name = "quantization" },
};
const struct json_type qdrant_settings_change_type = { JSON_KEYS(change_keys) };

/* Nulls are refused as well where nothing has the name. */
static enum shoal_err check_keys(struct json_reader *r, struct json_value v,
                                 const struct json_type *known, const char *where)
{
    struct slice key;
    struct json_value member;
    if (json_kind(v) != JSON_OBJECT) {
        return err_at(r->why, json_wrong(r, v, "an object"), "%s", where);
    }
    for (struct json_iter it = json_iter(v); json_next(&it, &key, &member);) {
        if (json_find_key(known->keys, known->keys_len, key) == NULL) {
            return err_set(r->why, SHOAL_EINVAL, "%s: unknown key \"%.*s\"", where, (int)key.len,
                           key.data);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err check_vector_keys(struct slice name, struct json_value v,
                                        const struct json_table *t, struct errbuf *why)
{
    struct slice key;
    struct json_value member;
    if (json_kind(v) != JSON_OBJECT) {
        return err_set(why, SHOAL_EINVAL, "vectors.%.*s: must be an object", (int)name.len,
                       name.data);
    }
    for (struct json_iter it = json_iter(v); json_next(&it, &key, &member);) {
        if (json_find_key(t->keys, t->keys_len, key) == NULL) {
            return err_set(why, SHOAL_EVALIDATION,
                           "vectors.%.*s: \"%.*s\" is nothing that can be changed", (int)name.len,
                           name.data, (int)key.len, key.data);
        }
        const bool group = slice_is(key, "hnsw_config") || slice_is(key, "index");
        if (group && json_kind(member) != JSON_OBJECT && json_kind(member) != JSON_NULL) {
            return err_set(why, SHOAL_EINVAL, "%.*s: must be an object", (int)key.len, key.data);
        }
    }
    return SHOAL_OK;
}

/* Whether all vectors are there that a change names, and each can be changed so. */
static enum shoal_err check_vectors(struct json_reader *r, struct json_value changes,
                                    const struct vector_list *now, const struct json_table *t)
{
    struct json_value v;
    struct slice name;
    for (struct json_iter it = json_iter(changes); json_next(&it, &name, &v);) {
        if (!is_named(now, name)) {
            return refuse_vector_name(r->why, name);
        }
    }
    for (struct json_iter it = json_iter(changes); json_next(&it, &name, &v);) {
        TRY(check_vector_keys(name, v, t, r->why));
    }
    return SHOAL_OK;
}

static enum shoal_err check_vector_changes(struct json_reader *r, struct json_value body,
                                           const struct collection_settings *now)
{
    struct slice key;
    struct json_value changes;
    for (struct json_iter it = json_iter(body); json_next(&it, &key, &changes);) {
        const bool sparse = slice_is(key, "sparse_vectors");
        if ((!sparse && !slice_is(key, "vectors")) || json_kind(changes) == JSON_NULL) {
            continue;
        }
        const size_t at = sparse ? offsetof(struct collection_settings, sparse_vectors)
                                 : offsetof(struct collection_settings, vectors);
        const bool given = json_record_lists(now, at);
        if (!given || json_kind(changes) != JSON_OBJECT) {
            const char *wanted = given ? "an object of names" : "of vectors that are there";
            return err_at(r->why, json_wrong(r, changes, wanted), "%.*s", (int)key.len, key.data);
        }
        TRY(sparse ? check_vectors(r, changes, &now->sparse_vectors, &sparse_table)
                   : check_vectors(r, changes, &now->vectors, &dense_change_table));
    }
    return SHOAL_OK;
}

enum shoal_err rest_settings_read_changes(struct json_value body,
                                          const struct collection_settings *now,
                                          struct arena *arena, struct collection_settings *out,
                                          struct errbuf *why)
{
    const struct settings_reading reading = { .so_far = now, .is_change = true };
    struct collection_settings params = { .shards = 0 };
    struct json_reader r = {
        .arena = arena, .why = why, .manner = JSON_OF_SETTINGS, .context = &reading
    };
    struct json_value v;
    *out = (struct collection_settings){ .shards = 0 };
    TRY(check_keys(&r, body, &qdrant_settings_change_type, "body"));
    const bool has_params = json_given(body, "params", &v);
    if (has_params) {
        TRY(check_keys(&r, v, &params_change_type, "params"));
    }
    TRY(check_vector_changes(&r, body, now));
    TRY(json_read_record(&r, body, &rest_settings_table, out));
    if (!has_params) {
        return SHOAL_OK;
    }
    r.key = NULL;
    TRY(json_read_record(&r, v, &rest_settings_table, &params));
    return json_record_change(&rest_settings_table, out, &params, false, arena);
}
