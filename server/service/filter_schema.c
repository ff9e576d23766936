#include "server/service/filter_schema.h"

#include "server/service/request.h"

/* A filter refuses unknown keys at every level. */
#define CLOSED(...) JSON_TYPE(.is_closed = true, JSON_MEMBERS(__VA_ARGS__))
#define BOUNDS(of)                                                                          \
    { JSON_MAY_HAVE("lt", of) }, { JSON_MAY_HAVE("lte", of) }, { JSON_MAY_HAVE("gt", of) }, \
    {                                                                                       \
        JSON_MAY_HAVE("gte", of)                                                            \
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
    { JSON_MAY_HAVE("value", JSON_ANY_OF(&json_slice_type, &integer_type, &json_bool_type)) },
    { JSON_MAY_HAVE("any", &values_type) },
    { JSON_MAY_HAVE("except", &values_type) },
    { JSON_MAY_HAVE("prefix", &json_slice_type) },
    { JSON_MAY_HAVE("substring", &json_slice_type) },
    { JSON_MAY_HAVE("text", &json_slice_type), .description = "All of these words." },
    { JSON_MAY_HAVE("text_any", &json_slice_type), .description = "One of these words." },
    { JSON_MAY_HAVE("phrase", &json_slice_type), .description = "These words in this order." },
};
static const struct json_type match_type = {
    .name = "Match",
    .description = "It has exactly one of these.",
    .is_closed = true,
    JSON_KEYS(match_keys),
};

static const struct json_type range_type = {
    .name = "Range",
    .description = "All bounds are numbers, or all are dates such as 2024-01-31T12:00:00Z.",
    .is_closed = true,
    JSON_MEMBERS(BOUNDS(&filter_bound_type)),
};

const struct json_type filter_location_type = {
    .name = "GeoPoint",
    .is_closed = true,
    JSON_MEMBERS({ JSON_HAS("lon", &json_f64_type) }, { JSON_HAS("lat", &json_f64_type) }),
};
static const struct json_type ring_type = {
    .name = "GeoRing",
    .description = "Its last point repeats its first.",
    .is_closed = true,
    JSON_MEMBERS({ JSON_HAS("points", JSON_ARRAY_OF(&filter_location_type)) }),
};

static const struct json_key field_keys[] = {
    { JSON_HAS("key", &filter_path_type) },
    { JSON_MAY_HAVE("match", &match_type) },
    { JSON_MAY_HAVE("range", &range_type) },
    { JSON_MAY_HAVE("values_count", CLOSED(BOUNDS(&json_u64_type))) },
    { JSON_MAY_HAVE("geo_radius", CLOSED({ JSON_HAS("center", &filter_location_type) },
                                         { JSON_HAS("radius", &json_f64_type) })),
      .description = "The radius is in metres." },
    { JSON_MAY_HAVE("geo_bounding_box",
                    CLOSED({ JSON_HAS("top_left", &filter_location_type) },
                           { JSON_HAS("bottom_right", &filter_location_type) })) },
    { JSON_MAY_HAVE("geo_polygon",
                    CLOSED({ JSON_HAS("exterior", &ring_type) },
                           { JSON_MAY_HAVE("interiors", JSON_ARRAY_OF(&ring_type)) })) },
    { JSON_MAY_HAVE("is_empty", &json_bool_type) },
    { JSON_MAY_HAVE("is_null", &json_bool_type) },
};
static const struct json_type field_type = {
    .name = "FieldCondition",
    .description = "Tests the values at `key`.",
    .is_closed = true,
    JSON_KEYS(field_keys),
};

/* --- conditions and clauses ------------------------------------------------------------------- */

static const struct json_type key_type = { .is_closed = true,
                                           JSON_MEMBERS({ JSON_HAS("key", &filter_path_type) }) };
static const struct json_type nested_type = {
    .is_closed = true,
    JSON_MEMBERS({ JSON_HAS("key", &filter_path_type) },
                 { JSON_HAS("filter", &filter_clauses_type) }),
};
static const struct json_type part_type = {
    .is_closed = true,
    JSON_MEMBERS({ JSON_HAS("total", &json_u64_type) }, { JSON_HAS("index", &json_u64_type) }),
};

#define CONDITION(title, key, of) \
    JSON_TYPE(.name = (title), .is_closed = true, JSON_MEMBERS({ JSON_HAS(key, of) }))
const struct json_type filter_condition_type = {
    .name = "Condition",
    JSON_CHOICES(&field_type, CONDITION("IsEmptyCondition", "is_empty", &key_type),
                 CONDITION("IsNullCondition", "is_null", &key_type),
                 CONDITION("NestedCondition", "nested", &nested_type),
                 CONDITION("HasIdCondition", "has_id", JSON_ARRAY_OF(&request_id_type)),
                 CONDITION("HasVectorCondition", "has_vector", &json_slice_type),
                 CONDITION("SliceCondition", "slice", &part_type), &filter_clauses_type),
};

static const struct json_type list_type = { .items = &filter_condition_type };
static const struct json_type conditions_type = { JSON_CHOICES(&list_type,
                                                               &filter_condition_type) };

static const struct json_key clause_keys[] = {
    { JSON_MAY_HAVE("must", &conditions_type), .description = "All hold." },
    { JSON_MAY_HAVE("should", &conditions_type), .description = "At least one holds." },
    { JSON_MAY_HAVE("must_not", &conditions_type), .description = "None holds." },
    { JSON_MAY_HAVE("min_should", CLOSED({ JSON_HAS("conditions", &list_type) },
                                         { JSON_HAS("min_count", &json_u64_type) })),
      .description = "At least `min_count` hold." },
};
const struct json_type filter_clauses_type = {
    .name = "Filter",
    .description = "Selects points by their payload, id or vectors.",
    .is_closed = true,
    JSON_KEYS(clause_keys),
};
