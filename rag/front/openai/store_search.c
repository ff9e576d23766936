#include "rag/front/openai/store_search.h"

#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "rag/front/openai/store_files.h"
#include "rag/front/openai/subcall.h"
#include "rag/front/openai/vector_stores.h"
#include "rag/front/routes.h"
#include "server/service/request.h"
#include "shard/filter/filter_short.h"

#include <math.h>
#include <stdio.h>

#define HITS_MAX 50
#define STORES_MAX 8
#define KEY_BYTES_MAX 256
#define RANKER_AUTO 0
#define RANKER_NONE 1

/* --- filters ---------------------------------------------------------------------------------- */

static enum shoal_err put_comparison(struct json_reader *r, struct json_value filter,
                                     struct slice type, struct json_writer *w)
{
    char path[KEY_BYTES_MAX + sizeof("\"\"")];
    char name[sizeof("$nin")];
    const struct slice key = json_string_or(filter, "key", "");
    const bool is_list = slice_is(type, "in") || slice_is(type, "nin");
    const bool is_bound = slice_is(type, "gt") || slice_is(type, "gte") || slice_is(type, "lt") ||
                          slice_is(type, "lte");
    struct json_value v;
    if (!is_list && !is_bound && !slice_is(type, "eq") && !slice_is(type, "ne")) {
        return err_set(r->why, SHOAL_EINVAL,
                       "type: must be one of eq, ne, gt, gte, lt, lte, in, nin, and, or");
    }
    if (key.len == 0 || key.len > KEY_BYTES_MAX || strcspn(key.data, "\"") < key.len) {
        return err_set(r->why, SHOAL_EINVAL, "key: must have 1 to %d bytes, and no quotation mark",
                       KEY_BYTES_MAX);
    }
    if (json_len(filter) != 3 || !json_given(filter, "value", &v) || json_depth(v) != is_list ||
        json_kind(v) == JSON_OBJECT) {
        return err_set(r->why, SHOAL_EINVAL, "must have only a type, a key and a value that is %s",
                       is_list ? "a list" : "a string, a number or a boolean");
    }
    (void)snprintf(path, sizeof(path), "\"%.*s\"", (int)key.len, key.data);
    (void)snprintf(name, sizeof(name), "$%.*s", (int)type.len, type.data);
    JSON_PUT(w, KV_OBJECT(path, KV(name, v)));
    return SHOAL_OK;
}

/* Writes one of OpenAI's filters as a short one. After an error the text is of no use. */
static enum shoal_err put_filter(struct json_reader *r, struct json_value v, struct json_writer *w)
{
    const struct slice type = json_string_or(v, "type", "");
    struct json_value list;
    if (!slice_is(type, "and") && !slice_is(type, "or")) {
        return put_comparison(r, v, type, w);
    }
    if (json_len(v) != 2 || !json_get(v, "filters", &list) || json_kind(list) != JSON_ARRAY) {
        return err_set(r->why, SHOAL_EINVAL, "must have only a type and a list of filters");
    }
    json_begin_object(w);
    json_open_array(w, slice_is(type, "or") ? "$or" : "$and");
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        TRY(put_filter(r, v, w));
    }
    json_end_array(w);
    json_end_object(w);
    return SHOAL_OK;
}

static enum shoal_err take_filters(struct json_reader *r, struct json_value v, void *out)
{
    struct store_query *q = out;
    SCOPED(buf_release) struct buf text = buf_make(FILTER_BYTES_MAX);
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_writer w;
    if (json_depth(v) / 2 > FILTER_SHORT_DEPTH_MAX) {
        return err_set(r->why, SHOAL_EINVAL, "must have at most %d levels", FILTER_SHORT_DEPTH_MAX);
    }
    json_writer_init(&w, &text);
    TRY(put_filter(r, v, &w));
    TRY(text.failed);
    TRY(json_parse(buf_slice(&text), &doc, r->why));
    return request_take_filter(r, json_root(doc), &q->filter);
}

/* --- the other arguments ---------------------------------------------------------------------- */

static enum shoal_err take_ranking(struct json_reader *r, struct json_value v, void *out)
{
    struct store_query *q = out;
    const enum shoal_err rc = resource_take_nested(r, v, q);
    q->has_weights = json_given(v, "hybrid_search", &v);
    if (rc == SHOAL_OK && (q->threshold < 0 || q->threshold > 1)) {
        return err_set(r->why, SHOAL_EINVAL, "score_threshold: must be from 0 to 1");
    }
    if (rc == SHOAL_OK && q->has_weights &&
        (fminf(q->vector_weight, q->word_weight) < 0 || q->vector_weight + q->word_weight == 0)) {
        return err_set(r->why, SHOAL_EINVAL, "hybrid_search: needs a weight above 0, none below");
    }
    return rc;
}

