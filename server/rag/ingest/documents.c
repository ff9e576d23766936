#include "server/rag/ingest/documents.h"

#include "base/hash.h"
#include "base/log.h"
#include "base/mem.h"
#include "query/own.h"
#include "server/gateway/document_progress.h"
#include "server/gateway/gateway_config.h"
#include "server/models/model_router.h"
#include "server/rag/ingest/documents_embed.h"
#include "server/rag/ingest/documents_head.h"
#include "server/rag/ingest/documents_parse.h"
#include "server/rag/ingest/documents_parts.h"
#include "server/rag/ingest/documents_store.h"
#include "server/rag/retrieve/passages.h"
#include "server/rag/retrieve/word_index.h"

#include <inttypes.h>
#include <stdio.h>

static struct documents_batch batch_for(struct gateway *g, struct strict_request r,
                                        const uint8_t *op_id)
{
    const bool is_mixed = collection_owner(r.collection).len > 0 &&
                          directory_has_earlier_nodes(gateway_parts(g)->directory);
    return (struct documents_batch){ .gateway = g,
                                     .request = r,
                                     .ctx = r.ctx,
                                     .collection = r.collection,
                                     .op_id = op_id,
                                     .place = is_mixed ? DOCUMENTS_HEAD_FORMER
                                                       : DOCUMENTS_HEAD_PRESENT };
}

/* --- put ------------------------------------------------------------------------------------ */

/* All chunks together count as one write, whose vectors are not known yet. */
static enum shoal_err hold_put(const struct documents_batch *b)
{
    const struct op op = { .kind = OP_UPSERT, .points_len = (uint32_t)b->in.chunks_len };
    return strict_hold_updates(b->request, &op, 1);
}

