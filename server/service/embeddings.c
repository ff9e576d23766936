#include "server/service/embeddings.h"

#include "server/catalog/refusals.h"
#include "server/models/routing/alias_plan.h"
#include "server/models/routing/metered.h"

#include <inttypes.h>
#include <strings.h>

/* A worker is sent so many texts at a time, which take a small machine some seconds. */
#define CREATE_BATCH_LEN 128
#define FILL_BATCH_LEN 64
#define BM25 "qdrant/bm25"

/* The vectors have model->dim floats each. */
static enum shoal_err embed_batch(struct call *call, const struct served_model *model,
                                  const struct slice *list, size_t len, struct embed_result *got)
{
    const struct metered_texts texts = { .collection = call->collection,
                                         .use = call->operation->flags & OPERATION_READS
                                                    ? TEXT_QUERY
                                                    : TEXT_PASSAGE,
                                         .model = slice_from_str(model->name),
                                         .list = list,
                                         .len = len };
    const enum shoal_err rc = metered_embed(gateway_model_router(call->gateway), &call->ctx, &texts,
                                            got, &call->why);
    return rc != SHOAL_OK || got->dim == model->dim
               ? rc
               : err_set(&call->why, SHOAL_EPROTO,
                         "an embedder of %" PRIu32 " components gave %" PRIu32, model->dim,
                         got->dim);
}

/* --- for the client --------------------------------------------------------------------------- */

static enum shoal_err refuse_cuts(struct call *call, const struct served_model *model,
                                  const struct embed_result *got, size_t first)
{
    if (got->truncated.len == 0) {
        return err_set(&call->why, SHOAL_EUNSUPPORTED,
                       "truncate: where %s runs, it is not told whether a text was cut",
                       model->name);
    }
    for (size_t i = 0; i < got->truncated.len; i++) {
        if (embed_result_is_truncated(got, i)) {
            return err_set(&call->why, SHOAL_EINVAL,
                           "input[%zu]: the input length exceeds the context length of %s",
                           first + i, model->name);
        }
    }
    return SHOAL_OK;
}

enum shoal_err embeddings_create(struct call *call, const struct embeddings_request *request,
                                 struct embeddings_reply *out)
{
    *out = (struct embeddings_reply){ .len = request->inputs_len, .ignored = request->ignored };
    if (out->len == 0) {
        return err_set(&call->why, SHOAL_EINVAL, "input: missing");
    }
    enum shoal_err rc = models_choose(call, MODEL_EMBEDDER, request->model, &out->model);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const uint32_t dim = out->model.dim;
    if (request->dimensions != 0 && request->dimensions != dim) {
        return err_set(&call->why, SHOAL_EUNSUPPORTED,
                       "dimensions other than the model's own %" PRIu32, dim);
    }
    out->list = arena_array(call->arena, out->len, sizeof(*out->list));
    if (out->list == NULL) {
        return SHOAL_ENOMEM;
    }
    /* The targets of an alias are all one model, so each batch may go to any of them. */
    struct served_model asked = out->model;
    if (alias_plan_exists(models_router(call), MODEL_EMBEDDER, request->model)) {
        (void)slice_put(asked.name, sizeof(asked.name), 0, request->model);
    }
    for (size_t at = 0; at < out->len; at += CREATE_BATCH_LEN) {
        const size_t len = out->len - at < CREATE_BATCH_LEN ? out->len - at : CREATE_BATCH_LEN;
        struct embed_result got;
        rc = embed_batch(call, &asked, request->inputs + at, len, &got);
        out->tokens += got.tokens;
        out->cost = call->ctx.used->money;
        rc = rc == SHOAL_OK && request->refuses_cuts ? refuse_cuts(call, &out->model, &got, at)
                                                     : rc;
        if (rc != SHOAL_OK) {
            return rc;
        }
        for (size_t i = 0; i < len; i++) {
            out->list[at + i] =
                (struct text_embedding){ .index = (uint32_t)(at + i),
                                         .dim = dim,
                                         .vector = got.vectors + i * dim,
                                         .as_base64 = request->as_base64,
                                         .truncated = embed_result_is_truncated(&got, i) };
            out->truncated += out->list[at + i].truncated;
        }
    }
    return SHOAL_OK;
}

