/* Groups of settings in the form of Qdrant's API, but for vectors. */
#include "index/index.h"
#include "server/front/qdrant/settings_tables.h"

#define POSITIVE(name, s, member) JSON_KEEP_U64(name, s, member, 1, UINT64_MAX)
/* A number from 0 to 1. */
#define SHARE(name, s, member)                                                        \
    JSON_KEEP(struct json_number, name, s, member, take_share, json_put_kept_number), \
        .type = &qdrant_share_type

static enum shoal_err take_share(struct json_reader *r, struct json_value v, void *number_out)
{
    struct json_number *out = number_out;
    const enum shoal_err rc = json_take_number(r, v, out);
    return rc != SHOAL_OK || (out->value >= 0 && out->value <= 1)
               ? rc
               : err_set(r->why, SHOAL_EVALIDATION, "value %g invalid, must be from 0 to 1",
                         out->value);
}

enum shoal_err rest_take_storage_memory(struct json_reader *r, struct json_value v, void *out)
{
    struct slice name;
    return json_string(v, &name) && slice_is(name, "pinned")
               ? err_set(r->why, SHOAL_EVALIDATION,
                         "\"pinned\" is for indexes; vectors and payloads are \"cold\" or "
                         "\"cached\"")
               : json_take_word(r, v, out);
}

/* --- hnsw_config ------------------------------------------------------------------------------ */

static const struct json_key hnsw_keys[] = {
    { JSON_KEEP_COUNT("m", struct graph_settings, links) },
    { JSON_KEEP_U64("ef_construct", struct graph_settings, build_effort, 4, UINT64_MAX) },
    { JSON_KEEP_COUNT("full_scan_threshold", struct graph_settings, scan_below_kb) },
    { JSON_KEEP_COUNT("max_indexing_threads", struct graph_settings, build_threads) },
    { JSON_KEEP_BOOL("on_disk", struct graph_settings, on_disk) },
    { REST_KEEP_MEMORY(struct graph_settings) },
    { JSON_KEEP_COUNT("payload_m", struct graph_settings, tenant_links) },
    { JSON_KEEP_BOOL("inline_storage", struct graph_settings, inline_vectors) },
};
const struct json_type qdrant_hnsw_type = { .name = "HnswConfig", JSON_KEYS(hnsw_keys) };
const struct json_table rest_hnsw_table = { JSON_TABLE(struct graph_settings, hnsw_keys) };

/* --- quantization_config ---------------------------------------------------------------------- */

#define CODE_WORDS "one of the words that the API has for it"
static const char *const scalar_words[] = { "int8" };
static const char *const binary_words[] = { "one_bit", "one_and_half_bits", "two_bits" };
static const char *const query_words[] = { "default", "binary", "scalar4bits", "scalar8bits" };
static const char *const product_words[] = { "x4", "x8", "x16", "x32", "x64" };
static const char *const turbo_words[] = { "bits1", "bits1_5", "bits2", "bits4" };
static const struct json_words scalar_types = JSON_WORDS(scalar_words, "\"int8\"");
static const struct json_words binary_encodings = JSON_WORDS(binary_words, CODE_WORDS);
static const struct json_words query_encodings = JSON_WORDS(query_words, CODE_WORDS);
static const struct json_words compressions = JSON_WORDS(product_words, CODE_WORDS);
static const struct json_words turbo_bits = JSON_WORDS(turbo_words, CODE_WORDS);

static const struct json_key scalar_keys[] = {
    { JSON_KEEP_WORD("type", struct code_settings, precision, scalar_types) },
    { SHARE("quantile", struct code_settings, quantile) },
    { JSON_KEEP_BOOL("always_ram", struct code_settings, in_memory) },
    { REST_KEEP_MEMORY(struct code_settings) },
};
static const struct json_key binary_keys[] = {
    { JSON_KEEP_WORD("encoding", struct code_settings, precision, binary_encodings) },
    { JSON_KEEP_WORD("query_encoding", struct code_settings, query_precision, query_encodings) },
    { JSON_KEEP_BOOL("always_ram", struct code_settings, in_memory) },
    { REST_KEEP_MEMORY(struct code_settings) },
};
static const struct json_key product_keys[] = {
    { JSON_KEEP_WORD("compression", struct code_settings, precision, compressions) },
    { JSON_KEEP_BOOL("always_ram", struct code_settings, in_memory) },
    { REST_KEEP_MEMORY(struct code_settings) },
};
static const struct json_key turbo_keys[] = {
    { JSON_KEEP_WORD("bits", struct code_settings, precision, turbo_bits) },
    { JSON_KEEP_BOOL("always_ram", struct code_settings, in_memory) },
    { REST_KEEP_MEMORY(struct code_settings) },
};
static const struct json_table scalar_table = { JSON_TABLE(struct code_settings, scalar_keys) };
static const struct json_table binary_table = { JSON_TABLE(struct code_settings, binary_keys) };
static const struct json_table product_table = { JSON_TABLE(struct code_settings, product_keys) };
static const struct json_table turbo_table = { JSON_TABLE(struct code_settings, turbo_keys) };

