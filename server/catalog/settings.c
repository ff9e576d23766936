/* The settings' own form: a JSON object by the tables below. Each version only has more members
 * than the one before, so all are read alike. What is not known is passed over, and is dropped when
 * the collection is changed, unless its name begins with JSON_OTHER. So members that must not get
 * lost have that mark, and the name that the API has. */
#include "server/catalog/settings.h"

#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "server/catalog/catalog_codec.h"
#include "server/catalog/refusals.h"
#include "server/catalog/zones_json.h"
#include "shard/field/schema.h"

#include <inttypes.h>
#include <string.h>

/* Raised for a member that a reader must not pass over. */
#define SETTINGS_VERSION 4u
/* Members that only the API's form knows are kept as they are. */
#define OWN_TABLE(s, keys)                  \
    {                                       \
        JSON_TABLE(s, keys), .marked = true \
    }

/* --- words ------------------------------------------------------------------------------------ */

static const char *const distance_words[] = { "Cosine", "Dot", "Euclid", "Manhattan" };
const struct json_words settings_distances = JSON_WORDS(
    distance_words, "\"Cosine\", \"Dot\", \"Euclid\" or \"Manhattan\"");

static const char *const index_words[] = { "auto", "hnsw", "ivf_flat", "flat" };
const struct json_words settings_indexes = JSON_WORDS(
    index_words, "\"auto\", \"hnsw\", \"ivf_flat\" or \"flat\"");

static const char *const codec_words[] = { "auto", "none", "sq8", "rabitq", "rabitq4", "pq" };
const struct json_words settings_codecs = JSON_WORDS(
    codec_words, "\"auto\", \"none\", \"sq8\", \"rabitq\", \"rabitq4\" or \"pq\"");

static const char *const memory_words[] = { "cold", "cached", "pinned" };
const struct json_words settings_memory = JSON_WORDS(memory_words,
                                                     "\"cold\", \"cached\" or \"pinned\"");

static const char *const element_words[] = { "float32", "float16", "uint8",
                                             "turbo4",  "turbo8",  "turbo16" };
const struct json_words settings_elements = JSON_WORDS(
    element_words, "\"float32\", \"float16\", \"uint8\", \"turbo4\", \"turbo8\" or \"turbo16\"");

static const char *const byte_words[] = { "8" };
static const char *const bit_words[] = { "1", "1.5", "2" };
static const char *const query_bit_words[] = { "auto", "1", "4", "8" };
static const char *const product_words[] = { "8", "4", "2", "1", "0.5" };
static const char *const turbo_words[] = { "1", "1.5", "2", "4", "8" };
static const char *const comparator_words[] = { "max_sim" };
static const char *const weight_words[] = { "idf", "plain" };
static const char *const sharding_words[] = { "hash", "key" };
static const struct json_words byte_bits = JSON_WORDS(byte_words, "bits");
static const struct json_words binary_bits = JSON_WORDS(bit_words, "bits");
static const struct json_words query_bits = JSON_WORDS(query_bit_words, "bits");
static const struct json_words product_bits = JSON_WORDS(product_words, "bits");
static const struct json_words turbo_bits = JSON_WORDS(turbo_words, "bits");
static const struct json_words comparators = JSON_WORDS(comparator_words, "a comparator");
static const struct json_words weights = JSON_WORDS(weight_words, "weights");
static const struct json_words shardings = JSON_WORDS(sharding_words, "a way to divide points");

/* --- members of both forms -------------------------------------------------------------------- */

static enum shoal_err take_embedder_text(struct json_reader *r, struct json_value v, void *out)
{
    struct slice text;
    return json_string(v, &text) && text.len <= SETTINGS_EMBEDDER_TEXT_MAX &&
                   memchr(text.data, '\0', text.len) == NULL
               ? json_take_kept_text(r, v, out)
               : json_wrong(r, v, "a text of up to 1024 bytes");
}

#define EMBEDDER_TEXT(member)                                                              \
    JSON_KEEP(struct slice, #member, struct embedder_settings, member, take_embedder_text, \
              json_put_kept_text)
