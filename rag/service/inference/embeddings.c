#include "rag/service/inference/embeddings.h"

#include "base/err_cause.h"
#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/scope.h"
#include "models/embedder_names.h"
#include "models/routing/alias_plan.h"
#include "models/routing/metered.h"
#include "models/scheduling/scheduler.h"
#include "rag/parts.h"
#include "rag/service/inference/chat_relay.h"
#include "server/catalog/refusals.h"
#include "server/service/request.h"
#include "wire/frame.h"

#include <inttypes.h>
#include <strings.h>

/* A worker is sent so many texts at a time, which take a small machine some seconds. */
#define CREATE_BATCH_LEN 128
#define FILL_BATCH_LEN 64
#define BM25 "qdrant/bm25"

/* The vectors have model->dim floats each. */
static enum shoal_err embed_batch(struct call *call, const struct served_model *model,
                                  const struct slice *list, size_t len, bool are_images,
                                  enum long_texts long_texts, struct embed_result *got)
{
    const struct metered_texts texts = { .collection = call->collection,
                                         .use = call->operation->flags & OPERATION_READS
                                                    ? TEXT_QUERY
                                                    : TEXT_PASSAGE,
                                         .are_images = are_images,
                                         .model = slice_from_str(model->name),
                                         .list = list,
                                         .len = len,
                                         .long_texts = long_texts };
    const enum shoal_err rc = metered_embed(gateway_model_router(call->gateway), &call->ctx, &texts,
                                            got, &call->why);
    return rc != SHOAL_OK || got->dim == model->dim
               ? rc
               : err_set(&call->why, SHOAL_EPROTO,
                         "an embedder of %" PRIu32 " components gave %" PRIu32, model->dim,
                         got->dim);
}

/* --- for the client, by a provider's own rules ------------------------------------------------ */

static enum long_texts long_texts_of(const struct embeddings_request *request)
{
    return request->truncates || request->refuses_cuts ? LONG_TEXTS_CUT : LONG_TEXTS_IN_PARTS;
}

/* The targets of an alias are all one model, so each call may go to any of them. */
static struct slice name_to_ask(struct call *call, const struct embeddings_request *request,
                                const struct embeddings_reply *out)
{
    return alias_plan_exists(models_router(call), MODEL_EMBEDDER, request->model)
               ? request->model
               : slice_from_str(out->model.name);
}

/* Sends the body that `text` holds, and releases that. *reply lives as long as the call. */
static enum shoal_err send_body(struct call *call, const struct embeddings_request *request,
                                struct buf *text, struct embeddings_reply *out,
                                struct json_value *reply)
{
    struct metered_texts texts = { .model = name_to_ask(call, request, out),
                                   .len = 1,
                                   .long_texts = long_texts_of(request) };
    struct embed_result got = { .tokens = 0 };
    texts.list = &texts.body;
    TRY(buf_keep(text, call->arena, &texts.body));
    const enum shoal_err rc = metered_embed(gateway_model_router(call->gateway), &call->ctx, &texts,
                                            &got, &call->why);
    out->tokens = got.tokens;
    out->cost = call->ctx.used->money;
    TRY(rc);
    return request_parse(call, got.reply, reply);
}

static enum shoal_err relay(struct call *call, const struct embeddings_request *request,
                            struct embeddings_reply *out)
{
    struct json_writer w;
    struct json_value reply;
    struct json_value v;
    struct slice key;
    struct buf text = buf_make(WIRE_MESSAGE_MAX);
    (void)json_print(*request->sent, &text);
    TRY(send_body(call, request, &text, out, &reply));
    const struct chat_usage usage = { .prompt_tokens = out->tokens,
                                      .total_tokens = out->tokens,
                                      .cost = out->cost };
    buf_init(&text, WIRE_MESSAGE_MAX);
    json_writer_init(&w, &text);
    json_begin_object(&w);
    for (struct json_iter it = json_iter(reply); json_next(&it, &key, &v);) {
        if (!slice_is(key, "model") && !slice_is(key, "usage")) {
            json_key_slice(&w, key);
            json_put_value(&w, v);
        }
    }
    chat_relay_put_model(&w, reply, out->model.name);
    chat_relay_put_usage(&w, json_get(reply, "usage", &v) ? &v : NULL, &usage);
    json_end_object(&w);
    return buf_keep(&text, call->arena, &out->relayed);
}

/* Returns false unless each input has one vector of this dimension. */
static bool take_shortened(struct json_value reply, uint32_t dim, float *rows,
                           struct embeddings_reply *out)
{
    struct json_value item;
    struct json_value v;
    size_t taken = 0;
    if (!json_get(reply, "data", &v) || json_len(v) != out->len) {
        return false;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item); taken++) {
        const uint64_t at = json_u64_or(item, "index", taken);
        if (at >= out->len || out->list[at].dim > 0 || !json_get(item, "embedding", &v) ||
            !json_floats(v, rows + at * dim, dim)) {
            return false;
        }
        out->list[at] =
            (struct text_embedding){ .index = (uint32_t)at, .dim = dim, .vector = rows + at * dim };
    }
    return true;
}