static const struct json_key codes_keys[] = {
    { JSON_KEEP_RECORD(struct code_settings, "scalar", struct codes_settings, bytes,
                       scalar_table) },
    { JSON_KEEP_RECORD(struct code_settings, "binary", struct codes_settings, bits, binary_table) },
    { JSON_KEEP_RECORD(struct code_settings, "product", struct codes_settings, product,
                       product_table) },
    { JSON_KEEP_RECORD(struct code_settings, "turbo", struct codes_settings, turbo, turbo_table) },
};
const struct json_type qdrant_codes_type = {
    .name = "QuantizationConfig",
    .description = "It has one of these.",
    JSON_KEYS(codes_keys),
    .is_closed = true,
};
const struct json_type qdrant_codes_or_none_type = { JSON_CHOICES(&qdrant_codes_type,
                                                                  JSON_ENUM("Disabled")) };
const struct json_table rest_codes_table = { JSON_TABLE(struct codes_settings, codes_keys),
                                             .closed = true };

enum shoal_err rest_take_codes(struct json_reader *r, struct json_value v, void *pointer_out)
{
    return json_kind(v) == JSON_OBJECT && json_len(v) > 1
               ? json_wrong(r, v, "an object with one member")
               : json_take_record(r, v, pointer_out);
}

/* For all vectors, and in a change: or none. */
enum shoal_err rest_take_codes_or_none(struct json_reader *r, struct json_value v,
                                       void *pointer_out)
{
    struct codes_settings **out = pointer_out;
    struct slice word;
    if (!json_string(v, &word) || !slice_is(word, "Disabled")) {
        return rest_take_codes(r, v, pointer_out);
    }
    *out = arena_array(r->arena, 1, sizeof(**out));
    if (*out == NULL) {
        return SHOAL_ENOMEM;
    }
    (*out)->off = true;
    return json_record_add(*out, offsetof(struct codes_settings, off), r->arena);
}

void rest_put_codes(struct json_writer *w, const struct json_key *key, const void *member)
{
    struct codes_settings *const *codes = member;
    if ((*codes)->off) {
        json_put_str(w, "Disabled");
    } else {
        json_put_kept_record(w, key, member);
    }
}

/* --- optimizers_config, wal_config, payload --------------------------------------------------- */

/* To hide new points from searches until they have an index: here these compare them one by one. */
static enum shoal_err take_unoptimized(struct json_reader *r, struct json_value v, void *bool_out)
{
    const bool *hidden = bool_out;
    const enum shoal_err rc = json_take_bool(r, v, bool_out);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (*hidden) {
        warning_set(r->warning, "%s: has no effect: new points are found at once", r->key->name);
    }
    return SHOAL_OK;
}

static const struct json_key optimizers_keys[] = {
    { SHARE("deleted_threshold", struct upkeep_settings, deleted_share) },
    { JSON_KEEP_COUNT("vacuum_min_vector_number", struct upkeep_settings, vacuum_from) },
    { JSON_KEEP_COUNT("default_segment_number", struct upkeep_settings, segments) },
    { POSITIVE("max_segment_size", struct upkeep_settings, segment_kb) },
    { JSON_KEEP_COUNT("memmap_threshold", struct upkeep_settings, map_from_kb) },
    { JSON_KEEP_COUNT("indexing_threshold", struct upkeep_settings, index_from_kb) },
    { JSON_KEEP_COUNT("flush_interval_sec", struct upkeep_settings, flush_s) },
    { SETTINGS_KEEP_THREADS("max_optimization_threads", struct upkeep_settings, threads),
      .type = JSON_ANY_OF(&json_u64_type, JSON_ENUM("auto")) },
    { JSON_KEEP(bool, "prevent_unoptimized", struct upkeep_settings, hides_unindexed,
                take_unoptimized, json_put_kept_bool) },
};
const struct json_type qdrant_optimizers_type = { .name = "OptimizersConfig",
                                                  JSON_KEYS(optimizers_keys) };
const struct json_table rest_optimizers_table = { JSON_TABLE(struct upkeep_settings,
                                                             optimizers_keys) };

static const struct json_key wal_keys[] = {
    { POSITIVE("wal_capacity_mb", struct log_settings, segment_mb) },
    { JSON_KEEP_COUNT("wal_segments_ahead", struct log_settings, segments_ahead) },
    { JSON_KEEP_COUNT("wal_retain_closed", struct log_settings, segments_kept) },
};
const struct json_type qdrant_wal_type = { .name = "WalConfig", JSON_KEYS(wal_keys) };
const struct json_table rest_wal_table = { JSON_TABLE(struct log_settings, wal_keys) };

static const struct json_key payload_keys[] = {
    { REST_KEEP_STORAGE_MEMORY(struct payload_settings) },
};
const struct json_type qdrant_payload_config_type = { .name = "PayloadConfig",
                                                      JSON_KEYS(payload_keys) };
const struct json_table rest_payload_table = { JSON_TABLE(struct payload_settings, payload_keys) };