static const struct json_key embedder_keys[] = {
    { EMBEDDER_TEXT(query_prefix), .description = "The prefix of each question that is embedded." },
    { EMBEDDER_TEXT(passage_prefix),
      .description = "The prefix of each passage that is embedded." },
    { EMBEDDER_TEXT(fingerprint),
      .description = "Distinguishes the model from others of the same name." },
};
const struct json_table settings_embedder_table = { JSON_TABLE(struct embedder_settings,
                                                               embedder_keys) };

static const struct json_key standby_keys[] = {
    { JSON_KEEP_TEXT("embedder", struct standby_settings, embedder) },
    { JSON_KEEP_RECORD(struct embedder_settings, "config", struct standby_settings, config,
                       settings_embedder_table) },
    { JSON_KEEP_BOOL("former", struct standby_settings, is_former) },
    { JSON_KEEP_COUNT("truncated", struct standby_settings, truncated) },
    { JSON_KEEP_TEXT("problem", struct standby_settings, problem) },
};
static const struct json_table standby_table = OWN_TABLE(struct standby_settings, standby_keys);

/* --- tables ----------------------------------------------------------------------------------- */

#define MARKED_JSON(key, s, member) SETTINGS_KEEP_JSON("?" key, s, member, settings_take_json)

static const struct json_key graph_keys[] = {
    { JSON_KEEP_COUNT("links", struct graph_settings, links) },
    { JSON_KEEP_COUNT("build_effort", struct graph_settings, build_effort) },
    { JSON_KEEP_COUNT("tenant_links", struct graph_settings, tenant_links) },
    { JSON_KEEP_COUNT("build_threads", struct graph_settings, build_threads) },
    { JSON_KEEP_COUNT("scan_below_kb", struct graph_settings, scan_below_kb) },
    { JSON_KEEP_BOOL("on_disk", struct graph_settings, on_disk) },
    { JSON_KEEP_WORD("memory", struct graph_settings, memory, settings_memory) },
    { JSON_KEEP_BOOL("inline_vectors", struct graph_settings, inline_vectors) },
    { MARKED_JSON("indexing_effort", struct graph_settings, effort_level) },
    { MARKED_JSON("indexing_algorithm", struct graph_settings, algorithm) },
};
static const struct json_table graph_table = OWN_TABLE(struct graph_settings, graph_keys);

#define CODE_KEYS(bits)                                                                          \
    {                                                                                            \
        { JSON_KEEP_WORD("bits", struct code_settings, precision, bits) },                       \
            { JSON_KEEP_WORD("query_bits", struct code_settings, query_precision, query_bits) }, \
            { JSON_KEEP_NUMBER("quantile", struct code_settings, quantile) },                    \
            { JSON_KEEP_BOOL("in_memory", struct code_settings, in_memory) },                    \
            { JSON_KEEP_WORD("memory", struct code_settings, memory, settings_memory) },         \
    }
static const struct json_key byte_keys[] = CODE_KEYS(byte_bits);
static const struct json_key binary_keys[] = CODE_KEYS(binary_bits);
static const struct json_key product_keys[] = CODE_KEYS(product_bits);
static const struct json_key turbo_keys[] = CODE_KEYS(turbo_bits);
static const struct json_table byte_table = OWN_TABLE(struct code_settings, byte_keys);
static const struct json_table binary_table = OWN_TABLE(struct code_settings, binary_keys);
static const struct json_table product_table = OWN_TABLE(struct code_settings, product_keys);
static const struct json_table turbo_table = OWN_TABLE(struct code_settings, turbo_keys);

static const struct json_key codes_keys[] = {
    { JSON_KEEP_BOOL("off", struct codes_settings, off) },
    { JSON_KEEP_RECORD(struct code_settings, "bytes", struct codes_settings, bytes, byte_table) },
    { JSON_KEEP_RECORD(struct code_settings, "bits", struct codes_settings, bits, binary_table) },
    { JSON_KEEP_RECORD(struct code_settings, "product", struct codes_settings, product,
                       product_table) },
    { JSON_KEEP_RECORD(struct code_settings, "turbo", struct codes_settings, turbo, turbo_table) },
};
static const struct json_table codes_table = OWN_TABLE(struct codes_settings, codes_keys);

