/* Rest query: what the parsers of queries share: the keys that occur in several bodies, and what
 * stands where a vector is wanted. For parse_*.c and for those whose bodies are a query
 * and something more:
 *
 *     struct more { struct rest_query query; ...; };
 *     static const struct json_key keys[] = { REST_NODE_KEYS, { JSON_BY("more", ..) } };
 *     REST_READ_QUERY(p, body, keys, NULL, &more.query)
 *
 * A taker of a query's key fills the struct rest_query that `out` begins with; one of a node's key
 * the struct query_node, which is there as well.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_FRONT_QDRANT_PARSE_QUERY_H
#define SHOAL_SERVER_FRONT_QDRANT_PARSE_QUERY_H

#include "server/front/qdrant/take.h"

/* A node whose vector is not named, in a collection that has none without a name. */
#define REST_SPACE_NONE UINT32_MAX

/* --- parse_query.c: whole bodies --------------------------------------------------------- */

/* Takes the keys of a node that mean something only together. */
typedef enum shoal_err rest_examples_fn(struct json_reader *r, struct json_value v,
                                        struct query_node *node);
/* Reads a whole body: first what other keys are understood by (the vector asked for, and where
 * points are looked up), then each key, then `examples` (NULL: none), and checks the whole. */
SHOAL_MUST_CHECK enum shoal_err rest_read_query(struct json_reader *r, struct json_value body,
                                                const struct json_key *keys, size_t keys_len,
                                                rest_examples_fn *examples, struct rest_query *out);
#define REST_READ_QUERY(r, body, keys, examples, out) \
    rest_read_query((r), (body), (keys), sizeof(keys) / sizeof((keys)[0]), (examples), (out))

/* Keys of a node: of the query and of a prefetch; and of what is answered. */
#define REST_TO_PARAMS(key, s, member) \
    JSON_FIELD_AS(key, s, member, qdrant_params_type), .take = rest_take_members
#define REST_USING                                                                                 \
    JSON_BY("using", json_take_seen),                                                              \
        .type = &json_slice_type,                                                                  \
        .description = "The name of the vector; by default the one without a name. In a query by " \
                       "words, the field."
#define REST_LOOKUP_FROM JSON_BY("lookup_from", json_take_seen), .type = &qdrant_lookup_from_type
#define REST_THRESHOLD                               \
    JSON_BY("score_threshold", rest_node_threshold), \
        .type = &json_f32_type, .description = "Leaves out the points with a worse score."
#define REST_EXAMPLES(key)                             \
    JSON_BY(key, json_take_seen),                      \
        .type = &qdrant_input_type, .form = JSON_LIST, \
        .description = "Examples for the " key " side: vectors, or ids of points."
#define REST_STRATEGY                                                                              \
    JSON_BY("strategy", json_take_seen),                                                           \
        .type = &qdrant_strategy_type,                                                             \
        .description =                                                                             \
            "`average_vector`, the default, searches near the mean and needs a positive example. " \
            "`best_score` goes by the nearest example, `sum_scores` by all."
#define REST_TARGET                    \
    JSON_BY("target", json_take_seen), \
        .type = &qdrant_input_type,    \
        .description = "The vector, or the id of the point, that hits should be near."
#define REST_CONTEXT                    \
    JSON_BY("context", json_take_seen), \
        .type = &qdrant_context_type,   \
        .description =                  \
            "Hits should lie on the positive side of as many of these pairs as possible."
#define REST_NODE_KEYS                                                                             \
    { JSON_BY("prefetch", rest_node_prefetch), .type = &qdrant_prefetches_type,                    \
      .description = "Searches that run first. The query ranks only the points that they find." }, \
        { JSON_BY("query", rest_take_kind), .type = &qdrant_query_type,                            \
          .description = "The query. Without it, points come in the order of their ids." },        \
        { REST_USING }, { REQUEST_POINT_FILTER("filter", struct query_node, filter) },             \
        { REST_TO_PARAMS("params", struct query_node, params) },                                   \
        { REST_TO_LIMIT("limit", struct query_node, limit),                                        \
          .description = "The most hits, or groups, that are returned; 10 by default." },          \
        { REST_THRESHOLD },                                                                        \
    {                                                                                              \
        REST_LOOKUP_FROM                                                                           \
    }
#define REST_ANSWER_KEYS                                                                        \
    { REST_TO_SELECT("with_payload", struct rest_query, payload),                               \
      .description = "What is returned of each payload; nothing by default." },                 \
        { REST_TO_SPACES("with_vector", struct rest_query, plan.what.spaces) },                 \
        { REST_TO_SPACES("with_vectors", struct rest_query, plan.what.spaces), .alias = true }, \
    {                                                                                           \
        REQUEST_SHARD_KEY                                                                       \
    }

json_take_fn rest_node_prefetch;
json_take_fn rest_node_threshold;

/* What comes before points/query has as "vector": [..], or {"name": .., "vector": [..]}. */
json_take_fn rest_search_vector;

/* The start and the end of a node, for both. */
SHOAL_MUST_CHECK enum shoal_err rest_node_begin(struct json_reader *r, struct json_value v,
                                                struct query_node *node);
SHOAL_MUST_CHECK enum shoal_err rest_node_end(struct json_reader *r, struct query_node *node);

/* --- parse_kinds.c: what is asked -------------------------------------------------------- */

/* Whether the value asks for a text at a field, which "using" then names: {"text"} without a model.
 */
bool rest_is_text_query(struct json_value v);
/* The value of "query"; fills a struct query_node. */
json_take_fn rest_take_kind;

/* --- parse_inputs.c: what stands where a vector is wanted ---------------------------------
 */

/* A vector, the id of a point that has one, or a document. */
SHOAL_MUST_CHECK enum shoal_err rest_take_input(struct json_reader *r, struct json_value v,
                                                const struct query_node *node,
                                                struct query_input *out);
/* The one input of a search by nearness; fills a struct query_node. */
json_take_fn rest_take_one_input;

/* Inputs as they come, before their number is known: of two lists, or after a target. */
struct rest_inputs {
    struct query_node *node;
    struct query_input *list;
    size_t len, room;
};
/* Appends the elements of an array. SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err rest_add_inputs(struct json_reader *r, struct json_value v,
                                                struct rest_inputs *in);
/* Appends one, or the two of a pair {"positive", "negative"}. */
SHOAL_MUST_CHECK enum shoal_err rest_add_input(struct json_reader *r, struct json_value v,
                                               struct rest_inputs *in);
/* A pair, an array of such, or null. */
SHOAL_MUST_CHECK enum shoal_err rest_add_pairs(struct json_reader *r, struct json_value v,
                                               struct rest_inputs *in);
void rest_give_inputs(const struct rest_inputs *in);

/* Where points are looked up: {"collection", "vector"}. The node's space is known. */
SHOAL_MUST_CHECK enum shoal_err rest_take_lookup(struct json_reader *r, struct json_value v,
                                                 struct query_node *node);

/* The keys "positive", "negative" and "strategy"; "target" and "context". Nothing is said of other
 * keys. */
rest_examples_fn rest_take_recommend;
rest_examples_fn rest_take_discover;
/* Drops max_sparse_dims, and has the reply name it as ignored. */
void rest_ignore_sparse_dims(struct json_reader *r, struct query_params *params);

#endif
