/* The value of "query": what is asked. */
#include "server/front/qdrant/parse_query.h"

#include "base/scope.h"
#include "shard/filter/formula.h"

/* Sums of scores with such weights stay finite. */
#define DBSF_WEIGHT_MAX 1e30f

/* --- nearest ---------------------------------------------------------------------------------- */

static enum shoal_err take_diversity(struct json_reader *r, struct json_value v, void *out)
{
    struct query_mmr *mmr = out;
    TRY(json_take_f32(r, v, &mmr->diversity));
    return mmr->diversity >= 0 && mmr->diversity <= 1
               ? SHOAL_OK
               : err_set(r->why, SHOAL_EVALIDATION, "value %g invalid, must be from 0.0 to 1.0",
                         (double)mmr->diversity);
}

static const struct json_key mmr_keys[] = {
    { JSON_BY("diversity", take_diversity), .type = &qdrant_share_type,
      .description = "0 weighs only nearness to the query, 1 only difference; 0.5 by default." },
    { JSON_FIELD_OPT("candidates_limit", struct query_mmr, candidates), .max = SEARCH_K_MAX,
      .description = "The number of nearest points that it chooses from; by default `limit`." },
};
static const struct json_type mmr_type = {
    .name = "Mmr",
    .description = "Maximal marginal relevance: prefers hits that differ from each other.",
    JSON_KEYS(mmr_keys),
};

static enum shoal_err take_mmr(struct json_reader *r, struct json_value v, void *out)
{
    struct query_node *node = out;
    node->mmr = (struct query_mmr){ .asked = true,
                                    .diversity = 0.5f,
                                    .candidates = QUERY_CANDIDATES_DEFAULT };
    return JSON_READ(r, v, mmr_keys, &node->mmr);
}

static const struct json_key nearest_keys[] = {
    { JSON_BY("nearest", rest_take_one_input), .required = true, .type = &qdrant_input_type,
      .description = "The query vector, or the id of a point that has it." },
    { JSON_BY("mmr", take_mmr), .type = &mmr_type },
};

static enum shoal_err take_nearest(struct json_reader *r, struct json_value v, void *out)
{
    return JSON_READ(r, v, nearest_keys, out);
}

static const struct json_type nearest_type = { .name = "NearestQuery",
                                               JSON_KEYS(nearest_keys),
                                               .take = take_nearest };

/* --- by several examples ---------------------------------------------------------------------- */

static const struct json_key recommend_keys[] = {
    { REST_EXAMPLES("positive") },
    { REST_EXAMPLES("negative") },
    { REST_STRATEGY },
};
static const struct json_type recommend_type = {
    .name = "Recommend",
    JSON_KEYS(recommend_keys),
    .description = "Finds points like some examples and unlike others."
};

static enum shoal_err take_recommend(struct json_reader *r, struct json_value v, void *out)
{
    TRY(JSON_READ(r, v, recommend_keys, out));
    return rest_take_recommend(r, v, out);
}

static const struct json_key discover_keys[] = {
    { REST_TARGET, .required = true },
    { REST_CONTEXT },
};
static const struct json_type discover_type = {
    .name = "Discover",
    JSON_KEYS(discover_keys),
    .description = "Finds points near a target, on the positive side of pairs of examples."
};

static enum shoal_err take_discover(struct json_reader *r, struct json_value v, void *out)
{
    TRY(JSON_READ(r, v, discover_keys, out));
    return rest_take_discover(r, v, out);
}

static enum shoal_err take_context(struct json_reader *r, struct json_value v, void *out)
{
    struct query_node *node = out;
    struct rest_inputs in = { .node = node };
    node->kind = QUERY_CONTEXT;
    TRY(rest_add_pairs(r, v, &in));
    rest_give_inputs(&in);
    return in.len > 0 ? SHOAL_OK
                      : err_refuse(r->why, "target and/or context_pairs must be specified");
}

/* --- relevance feedback ----------------------------------------------------------------------- */

struct feedback {
    struct rest_inputs in;
    float *scores; /* of the examples */
    size_t scores_len;
    struct query_node *node;
};

struct feedback_item {
    struct rest_inputs *in;
    float score;
};

static enum shoal_err item_example(struct json_reader *r, struct json_value v, void *out)
{
    struct feedback_item *item = out;
    return rest_add_input(r, v, item->in);
}