static const struct json_key multivector_keys[] = {
    { JSON_KEEP_WORD("comparator", struct multivector_settings, comparator, comparators) },
};
static const struct json_table multivector_table = OWN_TABLE(struct multivector_settings,
                                                             multivector_keys);

static const struct json_key sparse_index_keys[] = {
    { JSON_KEEP_COUNT("scan_below", struct sparse_index_settings, scan_below) },
    { JSON_KEEP_BOOL("on_disk", struct sparse_index_settings, on_disk) },
    { JSON_KEEP_WORD("memory", struct sparse_index_settings, memory, settings_memory) },
    { JSON_KEEP_WORD("element", struct sparse_index_settings, element, settings_elements) },
};
static const struct json_table sparse_index_table = OWN_TABLE(struct sparse_index_settings,
                                                              sparse_index_keys);

static const struct json_key vector_keys[] = {
    { JSON_KEEP_COUNT("dim", struct vector_settings, dim) },
    { JSON_KEEP_WORD("distance", struct vector_settings, distance, settings_distances) },
    { JSON_KEEP_WORD("element", struct vector_settings, element, settings_elements) },
    { JSON_KEEP_RECORD(struct graph_settings, "graph", struct vector_settings, graph,
                       graph_table) },
    { JSON_KEEP_RECORD(struct codes_settings, "codes", struct vector_settings, codes,
                       codes_table) },
    { JSON_KEEP_RECORD(struct multivector_settings, "multivector", struct vector_settings,
                       multivector, multivector_table) },
    { JSON_KEEP_BOOL("on_disk", struct vector_settings, on_disk) },
    { JSON_KEEP_WORD("memory", struct vector_settings, memory, settings_memory) },
    { JSON_KEEP_RECORD(struct sparse_index_settings, "index", struct vector_settings, index,
                       sparse_index_table) },
    { JSON_KEEP_WORD("weights", struct vector_settings, weights, weights) },
};
static const struct json_table vector_table = OWN_TABLE(struct vector_settings, vector_keys);

static const struct json_key length_keys[] = {
    { JSON_KEEP_COUNT("vectors_max", struct length_settings, vectors_max) },
    { JSON_KEEP_COUNT("indices_max", struct length_settings, indices_max) },
};
static const struct json_table length_table = OWN_TABLE(struct length_settings, length_keys);

#define LIMIT(name, limit) JSON_KEEP_COUNT(name, struct limit_settings, max[limit])
static const struct json_key limit_keys[] = {
    { JSON_KEEP_BOOL("enabled", struct limit_settings, enabled) },
    { JSON_KEEP_BOOL("exact", struct limit_settings, exact) },
    { JSON_KEEP_BOOL("unindexed_reads", struct limit_settings, unindexed_reads) },
    { JSON_KEEP_BOOL("unindexed_writes", struct limit_settings, unindexed_writes) },
    { JSON_KEEP_BOOL("needs_tenant", struct limit_settings, needs_tenant) },
    { JSON_KEEP_NUMBER("oversampling_max", struct limit_settings, oversampling_max) },
    { SETTINGS_KEEP_LENGTHS("multivectors", struct limit_settings, multivectors, length_table) },
    { SETTINGS_KEEP_LENGTHS("sparse", struct limit_settings, sparse, length_table) },
    { LIMIT("hits_max", STRICT_QUERY_LIMIT) },
    { LIMIT("timeout_s_max", STRICT_TIMEOUT_S) },
    { LIMIT("effort_max", STRICT_HNSW_EF) },
    { LIMIT("batch_points_max", STRICT_UPSERT_BATCH) },
    { LIMIT("batch_searches_max", STRICT_SEARCH_BATCH) },
    { LIMIT("vector_bytes_max", STRICT_VECTOR_BYTES) },
    { LIMIT("payload_bytes_max", STRICT_PAYLOAD_BYTES) },
    { LIMIT("points_max", STRICT_POINTS) },
    { LIMIT("conditions_max", STRICT_CONDITIONS) },
    { LIMIT("condition_values_max", STRICT_CONDITION_SIZE) },
    { LIMIT("payload_indexes_max", STRICT_INDEXES) },
    { LIMIT("memory_percent_max", STRICT_MEMORY_PERCENT) },
    { LIMIT("reads_per_minute", STRICT_READ_RATE) },
    { LIMIT("writes_per_minute", STRICT_WRITE_RATE) },
};
static const struct json_table limit_table = OWN_TABLE(struct limit_settings, limit_keys);

