/* The schemas of the values that are parsed by hand, without a table of keys. */
#include "server/front/qdrant/schemas.h"

#include "server/catalog/settings.h"
#include "server/front/http/upload.h"

/* --- points ----------------------------------------------------------------------------------- */

const struct json_type qdrant_limit_type = { .schema = "{\"type\":\"integer\",\"minimum\":1}" };
const struct json_type qdrant_share_type = {
    .schema = "{\"type\":\"number\",\"minimum\":0,\"maximum\":1}"
};
const struct json_type qdrant_ids_type = { .items = &request_id_type };
const struct json_type qdrant_payload_type = { .name = "Payload",
                                               .schema = "{\"type\":\"object\"}" };

static const struct json_type paths_type = { .items = &filter_path_type };
const struct json_type qdrant_with_payload_type = {
    .name = "WithPayload",
    .description = "The whole payload, none of it, or the paths to include or exclude.",
    JSON_CHOICES(&json_bool_type, &paths_type,
                 JSON_OBJECT_OF(
                     { JSON_FIELD_BY("include", paths_type), .description = "Only these fields." }),
                 JSON_OBJECT_OF({ JSON_FIELD_BY("exclude", paths_type),
                                  .description = "All fields but these." })),
};
const struct json_type qdrant_with_vector_type = {
    .name = "WithVector",
    .description = "The vectors to return: all, none (the default), or those with these names.",
    JSON_CHOICES(&json_bool_type, JSON_ARRAY_OF(&json_slice_type)),
};

static const struct json_type numbers_type = { .items = &json_f32_type };
static const struct json_type sparse_vector_type = {
    .name = "SparseVector",
    JSON_MEMBERS(
        { JSON_FIELD_BY("indices", *JSON_ARRAY_OF(&json_u64_type)),
          .description = "The dimensions that have a value, each once." },
        { JSON_FIELD_BY("values", numbers_type), .description = "The value at each index." }),
};
const struct json_type qdrant_vector_type = {
    .name = "Vector",
    .description = "A dense vector, a multivector or a sparse vector. A request may also give a "
                   "text or an image.",
    JSON_CHOICES(&numbers_type, JSON_ARRAY_OF(&numbers_type), &sparse_vector_type,
                 &qdrant_text_vector_type, &qdrant_image_vector_type),
};
const struct json_type qdrant_vectors_type = {
    .name = "Vectors",
    .description = "The vector without a name, or vectors by their names.",
    JSON_CHOICES(&qdrant_vector_type, JSON_MAP_OF(&qdrant_vector_type)),
};
const struct json_type qdrant_input_type = {
    .name = "VectorInput",
    .description = "A vector, or the id of the point that has it.",
    JSON_CHOICES(&qdrant_vector_type, &request_id_type),
};

/* --- formulas --------------------------------------------------------------------------------- */

static const struct json_key decay_keys[] = {
    { JSON_FIELD_BY("x", qdrant_expression_type),
      .description = "The value whose distance from the target is measured." },
    { JSON_FIELD_BY_OPT("target", qdrant_expression_type),
      .description = "Where the result is 1; 0 by default." },
    { JSON_FIELD_BY_OPT("scale", json_f32_type),
      .description = "The distance at which the result is `midpoint`; 1 by default." },
    { JSON_FIELD_BY_OPT("midpoint", json_f32_type),
      .description = "Between 0 and 1; 0.5 by default." },
};
static const struct json_type decay_type = { .name = "Decay", JSON_KEYS(decay_keys) };

