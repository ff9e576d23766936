/* Groups of settings in the form of Qdrant's API, but for vectors. */
#include "base/scope.h"
#include "index/index.h"
#include "server/collection/resolve.h"
#include "server/front/qdrant/settings_tables.h"

#define POSITIVE(name, s, member) JSON_KEEP_U64(name, s, member, 1, UINT64_MAX)
/* A number from 0 to 1. */
#define SHARE(name, s, member)                                                        \
    JSON_KEEP(struct json_number, name, s, member, take_share, json_put_kept_number), \
        .type = &qdrant_share_type

static enum shoal_err take_share(struct json_reader *r, struct json_value v, void *number_out)
{
    struct json_number *out = number_out;
    TRY(json_take_number(r, v, out));
    return out->value >= 0 && out->value <= 1
               ? SHOAL_OK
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

enum shoal_err rest_take_unused(struct json_reader *r, struct json_value v, void *slice_out)
{
    const struct slice *json = slice_out;
    TRY(json_keep(r, v, slice_out));
    warning_set(r->warning, "%s: %.*s has no effect here", r->key->name, (int)json->len,
                json->data);
    return SHOAL_OK;
}

/* --- hnsw_config ------------------------------------------------------------------------------ */

static enum shoal_err take_effort(struct json_reader *r, struct json_value v, void *slice_out)
{
    struct slice *level = slice_out;
    TRY(json_keep(r, v, level));
    return settings_level_effort(*level) != 0 ? SHOAL_OK : rest_take_unused(r, v, level);
}

static enum shoal_err take_algorithm(struct json_reader *r, struct json_value v, void *slice_out)
{
    struct slice word;
    return json_string(v, &word) && (slice_is(word, "auto") || slice_is(word, "hnsw"))
               ? json_keep(r, v, slice_out)
               : rest_take_unused(r, v, slice_out);
}

static const struct json_key hnsw_keys[] = {
    { JSON_KEEP_COUNT("m", struct graph_settings, links),
      .description = "Links of each point, clamped to between 4 and 128; 16 by default. 0 builds "
                     "no HNSW index." },
    { JSON_KEEP_U64("ef_construct", struct graph_settings, build_effort, 4, UINT64_MAX),
      .description =
          "Candidates that a build keeps; 100 by default. More than 4,096 count as that." },
    { JSON_KEEP_COUNT("full_scan_threshold", struct graph_settings, scan_below_kb),
      .description = "It has no effect." },
    { JSON_KEEP_COUNT("max_indexing_threads", struct graph_settings, build_threads),
      .description = "Threads of one build, up to 64. The default 0 counts as 1. It cannot be set "
                     "for a single vector." },
    { JSON_KEEP_BOOL("on_disk", struct graph_settings, on_disk),
      .description = "It has no effect." },
    { REST_KEEP_MEMORY(struct graph_settings) },
    { JSON_KEEP_COUNT("payload_m", struct graph_settings, tenant_links),
      .description = "Links in the HNSW graphs of large tenants; by default `m`." },
    { JSON_KEEP_BOOL("inline_storage", struct graph_settings, inline_vectors),
      .description = "It has no effect." },
    { SETTINGS_KEEP_JSON("indexing_effort", struct graph_settings, effort_level, take_effort),
      .type = &json_raw_type,
      .description = "`low`, `medium`, `high` or `xhigh`: `ef_construct` is 50, 100, 200 or 400, "
                     "unless it is given." },
    { SETTINGS_KEEP_JSON("indexing_algorithm", struct graph_settings, algorithm, take_algorithm),
      .type = &json_raw_type, .description = "`auto` or `hnsw`. Graphs are always built by HNSW." },
};
const struct json_type qdrant_hnsw_type = {
    .name = "HnswConfig",
    JSON_KEYS(hnsw_keys),
    .description = "The HNSW index. Setting `m`, `ef_construct` or `indexing_effort` selects it. A "
                   "vector's own settings override the collection's."
};
const struct json_table rest_hnsw_table = { JSON_TABLE(struct graph_settings, hnsw_keys) };

/* --- quantization_config ---------------------------------------------------------------------- */

#define CODE_WORDS "one of the words that the API has for it"
static const char *const scalar_words[] = { "int8" };
static const char *const binary_words[] = { "one_bit", "one_and_half_bits", "two_bits" };
static const char *const query_words[] = { "default", "binary", "scalar4bits", "scalar8bits" };
static const char *const product_words[] = { "x4", "x8", "x16", "x32", "x64" };
static const char *const turbo_words[] = { "bits1", "bits1_5", "bits2", "bits4", "bits8" };
static const struct json_words scalar_types = JSON_WORDS(scalar_words, "\"int8\"");
static const struct json_words binary_encodings = JSON_WORDS(binary_words, CODE_WORDS);
static const struct json_words query_encodings = JSON_WORDS(query_words, CODE_WORDS);
static const struct json_words compressions = JSON_WORDS(product_words, CODE_WORDS);
static const struct json_words turbo_bits = JSON_WORDS(turbo_words, CODE_WORDS);

static const struct json_key scalar_keys[] = {
    { JSON_KEEP_WORD("type", struct code_settings, precision, scalar_types),
      .description = "The only type." },
    { SHARE("quantile", struct code_settings, quantile), .description = "It has no effect." },
    { JSON_KEEP_BOOL("always_ram", struct code_settings, in_memory),
      .description = "It has no effect." },
    { REST_KEEP_MEMORY(struct code_settings) },
};
static const struct json_key binary_keys[] = {
    { JSON_KEEP_WORD("encoding", struct code_settings, precision, binary_encodings),
      .description = "`one_bit`, the default, selects the codec `rabitq`; the others `rabitq4`." },
    { JSON_KEEP_WORD("query_encoding", struct code_settings, query_precision, query_encodings),
      .description = "It has no effect." },
    { JSON_KEEP_BOOL("always_ram", struct code_settings, in_memory),
      .description = "It has no effect." },
    { REST_KEEP_MEMORY(struct code_settings) },
};
static const struct json_key product_keys[] = {
    { JSON_KEEP_WORD("compression", struct code_settings, precision, compressions),
      .description = "It has no effect." },
    { JSON_KEEP_BOOL("always_ram", struct code_settings, in_memory),
      .description = "It has no effect." },
    { REST_KEEP_MEMORY(struct code_settings) },
};
static const struct json_key turbo_keys[] = {
    { JSON_KEEP_WORD("bits", struct code_settings, precision, turbo_bits),
      .description = "`bits1` selects the codec `rabitq`, and `bits8` `sq8`; the others and the "
                     "default `rabitq4`." },
    { JSON_KEEP_BOOL("always_ram", struct code_settings, in_memory),
      .description = "It has no effect." },
    { REST_KEEP_MEMORY(struct code_settings) },
};
static const struct json_table scalar_table = { JSON_TABLE(struct code_settings, scalar_keys) };
static const struct json_table binary_table = { JSON_TABLE(struct code_settings, binary_keys) };
static const struct json_table product_table = { JSON_TABLE(struct code_settings, product_keys) };
static const struct json_table turbo_table = { JSON_TABLE(struct code_settings, turbo_keys) };

static const struct json_key codes_keys[] = {
    { JSON_KEEP_RECORD(struct code_settings, "scalar", struct codes_settings, bytes, scalar_table),
      .description = "One byte for each dimension: the codec `sq8`." },
    { JSON_KEEP_RECORD(struct code_settings, "binary", struct codes_settings, bits, binary_table),
      .description = "One or four bits for each dimension." },
    { JSON_KEEP_RECORD(struct code_settings, "product", struct codes_settings, product,
                       product_table),
      .description = "Two bits for each dimension: the codec `pq`." },
    { JSON_KEEP_RECORD(struct code_settings, "turbo", struct codes_settings, turbo, turbo_table),
      .description = "One, four or eight bits for each dimension." },
};
const struct json_type qdrant_codes_type = {
    .name = "QuantizationConfig",
    .description =
        "How vectors are quantized for searches; by default Shoal chooses. It has one of these.",
    JSON_KEYS(codes_keys),
    .is_closed = true,
};
const struct json_type qdrant_codes_or_none_type = {
    JSON_CHOICES(&qdrant_codes_type, JSON_ENUM("Disabled")),
    .description = "How vectors are quantized for searches; by default Shoal chooses."
};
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
    TRY(json_take_bool(r, v, bool_out));
    if (*hidden) {
        warning_set(r->warning, "%s: has no effect: new points are found at once", r->key->name);
    }
    return SHOAL_OK;
}

