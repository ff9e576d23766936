#include "server/service/filter_schema.h"

#include "server/service/request.h"

/* A filter refuses unknown keys at every level. */
#define CLOSED(...) JSON_TYPE(.is_closed = true, JSON_MEMBERS(__VA_ARGS__))
#define BOUNDS(of)                                                            \
    { JSON_FIELD_BY_OPT("lt", *(of)), .description = "Less than this." },     \
        { JSON_FIELD_BY_OPT("lte", *(of)), .description = "At most this." },  \
        { JSON_FIELD_BY_OPT("gt", *(of)), .description = "More than this." }, \
    {                                                                         \
        JSON_FIELD_BY_OPT("gte", *(of)), .description = "At least this."      \
    }

const struct json_type filter_path_type = {
    .name = "PayloadPath",
    .description = "A path into a payload: `a.b`, `a[].b` for every element, or `a[0].b`.",
    .schema = "{\"type\":\"string\"}",
};
const struct json_type filter_bound_type = { JSON_CHOICES(&json_f64_type, &json_slice_type) };

/* --- tests of a field ------------------------------------------------------------------------- */

static const struct json_type integer_type = { .schema = "{\"type\":\"integer\"}" };
static const struct json_type values_type = {
    JSON_CHOICES(JSON_ARRAY_OF(&json_slice_type), JSON_ARRAY_OF(&integer_type)),
};

static const struct json_key match_keys[] = {
    { JSON_FIELD_BY_OPT("value", *JSON_ANY_OF(&json_slice_type, &integer_type, &json_bool_type)),
      .description = "A value equals this one, and has its type." },
    { JSON_FIELD_BY_OPT("any", values_type), .description = "A value is among these." },
    { JSON_FIELD_BY_OPT("except", values_type), .description = "A value is not among these." },
    { JSON_FIELD_BY_OPT("prefix", json_slice_type),
      .description = "A string begins with these bytes." },
    { JSON_FIELD_BY_OPT("substring", json_slice_type),
      .description = "A string contains these bytes." },
    { JSON_FIELD_BY_OPT("glob", json_slice_type),
      .description =
          "A path or a folder above it matches these gitignore patterns, ignoring case." },
    { JSON_FIELD_BY_OPT("text", json_slice_type), .description = "All of these words." },
    { JSON_FIELD_BY_OPT("text_any", json_slice_type), .description = "One of these words." },
    { JSON_FIELD_BY_OPT("phrase", json_slice_type), .description = "These words in this order." },
};
static const struct json_type match_type = {
    .name = "Match",
    .description = "Compares with values or words. It has exactly one of these.",
    .is_closed = true,
    JSON_KEYS(match_keys),
};

static const struct json_type range_type = {
    .name = "Range",
    .description = "A value is within these bounds. All are numbers, or all are dates such as "
                   "2024-01-31T12:00:00Z.",
    .is_closed = true,
    JSON_MEMBERS(BOUNDS(&filter_bound_type)),
};

const struct json_type filter_location_type = {
    .name = "GeoPoint",
    .is_closed = true,
    JSON_MEMBERS(
        { JSON_FIELD_BY("lon", json_f64_type), .description = "The longitude in degrees." },
        { JSON_FIELD_BY("lat", json_f64_type), .description = "The latitude in degrees." }),
};
static const struct json_type ring_type = {
    .name = "GeoRing",
    .description = "Its last point repeats its first.",
    .is_closed = true,
    JSON_MEMBERS({ JSON_FIELD_BY("points", *JSON_ARRAY_OF(&filter_location_type)),
                   .description = "The corners in their order." }),
};

static const struct json_key field_keys[] = {
    { JSON_FIELD_BY("key", filter_path_type), .description = "The field that is tested." },
    { JSON_FIELD_BY_OPT("match", match_type) },
    { JSON_FIELD_BY_OPT("range", range_type) },
    { JSON_FIELD_BY_OPT("values_count", *CLOSED(BOUNDS(&json_u64_type))),
      .description = "The number of values is within these bounds. A missing field has 0." },
    { JSON_FIELD_BY_OPT("geo_radius", *CLOSED({ JSON_FIELD_BY("center", filter_location_type),
                                                .description = "The centre of the circle." },
                                              { JSON_FIELD_BY("radius", json_f64_type),
                                                .description = "In metres." })),
      .description = "A location lies in this circle." },
    { JSON_FIELD_BY_OPT("geo_bounding_box",
                        *CLOSED({ JSON_FIELD_BY("top_left", filter_location_type),
                                  .description = "Its north-western corner." },
                                { JSON_FIELD_BY("bottom_right", filter_location_type),
                                  .description = "Its south-eastern corner." })),
      .description = "A location lies in this rectangle." },
    { JSON_FIELD_BY_OPT(
          "geo_polygon",
          *CLOSED({ JSON_FIELD_BY("exterior", ring_type), .description = "Its outline." },
                  { JSON_FIELD_BY_OPT("interiors", *JSON_ARRAY_OF(&ring_type)),
                    .description = "Its holes." })),
      .description = "A location lies in this polygon." },
    { JSON_FIELD_BY_OPT("is_empty", json_bool_type),
      .description = "Whether the field has no value." },
    { JSON_FIELD_BY_OPT("is_null", json_bool_type),
      .description = "Whether the field has a null." },
};
static const struct json_type field_type = {
    .name = "FieldCondition",
    .description = "Tests the values at `key`.",
    .is_closed = true,
    JSON_KEYS(field_keys),
};

/* --- conditions and clauses ------------------------------------------------------------------- */

