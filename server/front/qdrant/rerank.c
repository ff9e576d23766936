#include "server/front/qdrant/rerank.h"

#include "server/front/qdrant/parse_query.h"
#include "server/rag/retrieve/ranking.h"
#include "shard/field/json_path.h"

#include <assert.h>
#include <stdlib.h>

#define CANDIDATES_DEFAULT 10

/* --- the field -------------------------------------------------------------------------------- */

static enum shoal_err take_question(struct json_reader *r, struct json_value v, void *out)
{
    struct rest_query *query = out;
    struct slice *question = &query->rerank.question;
    if (!json_string(v, question)) {
        return json_wrong(r, v, "a string");
    }
    return question->len > 0 ? SHOAL_OK : err_set(r->why, SHOAL_EVALIDATION, "must not be empty");
}

enum shoal_err rest_query_rerank(struct json_reader *r, struct json_value v, void *out)
{
    static const struct json_key keys[] = {
        { JSON_BY("question", take_question), .required = true },
        { REST_TO_PATH("field", struct rest_query, rerank.field), .required = true },
        { JSON_TO_U32("candidates", struct rest_query, rerank.limit, 1, RANKING_TEXTS_MAX) },
    };
    struct rest_query *query = out;
    query->rerank.limit = CANDIDATES_DEFAULT;
    return JSON_READ(r, v, keys, out);
}

/* The plan finds the candidates, of which the answer has the first. */
enum shoal_err rest_rerank_end(struct json_reader *r, struct rest_query *query)
{
    struct query_plan *plan = &query->plan;
    const uint32_t candidates = query->rerank.limit;
    if (query->rerank.question.len == 0) {
        return SHOAL_OK;
    }
    if (plan->offset > 0) {
        return json_at(r, err_set(r->why, SHOAL_EVALIDATION, "cannot be combined with an offset"),
                       SLICE_LIT("rerank"));
    }
    if (plan->root.limit > RANKING_TEXTS_MAX) {
        return json_at(r,
                       err_set(r->why, SHOAL_EVALIDATION, "the limit must be %d or smaller",
                               RANKING_TEXTS_MAX),
                       SLICE_LIT("rerank"));
    }
    query->rerank.limit = plan->root.limit;
    plan->root.limit = plan->root.limit > candidates ? plan->root.limit : candidates;
    plan->what.with_payload = true;
    return SHOAL_OK;
}

/* --- ordering --------------------------------------------------------------------------------- */

static bool take_first(void *arg, struct json_value v)
{
    struct slice *text = arg;
    return !json_string(v, text);
}

static enum shoal_err read_text(const struct json_path *path, struct slice payload,
                                struct arena *arena, struct slice *out)
{
    struct json_doc *doc = NULL;
    struct slice text = { NULL, 0 };
    *out = text;
    if (payload.len == 0) {
        return SHOAL_OK;
    }
    enum shoal_err rc = json_parse(payload, &doc, NULL);
    if (rc != SHOAL_OK) {
        return rc;
    }
    (void)json_path_walk_values(path, json_root(doc), take_first, &text);
    if (text.len > 0) {
        *out = slice_make(arena_strndup(arena, text.data, text.len), text.len);
        rc = out->data == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    }
    json_free(doc);
    return rc;
}

static int compare_hits(const void *a, const void *b)
{
    const struct query_hit *x = a;
    const struct query_hit *y = b;
    return x->score != y->score ? (x->score < y->score) - (x->score > y->score)
                                : point_id_compare(&x->id, &y->id);
}

enum shoal_err rest_rerank(struct rest_call *call, const struct query_context *ctx,
                           const struct rest_rerank *by, struct query_answer *found)
{
    struct json_path path;
    struct slice texts[RANKING_TEXTS_MAX];
    float likely[RANKING_TEXTS_MAX];
    enum shoal_err rc = json_path_parse(by->field, ctx->arena, &path, &call->base.why);
    if (rc != SHOAL_OK || found->len == 0) {
        return rc;
    }
    assert(found->len <= RANKING_TEXTS_MAX);
    for (size_t i = 0; i < found->len; i++) {
        rc = read_text(&path, found->hits[i].payload, ctx->arena, &texts[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    rc = ranking_read(call->base.gateway, ctx, by->question, texts, found->len, likely,
                      &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < found->len; i++) {
        found->hits[i].score = likely[i];
    }
    qsort(found->hits, found->len, sizeof(*found->hits), compare_hits);
    found->len = found->len < by->limit ? found->len : by->limit;
    return SHOAL_OK;
}