static const struct json_key optimizers_keys[] = {
    { SHARE("deleted_threshold", struct upkeep_settings, deleted_share),
      .description = "It has no effect." },
    { JSON_KEEP_COUNT("vacuum_min_vector_number", struct upkeep_settings, vacuum_from),
      .description = "It has no effect." },
    { JSON_KEEP_COUNT("default_segment_number", struct upkeep_settings, segments),
      .description = "It has no effect." },
    { POSITIVE("max_segment_size", struct upkeep_settings, segment_kb),
      .description = "It has no effect." },
    { JSON_KEEP_COUNT("memmap_threshold", struct upkeep_settings, map_from_kb),
      .description = "It has no effect." },
    { JSON_KEEP_COUNT("indexing_threshold", struct upkeep_settings, index_from_kb),
      .description = "The kilobytes of new vectors that trigger indexing, if they are reached "
                     "before the default of `seal_rows`. 0 disables indexing." },
    { JSON_KEEP_COUNT("flush_interval_sec", struct upkeep_settings, flush_s),
      .description = "It has no effect." },
    { SETTINGS_KEEP_THREADS("max_optimization_threads", struct upkeep_settings, threads),
      .type = JSON_ANY_OF(&json_u64_type, JSON_ENUM("auto")), .description = "It has no effect." },
    { JSON_KEEP(bool, "prevent_unoptimized", struct upkeep_settings, hides_unindexed,
                take_unoptimized, json_put_kept_bool),
      .description = "It has no effect: new points are found at once." },
};
const struct json_type qdrant_optimizers_type = {
    .name = "OptimizersConfig",
    JSON_KEYS(optimizers_keys),
    .description = "Background work. Only `indexing_threshold` has an effect."
};
const struct json_table rest_optimizers_table = { JSON_TABLE(struct upkeep_settings,
                                                             optimizers_keys) };