static enum shoal_err take_rewrite(struct json_reader *r, struct json_value v, void *unused)
{
    bool is_wanted = false;
    const enum shoal_err rc = json_take_bool(r, v, &is_wanted);
    (void)unused;
    return is_wanted ? err_set(r->why, SHOAL_EUNSUPPORTED, "a query is searched as it stands") : rc;
}

static const struct json_type weights_type = { JSON_MEMBERS(
    { JSON_FIELD("embedding_weight", struct store_query, vector_weight), .required = true,
      .description = "The weight of vector search." },
    { JSON_FIELD("text_weight", struct store_query, word_weight), .required = true,
      .description = "The weight of keyword search." }) };
static const struct json_key ranking_keys[] = {
    { WORD_KEY("ranker", struct store_query, ranker, "auto", "none", "default-2024-11-15"),
      .description = "With `none`, no reranker reads the passages." },
    { JSON_FIELD_OPT("score_threshold", struct store_query, threshold),
      .description = "The minimum score of a result, from 0 to 1." },
    { NESTED_KEY("hybrid_search", &weights_type),
      .description = "Only the ratio of the weights matters." },
};
static const struct json_type ranking_type = { .name = "RankingOptions", JSON_KEYS(ranking_keys) };

/* The tool has the first QUERY_KEYS_LEN of these, and a search the last. */
#define QUERY_KEYS_LEN 6
static const struct json_key query_keys[] = {
    { JSON_BY("type", json_take_seen), .type = JSON_ENUM("file_search"), .required = true,
      .description = "It searches vector stores." },
    { NAMES_KEY("vector_store_ids", struct store_query, stores, 1, STORES_MAX), .required = true,
      .description = "Up to 8 vector stores or collections of documents." },
    { JSON_BY("filters", take_filters), .type = &json_object_type,
      .description = "A comparison of an attribute, or `and` or `or` over such filters." },
    { JSON_FIELD_OPT("max_num_results", struct store_query, limit), .min = 1, .max = HITS_MAX,
      .description = "How many passages are returned." },
    { JSON_BY("ranking_options", take_ranking), .type = &ranking_type,
      .description = "How passages are ranked." },
    { GIVEN_QUERY_KEY(struct store_query, vector) },
    { NAMES_KEY("query", struct store_query, texts, 1, STORE_QUERIES_MAX), .required = true,
      .description = "What to look for: up to 8 texts." },
    { JSON_BY("rewrite_query", take_rewrite), .type = &json_bool_type,
      .description = "Only `false` is supported." },
};
const struct json_type store_tool_type = { .name = "FileSearchTool",
                                           .keys = query_keys,
                                           .keys_len = QUERY_KEYS_LEN };

/* --- searching -------------------------------------------------------------------------------- */

struct store_lookup {
    const struct store_query *query;
    struct passages_query passages;
    struct store_hits *out;
};

/* The list has room for one hit beyond the limit. A passage keeps the best of its scores. */
static void insert(struct store_hits *hits, size_t limit, const struct store_hit *hit)
{
    size_t at = 0;
    while (at < hits->len &&
           !(slice_equal(hits->list[at].store, hit->store) &&
             point_id_compare(&hits->list[at].passage.id, &hit->passage.id) == 0)) {
        at++;
    }
    if (at < hits->len && hits->list[at].passage.relevance >= hit->passage.relevance) {
        return;
    }
    hits->len += at == hits->len && at < limit;
    for (; at > 0 && hits->list[at - 1].passage.relevance < hit->passage.relevance; at--) {
        hits->list[at] = hits->list[at - 1];
    }
    hits->list[at] = *hit;
}

/* Attributes are those members of the metadata that OpenAI's clients can hold. */
static void put_attributes(struct json_writer *w, const void *metadata)
{
    struct json_value v = *(const struct json_value *)metadata;
    struct slice key;
    for (struct json_iter it = json_iter(v); json_next(&it, &key, &v);) {
        if (json_depth(v) == 0 && json_kind(v) != JSON_NULL) {
            json_key_slice(w, key);
            json_put_value(w, v);
        }
    }
}