static const struct json_key tuning_keys[] = {
    { JSON_KEEP_WORD("index", struct tuning_settings, index, settings_indexes) },
    { JSON_KEEP_WORD("codec", struct tuning_settings, codec, settings_codecs) },
    { JSON_KEEP_NUMBER("recall_target", struct tuning_settings, recall_target) },
    { JSON_KEEP_COUNT("nlist", struct tuning_settings, nlist) },
    { JSON_KEEP_COUNT("nprobe", struct tuning_settings, nprobe) },
    { JSON_KEEP_COUNT("ef", struct tuning_settings, ef) },
    { JSON_KEEP_COUNT("seal_rows", struct tuning_settings, seal_rows) },
};
static const struct json_table tuning_table = OWN_TABLE(struct tuning_settings, tuning_keys);

static const struct json_key upkeep_keys[] = {
    { JSON_KEEP_COUNT("index_from_kb", struct upkeep_settings, index_from_kb) },
    { JSON_KEEP_NUMBER("deleted_share", struct upkeep_settings, deleted_share) },
    { JSON_KEEP_COUNT("vacuum_from", struct upkeep_settings, vacuum_from) },
    { JSON_KEEP_COUNT("segments", struct upkeep_settings, segments) },
    { JSON_KEEP_COUNT("segment_kb", struct upkeep_settings, segment_kb) },
    { JSON_KEEP_COUNT("map_from_kb", struct upkeep_settings, map_from_kb) },
    { JSON_KEEP_COUNT("flush_s", struct upkeep_settings, flush_s) },
    { SETTINGS_KEEP_THREADS("threads", struct upkeep_settings, threads) },
    { JSON_KEEP_BOOL("hides_unindexed", struct upkeep_settings, hides_unindexed) },
};
static const struct json_table upkeep_table = OWN_TABLE(struct upkeep_settings, upkeep_keys);

static const struct json_key log_keys[] = {
    { JSON_KEEP_COUNT("segment_mb", struct log_settings, segment_mb) },
    { JSON_KEEP_COUNT("segments_ahead", struct log_settings, segments_ahead) },
    { JSON_KEEP_COUNT("segments_kept", struct log_settings, segments_kept) },
};
static const struct json_table log_table = OWN_TABLE(struct log_settings, log_keys);

static const struct json_key payload_keys[] = {
    { JSON_KEEP_WORD("memory", struct payload_settings, memory, settings_memory) },
};
static const struct json_table payload_table = OWN_TABLE(struct payload_settings, payload_keys);

