#include "rag/service/inference/rerank.h"

#include "base/scope.h"
#include "rag/retrieve/ranking.h"
#include "rag/service/inference/models.h"
#include "shard/field/json_path.h"

#include <assert.h>
#include <stdlib.h>

static_assert(RERANK_CANDIDATES_MAX <= RANKING_TEXTS_MAX, "one call ranks all candidates");

static bool take_first(void *arg, struct json_value v)
{
    struct slice *text = arg;
    return !json_string(v, text);
}

/* Copies the first string at the path into the arena. */
static enum shoal_err read_text(const struct json_path *path, struct slice payload,
                                struct arena *arena, struct slice *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice text = { NULL, 0 };
    *out = text;
    if (payload.len == 0) {
        return SHOAL_OK;
    }
    TRY(json_parse(payload, &doc, NULL));
    (void)json_path_walk_values(path, json_root(doc), take_first, &text);
    if (text.len > 0) {
        *out = slice_make(arena_strndup(arena, text.data, text.len), text.len);
        TRY_ALLOC(out->data);
    }
    return SHOAL_OK;
}

static int compare_hits(const void *a, const void *b)
{
    const struct query_hit *x = a;
    const struct query_hit *y = b;
    return x->score != y->score ? (x->score < y->score) - (x->score > y->score)
                                : point_id_compare(&x->id, &y->id);
}

enum shoal_err rerank_hits(struct call *call, const struct rerank *by, struct query_answer *found)
{
    struct json_path path;
    struct slice texts[RANKING_TEXTS_MAX];
    float scores[RANKING_TEXTS_MAX];
    TRY(json_path_parse(by->field, call->ctx.arena, &path, &call->why));
    if (found->len == 0) {
        return SHOAL_OK;
    }
    assert(found->len <= RANKING_TEXTS_MAX);
    for (size_t i = 0; i < found->len; i++) {
        TRY(read_text(&path, found->hits[i].payload, call->ctx.arena, &texts[i]));
    }
    TRY(ranking_read(models_router(call), &call->ctx, by->question, texts, found->len, scores,
                     &call->truncated, &call->why));
    for (size_t i = 0; i < found->len; i++) {
        found->hits[i].score = scores[i];
    }
    qsort(found->hits, found->len, sizeof(*found->hits), compare_hits);
    found->len = found->len < by->limit ? found->len : by->limit;
    return SHOAL_OK;
}
