/* Bodies of points/query: nodes, that is the query itself and its prefetches, and what is answered
 * of them; batches. */
#include "server/front/qdrant/parse_query.h"

#include "base/scope.h"

#include <assert.h>

/* --- keys of a node --------------------------------------------------------------------------- */

enum shoal_err rest_node_threshold(struct json_reader *r, struct json_value v, void *out)
{
    struct query_node *node = out;
    node->has_threshold = true;
    return json_take_f32(r, v, &node->threshold);
}

static const struct json_key prefetch_keys[] = {
    REST_NODE_KEYS,
};
static const struct json_type prefetch_type = {
    .name = "Prefetch",
    .description = "A subquery whose results are the candidates of the enclosing query.",
    JSON_KEYS(prefetch_keys),
};
const struct json_type qdrant_prefetches_type = { JSON_CHOICES(&prefetch_type,
                                                               JSON_ARRAY_OF(&prefetch_type)) };

static enum shoal_err take_prefetch(struct json_reader *r, struct json_value v, void *node_out)
{
    TRY(rest_node_begin(r, v, node_out));
    TRY(JSON_READ(r, v, prefetch_keys, node_out));
    return rest_node_end(r, node_out);
}

/* One, or an array of them. They nest no deeper than JSON may. */
enum shoal_err rest_node_prefetch(struct json_reader *r, struct json_value v, void *out)
{
    static const struct json_list prefetches = { .nouns = "prefetches",
                                                 .max = QUERY_NODES_MAX,
                                                 .size = sizeof(struct query_node),
                                                 .take = take_prefetch };
    struct query_node *node = out;
    void *list = NULL;
    if (json_kind(v) == JSON_OBJECT) {
        list = arena_array(r->arena, 1, sizeof(struct query_node));
        TRY_ALLOC(list);
        TRY(take_prefetch(r, v, list));
        node->prefetch_len = 1;
    } else {
        TRY(json_read_list(r, v, &prefetches, &list, &node->prefetch_len));
    }
    node->prefetch = list;
    return SHOAL_OK;
}

/* --- what holds for a whole node -------------------------------------------------------------- */

enum shoal_err rest_node_begin(struct json_reader *r, struct json_value v, struct query_node *node)
{
    struct json_value member;
    struct json_value query;
    const bool by_text = json_given(v, "query", &query) && rest_is_text_query(query);
    *node = (struct query_node){ .space = REST_SPACE_NONE, .limit = REST_LIMIT_DEFAULT };
    if (json_given(v, "using", &member)) {
        TRY(json_at(r,
                    by_text ? rest_take_path(r, member, &node->text.key)
                            : rest_take_using(r, member, &node->space),
                    SLICE_LIT("using")));
    } else {
        (void)schema_find(rest_scope(r)->schema, SLICE_LIT(""), &node->space);
    }
    if (json_given(v, "lookup_from", &member)) {
        return json_at(r, rest_take_lookup(r, member, node), SLICE_LIT("lookup_from"));
    }
    return SHOAL_OK;
}

static bool is_fusion(const struct query_node *node)
{
    return node->kind == QUERY_RRF || node->kind == QUERY_DBSF;
}

static enum shoal_err check_kind(struct json_reader *r, const struct query_node *node)
{
    if (node->prefetch_len > 0 && node->kind == QUERY_BY_ID) {
        return err_refuse(r->why, "A query is needed to merge the prefetches. Can't have "
                                  "prefetches without defining a query.");
    }
    if (node->has_threshold && node->kind == QUERY_ORDER_BY) {
        return err_refuse(r->why, "Can't use score_threshold with an order_by query.");
    }
    if (node->has_threshold && node->kind == QUERY_BY_ID) {
        return err_refuse(r->why, "A query is needed to use the score_threshold. Can't have "
                                  "score_threshold without defining a query.");
    }
    if (is_fusion(node) && node->space != REST_SPACE_NONE &&
        rest_scope(r)->schema->spaces[node->space].name[0] != '\0') {
        return err_refuse(r->why, "Fusion queries cannot be combined with the 'using' field.");
    }
    if (node->prefetch_len == 0 && (is_fusion(node) || node->kind == QUERY_FORMULA)) {
        return err_set(r->why, SHOAL_EINVAL, "cannot apply %s without prefetches",
                       is_fusion(node) ? "Fusion" : "Formula");
    }
    return SHOAL_OK;
}