/* Asks for another dimension in the name of a client of another API. */
static enum shoal_err shorten(struct call *call, const struct embeddings_request *request,
                              struct embeddings_reply *out)
{
    struct json_value reply;
    struct buf text = buf_make(WIRE_MESSAGE_MAX);
    const uint32_t dim = (uint32_t)request->dimensions;
    float *rows = arena_array(call->arena, out->len * dim, sizeof(*rows));
    TRY_ALLOC(rows);
    (void)JSON_BUILD(&text, KV("dimensions", dim),
                     KV_LIST("input", request->inputs, out->len, json_slice_type));
    TRY(send_body(call, request, &text, out, &reply));
    return take_shortened(reply, dim, rows, out)
               ? SHOAL_OK
               : err_set(&call->why, SHOAL_EUNSUPPORTED,
                         "dimensions: provider %s has not sent vectors of %" PRIu32 " components",
                         out->model.provider, dim);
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
    if (request->worker_refusal != NULL &&
        !model_router_provider_may_have(models_router(call), MODEL_EMBEDDER, SLICE_LIT(""))) {
        return err_pass(&call->why, request->worker_refusal);
    }
    if (out->len == 0 && request->worker_refusal == NULL) {
        return err_set(&call->why, SHOAL_EINVAL, "input: missing");
    }
    TRY(models_choose(call, MODEL_EMBEDDER, request->model, &out->model));
    const bool takes_body = out->model.provider[0] != '\0' &&
                            out->model.version >= PROVIDER_TERMS_VERSION;
    if (takes_body && request->sent != NULL) {
        return relay(call, request, out);
    }
    if (request->worker_refusal != NULL) {
        return err_pass(&call->why, request->worker_refusal);
    }
    const uint32_t dim = out->model.dim;
    const bool is_shortened = request->dimensions != 0 && request->dimensions != dim;
    if (is_shortened && (!takes_body || request->dimensions > dim || request->refuses_cuts)) {
        return err_set(&call->why, SHOAL_EUNSUPPORTED,
                       "dimensions other than the model's own %" PRIu32, dim);
    }
    out->list = arena_array(call->arena, out->len, sizeof(*out->list));
    TRY_ALLOC(out->list);
    if (is_shortened) {
        return shorten(call, request, out);
    }
    struct served_model asked = out->model;
    (void)slice_put(asked.name, sizeof(asked.name), 0, name_to_ask(call, request, out));
    for (size_t at = 0; at < out->len; at += CREATE_BATCH_LEN) {
        const size_t len = out->len - at < CREATE_BATCH_LEN ? out->len - at : CREATE_BATCH_LEN;
        struct embed_result got;
        const enum shoal_err rc = embed_batch(call, &asked, request->inputs + at, len, false,
                                              long_texts_of(request), &got);
        out->tokens += got.tokens;
        out->cost = call->ctx.used->money;
        TRY(rc);
        if (request->refuses_cuts) {
            TRY(refuse_cuts(call, &out->model, &got, at));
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
                       quoted, t->model.data,
                       t->is_image ? "images need a model at a provider (--provider)"
                                   : err_why(&why, rc));
    }
    if (rc != SHOAL_OK) {
        return err_repeat(&call->why, rc, &why);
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
        (void)err_set(&call->why, rc, "%s from the model \"%.*s\"", why.text, quoted,
                      t->model.data);
        return err_because(&call->why, ERR_CAUSE_VECTOR_DIM, rc);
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
    for (; t != NULL && len < FILL_BATCH_LEN && slice_equal(t->model, (*list)->model) &&
           t->is_image == (*list)->is_image;
         t = t->next) {
        TRY(find_embedder(call, t, &model)); /* Their spaces may differ. */
        texts[len++] = t->text;
    }
    const enum shoal_err rc = embed_batch(call, &model, texts, len, (*list)->is_image,
                                          LONG_TEXTS_IN_PARTS, &got);
    if (rc != SHOAL_OK) {
        return (*list)->is_image && rc == SHOAL_EINVAL
                   ? err_prefix(&call->why, rc, "%s embeds texts, but not these images", model.name)
                   : rc;
    }
    for (size_t i = 0; *list != t; *list = (*list)->next, i++) {
        memcpy((*list)->row, got.vectors + i * model.dim, model.dim * sizeof(*got.vectors));
        call->truncated += embed_result_is_truncated(&got, i);
    }
    return SHOAL_OK;
}

enum shoal_err embeddings_fill(struct call *call, const struct text_vector *list)
{
    enum shoal_err rc = SHOAL_OK;
    while (rc == SHOAL_OK && list != NULL) {
        rc = fill_batch(call, &list);
        call_lap(call, STAGE_EMBED);
    }
    return rc;
}