/* {"dim": ..}, the one vector without a name, or a list of names. */
static enum shoal_err take_vectors(struct json_reader *r, struct json_value v, void *list_out)
{
    struct vector_list *out = list_out;
    struct json_value dim;
    struct slice name;
    struct json_value member;
    *out = (struct vector_list){ .single = json_get(v, "dim", &dim) &&
                                           json_kind(dim) != JSON_OBJECT };
    out->list = arena_array(r->arena, out->single ? 1 : json_len(v), sizeof(*out->list));
    if (out->list == NULL) {
        return SHOAL_ENOMEM;
    }
    if (out->single) {
        out->len = 1;
        out->list[0].settings = arena_array(r->arena, 1, sizeof(struct vector_settings));
        return out->list[0].settings == NULL
                   ? SHOAL_ENOMEM
                   : json_read_record(r, v, &vector_table, out->list[0].settings);
    }
    for (struct json_iter it = json_iter(v); json_next(&it, &name, &member);) {
        struct named_vector *vector = &out->list[out->len++];
        vector->name = slice_make(arena_strndup(r->arena, name.data, name.len), name.len);
        vector->settings = arena_array(r->arena, 1, sizeof(struct vector_settings));
        if (vector->name.data == NULL || vector->settings == NULL) {
            return SHOAL_ENOMEM;
        }
        enum shoal_err rc = json_read_record(r, member, &vector_table, vector->settings);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* Earlier versions have kept any value under this name. An odd one reads as the default. */
static enum shoal_err take_chunk_words(struct json_reader *r, struct json_value v, void *u64_out)
{
    uint64_t *out = u64_out;
    (void)r;
    if (!json_u64(v, out) || *out < SETTINGS_CHUNK_WORDS_MIN || *out > SETTINGS_CHUNK_WORDS_MAX) {
        *out = 150;
    }
    return SHOAL_OK;
}

/* In the order in which a change adds what was not given before. */
static const struct json_key collection_keys[] = {
    { SETTINGS_KEEP_VECTORS("vectors", struct collection_settings, vectors, take_vectors,
                            vector_table) },
    { SETTINGS_KEEP_VECTORS("sparse_vectors", struct collection_settings, sparse_vectors,
                            take_vectors, vector_table) },
    { JSON_KEEP_COUNT("replicas", struct collection_settings, replicas) },
    { JSON_KEEP_COUNT("write_replicas", struct collection_settings, write_replicas) },
    { JSON_KEEP_COUNT("read_fan_out", struct collection_settings, read_fan_out) },
    { JSON_KEEP_COUNT("read_fan_out_ms", struct collection_settings, read_fan_out_ms) },
    { JSON_KEEP_BOOL("payload_on_disk", struct collection_settings, payload_on_disk) },
    { JSON_KEEP_RECORD(struct payload_settings, "payload", struct collection_settings, payload,
                       payload_table) },
    { JSON_KEEP_RECORD(struct graph_settings, "graph", struct collection_settings, graph,
                       graph_table) },
    { JSON_KEEP_RECORD(struct upkeep_settings, "upkeep", struct collection_settings, upkeep,
                       upkeep_table) },
    { JSON_KEEP_RECORD(struct codes_settings, "codes", struct collection_settings, codes,
                       codes_table) },
    { JSON_KEEP_RECORD(struct limit_settings, "limits", struct collection_settings, limits,
                       limit_table) },
    { JSON_KEEP_OBJECT("metadata", struct collection_settings, metadata) },
    { JSON_KEEP_RECORD(struct tuning_settings, "tuning", struct collection_settings, tuning,
                       tuning_table) },
    { JSON_KEEP_COUNT("shards", struct collection_settings, shards) },
    { JSON_KEEP_WORD("sharding", struct collection_settings, sharding, shardings) },
    { JSON_KEEP_RECORD(struct log_settings, "log", struct collection_settings, log, log_table) },
    { JSON_KEEP_TEXT("embedder", struct collection_settings, embedder) },
    { JSON_KEEP_RECORD(struct embedder_settings, "?embedder_config", struct collection_settings,
                       embedder_config, settings_embedder_table) },
    { JSON_KEEP_RECORD(struct standby_settings, "standby", struct collection_settings, standby,
                       standby_table) },
    { JSON_KEEP(bool, "?local_only", struct collection_settings, local_only,
                settings_take_stored_flag, json_put_kept_bool) },
    { JSON_KEEP(struct slice, "zones", struct collection_settings, zones, zones_json_take,
                zones_json_put) },
    { JSON_KEEP(bool, "?keep_originals", struct collection_settings, keep_originals,
                settings_take_stored_flag, json_put_kept_bool) },
    { JSON_KEEP(uint64_t, "?chunk_words", struct collection_settings, chunk_words, take_chunk_words,
                json_put_kept_u64) },
    { MARKED_JSON("id_tracker", struct collection_settings, id_tracker) },
    { MARKED_JSON("rescoring_strategy", struct collection_settings, rescoring) },
};
static const struct json_table collection_table = OWN_TABLE(struct collection_settings,
                                                            collection_keys);

/* --- text ------------------------------------------------------------------------------------- */

static void print_given(struct json_writer *w, const void *settings)
{
    json_put_record(w, &collection_table, settings);
}

enum shoal_err settings_print(const struct collection_settings *s, struct buf *out)
{
    const struct access_settings *a = &s->access;
    return JSON_BUILD(out, KV("version", SETTINGS_VERSION),
                      KV_IF(s->created_s != 0, KV("created_s", s->created_s)),
                      KV_IF(s->copier != 0, KV("copier", s->copier)),
                      KV_IF(s->has_readers, KV("takes_readers", s->takes_readers)),
                      KV_IF(s->has_joint_readers, KV_BOOL("joint_readers", true)),
                      KV_IF(a->rules.len > 0, KV_RAW("access_rules", a->rules)),
                      KV_IF(a->stamps.len > 0, KV_RAW("access_stamps", a->stamps)),
                      KV_IF(a->marks.len > 0, KV_RAW("access_marks", a->marks)),
                      KV_IF(s->backlog_key.len > 0, KV("backlog_key", s->backlog_key)),
                      KV_BY("given", print_given, s));
}

/* What Shoal itself has added to the given settings. A refusal does not name its key. */
static const struct json_key own_keys[] = {
    { JSON_FIELD("access_rules", struct collection_settings, access.rules),
      .take = settings_take_json },
    { JSON_FIELD("access_stamps", struct collection_settings, access.stamps),
      .take = settings_take_json },
    { JSON_FIELD("access_marks", struct collection_settings, access.marks),
      .take = settings_take_json },
    { JSON_FIELD_OPT("created_s", struct collection_settings, created_s), .min = 1,
      .max = UINT64_MAX },
    { JSON_FIELD_OPT("copier", struct collection_settings, copier), .min = 1, .max = UINT64_MAX },
    { JSON_KEEP_TEXT("backlog_key", struct collection_settings, backlog_key) },
};

static enum shoal_err read_members(struct json_reader *r, struct json_value root,
                                   struct json_value given, struct collection_settings *out)
{
    struct json_value member;
    TRY(json_read_record(r, given, &collection_table, out));
    out->has_readers = json_get(root, "takes_readers", &member);
    out->takes_readers = json_is_true(root, "takes_readers");
    out->has_joint_readers = json_is_true(root, "joint_readers");
    for (size_t i = 0; i < sizeof(own_keys) / sizeof(own_keys[0]); i++) {
        if (json_get(root, own_keys[i].name, &member)) {
            TRY(json_read_field(r, &own_keys[i], member, out));
        }
    }
    return SHOAL_OK;
}

enum shoal_err settings_parse(struct slice text, struct arena *arena,
                              struct collection_settings *out, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_reader r = { .arena = arena, .why = why, .manner = JSON_OF_SETTINGS };
    struct json_value given;
    *out = (struct collection_settings){ .shards = 0 };
    TRY(catalog_parse_stored(text, &doc, why));
    const uint64_t version = json_u64_or(json_root(doc), "version", 0);
    if (version > SETTINGS_VERSION) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "settings of version %" PRIu64 " were written by a later version of the "
                       "program: use that one",
                       version);
    }
    if (version == 0 || !json_get(json_root(doc), "given", &given)) {
        return err_set(why, SHOAL_ECORRUPT, "a collection's settings have no version");
    }
    const enum shoal_err rc = read_members(&r, json_root(doc), given, out);
    return rc == SHOAL_OK || rc == SHOAL_ENOMEM
               ? rc
               : err_prefix(why, SHOAL_ECORRUPT, "a collection's settings");
}

