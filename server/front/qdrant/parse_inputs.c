/* What stands where a vector is wanted, and where points are looked up. */
#include "base/array.h"
#include "base/scope.h"
#include "server/front/qdrant/parse_query.h"

#include <assert.h>
#include <inttypes.h>

/* --- one input -------------------------------------------------------------------------------- */

enum shoal_err rest_take_input(struct json_reader *r, struct json_value v,
                               const struct query_node *node, struct query_input *out)
{
    if (node->space == REST_SPACE_NONE) {
        uint32_t space = 0;
        TRY(rest_find_space(r, SLICE_LIT(""), &space));
    }
    if (json_kind(v) == JSON_ARRAY || json_kind(v) == JSON_OBJECT) {
        out->kind = QUERY_INPUT_VECTOR;
        return rest_keep_query(r, v, node->space, &out->vector, &out->vector_len);
    }
    out->kind = QUERY_INPUT_POINT;
    return request_take_id(r, v, &out->id);
}

enum shoal_err rest_take_one_input(struct json_reader *r, struct json_value v, void *node_out)
{
    struct query_node *node = node_out;
    struct query_input *in = arena_array(r->arena, 1, sizeof(*in));
    node->kind = QUERY_NEAREST;
    node->inputs = in;
    node->inputs_len = 1;
    return in == NULL ? SHOAL_ENOMEM : rest_take_input(r, v, node, in);
}

/* --- many inputs ------------------------------------------------------------------------------ */

static enum shoal_err make_room(struct json_reader *r, struct rest_inputs *in, size_t more)
{
    if (more > SCORER_EXAMPLES_MAX || in->len + more > SCORER_EXAMPLES_MAX) {
        return err_set(r->why, SHOAL_ETOOBIG, "more than %u examples in one query",
                       SCORER_EXAMPLES_MAX);
    }
    return ARRAY_RESERVE(r->arena, in->list, in->len, &in->room, more);
}

enum shoal_err rest_add_input(struct json_reader *r, struct json_value v, struct rest_inputs *in)
{
    TRY(make_room(r, in, 1));
    in->list[in->len] = (struct query_input){ .vector = NULL };
    TRY(rest_take_input(r, v, in->node, &in->list[in->len]));
    in->len++;
    return SHOAL_OK;
}

enum shoal_err rest_add_inputs(struct json_reader *r, struct json_value v, struct rest_inputs *in)
{
    struct json_value item;
    size_t i = 0;
    if (json_kind(v) != JSON_ARRAY) {
        return json_wrong(r, v, "an array of ids and vectors");
    }
    TRY(make_room(r, in, json_len(v)));
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item); i++) {
        TRY(json_at_index(r, rest_add_input(r, item, in), i));
    }
    return SHOAL_OK;
}

struct pair {
    const struct query_node *node;
    struct query_input positive, negative;
};

static enum shoal_err pair_positive(struct json_reader *r, struct json_value v, void *out)
{
    struct pair *pair = out;
    return rest_take_input(r, v, pair->node, &pair->positive);
}

static enum shoal_err pair_negative(struct json_reader *r, struct json_value v, void *out)
{
    struct pair *pair = out;
    return rest_take_input(r, v, pair->node, &pair->negative);
}

static const struct json_key pair_keys[] = {
    { JSON_BY("positive", pair_positive), .required = true, .type = &qdrant_input_type,
      .description = "An example that hits should be nearer to." },
    { JSON_BY("negative", pair_negative), .required = true, .type = &qdrant_input_type,
      .description = "An example that they should be farther from." },
};
static const struct json_type pair_type = { .name = "ContextPair", JSON_KEYS(pair_keys) };
const struct json_type qdrant_context_type = { JSON_CHOICES(&pair_type,
                                                            JSON_ARRAY_OF(&pair_type)) };

static enum shoal_err add_pair(struct json_reader *r, struct json_value v, struct rest_inputs *in)
{
    struct pair pair = { .node = in->node };
    TRY(make_room(r, in, 2));
    TRY(JSON_READ(r, v, pair_keys, &pair));
    in->list[in->len++] = pair.positive;
    in->list[in->len++] = pair.negative;
    return SHOAL_OK;
}

enum shoal_err rest_add_pairs(struct json_reader *r, struct json_value v, struct rest_inputs *in)
{
    struct json_value item;
    size_t i = 0;
    if (json_kind(v) == JSON_NULL) {
        return SHOAL_OK;
    }
    if (json_kind(v) != JSON_ARRAY) {
        return add_pair(r, v, in);
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item); i++) {
        TRY(json_at_index(r, add_pair(r, item, in), i));
    }
    return SHOAL_OK;
}

void rest_give_inputs(const struct rest_inputs *in)
{
    in->node->inputs = in->list;
    in->node->inputs_len = in->len;
}

/* --- recommendations and discoveries ---------------------------------------------------------- */

