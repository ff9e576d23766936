/* Bodies of the routes that came before points/query: search, recommend, discover. */
#include "server/front/qdrant/parse_query.h"

/* What all three have. A limit is required. */
#define LEGACY_KEYS                                                                              \
    { REQUEST_FILTER("filter", struct query_node, filter) },                                     \
        { JSON_TO(struct query_params, "params", struct query_node, params, rest_take_params) }, \
        { REST_TO_LIMIT("limit", struct query_node, limit), .required = true },                  \
        { REST_TO_LIMIT("top", struct query_node, limit), .alias = true },                       \
        { JSON_TO_U32("offset", struct rest_query, plan.offset, 0, UINT32_MAX) }, REST_ANSWER_KEYS

/* --- search ----------------------------------------------------------------------------------- */

/* No id. */
enum shoal_err rest_search_vector(struct json_reader *r, struct json_value v, void *out)
{
    static const struct json_key keys[] = {
        { JSON_BY("name", json_take_seen), .required = true },
        { JSON_BY("vector", rest_take_one_input), .required = true },
    };
    struct query_node *node = out;
    struct json_value name;
    if (json_get(v, "name", &name)) {
        enum shoal_err rc = json_kind(name) == JSON_NULL ? SHOAL_OK
                                                         : rest_take_using(r, name, &node->space);
        return rc == SHOAL_OK ? JSON_READ(r, v, keys, out) : json_at(r, rc, SLICE_LIT("name"));
    }
    if (json_kind(v) != JSON_ARRAY && json_kind(v) != JSON_OBJECT) {
        return json_wrong(r, v, "an array of numbers");
    }
    return rest_take_one_input(r, v, node);
}

enum shoal_err rest_parse_search(struct json_reader *r, struct json_value body,
                                 struct rest_query *out)
{
    static const struct json_key keys[] = {
        { JSON_BY("vector", rest_search_vector), .required = true },
        { JSON_BY("score_threshold", rest_node_threshold) },
        LEGACY_KEYS,
    };
    return REST_READ_QUERY(r, body, keys, NULL, out);
}

/* --- by examples ------------------------------------------------------------------------------ */

enum shoal_err rest_parse_recommend(struct json_reader *r, struct json_value body,
                                    struct rest_query *out)
{
    static const struct json_key keys[] = {
        { JSON_BY("positive", json_take_seen) },
        { JSON_BY("negative", json_take_seen) },
        { JSON_BY("strategy", json_take_seen) },
        { JSON_BY("using", json_take_seen) },
        { JSON_BY("lookup_from", json_take_seen) },
        { JSON_BY("score_threshold", rest_node_threshold) },
        LEGACY_KEYS,
    };
    return REST_READ_QUERY(r, body, keys, rest_take_recommend, out);
}

enum shoal_err rest_parse_discover(struct json_reader *r, struct json_value body,
                                   struct rest_query *out)
{
    static const struct json_key keys[] = {
        { JSON_BY("target", json_take_seen) },
        { JSON_BY("context", json_take_seen) },
        { JSON_BY("using", json_take_seen) },
        { JSON_BY("lookup_from", json_take_seen) },
        LEGACY_KEYS,
    };
    return REST_READ_QUERY(r, body, keys, rest_take_discover, out);
}