static const struct json_key item_keys[] = {
    { JSON_BY("example", item_example), .required = true, .type = &qdrant_input_type,
      .description = "A vector, or the id of a point." },
    { JSON_FIELD("score", struct feedback_item, score), .required = true,
      .description = "How relevant it is. Only differences between scores count." },
};
static const struct json_type item_type = { JSON_KEYS(item_keys) };

static enum shoal_err take_feedback_items(struct json_reader *r, struct json_value v, void *out)
{
    struct feedback *f = out;
    void *room = NULL;
    size_t len = 0;
    TRY(json_room(r, v, "examples", SCORER_EXAMPLES_MAX - 1, sizeof(float), &room, &len));
    if (len == 0) {
        return err_set(r->why, SHOAL_EVALIDATION, "feedback elements must be non-empty");
    }
    f->scores = room;
    struct json_value item;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item);) {
        struct feedback_item i = { .in = &f->in };
        TRY(json_at_index(r, JSON_READ(r, item, item_keys, &i), f->scores_len));
        f->scores[f->scores_len++] = i.score;
    }
    return SHOAL_OK;
}

static enum shoal_err take_b(struct json_reader *r, struct json_value v, void *out)
{
    struct query_node *node = out;
    TRY(json_take_f32(r, v, &node->b));
    return node->b >= 0 ? SHOAL_OK
                        : err_set(r->why, SHOAL_EVALIDATION,
                                  "value %g invalid, must be 0.0 or larger", (double)node->b);
}

static const struct json_key naive_keys[] = {
    { JSON_FIELD("a", struct query_node, a), .required = true,
      .description = "The weight of the similarity to the target." },
    { JSON_BY("b", take_b), .required = true, .type = &json_f32_type,
      .description = "The power, from 0, to which a pair's difference of scores is raised." },
    { JSON_FIELD("c", struct query_node, c), .required = true,
      .description = "The weight of the pairs." },
};
static const struct json_type naive_type = { JSON_KEYS(naive_keys) };

static const struct json_key strategy_keys[] = {
    { REST_MEMBERS("naive", naive_type), .required = true,
      .description =
          "Each pair of examples with different scores moves the query toward the better one." },
};
static const struct json_type strategy_type = { JSON_KEYS(strategy_keys) };

static enum shoal_err take_feedback_strategy(struct json_reader *r, struct json_value v, void *out)
{
    struct feedback *f = out;
    return JSON_READ(r, v, strategy_keys, f->node);
}

static const struct json_key feedback_keys[] = {
    { REST_TARGET, .required = true },
    { JSON_BY("feedback", take_feedback_items), .required = true, .type = JSON_ARRAY_OF(&item_type),
      .description = "From 1 to 1,023 examples with their relevance." },
    { JSON_BY("strategy", take_feedback_strategy), .required = true, .type = &strategy_type,
      .description = "How the examples change the scores." },
};
static const struct json_type feedback_type = {
    .name = "RelevanceFeedback",
    JSON_KEYS(feedback_keys),
    .description = "Finds points near a target, corrected by examples of known relevance."
};

static enum shoal_err take_relevance_feedback(struct json_reader *r, struct json_value v, void *out)
{
    struct query_node *node = out;
    struct feedback f = { .in = { .node = node }, .node = node };
    struct json_value target;
    node->kind = QUERY_FEEDBACK;
    if (json_given(v, "target", &target)) { /* the first of the inputs */
        TRY(json_at(r, rest_add_input(r, target, &f.in), SLICE_LIT("target")));
    }
    TRY(JSON_READ(r, v, feedback_keys, &f));
    rest_give_inputs(&f.in);
    node->feedback = f.scores;
    return SHOAL_OK;
}

/* --- without vectors -------------------------------------------------------------------------- */

static enum shoal_err take_fusion(struct json_reader *r, struct json_value v, void *out)
{
    struct query_node *node = out;
    struct slice name;
    if (!json_string(v, &name) || !(slice_is(name, "rrf") || slice_is(name, "dbsf"))) {
        return err_set(r->why, SHOAL_EPARSE, "must be \"rrf\" or \"dbsf\"");
    }
    node->kind = slice_is(name, "rrf") ? QUERY_RRF : QUERY_DBSF;
    node->rrf_k = QUERY_RRF_K_DEFAULT;
    return SHOAL_OK;
}

static enum shoal_err take_weights(struct json_reader *r, struct json_value v, void *out)
{
    static const struct json_list weights = {
        .nouns = "weights", .max = QUERY_NODES_MAX, .size = sizeof(float), .take = json_take_f32
    };
    struct query_node *node = out;
    void *list = NULL;
    enum shoal_err rc = json_read_list(r, v, &weights, &list, &node->weights_len);
    node->weights = list;
    return rc;
}