static const struct json_key wal_keys[] = {
    { POSITIVE("wal_capacity_mb", struct log_settings, segment_mb),
      .description = "It has no effect." },
    { JSON_KEEP_COUNT("wal_segments_ahead", struct log_settings, segments_ahead),
      .description = "It has no effect." },
    { JSON_KEEP_COUNT("wal_retain_closed", struct log_settings, segments_kept),
      .description = "It has no effect." },
};
const struct json_type qdrant_wal_type = { .name = "WalConfig",
                                           JSON_KEYS(wal_keys),
                                           .description = "It has no effect." };
const struct json_table rest_wal_table = { JSON_TABLE(struct log_settings, wal_keys) };

static const struct json_key payload_keys[] = {
    { REST_KEEP_STORAGE_MEMORY(struct payload_settings) },
};
const struct json_type qdrant_payload_config_type = { .name = "PayloadConfig",
                                                      JSON_KEYS(payload_keys),
                                                      .description = "It has no effect." };
const struct json_table rest_payload_table = { JSON_TABLE(struct payload_settings, payload_keys) };

/* --- strict_mode_config ----------------------------------------------------------------------- */

static const struct json_key length_keys[] = {
    { JSON_KEEP_U64("max_vectors", struct length_settings, vectors_max, 1, STRICT_UNLIMITED - 1),
      .description = "The maximum number of vectors in a multivector." },
    { JSON_KEEP_U64("max_length", struct length_settings, indices_max, 1, STRICT_UNLIMITED - 1),
      .description = "The maximum number of indices in a sparse vector." },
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
    { JSON_KEEP_BOOL("enabled", struct limit_settings, enabled),
      .description = "The limits apply only with `true`." },
    { JSON_KEEP_BOOL("search_allow_exact", struct limit_settings, exact),
      .description = "With `false`, requests with `exact` are refused." },
    { JSON_KEEP_BOOL("unindexed_filtering_retrieve", struct limit_settings, unindexed_reads),
      .description = "With `false`, a read's filter needs an index on each field." },
    { JSON_KEEP_BOOL("unindexed_filtering_update", struct limit_settings, unindexed_writes),
      .description = "With `false`, a write's filter needs an index on each field." },
    { JSON_KEEP_BOOL("require_tenant_filter", struct limit_settings, needs_tenant),
      .description = "With `true`, a read or write by filter must name tenants in that filter, if "
                     "an index has `is_tenant`." },
    { JSON_KEEP_NUMBER("search_max_oversampling", struct limit_settings, oversampling_max),
      .description = "The largest `oversampling`." },
    { SETTINGS_KEEP_LENGTHS("multivector_config", struct limit_settings, multivectors,
                            length_table),
      .type = JSON_MAP_OF(&length_type), .description = "The limits of multivectors, by name." },
    { SETTINGS_KEEP_LENGTHS("sparse_config", struct limit_settings, sparse, length_table),
      .type = JSON_MAP_OF(&length_type), .description = "The limits of sparse vectors, by name." },
    { LIMIT("max_query_limit", STRICT_QUERY_LIMIT, 1), .description = "The largest `limit`." },
    { LIMIT("max_timeout", STRICT_TIMEOUT_S, 1),
      .description = "The largest `timeout`, in seconds." },
    { LIMIT("search_max_hnsw_ef", STRICT_HNSW_EF, 0),
      .description = "The largest `hnsw_ef` and `nprobe`." },
    { LIMIT("upsert_max_batchsize", STRICT_UPSERT_BATCH, 0),
      .description = "The maximum number of points in an upsert." },
    { LIMIT("search_max_batchsize", STRICT_SEARCH_BATCH, 0),
      .description = "The maximum number of searches in a batch." },
    { LIMIT("max_collection_vector_size_bytes", STRICT_VECTOR_BYTES, 0),
      .description = "The maximum number of bytes of vectors in the collection." },
    { LIMIT("max_collection_payload_size_bytes", STRICT_PAYLOAD_BYTES, 0),
      .description = "The maximum number of bytes of payloads in the collection." },
    { LIMIT("max_points_count", STRICT_POINTS, 1),
      .description = "The maximum number of points in the collection." },
    { LIMIT("filter_max_conditions", STRICT_CONDITIONS, 0),
      .description = "The maximum number of conditions in a filter." },
    { LIMIT("condition_max_size", STRICT_CONDITION_SIZE, 0),
      .description = "The maximum number of values in a condition." },
    { LIMIT("max_payload_index_count", STRICT_INDEXES, 0),
      .description = "The maximum number of payload indexes." },
    { JSON_KEEP_U64("max_resident_memory_percent", struct limit_settings,
                    max[STRICT_MEMORY_PERCENT], 1, 100),
      .description = "Writes are refused while memory use exceeds this percentage." },
    { LIMIT("read_rate_limit", STRICT_READ_RATE, 1),
      .description = "Reads per minute at each gateway." },
    { LIMIT("write_rate_limit", STRICT_WRITE_RATE, 1),
      .description = "Writes per minute at each gateway." },
};
const struct json_type qdrant_strict_type = {
    .name = "StrictModeConfig",
    .description =
        "Limits on the requests to a collection. A limit that is not set does not apply.",
    JSON_KEYS(strict_keys),
    .is_closed = true,
};
const struct json_table rest_strict_table = { JSON_TABLE(struct limit_settings, strict_keys),
                                              .closed = true };

