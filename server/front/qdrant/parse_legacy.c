/* Bodies of the routes that came before points/query: search, recommend, discover. */
#include "base/scope.h"
#include "server/front/qdrant/parse_query.h"

/* What all three have. A limit is required. */
#define LEGACY_KEYS                                                                          \
    { REQUEST_POINT_FILTER("filter", struct query_node, filter) },                           \
        { REST_TO_PARAMS("params", struct query_node, params) },                             \
        { REST_TO_LIMIT("limit", struct query_node, limit), .required = true,                \
          .description =                                                                     \
              "The maximum number of hits that are returned; up to 16,384 with `offset`." }, \
        { REST_TO_LIMIT("top", struct query_node, limit), .alias = true },                   \
        { JSON_FIELD_OPT("offset", struct rest_query, plan.offset), .max = UINT32_MAX,       \
          .description = "How many of the best hits are skipped; 0 by default." },           \
        REST_ANSWER_KEYS

/* --- search ----------------------------------------------------------------------------------- */

static const struct json_key named_keys[] = {
    { JSON_BY("name", json_take_seen), .required = true, .type = &json_slice_type,
      .description = "The name of the collection's vector that is searched." },
    { JSON_BY("vector", rest_take_one_input), .required = true, .type = &qdrant_vector_type,
      .description = "The query vector." },
};
static const struct json_type named_type = { .name = "NamedVector", JSON_KEYS(named_keys) };
const struct json_type qdrant_search_vector_type = { JSON_CHOICES(&qdrant_vector_type,
                                                                  &named_type) };

/* No id. */
enum shoal_err rest_search_vector(struct json_reader *r, struct json_value v, void *out)
{
    struct query_node *node = out;
    struct json_value name;
    if (json_get(v, "name", &name)) {
        if (json_kind(name) != JSON_NULL) {
            TRY(json_at(r, rest_take_using(r, name, &node->space), SLICE_LIT("name")));
        }
        return JSON_READ(r, v, named_keys, out);
    }
    if (json_kind(v) != JSON_ARRAY && json_kind(v) != JSON_OBJECT) {
        return json_wrong(r, v, "an array of numbers");
    }
    return rest_take_one_input(r, v, node);
}

static const struct json_key search_keys[] = {
    { JSON_BY("vector", rest_search_vector), .required = true, .type = &qdrant_search_vector_type,
      .description = "The query vector." },
    { REST_THRESHOLD },
    LEGACY_KEYS,
};
const struct json_type qdrant_search_type = { .name = "SearchRequest", JSON_KEYS(search_keys) };

enum shoal_err rest_parse_search(struct json_reader *r, struct json_value body,
                                 struct rest_query *out)
{
    return REST_READ_QUERY(r, body, search_keys, NULL, out);
}

/* --- by examples ------------------------------------------------------------------------------ */

static const struct json_key recommend_keys[] = {
    { REST_EXAMPLES("positive") },
    { REST_EXAMPLES("negative") },
    { REST_STRATEGY },
    { REST_USING },
    { REST_LOOKUP_FROM },
    { REST_THRESHOLD },
    LEGACY_KEYS,
};
const struct json_type qdrant_recommend_type = { .name = "RecommendRequest",
                                                 JSON_KEYS(recommend_keys) };

enum shoal_err rest_parse_recommend(struct json_reader *r, struct json_value body,
                                    struct rest_query *out)
{
    return REST_READ_QUERY(r, body, recommend_keys, rest_take_recommend, out);
}

static const struct json_key discover_keys[] = {
    { REST_TARGET }, { REST_CONTEXT }, { REST_USING }, { REST_LOOKUP_FROM }, LEGACY_KEYS,
};
const struct json_type qdrant_discover_type = { .name = "DiscoverRequest",
                                                JSON_KEYS(discover_keys) };

enum shoal_err rest_parse_discover(struct json_reader *r, struct json_value body,
                                   struct rest_query *out)
{
    return REST_READ_QUERY(r, body, discover_keys, rest_take_discover, out);
}