static const struct json_key operator_keys[] = {
    { JSON_FIELD_BY_OPT("sum", *JSON_ARRAY_OF(&qdrant_expression_type)),
      .description = "The sum." },
    { JSON_FIELD_BY_OPT("mult", *JSON_ARRAY_OF(&qdrant_expression_type)),
      .description = "The product." },
    { JSON_FIELD_BY_OPT("max", *JSON_ARRAY_OF(&qdrant_expression_type)),
      .description = "The largest." },
    { JSON_FIELD_BY_OPT("min", *JSON_ARRAY_OF(&qdrant_expression_type)),
      .description = "The least." },
    { JSON_FIELD_BY_OPT("neg", qdrant_expression_type), .description = "The negative." },
    { JSON_FIELD_BY_OPT("abs", qdrant_expression_type), .description = "The absolute value." },
    { JSON_FIELD_BY_OPT("sqrt", qdrant_expression_type), .description = "The square root." },
    { JSON_FIELD_BY_OPT("exp", qdrant_expression_type), .description = "e to this power." },
    { JSON_FIELD_BY_OPT("ln", qdrant_expression_type), .description = "The natural logarithm." },
    { JSON_FIELD_BY_OPT("log10", qdrant_expression_type),
      .description = "The logarithm to base 10." },
    { JSON_FIELD_BY_OPT("acosh", qdrant_expression_type),
      .description = "The inverse hyperbolic cosine." },
    { JSON_FIELD_BY_OPT(
          "div",
          *JSON_OBJECT_OF(
              { JSON_FIELD_BY("left", qdrant_expression_type), .description = "The dividend." },
              { JSON_FIELD_BY("right", qdrant_expression_type), .description = "The divisor." },
              { JSON_FIELD_BY_OPT("by_zero_default", json_f32_type),
                .description = "The result if the divisor is 0, which is otherwise an error." })),
      .description = "A quotient." },
    { JSON_FIELD_BY_OPT("pow", *JSON_OBJECT_OF({ JSON_FIELD_BY("base", qdrant_expression_type),
                                                 .description = "The base." },
                                               { JSON_FIELD_BY("exponent", qdrant_expression_type),
                                                 .description = "The exponent." })),
      .description = "A power." },
    { JSON_FIELD_BY_OPT("lin_decay", decay_type), .description = "Decays linearly from 1 to 0." },
    { JSON_FIELD_BY_OPT("exp_decay", decay_type), .description = "Decays exponentially from 1." },
    { JSON_FIELD_BY_OPT("gauss_decay", decay_type),
      .description = "Decays from 1 along a Gaussian curve." },
    { JSON_FIELD_BY_OPT(
          "geo_distance",
          *JSON_OBJECT_OF(
              { JSON_FIELD_BY("origin", filter_location_type), .description = "A fixed location." },
              { JSON_FIELD_BY("to", filter_path_type),
                .description = "The field that has the other location." })),
      .description = "The distance between two locations, in metres." },
    { JSON_FIELD_BY_OPT("datetime_key", filter_path_type),
      .description = "The date in this field, as seconds since 1970." },
    { JSON_FIELD_BY_OPT("datetime", json_slice_type),
      .description = "This date, as seconds since 1970." },
};
static const struct json_type operator_type = {
    .name = "Operator",
    .description = "It has exactly one of these.",
    .is_closed = true,
    JSON_KEYS(operator_keys),
};
const struct json_type qdrant_expression_type = {
    .name = "Expression",
    .description = "A number, `$score`, a path into the payload, an operator, or a condition, "
                   "which counts as 1 or 0.",
    JSON_CHOICES(&json_f32_type, &json_slice_type, &operator_type, &filter_condition_type),
};

/* --- payload indexes -------------------------------------------------------------------------- */

const struct json_type qdrant_field_kind_type = {
    .name = "FieldType",
    .words = JSON_NAMES("keyword", "integer", "float", "bool", "datetime", "geo", "uuid", "text"),
};

static const struct json_type stopwords_type = {
    JSON_MEMBERS({ JSON_FIELD_BY_OPT("languages", *JSON_ARRAY_OF(&json_slice_type)),
                   .description = "The languages whose stop words are dropped." },
                 { JSON_FIELD_BY_OPT("custom", *JSON_ARRAY_OF(&json_slice_type)),
                   .description = "Additional stop words." }),
};
static const struct json_type stemmer_type = {
    JSON_MEMBERS({ JSON_FIELD_BY("type", *JSON_ENUM("snowball", "none")),
                   .description = "With `none`, words are not stemmed." },
                 { JSON_FIELD_BY_OPT("language", json_slice_type),
                   .description = "A language of Snowball, such as `english`." }),
};
static const struct json_type scoring_type = { JSON_MEMBERS(
    { JSON_FIELD_BY_OPT("type", *JSON_ENUM("bm25")), .description = "The only method." }) };

/* A collection's info shows a definition as it was given, with its nulls. */
#define PARAMETER(key, of, text) JSON_FIELD_BY_OPT(key, *JSON_OR_NULL(of)), .description = (text)
static const struct json_key field_params_keys[] = {
    { JSON_FIELD_BY("type", qdrant_field_kind_type),
      .description = "The type of the field's values." },
    { PARAMETER("on_disk", &json_bool_type, "It has no effect.") },
    { PARAMETER("memory", &json_raw_type, "It has no effect.") },
    { PARAMETER("enable_hnsw", &json_bool_type, "It has no effect.") },
    { PARAMETER("nested", &json_raw_type,
                "An array on the field's path. `is_empty` then "
                "matches a point of which some element lacks the field.") },
    { PARAMETER("is_tenant", &json_bool_type,
                "For `keyword` and `uuid`: the field names a tenant, whose searches then cost only "
                "as much as its points.") },
    { PARAMETER("prefix", &json_bool_type,
                "For `keyword`: strict mode counts `match.prefix` as indexed.") },
    { PARAMETER("is_principal", &json_bool_type, "For numbers and dates. It has no effect.") },
    { PARAMETER("lookup", &json_bool_type,
                "For `integer`: it serves `match`; `true` by default.") },
    { PARAMETER("range", &json_bool_type,
                "For `integer`: it serves `range` and `order_by`; `true` by default.") },
    { PARAMETER(
        "tokenizer", JSON_ENUM("word", "whitespace", "prefix", "multilingual", "code"),
        "For `text`, like all fields below: how texts are split into tokens; `word` by default.") },
    { PARAMETER("lowercase", &json_bool_type,
                "With `false`, matching is case-sensitive; `true` by default.") },
    { PARAMETER("ascii_folding", &json_bool_type, "With `true`, accents are removed.") },
    { PARAMETER("min_token_len", &json_u32_type, "Words with fewer characters are dropped.") },
    { PARAMETER("max_token_len", &json_u32_type, "Words with more characters are dropped.") },
    { PARAMETER("phrase_matching", &json_bool_type,
                "Stores positions for `match.phrase`, which otherwise reads payloads.") },
    { PARAMETER("stopwords", JSON_ANY_OF(&json_slice_type, &stopwords_type),
                "Words to drop: those of a language, or lists.") },
    { PARAMETER("stemmer", &stemmer_type, "Reduces words to their stems.") },
    { PARAMETER("variants", &json_bool_type,
                "BM25 also ranks by stems in each text's own language, and by the parts of "
                "identifiers. Filters do not.") },
    { PARAMETER("scoring", JSON_ANY_OF(&json_bool_type, &scoring_type),
                "Lets queries rank by BM25 in this field.") },
};
const struct json_type qdrant_field_params_type = { .name = "FieldIndexParams",
                                                    JSON_KEYS(field_params_keys) };