/* --- shoal ------------------------------------------------------------------------------------ */

static enum shoal_err take_recall(struct json_reader *r, struct json_value v, void *number_out)
{
    struct json_number *out = number_out;
    TRY(json_take_number(r, v, out));
    return out->value > 0 && out->value <= 1
               ? SHOAL_OK
               : err_set(r->why, SHOAL_EVALIDATION, "value %g invalid, must be above 0 and up to 1",
                         out->value);
}

static const struct json_key own_keys[] = {
    { JSON_KEEP_WORD("index", struct tuning_settings, index, settings_indexes),
      .description = "HNSW, IVF or no index; `auto`, the default, chooses for each segment." },
    { JSON_KEEP_WORD("codec", struct tuning_settings, codec, settings_codecs),
      .description =
          "How vectors are quantized; `auto`, the default, chooses by their dimension." },
    { JSON_KEEP(struct json_number, "recall_target", struct tuning_settings, recall_target,
                take_recall, json_put_kept_number),
      .description = "The target recall, above 0 and up to 1; by default 0.95 or more." },
    { JSON_KEEP_U64("nlist", struct tuning_settings, nlist, 1, INDEX_NLIST_MAX),
      .description = "The number of IVF lists; by default derived from the number of points." },
    { JSON_KEEP_U64("nprobe", struct tuning_settings, nprobe, 1, INDEX_NLIST_MAX),
      .description =
          "How many lists an IVF search probes; by default enough for the target recall." },
    { JSON_KEEP_U64("ef", struct tuning_settings, ef, 1, INDEX_EF_MAX),
      .description =
          "How many candidates an HNSW search keeps; by default enough for the target recall." },
    { JSON_KEEP_U64("seal_rows", struct tuning_settings, seal_rows, 1, INDEX_ROWS_MAX),
      .description =
          "The number of new points that are sealed into a segment; by default 1 MiB of vectors." },
};
const struct json_type qdrant_tuning_type = {
    .name = "ShoalConfig",
    .description = "The choice of index and codec, which Qdrant's API does not have.",
    JSON_KEYS(own_keys),
};
const struct json_table rest_own_table = { JSON_TABLE(struct tuning_settings, own_keys) };
