/* Bodies that ask for groups of hits: a query, and by what its hits are grouped. */
#include "base/scope.h"
#include "server/front/qdrant/parse_query.h"

#define GROUP_SIZE_DEFAULT 3

/* --- the lookup ------------------------------------------------------------------------------- */

static enum shoal_err find(struct json_reader *r, struct json_value v, struct rest_groups *g)
{
    const struct rest_scope *scope = rest_scope(r);
    struct slice name;
    if (!json_string(v, &name)) {
        return json_wrong(r, v, "the name of a collection");
    }
    return scope->lookup != NULL
               ? scope->lookup(scope->lookup_arg, name, &g->lookup, r->why)
               : err_set(r->why, SHOAL_ENOTFOUND, "there are no other collections");
}

static const struct json_key lookup_keys[] = {
    { JSON_BY("collection", json_take_seen), .required = true, .type = &json_slice_type,
      .description = "The name of that collection." },
    { REST_TO_SELECT("with_payload", struct rest_groups, lookup_payload),
      .description = "What is returned of its payload; all by default." },
    { REST_TO_SPACES("with_vectors", struct rest_groups, lookup_spaces),
      .description = "Which of its vectors are returned; none by default." },
    { REST_TO_SPACES("with_vector", struct rest_groups, lookup_spaces), .alias = true },
};
static const struct json_type lookup_type = {
    .name = "WithLookup",
    .description = "Adds to each group the point of another collection that has the group's id.",
    JSON_KEYS(lookup_keys),
};
static const struct json_type with_lookup_type = { JSON_CHOICES(&json_slice_type, &lookup_type) };

/* A name, or {"collection", "with_payload", "with_vectors"}. */
static enum shoal_err take_lookup(struct json_reader *r, struct json_value v, void *out)
{
    struct rest_groups *g = out;
    struct json_value name;
    g->lookup_payload.kind = REST_SELECT_ALL;
    if (json_kind(v) != JSON_OBJECT) {
        return find(r, v, g);
    }
    if (json_given(v, "collection", &name)) {
        TRY(json_at(r, find(r, name, g), SLICE_LIT("collection")));
    }
    struct rest_scope scope = *rest_scope(r);
    struct json_reader there = *r;
    scope.schema = g->lookup != NULL ? &g->lookup->schema : scope.schema;
    there.context = &scope;
    return JSON_READ(&there, v, lookup_keys, out);
}

/* --- bodies ----------------------------------------------------------------------------------- */

#define GROUP_KEYS(size_required)                                                             \
    { REST_TO_PATH("group_by", struct rest_groups, key), .required = true,                    \
      .description = "The field whose values define the groups." },                           \
        { REST_TO_LIMIT("group_size", struct rest_groups, size), .required = (size_required), \
          .description = "The maximum number of hits in a group; 3 by default in a query." }, \
    {                                                                                         \
        JSON_BY("with_lookup", take_lookup),                                                  \
            .type = &with_lookup_type,                                                        \
            .description =                                                                    \
                "A collection whose points are added to the groups that have their ids."      \
    }
/* What was there before points/query has no defaults. */
#define OLDER_KEYS                                                            \
    { REQUEST_POINT_FILTER("filter", struct query_node, filter) },            \
        { REST_TO_PARAMS("params", struct query_node, params) },              \
        { REST_TO_LIMIT("limit", struct query_node, limit), .required = true, \
          .description = "The maximum number of groups that are returned." }, \
        { REST_THRESHOLD }, REST_ANSWER_KEYS, GROUP_KEYS(true)

static const struct json_key query_keys[] = {
    REST_NODE_KEYS,
    REST_ANSWER_KEYS,
    GROUP_KEYS(false),
};
const struct json_type qdrant_query_groups_type = { JSON_KEYS(query_keys) };

enum shoal_err rest_parse_query_groups(struct json_reader *r, struct json_value body,
                                       struct rest_groups *out)
{
    *out = (struct rest_groups){ .size = GROUP_SIZE_DEFAULT };
    return REST_READ_QUERY(r, body, query_keys, NULL, &out->query);
}

static const struct json_key search_keys[] = {
    { JSON_BY("vector", rest_search_vector), .required = true, .type = &qdrant_search_vector_type,
      .description = "The query vector." },
    OLDER_KEYS,
};
const struct json_type qdrant_search_groups_type = { JSON_KEYS(search_keys) };

enum shoal_err rest_parse_search_groups(struct json_reader *r, struct json_value body,
                                        struct rest_groups *out)
{
    *out = (struct rest_groups){ .size = GROUP_SIZE_DEFAULT };
    return REST_READ_QUERY(r, body, search_keys, NULL, &out->query);
}

static const struct json_key recommend_keys[] = {
    { REST_EXAMPLES("positive") },
    { REST_EXAMPLES("negative") },
    { REST_STRATEGY },
    { REST_USING },
    { REST_LOOKUP_FROM },
    OLDER_KEYS,
};
const struct json_type qdrant_recommend_groups_type = { JSON_KEYS(recommend_keys) };

enum shoal_err rest_parse_recommend_groups(struct json_reader *r, struct json_value body,
                                           struct rest_groups *out)
{
    *out = (struct rest_groups){ .size = GROUP_SIZE_DEFAULT };
    return REST_READ_QUERY(r, body, recommend_keys, rest_take_recommend, &out->query);
}