/* --- changes ---------------------------------------------------------------------------------- */

/* Changes the record that a member points to, or makes it. */
static enum shoal_err change_group(const struct json_key *key, void *record, const void *changes,
                                   bool nulls_remove, struct arena *arena)
{
    const struct json_table *t = key->of;
    void *group;
    const void *change;
    memcpy(&group, (char *)record + key->at, sizeof(group));
    memcpy(&change, (const char *)changes + key->at, sizeof(change));
    if (!json_record_has(record, key->at)) {
        group = arena_array(arena, 1, t->size);
        if (group == NULL) {
            return SHOAL_ENOMEM;
        }
        memcpy((char *)record + key->at, &group, sizeof(group));
    }
    const enum shoal_err rc = json_record_change(t, group, change, nulls_remove, arena);
    return rc == SHOAL_OK ? json_record_add(record, key->at, arena) : rc;
}

static enum shoal_err change_vector(struct vector_settings *s, const struct vector_settings *change,
                                    struct arena *arena)
{
    for (size_t i = 0; i < change->given.len; i++) {
        const struct json_member *m = &change->given.members[i];
        const struct json_key *key = json_key_at(&vector_table, m->at);
        enum shoal_err rc = SHOAL_OK;
        if (m->null) {
            continue;
        }
        if (m->at == offsetof(struct vector_settings, codes) && change->codes->off) {
            json_record_drop(&vector_table, s, m->at); /* those of the collection count again */
        } else if (m->at == offsetof(struct vector_settings, graph) ||
                   m->at == offsetof(struct vector_settings, index)) {
            rc = change_group(key, s, change, false, arena);
        } else {
            rc = json_record_copy(&vector_table, s, change, m->at, arena);
        }
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static struct named_vector *find_vector(const struct vector_list *vectors, struct slice name)
{
    for (size_t i = 0; i < vectors->len; i++) {
        if (slice_equal(vectors->list[i].name, name)) {
            return &vectors->list[i];
        }
    }
    return NULL;
}

static enum shoal_err change_vectors(const struct vector_list *vectors,
                                     const struct vector_list *changes, struct arena *arena,
                                     struct errbuf *why)
{
    for (size_t i = 0; i < changes->len; i++) {
        const struct named_vector *change = &changes->list[i];
        const struct named_vector *vector = find_vector(vectors, change->name);
        if (vector == NULL) {
            return refuse_vector_name(why, change->name);
        }
        const enum shoal_err rc = change_vector(vector->settings, change->settings, arena);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err change_member(const struct json_key *key, struct collection_settings *s,
                                    const struct collection_settings *changes, struct arena *arena,
                                    struct errbuf *why)
{
    switch (key->at) {
    case offsetof(struct collection_settings, vectors):
    case offsetof(struct collection_settings, sparse_vectors):
        return key->at == offsetof(struct collection_settings, vectors)
                   ? change_vectors(&s->vectors, &changes->vectors, arena, why)
                   : change_vectors(&s->sparse_vectors, &changes->sparse_vectors, arena, why);
    case offsetof(struct collection_settings, payload):
    case offsetof(struct collection_settings, graph):
    case offsetof(struct collection_settings, upkeep):
    case offsetof(struct collection_settings, limits):
        return change_group(key, s, changes, false, arena);
    case offsetof(struct collection_settings, embedder_config):
    case offsetof(struct collection_settings, metadata):
    case offsetof(struct collection_settings, tuning):
        return change_group(key, s, changes, true, arena);
    default: return json_record_copy(&collection_table, s, changes, key->at, arena);
    }
}

enum shoal_err settings_change(struct collection_settings *s,
                               const struct collection_settings *changes, struct arena *arena,
                               struct errbuf *why)
{
    const size_t codes = offsetof(struct collection_settings, codes);
    const size_t codec = offsetof(struct tuning_settings, codec);
    const bool names_codes = json_record_has(changes, codes);
    const bool names_codec = changes->tuning != NULL && json_record_has(changes->tuning, codec);
    if (names_codec && !names_codes) {
        json_record_drop(&collection_table, s, codes);
    }
    if (names_codes && !names_codec && s->tuning != NULL) {
        json_record_drop(&tuning_table, s->tuning, codec);
    }
    for (size_t i = 0; i < collection_table.keys_len; i++) {
        const struct json_key *key = &collection_keys[i];
        const enum shoal_err rc = json_record_has(changes, key->at)
                                      ? change_member(key, s, changes, arena, why)
                                      : SHOAL_OK;
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

enum shoal_err settings_add_vector(struct collection_settings *s, bool sparse,
                                   const struct named_vector *vector, struct arena *arena)
{
    struct vector_list *vectors = sparse ? &s->sparse_vectors : &s->vectors;
    struct named_vector *list = arena_array(arena, vectors->len + 1, sizeof(*list));
    if (list == NULL) {
        return SHOAL_ENOMEM;
    }
    if (vectors->len > 0) {
        memcpy(list, vectors->list, vectors->len * sizeof(*list));
    }
    list[vectors->len] = *vector;
    *vectors = (struct vector_list){ .list = list, .len = vectors->len + 1 };
    return json_record_add(s,
                           sparse ? offsetof(struct collection_settings, sparse_vectors)
                                  : offsetof(struct collection_settings, vectors),
                           arena);
}

enum shoal_err settings_default_embedder_text(struct collection_settings *s, size_t at,
                                              struct slice text, struct arena *arena)
{
    if (text.len == 0 || (s->embedder_config != NULL && json_record_has(s->embedder_config, at))) {
        return SHOAL_OK;
    }
    if (s->embedder_config == NULL) {
        s->embedder_config = arena_array(arena, 1, sizeof(*s->embedder_config));
    }
    text.data = arena_strndup(arena, text.data, text.len);
    if (s->embedder_config == NULL || text.data == NULL) {
        return SHOAL_ENOMEM;
    }
    memcpy((char *)s->embedder_config + at, &text, sizeof(text));
    const enum shoal_err rc = json_record_add(s->embedder_config, at, arena);
    return rc == SHOAL_OK
               ? json_record_add(s, offsetof(struct collection_settings, embedder_config), arena)
               : rc;
}

enum shoal_err settings_set_zones(struct collection_settings *s, const char *list,
                                  struct arena *arena)
{
    const char *copy = arena_strndup(arena, list, strlen(list));
    if (copy == NULL) {
        return SHOAL_ENOMEM;
    }
    s->zones = slice_from_str(copy);
    return json_record_add(s, offsetof(struct collection_settings, zones), arena);
}

enum shoal_err settings_set_embedder(struct collection_settings *s, struct slice embedder,
                                     struct embedder_settings *config, struct arena *arena)
{
    const size_t at = offsetof(struct collection_settings, embedder_config);
    json_record_drop(&collection_table, s, at);
    s->embedder = embedder;
    s->embedder_config = config;
    return config != NULL ? json_record_add(s, at, arena) : SHOAL_OK;
}

enum shoal_err settings_inherit(struct collection_settings *s,
                                const struct collection_settings *from, size_t at,
                                struct arena *arena)
{
    return json_record_has(from, at) && !json_record_has(s, at)
               ? json_record_copy(&collection_table, s, from, at, arena)
               : SHOAL_OK;
}

void settings_drop_standby(struct collection_settings *s)
{
    if (s->standby != NULL) {
        settings_drop_vector(s, SLICE_LIT(SPACE_STANDBY));
        s->vectors.single = s->vectors.len == 1 && s->vectors.list[0].name.len == 0;
    }
}

void settings_drop_vector(struct collection_settings *s, struct slice name)
{
    if (slice_is(name, SPACE_STANDBY)) {
        json_record_drop(&collection_table, s, offsetof(struct collection_settings, standby));
    }
    struct vector_list *const lists[] = { &s->vectors, &s->sparse_vectors };
    for (size_t i = 0; i < 2; i++) {
        struct named_vector *vector = find_vector(lists[i], name);
        if (vector != NULL) {
            const size_t behind = (size_t)(lists[i]->list + lists[i]->len - (vector + 1));
            memmove(vector, vector + 1, behind * sizeof(*vector));
            lists[i]->len--;
            lists[i]->single = false;
        }
    }
}