enum shoal_err rest_node_end(struct json_reader *r, struct query_node *node)
{
    TRY(check_kind(r, node));
    if (node->weights != NULL && node->weights_len != node->prefetch_len) {
        return err_refuse(r->why,
                          "Number of weights in %s should match number of pre-fetches: got %zu, "
                          "expected %zu",
                          node->kind == QUERY_RRF ? "RRF" : "DBSF", node->weights_len,
                          node->prefetch_len);
    }
    if (node->mmr.asked && node->mmr.candidates == QUERY_CANDIDATES_DEFAULT) {
        node->mmr.candidates = node->limit < SEARCH_K_MAX ? node->limit : SEARCH_K_MAX;
    }
    const struct schema *schema = rest_scope(r)->schema;
    const bool is_sparse = node->inputs_len > 0 && node->space < schema->spaces_len &&
                           schema->spaces[node->space].kind == VECTOR_SPARSE;
    if (node->params.sparse_dims_max > 0 && (!is_sparse || node->params.search.exact)) {
        rest_ignore_sparse_dims(r, &node->params);
    }
    if (node->inputs_len == 0) {
        node->space = 0; /* none is asked for, and there may be none without a name */
    }
    return SHOAL_OK;
}

/* --- whole queries ---------------------------------------------------------------------------- */

enum shoal_err rest_read_query(struct json_reader *r, struct json_value body,
                               const struct json_key *keys, size_t keys_len,
                               rest_examples_fn *examples, struct rest_query *out)
{
    struct query_node *root = &out->plan.root;
    *out = (struct rest_query){ .plan = { .offset = 0 } };
    TRY(rest_node_begin(r, body, root));
    TRY(json_read(r, body, keys, keys_len, out));
    TRY(examples == NULL ? SHOAL_OK : examples(r, body, root));
    out->plan.what.with_payload = out->payload.kind != REST_SELECT_NONE;
    return rest_node_end(r, root);
}

static enum shoal_err take_question(struct json_reader *r, struct json_value v, void *slice_out)
{
    struct slice *question = slice_out;
    if (!json_string(v, question)) {
        return json_wrong(r, v, "a string");
    }
    return question->len > 0 ? SHOAL_OK : err_set(r->why, SHOAL_EVALIDATION, "must not be empty");
}

static const struct json_key rerank_keys[] = {
    { JSON_FIELD("question", struct rest_query, rerank.question), .take = take_question,
      .required = true, .description = "It must not be empty." },
    { REST_TO_PATH("field", struct rest_query, rerank.field), .required = true,
      .description = "The payload field that has the text." },
    { JSON_FIELD_OPT("candidates", struct rest_query, rerank.candidates), .min = 1,
      .max = RERANK_CANDIDATES_MAX, .description = "How many points are reranked; 10 by default." },
};
static const struct json_type rerank_type = {
    .name = "Rerank",
    .description =
        "Reranks the best points by the probability that their text answers the question.",
    JSON_KEYS(rerank_keys),
};

static const struct json_key query_keys[] = {
    REST_NODE_KEYS,
    REST_ANSWER_KEYS,
    { JSON_FIELD_OPT("offset", struct rest_query, plan.offset), .max = UINT32_MAX,
      .description = "How many of the best hits are skipped; 0 by default." },
    { JSON_FIELD_OPT("with_prefetch_scores", struct rest_query, plan.with_prefetches),
      .description = "With `true`, each hit reports its score in each prefetch." },
    /* Qdrant's API has no such member, but the reply keeps the form that its clients know. */
    { REST_MEMBERS("rerank", rerank_type) },
};
const struct json_type qdrant_query_request_type = { .name = "QueryRequest",
                                                     JSON_KEYS(query_keys) };