/* --- strict_mode_config ----------------------------------------------------------------------- */

static const struct json_key length_keys[] = {
    { JSON_KEEP_U64("max_vectors", struct length_settings, vectors_max, 1, STRICT_UNLIMITED - 1) },
    { JSON_KEEP_U64("max_length", struct length_settings, indices_max, 1, STRICT_UNLIMITED - 1) },
};
static const struct json_type length_type = {
    .name = "VectorLimits",
    JSON_KEYS(length_keys),
    .is_closed = true,
};
static const struct json_table length_table = { JSON_TABLE(struct length_settings, length_keys),
                                                .closed = true };

#define LIMIT(name, limit, least) \
    JSON_KEEP_U64(name, struct limit_settings, max[limit], least, STRICT_UNLIMITED - 1)
static const struct json_key strict_keys[] = {
    { JSON_KEEP_BOOL("enabled", struct limit_settings, enabled) },
    { JSON_KEEP_BOOL("search_allow_exact", struct limit_settings, exact) },
    { JSON_KEEP_BOOL("unindexed_filtering_retrieve", struct limit_settings, unindexed_reads) },
    { JSON_KEEP_BOOL("unindexed_filtering_update", struct limit_settings, unindexed_writes) },
    { JSON_KEEP_NUMBER("search_max_oversampling", struct limit_settings, oversampling_max) },
    { SETTINGS_KEEP_LENGTHS("multivector_config", struct limit_settings, multivectors,
                            length_table),
      .type = JSON_MAP_OF(&length_type) },
    { SETTINGS_KEEP_LENGTHS("sparse_config", struct limit_settings, sparse, length_table),
      .type = JSON_MAP_OF(&length_type) },
    { LIMIT("max_query_limit", STRICT_QUERY_LIMIT, 1) },
    { LIMIT("max_timeout", STRICT_TIMEOUT_S, 1) },
    { LIMIT("search_max_hnsw_ef", STRICT_HNSW_EF, 0) },
    { LIMIT("upsert_max_batchsize", STRICT_UPSERT_BATCH, 0) },
    { LIMIT("search_max_batchsize", STRICT_SEARCH_BATCH, 0) },
    { LIMIT("max_collection_vector_size_bytes", STRICT_VECTOR_BYTES, 0) },
    { LIMIT("max_collection_payload_size_bytes", STRICT_PAYLOAD_BYTES, 0) },
    { LIMIT("max_points_count", STRICT_POINTS, 1) },
    { LIMIT("filter_max_conditions", STRICT_CONDITIONS, 0) },
    { LIMIT("condition_max_size", STRICT_CONDITION_SIZE, 0) },
    { LIMIT("max_payload_index_count", STRICT_INDEXES, 0) },
    { JSON_KEEP_U64("max_resident_memory_percent", struct limit_settings,
                    max[STRICT_MEMORY_PERCENT], 1, 100) },
    { LIMIT("read_rate_limit", STRICT_READ_RATE, 1) },
    { LIMIT("write_rate_limit", STRICT_WRITE_RATE, 1) },
};
const struct json_type qdrant_strict_type = {
    .name = "StrictModeConfig",
    .description = "The limits of a collection.",
    JSON_KEYS(strict_keys),
    .is_closed = true,
};
const struct json_table rest_strict_table = { JSON_TABLE(struct limit_settings, strict_keys),
                                              .closed = true };

/* --- shoal ------------------------------------------------------------------------------------ */

static enum shoal_err take_recall(struct json_reader *r, struct json_value v, void *number_out)
{
    struct json_number *out = number_out;
    const enum shoal_err rc = json_take_number(r, v, out);
    return rc != SHOAL_OK || (out->value > 0 && out->value <= 1)
               ? rc
               : err_set(r->why, SHOAL_EVALIDATION, "value %g invalid, must be above 0 and up to 1",
                         out->value);
}

static const struct json_key own_keys[] = {
    { JSON_KEEP_WORD("index", struct tuning_settings, index, settings_indexes) },
    { JSON_KEEP_WORD("codec", struct tuning_settings, codec, settings_codecs) },
    { JSON_KEEP(struct json_number, "recall_target", struct tuning_settings, recall_target,
                take_recall, json_put_kept_number) },
    { JSON_KEEP_U64("nlist", struct tuning_settings, nlist, 1, INDEX_NLIST_MAX) },
    { JSON_KEEP_U64("nprobe", struct tuning_settings, nprobe, 1, INDEX_NLIST_MAX) },
    { JSON_KEEP_U64("ef", struct tuning_settings, ef, 1, INDEX_EF_MAX) },
    { JSON_KEEP_U64("seal_rows", struct tuning_settings, seal_rows, 1, INDEX_ROWS_MAX) },
};
const struct json_type qdrant_tuning_type = {
    .name = "ShoalConfig",
    .description = "The choice of index and codec, which Qdrant's API does not have.",
    JSON_KEYS(own_keys),
};
const struct json_table rest_own_table = { JSON_TABLE(struct tuning_settings, own_keys) };