static const struct json_type key_type = { .is_closed = true,
                                           JSON_MEMBERS(
                                               { JSON_FIELD_BY("key", filter_path_type),
                                                 .description = "The field that is tested." }) };
static const struct json_type nested_type = {
    .is_closed = true,
    JSON_MEMBERS(
        { JSON_FIELD_BY("key", filter_path_type),
          .description = "The path of an array of objects." },
        { JSON_FIELD_BY("filter", filter_clauses_type),
          .description = "One element must match all of it. Its paths begin at the element." }),
};
static const struct json_type part_type = {
    .is_closed = true,
    JSON_MEMBERS(
        { JSON_FIELD_BY("total", json_u64_type), .description = "The number of parts, from 1." },
        { JSON_FIELD_BY("index", json_u64_type), .description = "The part to select, from 0." }),
};
static const struct json_type path_rules_type = {
    JSON_MEMBERS({ JSON_FIELD_BY("roots", *JSON_ARRAY_OF(&json_slice_type)),
                   .description = "The folders of ids that the patterns apply to." },
                 { JSON_FIELD_BY("patterns", *JSON_ARRAY_OF(&json_slice_type)),
                   .description = "Each begins with a slash. The last that matches wins." },
                 { JSON_FIELD_BY("opens", json_slice_type),
                   .description = "A `1` or a `0` for each pattern." }),
};

#define CONDITION(title, key, of, text)           \
    JSON_TYPE(.name = (title), .is_closed = true, \
              JSON_MEMBERS({ JSON_FIELD_BY(key, *(of)), .description = (text) }))
const struct json_type filter_condition_type = {
    .name = "Condition",
    JSON_CHOICES(&field_type,
                 CONDITION("IsEmptyCondition", "is_empty", &key_type, "A field has no value."),
                 CONDITION("IsNullCondition", "is_null", &key_type, "A field has a null."),
                 CONDITION("NestedCondition", "nested", &nested_type,
                           "One element of an array matches a filter."),
                 CONDITION("HasIdCondition", "has_id", JSON_ARRAY_OF(&request_id_type),
                           "The point has one of these ids."),
                 CONDITION("HasVectorCondition", "has_vector", &json_slice_type,
                           "The point has a vector of this name."),
                 CONDITION("SliceCondition", "slice", &part_type,
                           "The point is in one of several parts, by a hash of its id."),
                 CONDITION("PathRulesCondition", "path_rules", &path_rules_type,
                           "The `document` is outside the roots, or its pattern allows it. A "
                           "source's rules are evaluated by this condition."),
                 &filter_clauses_type),
};

static const struct json_type list_type = { .items = &filter_condition_type };
static const struct json_type conditions_type = { JSON_CHOICES(&list_type,
                                                               &filter_condition_type) };

static const struct json_key clause_keys[] = {
    { JSON_FIELD_BY_OPT("must", conditions_type), .description = "All hold." },
    { JSON_FIELD_BY_OPT("should", conditions_type), .description = "At least one holds." },
    { JSON_FIELD_BY_OPT("must_not", conditions_type), .description = "None holds." },
    { JSON_FIELD_BY_OPT("min_should", *CLOSED({ JSON_FIELD_BY("conditions", list_type),
                                                .description = "The conditions that are counted." },
                                              { JSON_FIELD_BY("min_count", json_u64_type),
                                                .description = "How many must hold." })),
      .description = "At least `min_count` hold." },
};
const struct json_type filter_clauses_type = {
    .name = "Filter",
    .description = "Selects points by their payload, id or vectors.",
    .is_closed = true,
    JSON_KEYS(clause_keys),
};

/* --- the short form --------------------------------------------------------------------------- */

static const struct json_type value_type = {
    .name = "FilterValue",
    .description = "1 equals 1.0, and a text with a date and a time equals that moment in any time "
                   "zone. Null equals a field that is missing, null or an empty list.",
    JSON_CHOICES(&json_slice_type, &json_f64_type, &json_bool_type, &json_null_type),
};
static const struct json_key comparison_keys[] = {
    { JSON_FIELD_BY_OPT("$eq", value_type), .description = "A value equals this one." },
    { JSON_FIELD_BY_OPT("$ne", value_type), .description = "No value equals this one." },
    { JSON_FIELD_BY_OPT("$gt", filter_bound_type), .description = "More or later than this." },
    { JSON_FIELD_BY_OPT("$gte", filter_bound_type), .description = "At least this." },
    { JSON_FIELD_BY_OPT("$lt", filter_bound_type), .description = "Less or earlier than this." },
    { JSON_FIELD_BY_OPT("$lte", filter_bound_type), .description = "At most this." },
    { JSON_FIELD_BY_OPT("$in", *JSON_ARRAY_OF(&value_type)),
      .description = "A value is among these." },
    { JSON_FIELD_BY_OPT("$nin", *JSON_ARRAY_OF(&value_type)),
      .description = "No value is among these." },
};
static const struct json_type comparison_type = {
    .name = "Comparison",
    .description = "All of these hold for the field.",
    .is_closed = true,
    JSON_KEYS(comparison_keys),
};
static const struct json_type short_type = {
    .name = "ShortFilter",
    .description = "All members hold. Each is a field with a value or a comparison, or `$and`, "
                   "`$or` or `$nor` with a list of filters. The fields are those of a document's "
                   "metadata, or of a point's payload.",
    .values = JSON_ANY_OF(&value_type, &comparison_type, JSON_ARRAY_OF(&filter_either_type)),
};
const struct json_type filter_either_type = {
    .name = "AnyFilter",
    .description = "Clauses with conditions, or the short form.",
    JSON_CHOICES(&filter_clauses_type, &short_type),
};