const struct json_type qdrant_strategy_type = { .words = JSON_NAMES("average_vector", "best_score",
                                                                    "sum_scores") };

static enum shoal_err take_strategy(struct json_reader *r, struct json_value v,
                                    enum query_kind *out)
{
    static const enum query_kind kinds[] = { QUERY_RECOMMEND_AVERAGE, QUERY_RECOMMEND_BEST,
                                             QUERY_RECOMMEND_SUM };
    unsigned word = 0;
    if (!rest_find_word(&qdrant_strategy_type, v, &word)) {
        return err_set(r->why, SHOAL_EPARSE,
                       "must be \"average_vector\", \"best_score\" or \"sum_scores\"");
    }
    *out = kinds[word];
    return SHOAL_OK;
}

/* The value of a key, if there is one. */
typedef enum shoal_err add_fn(struct json_reader *r, struct json_value v, struct rest_inputs *in);

static enum shoal_err add_given(struct json_reader *r, struct json_value v, const char *key,
                                add_fn *add, struct rest_inputs *in)
{
    struct json_value member;
    if (!json_given(v, key, &member)) {
        return SHOAL_OK;
    }
    return json_at(r, add(r, member, in), slice_from_str(key));
}

enum shoal_err rest_take_recommend(struct json_reader *r, struct json_value v,
                                   struct query_node *node)
{
    struct rest_inputs in = { .node = node };
    struct json_value strategy;
    node->kind = QUERY_RECOMMEND_AVERAGE;
    if (json_given(v, "strategy", &strategy)) {
        TRY(json_at(r, take_strategy(r, strategy, &node->kind), SLICE_LIT("strategy")));
    }
    TRY(add_given(r, v, "positive", rest_add_inputs, &in));
    node->positives_len = in.len;
    TRY(add_given(r, v, "negative", rest_add_inputs, &in));
    rest_give_inputs(&in);
    if (in.len == 0) {
        return err_set(r->why, SHOAL_EVALIDATION,
                       "At least one positive or negative vector/id must be provided");
    }
    return node->kind != QUERY_RECOMMEND_AVERAGE || node->positives_len > 0
               ? SHOAL_OK
               : err_refuse(r->why, "At least one positive vector ID required with this strategy");
}

enum shoal_err rest_take_discover(struct json_reader *r, struct json_value v,
                                  struct query_node *node)
{
    struct rest_inputs in = { .node = node };
    TRY(add_given(r, v, "target", rest_add_input, &in));
    node->kind = in.len > 0 ? QUERY_DISCOVER : QUERY_CONTEXT;
    TRY(add_given(r, v, "context", rest_add_pairs, &in));
    rest_give_inputs(&in);
    return in.len > 0 ? SHOAL_OK
                      : err_refuse(r->why, "target and/or context_pairs must be specified");
}

/* --- where points are looked up --------------------------------------------------------------- */

struct input_lookup {
    struct slice collection;
    struct slice vector; /* Its data is NULL if it is not given. */
};

static const struct json_key lookup_keys[] = {
    { JSON_FIELD("collection", struct input_lookup, collection), .required = true,
      .description = "The name of the collection that has them." },
    { JSON_FIELD_OPT("vector", struct input_lookup, vector),
      .description = "The name of their vector; by default the one that is searched." },
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_lookup_from_type = {
    .name = "LookupFrom",
    .description = "The location of the points that a query names by id.",
    JSON_KEYS(lookup_keys),
};

enum shoal_err rest_take_lookup(struct json_reader *r, struct json_value v, struct query_node *node)
{
    const struct rest_scope *here = rest_scope(r);
    struct input_lookup l = { .vector.data = NULL };
    TRY(JSON_READ(r, v, lookup_keys, &l));
    if (here->lookup == NULL) {
        return err_set(r->why, SHOAL_ENOTFOUND, "there are no other collections here");
    }
    TRY(here->lookup(here->lookup_arg, l.collection, &node->lookup.collection, r->why));
    if (node->space == REST_SPACE_NONE) {
        return SHOAL_OK;
    }
    const struct rest_scope there = { .schema = &node->lookup.collection->schema,
                                      .collection = node->lookup.collection };
    struct json_reader reader = { .arena = r->arena, .why = r->why, .context = &there };
    TRY(request_read_part(&reader, v, there.collection, &node->lookup.collection));
    const struct space *own = &here->schema->spaces[node->space];
    const struct slice name = l.vector.data != NULL ? l.vector : slice_from_str(own->name);
    TRY(rest_find_space(&reader, name, &node->lookup.space));
    const struct space *other = &there.schema->spaces[node->lookup.space];
    if (other->kind != own->kind) {
        return err_set(r->why, SHOAL_EINVAL,
                       "Conversion between sparse, regular and multi vectors failed");
    }
    return other->dim == own->dim ? SHOAL_OK : refuse_vector_dim(r->why, own->dim, other->dim);
}
