#include "server/front/qdrant/embed.h"

#include "server/catalog/refusals.h"
#include "server/models/metered.h"

#include <inttypes.h>
#include <strings.h>

/* Texts embedded at a time: a generator does so many in some seconds on a small machine. */
#define BATCH 64
/* Of a client's own words in an error text. */
#define QUOTE_MAX 80
#define BM25 "qdrant/bm25"

static bool is_bm25(struct slice model)
{
    return model.len == sizeof(BM25) - 1 && strncasecmp(model.data, BM25, model.len) == 0;
}

/* An embedder that is not there now and one that never was look the same from here; the first heals
 * when a generator registers, and the text says how. */
static enum shoal_err find_model(struct rest_call *call, const struct rest_document *d,
                                 struct served_model *out)
{
    const int quoted = (int)(d->model.len < QUOTE_MAX ? d->model.len : QUOTE_MAX);
    const uint32_t dim = call->base.collection->schema.spaces[d->space].dim;
    struct errbuf why = { .code = SHOAL_OK };
    if (is_bm25(d->model)) {
        return err_set(&call->base.why, SHOAL_EINVAL,
                       "the model " BM25 " makes sparse vectors; the "
                       "vector \"%s\" is dense",
                       call->base.collection->schema.spaces[d->space].name);
    }
    enum shoal_err rc = model_router_find(gateway_model_router(call->base.gateway), MODEL_EMBEDDER,
                                          d->model, out, &why);
    if (rc == SHOAL_EUNAVAILABLE || d->model.len == 0) {
        return err_set(&call->base.why, SHOAL_EINVAL,
                       "no embedder \"%.*s\" is served here (GET /v1/models lists those that are): "
                       "%s",
                       quoted, d->model.data, err_why(&why, rc));
    }
    if (rc != SHOAL_OK) {
        return err_set(&call->base.why, rc, "%s", err_why(&why, rc));
    }
    if (out->dim != dim) {
        rc = refuse_vector_dim(&why, dim, out->dim);
        return err_set(&call->base.why, rc, "%s from the model \"%.*s\"", why.text, quoted,
                       d->model.data);
    }
    return SHOAL_OK;
}

/* Up to BATCH documents with the model of the first, in their order; *next is the first one after
 * them. */
static size_t gather(const struct rest_document *first, const struct rest_document **batch,
                     struct slice *texts, const struct rest_document **next)
{
    const struct rest_document *d = first;
    size_t len = 0;
    while (d != NULL && len < BATCH && slice_equal(d->model, first->model)) {
        batch[len] = d;
        texts[len++] = d->text;
        d = d->next;
    }
    *next = d;
    return len;
}

static enum shoal_err embed_batch(struct rest_call *call, const struct rest_document *first,
                                  const struct rest_document **next)
{
    const struct rest_document *batch[BATCH];
    struct slice texts[BATCH];
    struct served_model model = { 0 };
    const float *vectors = NULL;
    uint32_t dim = 0;
    uint64_t tokens = 0;
    const size_t len = gather(first, batch, texts, next);
    for (size_t i = 0; i < len; i++) { /* each may be for another vector */
        enum shoal_err rc = find_model(call, batch[i], &model);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    enum shoal_err rc = metered_embed(gateway_model_router(call->base.gateway), &call->base.ctx,
                                      first->model, texts, len, &vectors, &dim, &tokens,
                                      &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (dim != model.dim) {
        return err_set(&call->base.why, SHOAL_EPROTO,
                       "an embedder of %" PRIu32 " components gave %" PRIu32, model.dim, dim);
    }
    for (size_t i = 0; i < len; i++) {
        memcpy(batch[i]->row, vectors + i * dim, dim * sizeof(float));
    }
    return SHOAL_OK;
}

enum shoal_err rest_embed_here(struct rest_call *call, const struct rest_documents *documents)
{
    return documents->first == NULL || call_may_wait(&call->base) ? SHOAL_OK : SHOAL_EBUSY;
}

enum shoal_err rest_embed(struct rest_call *call, const struct rest_documents *documents)
{
    enum shoal_err rc = rest_embed_here(call, documents);
    if (rc != SHOAL_OK || documents->first == NULL) {
        return rc;
    }
    for (const struct rest_document *d = documents->first; d != NULL && rc == SHOAL_OK;) {
        rc = embed_batch(call, d, &d);
    }
    call_lap(&call->base, STAGE_EMBED);
    return rc;
}
