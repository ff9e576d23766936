#include "server/rag/ingest/documents_embed.h"

#include "server/models/metered.h"
#include "server/rag/ingest/documents_head.h"

#include <string.h>

/* Texts of one call to the embedder. */
#define EMBED_BATCH 128
#define EMBED_TEXT_MAX (1u << 20)

/* --- what is there -------------------------------------------------------------------------- */

static bool has_text(struct json_value payload, const char *key, struct slice wanted)
{
    struct slice text;
    return json_get_string(payload, key, &text) && slice_equal(text, wanted);
}

/* All that a chunk's vector depends on. */
static bool is_same(const struct shard_record *r, const struct document_in *d,
                    const struct text_chunk *chunk)
{
    struct json_doc *doc = NULL;
    if (r->payload.len == 0 || json_parse(r->payload, &doc, NULL) != SHOAL_OK) {
        return false;
    }
    const struct json_value payload = json_root(doc);
    const bool same = has_text(payload, "text", chunk->text) &&
                      has_text(payload, "section", chunk->heading) &&
                      has_text(payload, "title", d->title);
    json_free(doc);
    return same;
}

/* Found are those that are there, in the order asked. */
static enum shoal_err take_former(struct documents_batch *b, struct document_in *d,
                                  const struct point_id *ids, struct errbuf *why)
{
    const struct shard_fetch what = { .with_payload = true, .spaces = 1u << b->space };
    struct query_records found;
    enum shoal_err rc = query_fetch(b->collection, b->ctx, ids, d->chunks_len, &what, &found, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t k = 0, f = 0; k < d->chunks_len && f < found.len; k++) {
        const struct shard_record *r = &found.records[f];
        if (point_id_compare(&ids[k], &r->id) == 0) {
            const bool same = r->vectors != NULL && is_same(r, d, &d->chunks[k]);
            d->vectors[k] = same ? r->vectors->of[b->space] : d->vectors[k];
            f++;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err find_vectors(struct documents_batch *b, struct errbuf *why)
{
    struct slice *keys = arena_array(b->ctx->arena, b->in.len, sizeof(*keys));
    struct documents_head *heads = arena_array(b->ctx->arena, b->in.len, sizeof(*heads));
    if (keys == NULL || heads == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < b->in.len; i++) {
        struct document_in *d = &b->in.list[i];
        keys[i] = d->key;
        d->vectors = arena_array(b->ctx->arena, d->chunks_len, sizeof(*d->vectors));
        if (d->vectors == NULL) {
            return SHOAL_ENOMEM;
        }
    }
    enum shoal_err rc = documents_head_fetch(b->collection, b->ctx, keys, b->in.len, heads, why);
    for (size_t i = 0; rc == SHOAL_OK && i < b->in.len; i++) {
        struct document_in *d = &b->in.list[i];
        if (!d->is_stored && d->chunks_len > 0 && slice_equal(heads[i].embedder, b->embedder)) {
            rc = take_former(b, d, d->points, why);
            rc = rc == SHOAL_OK ? take_former(b, d, d->former_points, why) : rc;
        }
    }
    return rc;
}

/* --- what is not ---------------------------------------------------------------------------- */

/* What is to be embedded, and where the vectors go. */
struct embedding_list {
    struct slice *texts;
    const float ***places;
    struct document_in **documents;
    size_t len;
};

static enum shoal_err list_texts(struct documents_batch *b, struct document_in *d,
                                 struct embedding_list *w)
{
    for (size_t k = 0; k < d->chunks_len; k++) {
        if (d->vectors[k] != NULL || d->chunks[k].text.len == 0) {
            continue;
        }
        struct buf text;
        buf_init(&text, EMBED_TEXT_MAX);
        (void)chunk_put_embedded(&d->chunks[k], d->title, &text);
        enum shoal_err rc = buf_keep(&text, b->ctx->arena, &w->texts[w->len]);
        if (rc != SHOAL_OK) {
            return rc;
        }
        w->documents[w->len] = d;
        w->places[w->len++] = &d->vectors[k];
    }
    return SHOAL_OK;
}

static enum shoal_err embed_some(struct documents_batch *b, const struct embedding_list *w,
                                 size_t first, size_t len, struct errbuf *why)
{
    const struct metered_texts texts = { .collection = b->collection,
                                         .use = TEXT_PASSAGE,
                                         .model = b->embedder,
                                         .list = w->texts + first,
                                         .len = len };
    struct embed_result got;
    const enum shoal_err rc = metered_embed(gateway_model_router(b->gateway), b->ctx, &texts, &got,
                                            why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (got.dim != b->dim) {
        return err_set(why, SHOAL_EINVAL,
                       "the collection's vectors have %u components, the embedder's %u; make a "
                       "collection for documents",
                       b->dim, got.dim);
    }
    for (size_t i = 0; i < len; i++) {
        *w->places[first + i] = got.vectors + i * got.dim;
        w->documents[first + i]->chunks_truncated += embed_result_is_truncated(&got, i);
    }
    b->tokens += got.tokens;
    return SHOAL_OK;
}

static enum shoal_err embed_new(struct documents_batch *b, struct errbuf *why)
{
    struct embedding_list w = {
        .texts = arena_array(b->ctx->arena, b->in.chunks_len, sizeof(*w.texts)),
        .places = arena_array(b->ctx->arena, b->in.chunks_len, sizeof(*w.places)),
        .documents = arena_array(b->ctx->arena, b->in.chunks_len, sizeof(struct document_in *)),
    };
    if (w.texts == NULL || w.places == NULL || w.documents == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < b->in.len; i++) {
        struct document_in *d = &b->in.list[i];
        enum shoal_err rc = d->is_stored ? SHOAL_OK : list_texts(b, d, &w);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    for (size_t at = 0; at < w.len; at += EMBED_BATCH) {
        const size_t len = w.len - at < EMBED_BATCH ? w.len - at : EMBED_BATCH;
        enum shoal_err rc = embed_some(b, &w, at, len, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

enum shoal_err documents_embed(struct documents_batch *b, struct errbuf *why)
{
    struct served_model model;
    const struct slice embedder = slice_from_str(b->collection->embedder);
    if (b->in.chunks_len == 0) {
        return SHOAL_OK;
    }
    struct model_router *models = model_router_for(gateway_model_router(b->gateway), b->collection);
    enum shoal_err rc = model_router_find(models, MODEL_EMBEDDER, embedder, &model, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    b->embedder.data = arena_strndup(b->ctx->arena, model.name, strlen(model.name));
    b->embedder.len = strlen(model.name);
    if (b->embedder.data == NULL) {
        return SHOAL_ENOMEM;
    }
    rc = find_vectors(b, why);
    return rc == SHOAL_OK ? embed_new(b, why) : rc;
}