const struct json_type qdrant_field_schema_type = { JSON_CHOICES(&qdrant_field_kind_type,
                                                                 &qdrant_field_params_type) };

/* --- collections ------------------------------------------------------------------------------ */

#define WORDS(title, words)                           \
    .name = (title), .bare = &(const struct json_key) \
    {                                                 \
        .put = json_put_kept_word, .of = &(words)     \
    }
const struct json_type qdrant_distance_type = { WORDS("Distance", settings_distances),
                                                .description = "The distance metric." };
const struct json_type qdrant_datatype_type = {
    WORDS("Datatype", settings_elements),
    .description =
        "How components are stored; `float32` by default. `turbo4` is stored as `float32`, and "
        "`turbo8` and `turbo16` as `float16`."
};
const struct json_type qdrant_memory_type = {
    WORDS("Memory", settings_memory),
    .description = "It has no effect. `pinned` is accepted only for indexes."
};

const struct json_type qdrant_vectors_config_type = {
    .name = "VectorsConfig",
    .description = "The vector without a name, or vectors by their names.",
    JSON_CHOICES(&qdrant_dense_type, JSON_MAP_OF(&qdrant_dense_type)),
};

const struct json_type qdrant_embedder_type = {
    .name = "EmbedderConfig",
    .bare = &(const struct json_key){ .put = json_put_kept_record, .of = &settings_embedder_table },
    .description = "How the embedder makes the collection's vectors."
};

const struct json_type qdrant_new_vector_type = {
    .description = "It has one of these.",
    JSON_MEMBERS({ JSON_FIELD_BY_OPT("dense", qdrant_dense_type) },
                 { JSON_FIELD_BY_OPT("sparse", qdrant_sparse_type),
                   .description = "The settings of a sparse vector." }),
};

static const struct json_key action_keys[] = {
    { JSON_FIELD_BY_OPT("create_alias", qdrant_alias_type),
      .description = "Gives a collection an additional name." },
    { JSON_FIELD_BY_OPT("delete_alias",
                        *JSON_OBJECT_OF({ JSON_FIELD_BY("alias_name", json_slice_type),
                                          .description = "The alias." })),
      .description = "Removes an alias." },
    { JSON_FIELD_BY_OPT("rename_alias",
                        *JSON_OBJECT_OF({ JSON_FIELD_BY("old_alias_name", json_slice_type),
                                          .description = "Its current name." },
                                        { JSON_FIELD_BY("new_alias_name", json_slice_type),
                                          .description = "Its new name." })),
      .description = "Renames an alias." },
};
static const struct json_type action_type = {
    .name = "AliasAction",
    .description = "It has exactly one of these.",
    JSON_KEYS(action_keys),
};
const struct json_type qdrant_alias_changes_type = { JSON_MEMBERS(
    { JSON_FIELD_BY("actions", *JSON_ARRAY_OF(&action_type)),
      .description = "The actions are applied atomically, in this order." }) };

/* --- snapshots and the cluster ---------------------------------------------------------------- */

static const struct json_key recover_keys[] = {
    { JSON_FIELD_BY("location", json_slice_type),
      .description = "A `file://` address in the server's directory of snapshots." },
    { JSON_FIELD_BY_OPT("checksum", json_slice_type), .description = "The file's SHA-256." },
    { JSON_FIELD_BY_OPT("priority", *JSON_ENUM("no_sync", "snapshot", "replica")),
      .description = "It has no effect." },
};
const struct json_type qdrant_recover_type = { JSON_KEYS(recover_keys) };

static const struct json_type file_type = { .schema =
                                                "{\"type\":\"string\",\"format\":\"binary\"}" };
const struct json_type qdrant_upload_type = { JSON_MEMBERS(
    { JSON_FIELD_BY(REST_UPLOAD_FIELD, file_type), .description = "The snapshot file." }) };