/* --- for points ------------------------------------------------------------------------------- */

/* An embedder that is away and one that never existed look the same from here. Both are refused as
 * the client's mistake, with the router's advice on how to get a model. */
static enum shoal_err find_embedder(struct call *call, const struct text_vector *t,
                                    struct served_model *out)
{
    const int quoted = (int)(t->model.len < JSON_QUOTE_MAX ? t->model.len : JSON_QUOTE_MAX);
    const struct space *space = &call->collection->schema.spaces[t->space];
    struct errbuf why = { .code = SHOAL_OK };
    if (t->model.len == strlen(BM25) && strncasecmp(t->model.data, BM25, t->model.len) == 0) {
        return err_set(&call->why, SHOAL_EINVAL,
                       "the model " BM25 " makes sparse vectors; the vector \"%s\" is dense",
                       space->name);
    }
    struct model_router *router = models_router(call);
    enum shoal_err rc = model_router_find(router, MODEL_EMBEDDER, t->model, out, &why);
    if (t->model.len == 0 || (rc == SHOAL_EUNAVAILABLE &&
                              !model_router_provider_may_have(router, MODEL_EMBEDDER, t->model))) {
        return err_set(&call->why, SHOAL_EINVAL,
                       "no embedder \"%.*s\" is served here (GET /v1/models lists those that are): "
                       "%s",
                       quoted, t->model.data, err_why(&why, rc));
    }
    if (rc != SHOAL_OK) {
        return err_set(&call->why, rc, "%s", err_why(&why, rc));
    }
    const struct collection *c = call->collection;
    if (space->name[0] == '\0' && c->standby.embedder != NULL &&
        strcmp(out->name, c->standby.embedder) == 0 && strcmp(out->name, c->embedder) != 0) {
        return err_set(&call->why, SHOAL_EINVAL,
                       "%s is the collection's standby embedder; its vectors are made by %s now",
                       out->name, c->embedder);
    }
    if (out->dim != space->dim) {
        rc = refuse_vector_dim(&why, space->dim, out->dim);
        return err_set(&call->why, rc, "%s from the model \"%.*s\"", why.text, quoted,
                       t->model.data);
    }
    return SHOAL_OK;
}

/* Fills one batch of rows, those from *list on that name the same model, and moves *list past it.
 */
static enum shoal_err fill_batch(struct call *call, const struct text_vector **list)
{
    const struct text_vector *t = *list;
    struct slice texts[FILL_BATCH_LEN];
    struct served_model model = { 0 };
    struct embed_result got;
    size_t len = 0;
    for (; t != NULL && len < FILL_BATCH_LEN && slice_equal(t->model, (*list)->model);
         t = t->next) {
        const enum shoal_err rc = find_embedder(call, t, &model); /* Their spaces may differ. */
        if (rc != SHOAL_OK) {
            return rc;
        }
        texts[len++] = t->text;
    }
    const enum shoal_err rc = embed_batch(call, &model, texts, len, &got);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; *list != t; *list = (*list)->next, i++) {
        memcpy((*list)->row, got.vectors + i * model.dim, model.dim * sizeof(*got.vectors));
        call->truncated += embed_result_is_truncated(&got, i);
    }
    return SHOAL_OK;
}

enum shoal_err embeddings_may_fill(struct call *call, const struct text_vector *list)
{
    return list == NULL || call_may_wait(call) ? SHOAL_OK : SHOAL_EBUSY;
}

enum shoal_err embeddings_fill(struct call *call, const struct text_vector *list)
{
    enum shoal_err rc = embeddings_may_fill(call, list);
    call->truncated = 0;
    while (rc == SHOAL_OK && list != NULL) {
        rc = fill_batch(call, &list);
        call_lap(call, STAGE_EMBED);
    }
    return rc;
}