static enum shoal_err look_up(struct call *sub, void *arg)
{
    const struct store_lookup *l = arg;
    struct passages *found = arena_array(sub->arena, 1, sizeof(*found));
    TRY_ALLOC(found);
    TRY(sub->operation->handler->run(sub, &l->passages, found));
    for (size_t i = 0; i < found->len && found->list[i].relevance >= l->query->threshold; i++) {
        struct store_hit hit = { .passage = found->list[i], .store = sub->names[0] };
        const struct file_place place = { hit.store, hit.passage.tenant, hit.passage.document };
        struct json_value v;
        TRY(file_id_make(&place, sub->arena, &hit.file_id));
        if (hit.passage.metadata.len > 0) {
            TRY(request_parse(sub, hit.passage.metadata, &v));
            TRY(JSON_BUILD_IN(sub->arena, &hit.attributes, KV_BY(NULL, put_attributes, &v)));
        }
        insert(l->out, l->passages.limit, &hit);
    }
    return SHOAL_OK;
}

enum shoal_err store_search(struct call *call, const struct store_query *query,
                            struct store_hits *out)
{
    const float most = query->has_weights ? fmaxf(query->vector_weight, query->word_weight) : 1;
    const float weights[SIGNALS] = { [SIGNAL_VECTORS] = query->vector_weight / most,
                                     [SIGNAL_WORDS] = query->word_weight / most,
                                     [SIGNAL_NAME] = query->word_weight / most,
                                     [SIGNAL_RERANKER] = 1 };
    const struct passages_query passages = {
        .words = query->topic,
        .topic = query->topic,
        .limit = query->limit > 0 ? query->limit : STORE_HITS_DEFAULT,
        .filter = query->filter,
        .takes_any_field = true,
        .rerank = query->ranker == RANKER_AUTO   ? PASSAGES_RERANK_DEFAULT
                  : query->ranker == RANKER_NONE ? PASSAGES_RERANK_NOT
                                                 : PASSAGES_RERANK,
        .compares_relevance = query->compares_scores || query->threshold > 0 ||
                              query->stores.len * query->texts.len > 1,
        .tuning.weights = query->has_weights ? weights : NULL,
        .tuning.vector = query->vector,
    };
    struct store_lookup l = { query, passages, out };
    *out = (struct store_hits){ .texts = query->texts };
    out->list = arena_array(call->arena, passages.limit + 1, sizeof(*out->list));
    TRY_ALLOC(out->list);
    for (size_t i = 0; i < query->stores.len; i++) {
        TRY(vector_store_use(call, query->stores.list[i]));
        for (size_t k = 0; k < query->texts.len; k++) {
            l.passages.text = query->texts.list[k];
            TRY(subcall_run(call, "search_passages", query->stores.list[i], look_up, &l));
        }
    }
    out->warning = call->warning;
    return SHOAL_OK;
}

/* --- the operation ---------------------------------------------------------------------------- */

const struct json_type store_hit_type = { JSON_MEMBERS(
    { JSON_FIELD("file_id", struct store_hit, file_id), .description = "The file's id." },
    { JSON_FIELD_AS("filename", struct store_hit, passage.document, file_name_type) },
    { JSON_FIELD("score", struct store_hit, passage.relevance),
      .description = "How well it matches the query, from 0 to 1." },
    { JSON_FIELD_AS("attributes", struct store_hit, attributes, resource_map_type) }) };
static const struct json_type result_type = {
    .size = sizeof(struct store_hit),
    JSON_MEMBERS({ JSON_FIELD_BY(NULL, store_hit_type) },
                 { JSON_FIELD_AS("content", struct store_hit, passage.text, resource_text_type) }),
};

CONSTANT_TYPE(const_results_page, "\"vector_store.search_results.page\"");

static const struct json_key hits_keys[] = {
    { JSON_FIELD_BY("object", const_results_page) },
    { JSON_FIELD_LIST("search_query", struct store_hits, texts.list, texts.len, json_slice_type),
      .description = "The search queries." },
    { JSON_FIELD_LIST("data", struct store_hits, list, len, result_type),
      .description = "The passages, the best first." },
    { JSON_FIELD_BY(NULL, resource_only_page_type) },
    { JSON_FIELD("warning", struct store_hits, warning), .if_empty = JSON_LEFT_OUT,
      .description = "Why the results may be incomplete." },
};

static enum shoal_err search(struct call *call, const void *request, void *reply)
{
    struct store_query q = *(const struct store_query *)request;
    q.stores = (struct resource_names){ call->names, 1 };
    return store_search(call, &q, reply);
}

const struct handler search_store_handler = {
    .summary = "Searches a vector store, or any collection of documents.",
    .request = JSON_TYPE(.size = sizeof(struct store_query), .keys = query_keys + 2,
                         .keys_len = QUERY_KEYS_LEN),
    .reply = JSON_TYPE(JSON_OBJECT_TYPE(struct store_hits, hits_keys)),
    .run = search,
};