static enum shoal_err store(struct documents_batch *b, struct errbuf *why)
{
    enum shoal_err rc = documents_find_stored(b, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = documents_embed(b, why);
    return rc == SHOAL_OK ? documents_store(b, why) : rc;
}

/* Owners who share a collection hear of their own documents alone. */
#define PROGRESS_NAME_MAX (CATALOG_NAME_MAX + 18)
static struct slice progress_name(const struct collection *c, char out[PROGRESS_NAME_MAX])
{
    const struct slice owner = collection_owner(c);
    const uint64_t hash = owner.len == 0 ? 0 : hash64(owner.data, owner.len);
    const int len = snprintf(out, PROGRESS_NAME_MAX, "%s/%016" PRIx64, c->name, hash);
    return slice_make(out, (size_t)len);
}

/* The same, and who asks meanwhile is told that there is more to come. */
static enum shoal_err store_and_tell(struct documents_batch *b, struct errbuf *why)
{
    if (b->in.files_total == 0) {
        return store(b, why);
    }
    struct document_progress *progress = gateway_document_progress(b->gateway);
    const struct clock *clock = gateway_clock(b->gateway);
    char name_text[PROGRESS_NAME_MAX];
    const struct slice name = progress_name(b->collection, name_text);
    document_progress_begin(progress, name, b->in.files_total, clock_mono_ns(clock));
    enum shoal_err rc = store(b, why);
    document_progress_end(progress, name, rc == SHOAL_OK ? &b->in.files_done : NULL,
                          clock_mono_ns(clock));
    return rc;
}

bool documents_progress(struct gateway *g, const struct collection *c, uint64_t *done,
                        uint64_t *total)
{
    char name[PROGRESS_NAME_MAX];
    return document_progress_get(gateway_document_progress(g), progress_name(c, name),
                                 clock_mono_ns(gateway_clock(g)), done, total);
}

static void print_stored(const struct document_in *d, struct json_writer *w)
{
    json_begin_object(w);
    json_member_string(w, "id", d->id);
    json_member_u64(w, "chunks", d->chunks_len);
    json_end_object(w);
}

static void print_refused(const struct document_refused *d, struct json_writer *w)
{
    json_begin_object(w);
    if (d->id.len > 0) {
        json_member_string(w, "id", d->id);
    }
    json_member_string(w, "error", slice_from_str(d->why));
    json_member_string(w, "code", slice_from_str(err_word(d->code)));
    json_end_object(w);
}

/* Each document of the request in its place. */
static void print_put(const struct documents_batch *b, struct json_writer *w)
{
    const struct documents_in *in = &b->in;
    json_begin_object(w);
    json_key(w, "documents");
    json_begin_array(w);
    for (size_t i = 0, k = 0; i + k < in->len + in->refused_len;) {
        if (k == in->refused_len || (i < in->len && in->list[i].place < in->refused[k].place)) {
            print_stored(&in->list[i++], w);
        } else {
            print_refused(&in->refused[k++], w);
        }
    }
    json_end_array(w);
    json_member_u64(w, "chunks", in->chunks_len);
    json_member_u64(w, "tokens", b->tokens);
    json_end_object(w);
}

/* The ids were made without the collection. */
static enum shoal_err place_points(struct documents_batch *b)
{
    for (size_t i = 0; i < b->in.len; i++) {
        struct document_in *d = &b->in.list[i];
        struct point_id *former = arena_array(b->ctx->arena, d->chunks_len, sizeof(*former));
        if (former == NULL) {
            return SHOAL_ENOMEM;
        }
        for (size_t k = 0; k < d->chunks_len; k++) {
            former[k] = documents_former_id(b->collection, d->points[k]);
        }
        d->former_points = former;
        documents_place_ids(b->collection, documents_head_id_at(b->collection, b->place, d->key),
                            d->points, d->chunks_len);
    }
    return SHOAL_OK;
}

enum shoal_err documents_put(struct gateway *g, struct strict_request r, struct json_value body,
                             const uint8_t op_id[OP_ID_LEN], struct json_writer *out)
{
    struct documents_batch b = batch_for(g, r, op_id);
    enum shoal_err rc = passages_space(b.collection, &b.space, r.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    b.dim = b.collection->schema.spaces[b.space].dim;
    rc = documents_parse(body, gateway_parsers(g), b.collection, b.ctx, &b.in, r.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = collection_check_key(b.collection, r.why); /* at once, not after minutes of embedding */
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = hold_put(&b);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = place_points(&b);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = store_and_tell(&b, r.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    print_put(&b, out);
    return SHOAL_OK;
}

/* --- check and delete ----------------------------------------------------------------------- */

enum shoal_err documents_check(struct gateway *g, struct strict_request r, struct json_value body,
                               struct json_writer *out)
{
    struct documents_in in;
    struct arena *arena = r.ctx->arena;
    (void)g;
    enum shoal_err rc = documents_parse_ids(body, false, arena, &in, r.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = strict_hold_read(r, &(struct strict_read){ .cost = in.len });
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct slice *keys = arena_array(arena, in.len, sizeof(*keys));
    struct documents_head *heads = arena_array(arena, in.len, sizeof(*heads));
    if (keys == NULL || heads == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < in.len; i++) {
        keys[i] = in.list[i].id;
    }
    rc = documents_head_fetch(r.collection, r.ctx, keys, in.len, heads, r.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_begin_object(out);
    json_key(out, "unchanged");
    json_begin_array(out);
    for (size_t i = 0; i < in.len; i++) {
        if (heads[i].hash.len > 0 && slice_equal(heads[i].hash, in.list[i].hash)) {
            json_put_string(out, in.list[i].id);
        }
    }
    json_end_array(out);
    json_end_object(out);
    return SHOAL_OK;
}

enum shoal_err documents_delete(struct gateway *g, struct strict_request r, struct json_value body,
                                const uint8_t op_id[OP_ID_LEN], struct json_writer *out)
{
    struct documents_batch b = batch_for(g, r, op_id);
    size_t deleted;
    enum shoal_err rc = documents_parse_ids(body, true, b.ctx->arena, &b.in, r.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = documents_remove(&b, &deleted, r.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_begin_object(out);
    json_member_u64(out, "deleted", deleted);
    json_end_object(out);
    return SHOAL_OK;
}

/* --- create --------------------------------------------------------------------------------- */

/* The first chunks of all documents are found by it, without reading the others. */
static enum shoal_err index_heads(struct gateway *g, struct slice name,
                                  const struct query_context *ctx, struct errbuf *why)
{
    const struct slice definition = SLICE_LIT(
        "{\"field_name\":\"chunk\",\"field_schema\":{\"type\":\"integer\",\"lookup\":true,"
        "\"range\":false}}");
    struct collection *c = NULL;
    struct query_written written;
    const struct op op = { .kind = OP_CREATE_INDEX, .payloads = &definition };
    enum shoal_err rc = gateway_collection(g, name, &c, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = query_write(c, ctx, &op, SHARD_VISIBLE, &written, why);
done:
    collection_unref(c);
    return rc;
}

enum shoal_err documents_create(struct gateway *g, struct slice name,
                                const struct collection_settings *settings,
                                const struct query_context *ctx, struct errbuf *why)
{
    struct errbuf trouble = { 0 };
    enum shoal_err rc = gateway_create_collection(g, name, settings, ctx->deadline_ns, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = index_heads(g, name, ctx, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const enum shoal_err added = word_index_add(g, name, ctx, &trouble);
    if (added != SHOAL_OK) { /* the first question adds them */
        log_info("no word index", LOG_ERR(added, &trouble));
    }
    return SHOAL_OK;
}