static const struct json_key rrf_keys[] = {
    { REST_TO_LIMIT("k", struct query_node, rrf_k),
      .description = "A point scores the sum of 1 / (rank / weight + k - 1); 2 by default." },
    { JSON_BY("weights", take_weights), .type = JSON_ARRAY_OF(&json_f32_type),
      .description = "The divisor of the ranks in each prefetch; 1 by default. 0 leaves one out." },
};
static const struct json_type rrf_type = {
    .name = "Rrf",
    .description = "Reciprocal rank fusion (RRF), with one weight for each prefetch.",
    JSON_KEYS(rrf_keys),
};

static enum shoal_err take_rrf(struct json_reader *r, struct json_value v, void *out)
{
    struct query_node *node = out;
    node->kind = QUERY_RRF;
    node->rrf_k = QUERY_RRF_K_DEFAULT;
    return JSON_READ(r, v, rrf_keys, out);
}

static const struct json_key dbsf_keys[] = {
    { JSON_BY("weights", take_weights), .type = JSON_ARRAY_OF(&json_f32_type),
      .description =
          "The factor, from 0, of the normalised scores of each prefetch; 1 by default." },
};
static const struct json_type dbsf_type = {
    .name = "Dbsf",
    .description = "Distribution-based score fusion, with one weight for each prefetch.",
    JSON_KEYS(dbsf_keys),
};