enum shoal_err rest_parse_query(struct json_reader *r, struct json_value body,
                                struct rest_query *out)
{
    TRY(REST_READ_QUERY(r, body, query_keys, NULL, out));
    return json_at(r, rerank_plan(&out->rerank, &out->plan, r->why), SLICE_LIT("rerank"));
}

/* --- batches ---------------------------------------------------------------------------------- */

struct query_list {
    rest_parse_query_fn *parse;
    struct rest_queries *out;
};

/* The texts of a query that is refused are not embedded. */
static enum shoal_err take_search(struct json_reader *r, struct json_value v,
                                  const struct query_list *b, struct rest_query *out,
                                  const struct collection **among)
{
    struct rest_documents *documents = rest_scope(r)->documents;
    const struct rest_documents before = documents != NULL ? *documents
                                                           : (struct rest_documents){ 0 };
    enum shoal_err rc = b->parse(r, v, out);
    rc = rc == SHOAL_OK ? request_read_part(r, v, rest_scope(r)->collection, among) : rc;
    if (!b->out->isolates_errors || !rest_is_query_error(rc)) {
        return rc;
    }
    if (before.last != NULL) {
        before.last->next = NULL;
    }
    if (documents != NULL) {
        *documents = before;
    }
    const char *text = err_why(r->why, rc);
    *out = (struct rest_query){ .refusal = rc,
                                .refusal_text = arena_strndup(r->arena, text, strlen(text)) };
    err_clear(r->why);
    return out->refusal_text != NULL ? SHOAL_OK : SHOAL_ENOMEM;
}

static enum shoal_err take_searches(struct json_reader *r, struct json_value v, void *out)
{
    const struct query_list *b = out;
    void *room = NULL;
    void *among = NULL;
    size_t len = 0;
    TRY(json_room(r, v, "searches", REST_BATCH_MAX, sizeof(struct rest_query), &room, &len));
    TRY(json_room(r, v, "searches", REST_BATCH_MAX, sizeof(*b->out->among), &among, &len));
    struct rest_query *list = room;
    const struct collection **parts = among;
    struct json_value item;
    size_t i = 0;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item); i++) {
        TRY(json_at_index(r, take_search(r, item, b, &list[i], &parts[i]), i));
    }
    assert(i == len);
    b->out->list = list;
    b->out->among = parts;
    b->out->len = len;
    return SHOAL_OK;
}

static const struct json_key batch_keys[] = {
    { JSON_BY("searches", take_searches), .required = true,
      .type = JSON_ARRAY_OF(&qdrant_query_request_type), .description = QDRANT_SEARCHES },
    { JSON_BY("on_error", json_take_seen), .type = JSON_ENUM("fail_batch", "fail_query"),
      .description = "With `fail_query`, a query that is invalid or names something that does not "
                     "exist gets an `error`, and the others are answered." },
};
const struct json_type qdrant_query_batch_type = { JSON_KEYS(batch_keys) };

enum shoal_err rest_parse_batch(struct json_reader *r, struct json_value body,
                                rest_parse_query_fn *parse, struct rest_queries *out)
{
    struct query_list b = { .parse = parse, .out = out };
    const bool has_mode = parse == rest_parse_query;
    struct json_value given;
    unsigned mode = 0;
    if (has_mode && json_given(body, "on_error", &given) &&
        !rest_find_word(batch_keys[1].type, given, &mode)) {
        return json_at(r, err_set(r->why, SHOAL_EPARSE, "must be fail_batch or fail_query"),
                       SLICE_LIT("on_error"));
    }
    *out = (struct rest_queries){ .isolates_errors = mode == 1 };
    return json_read(r, body, batch_keys, has_mode ? 2 : 1, &b);
}
