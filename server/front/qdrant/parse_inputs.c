/* What stands where a vector is wanted, and where points are looked up. */
#include "server/front/qdrant/parse_query.h"

#include <assert.h>
#include <inttypes.h>

/* --- one input -------------------------------------------------------------------------------- */

enum shoal_err rest_take_input(struct json_reader *r, struct json_value v,
                               const struct query_node *node, struct query_input *out)
{
    if (node->space == REST_SPACE_NONE) {
        uint32_t space = 0;
        const enum shoal_err rc = rest_find_space(r, SLICE_LIT(""), &space);
        if (rc != SHOAL_OK) {
            return rc;
        }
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
    if (in->len + more <= in->room) {
        return SHOAL_OK;
    }
    const size_t room = 2 * (in->len + more);
    struct query_input *list = arena_array(r->arena, room, sizeof(*list));
    if (list == NULL) {
        return SHOAL_ENOMEM;
    }
    if (in->len > 0) {
        memcpy(list, in->list, in->len * sizeof(*list));
    }
    in->list = list;
    in->room = room;
    return SHOAL_OK;
}

enum shoal_err rest_add_input(struct json_reader *r, struct json_value v, struct rest_inputs *in)
{
    enum shoal_err rc = make_room(r, in, 1);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = rest_take_input(r, v, in->node, &in->list[in->len]);
    if (rc != SHOAL_OK) {
        return rc;
    }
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
    enum shoal_err rc = make_room(r, in, json_len(v));
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item); i++) {
        rc = rest_add_input(r, item, in);
        if (rc != SHOAL_OK) {
            return json_at_index(r, rc, i);
        }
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
    enum shoal_err rc = make_room(r, in, 2);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = JSON_READ(r, v, pair_keys, &pair);
    if (rc != SHOAL_OK) {
        return rc;
    }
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
        const enum shoal_err rc = add_pair(r, item, in);
        if (rc != SHOAL_OK) {
            return json_at_index(r, rc, i);
        }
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
    static const struct {
        const char *name;
        enum query_kind kind;
    } strategies[] = {
        { "average_vector", QUERY_RECOMMEND_AVERAGE },
        { "best_score", QUERY_RECOMMEND_BEST },
        { "sum_scores", QUERY_RECOMMEND_SUM },
    };
    struct slice name;
    for (size_t i = 0; json_string(v, &name) && i < sizeof(strategies) / sizeof(strategies[0]);
         i++) {
        if (slice_is(name, strategies[i].name)) {
            *out = strategies[i].kind;
            return SHOAL_OK;
        }
    }
    return err_set(r->why, SHOAL_EPARSE,
                   "must be \"average_vector\", \"best_score\" or \"sum_scores\"");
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
    enum shoal_err rc = add(r, member, in);
    return rc == SHOAL_OK ? rc : json_at(r, rc, slice_from_str(key));
}

enum shoal_err rest_take_recommend(struct json_reader *r, struct json_value v,
                                   struct query_node *node)
{
    struct rest_inputs in = { .node = node };
    struct json_value strategy;
    node->kind = QUERY_RECOMMEND_AVERAGE;
    if (json_given(v, "strategy", &strategy)) {
        enum shoal_err rc = take_strategy(r, strategy, &node->kind);
        if (rc != SHOAL_OK) {
            return json_at(r, rc, SLICE_LIT("strategy"));
        }
    }
    enum shoal_err rc = add_given(r, v, "positive", rest_add_inputs, &in);
    if (rc != SHOAL_OK) {
        return rc;
    }
    node->positives_len = in.len;
    rc = add_given(r, v, "negative", rest_add_inputs, &in);
    if (rc != SHOAL_OK) {
        return rc;
    }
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
    enum shoal_err rc = add_given(r, v, "target", rest_add_input, &in);
    if (rc != SHOAL_OK) {
        return rc;
    }
    node->kind = in.len > 0 ? QUERY_DISCOVER : QUERY_CONTEXT;
    rc = add_given(r, v, "context", rest_add_pairs, &in);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rest_give_inputs(&in);
    return in.len > 0 ? SHOAL_OK
                      : err_refuse(r->why, "target and/or context_pairs must be specified");
}

/* --- where points are looked up --------------------------------------------------------------- */

struct input_lookup {
    struct slice collection, vector;
    bool has_vector;
};

static enum shoal_err lookup_vector(struct json_reader *r, struct json_value v, void *out)
{
    struct input_lookup *l = out;
    l->has_vector = true;
    return json_string(v, &l->vector) ? SHOAL_OK : json_wrong(r, v, "a string");
}

static const struct json_key lookup_keys[] = {
    { JSON_TO_TEXT("collection", struct input_lookup, collection), .required = true,
      .description = "The name of the collection that has them." },
    { JSON_BY("vector", lookup_vector), .type = &json_slice_type,
      .description = "The name of their vector; by default the one that is searched." },
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_lookup_from_type = {
    .name = "LookupFrom",
    .description = "Where the points are that a query names by their ids.",
    JSON_KEYS(lookup_keys),
};

enum shoal_err rest_take_lookup(struct json_reader *r, struct json_value v, struct query_node *node)
{
    const struct rest_scope *here = rest_scope(r);
    struct input_lookup l = { .has_vector = false };
    enum shoal_err rc = JSON_READ(r, v, lookup_keys, &l);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (here->lookup == NULL) {
        return err_set(r->why, SHOAL_ENOTFOUND, "there are no other collections here");
    }
    rc = here->lookup(here->lookup_arg, l.collection, &node->lookup.collection, r->why);
    if (rc != SHOAL_OK || node->space == REST_SPACE_NONE) {
        return rc;
    }
    const struct rest_scope there = { .schema = &node->lookup.collection->schema,
                                      .collection = node->lookup.collection };
    struct json_reader reader = { .arena = r->arena, .why = r->why, .context = &there };
    rc = request_read_part(&reader, v, there.collection, &node->lookup.collection);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct space *own = &here->schema->spaces[node->space];
    const struct slice name = l.has_vector ? l.vector : slice_from_str(own->name);
    rc = rest_find_space(&reader, name, &node->lookup.space);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct space *other = &there.schema->spaces[node->lookup.space];
    if (other->kind != own->kind) {
        return err_set(r->why, SHOAL_EINVAL,
                       "Conversion between sparse, regular and multi vectors failed");
    }
    return other->dim == own->dim ? SHOAL_OK : refuse_vector_dim(r->why, own->dim, other->dim);
}