static enum shoal_err take_dbsf(struct json_reader *r, struct json_value v, void *out)
{
    struct query_node *node = out;
    node->kind = QUERY_DBSF;
    TRY(JSON_READ(r, v, dbsf_keys, out));
    for (size_t i = 0; i < node->weights_len; i++) {
        if (node->weights[i] < 0 || node->weights[i] > DBSF_WEIGHT_MAX) {
            return err_set(r->why, SHOAL_EVALIDATION,
                           "weights: value %g invalid, must be from 0.0 to %g",
                           (double)node->weights[i], (double)DBSF_WEIGHT_MAX);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err text_number(struct json_reader *r, struct json_value v, double most,
                                  float *out)
{
    TRY(json_take_f32(r, v, out));
    return (*out >= 0 && (double)*out <= most)
               ? SHOAL_OK
               : err_set(r->why, SHOAL_EVALIDATION, "value %g invalid, must be from 0.0 to %g",
                         (double)*out, most);
}

static enum shoal_err text_k(struct json_reader *r, struct json_value v, void *f32_out)
{
    return text_number(r, v, 1e6, f32_out);
}

static enum shoal_err text_b(struct json_reader *r, struct json_value v, void *f32_out)
{
    return text_number(r, v, 1, f32_out);
}

static const struct json_key bm25_keys[] = {
    { JSON_FIELD("k", struct query_text, k), .take = text_k,
      .description = "Term frequency saturation, from 0 to 1,000,000; 1.2 by default." },
    { JSON_FIELD_AS("b", struct query_text, b, qdrant_share_type), .take = text_b,
      .description = "Length normalisation; 0.75 by default." },
};
static const struct json_type bm25_type = { JSON_KEYS(bm25_keys) };

static const struct json_key scoring_keys[] = {
    { REST_MEMBERS("bm25", bm25_type), .required = true, .description = "The parameters of BM25." },
};
static const struct json_type scoring_type = { JSON_KEYS(scoring_keys) };

static const struct json_key text_keys[] = {
    { JSON_FIELD("query", struct query_text, text), .required = true,
      .description = "The keywords. A point must have at least one." },
    { REST_MEMBERS("scoring", scoring_type), .description = "How points are scored." },
};
static const struct json_type text_type = {
    .name = "TextSearch",
    .description = "Searches the words of the payload field that `using` names.",
    JSON_KEYS(text_keys),
};

/* "..", or {"query": "..", "scoring": {"bm25": {"k", "b"}}}; at the field that "using" names. */
static enum shoal_err take_text(struct json_reader *r, struct json_value v, void *out)
{
    struct query_node *node = out;
    node->kind = QUERY_TEXT;
    node->text.k = QUERY_TEXT_K_DEFAULT;
    node->text.b = QUERY_TEXT_B_DEFAULT;
    if (node->text.key.len == 0) {
        return err_refuse(r->why, "A text query needs the field that has the texts: name it "
                                  "with 'using'.");
    }
    return json_kind(v) == JSON_OBJECT ? JSON_READ(r, v, text_keys, &node->text)
                                       : json_take_text(r, v, &node->text.text);
}

static enum shoal_err take_order_by(struct json_reader *r, struct json_value v, void *out)
{
    struct query_node *node = out;
    node->kind = QUERY_ORDER_BY;
    node->order = (struct shard_order){ .descending = false };
    return rest_take_order_by(r, v, &node->order);
}

static enum shoal_err take_sample(struct json_reader *r, struct json_value v, void *out)
{
    struct query_node *node = out;
    struct slice name;
    node->kind = QUERY_SAMPLE;
    return json_string(v, &name) && slice_is(name, "random")
               ? SHOAL_OK
               : err_set(r->why, SHOAL_EPARSE, "must be \"random\"");
}

static enum shoal_err take_formula(struct json_reader *r, struct json_value v, void *out)
{
    struct query_node *node = out;
    node->kind = QUERY_FORMULA;
    return formula_parse(v, r->arena, &node->formula, r->why);
}

static const struct json_type formula_type = {
    .name = "FormulaQuery",
    .description = "Rescores the points of the prefetches. `defaults` replace the values that a "
                   "payload lacks.",
    .take = take_formula,
    JSON_MEMBERS(
        { JSON_FIELD_BY("formula", qdrant_expression_type),
          .description = "The new score. `$score[i]` is the score from prefetch i." },
        { JSON_FIELD_BY_OPT("defaults", json_object_type),
          .description = "Values by path, or by `$score[i]`, for points that lack them." }),
};

/* --- all -------------------------------------------------------------------------------------- */

/* After the input, each choice is a kind of query, which its first key tells. The type's taker
 * reads the whole object; without one, that key is the only member. */
#define KIND(title, key, taker, of, text)                                                          \
    JSON_TYPE(.name = (title), JSON_MEMBERS({ JSON_BY(key, taker), .required = true, .type = (of), \
                                              .description = (text) }))
const struct json_type qdrant_query_type = {
    .name = "Query",
    .description = "The query. A vector or an id alone finds its nearest points.",
    JSON_CHOICES(
        &qdrant_input_type, &nearest_type,
        KIND("RecommendQuery", "recommend", take_recommend, &recommend_type, NULL),
        KIND("DiscoverQuery", "discover", take_discover, &discover_type, NULL),
        KIND("ContextQuery", "context", take_context, &qdrant_context_type,
             "Finds points on the positive side of these pairs."),
        KIND("OrderByQuery", "order_by", take_order_by, &qdrant_order_by_type,
             "Orders points by a field."),
        KIND("FusionQuery", "fusion", take_fusion, JSON_ENUM("rrf", "dbsf"),
             "Merges the prefetches by ranks, or by the sum of normalised scores."),
        KIND("RrfQuery", "rrf", take_rrf, &rrf_type, NULL),
        KIND("DbsfQuery", "dbsf", take_dbsf, &dbsf_type, NULL), &formula_type,
        KIND("SampleQuery", "sample", take_sample, JSON_ENUM("random"),
             "Samples points at random."),
        KIND("TextQuery", "text", take_text, JSON_ANY_OF(&json_slice_type, &text_type),
             "Ranks by BM25 in the field that `using` names. Its text index needs `scoring`."),
        KIND("FeedbackQuery", "relevance_feedback", take_relevance_feedback, &feedback_type, NULL)),
};

static enum shoal_err take_only_member(struct json_reader *r, struct json_value v,
                                       const struct json_key *key, void *node_out)
{
    struct slice name;
    struct json_value member;
    TRY(json_only_member(r, v, &name, &member));
    return json_at(r, key->take(r, member, node_out), name);
}

bool rest_is_text_query(struct json_value v)
{
    struct json_value member;
    return json_get(v, "text", &member) && !json_get(v, "model", &member);
}

enum shoal_err rest_take_kind(struct json_reader *r, struct json_value v, void *node_out)
{
    struct json_value member;
    if (json_kind(v) == JSON_OBJECT && !json_get(v, "model", &member)) {
        for (const struct json_type *const *kind = qdrant_query_type.any_of + 1; *kind != NULL;
             kind++) {
            const struct json_type *t = *kind;
            if (json_get(v, t->keys->name, &member)) {
                return t->take != NULL ? t->take(r, v, node_out)
                                       : take_only_member(r, v, t->keys, node_out);
            }
        }
    }
    return rest_take_one_input(r, v, node_out);
}
