#include "rag/ingest/documents.h"

#include "base/hash.h"
#include "base/log.h"
#include "models/routing/model_router.h"
#include "query/own.h"
#include "rag/backlog.h"
#include "rag/ingest/documents_embed.h"
#include "rag/ingest/documents_head.h"
#include "rag/ingest/documents_look.h"
#include "rag/ingest/documents_order.h"
#include "rag/ingest/documents_original.h"
#include "rag/ingest/documents_payload.h"
#include "rag/ingest/documents_reuse.h"
#include "rag/ingest/documents_store.h"
#include "rag/ingest/pending_conversion.h"
#include "rag/parts.h"
#include "rag/retrieve/passages.h"
#include "rag/retrieve/word_index.h"
#include "server/gateway/gateway_config.h"

#include <inttypes.h>
#include <stdio.h>

static struct documents_batch batch_for(struct gateway *g, struct strict_request r,
                                        const struct documents_request *request,
                                        const uint8_t *op_id)
{
    return (struct documents_batch){ .gateway = g,
                                     .request = r,
                                     .ctx = r.ctx,
                                     .collection = r.collection,
                                     .op_id = op_id,
                                     .given = &request->given,
                                     .cache = request->cache };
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
    TRY(documents_look(b, why));
    TRY(documents_embed(b, why));
    return b->missing_len > 0 ? SHOAL_OK : documents_store(b, why);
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

/* An answer that is given meanwhile says that more documents are to come. */
static enum shoal_err store_with_progress(struct documents_batch *b,
                                          struct document_progress *progress,
                                          const struct documents_request *request,
                                          struct errbuf *why)
{
    if (request->files_total == 0) {
        return store(b, why);
    }
    const struct clock *clock = gateway_clock(b->gateway);
    char name_text[PROGRESS_NAME_MAX];
    const struct slice name = progress_name(b->collection, name_text);
    document_progress_begin(progress, name, request->files_total, clock_mono_ns(clock));
    enum shoal_err rc = store(b, why);
    document_progress_end(progress, name,
                          rc == SHOAL_OK && b->missing_len == 0 ? &request->files_done : NULL,
                          clock_mono_ns(clock));
    return rc;
}

bool documents_progress(struct document_progress *progress, const struct collection *c,
                        uint64_t now_ns, uint64_t *done, uint64_t *total)
{
    char name[PROGRESS_NAME_MAX];
    if (c->has_readers && collection_is_confined(c)) {
        return false; /* The files may be for other readers. */
    }
    return document_progress_get(progress, progress_name(c, name), now_ns, done, total);
}

static enum document_change change_of(const struct document_in *d)
{
    if (d->is_unchanged || d->is_original_only) {
        return DOCUMENT_UNCHANGED;
    }
    if (!d->is_last) {
        return DOCUMENT_STAGED;
    }
    return d->was_there ? DOCUMENT_REPLACED : DOCUMENT_ADDED;
}

static enum shoal_err list_outcomes(const struct documents_batch *b, struct documents_stored *out)
{
    const struct documents_in *in = &b->in;
    *out = (struct documents_stored){ .len = in->len + in->refused_len,
                                      .chunks = in->chunks_len,
                                      .tokens = b->tokens };
    out->list = arena_array(b->ctx->arena, out->len, sizeof(*out->list));
    if (out->list == NULL) {
        return SHOAL_ENOMEM;
    }
    for (const struct document_in *d = in->list; d < in->list + in->len; d++) {
        const bool is_blank = d->chunks_len == 1 && d->chunks->text.len == 0;
        out->chunks -= is_blank;
        out->list[d->place] = (struct document_outcome){ .id = d->id,
                                                         .change = change_of(d),
                                                         .version = d->version,
                                                         .chunks = d->chunks_len - is_blank,
                                                         .truncated = d->chunks_truncated,
                                                         .tail_rows = d->tail_rows,
                                                         .file = d->kept_file };
        out->pending += d->is_stored ? d->chunks_waiting : 0;
        for (size_t k = 0; k < d->chunks_len; k++) {
            out->pending += documents_is_pending(b, d, k);
        }
        if (documents_warn_of_original(b, d, &out->list[d->place].warnings) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
    }
    for (const struct document_refused *d = in->refused; d < in->refused + in->refused_len; d++) {
        out->list[d->place] = (struct document_outcome){
            .id = d->id, .error = d->why, .code = err_word(d->code), .cause = d->cause
        };
    }
    return SHOAL_OK;
}

static enum shoal_err check_given(const struct collection *c,
                                  const struct documents_request *request, struct errbuf *why)
{
    TRY(given_check_write(c, &request->given, why));
    for (size_t i = 0; i < request->len; i++) {
        const enum shoal_err rc = given_check_vector(c, request->list[i].vector, why);
        TRY(rc == SHOAL_OK ? rc : err_at(why, rc, "documents[%zu]: vector", i));
    }
    return SHOAL_OK;
}

static struct documents_request with_parts(struct gateway *g,
                                           const struct documents_request *request)
{
    struct documents_request whole = *request;
    whole.gateway = g;
    whole.converters = rag_parts(g)->converters;
    return whole;
}

enum shoal_err documents_list_passages(struct gateway *g, struct strict_request r,
                                       const struct documents_request *request,
                                       struct documents_stored *out)
{
    struct documents_batch b = batch_for(g, r, request, NULL);
    const struct documents_request whole = with_parts(g, request);
    TRY(documents_prepare(&whole, rag_parts(g)->parsers, b.collection, b.sources, b.ctx, &b.in,
                          r.why));
    TRY(documents_find_missing(&b, r.why));
    *out = (struct documents_stored){ .missing = b.missing, .missing_len = b.missing_len };
    return SHOAL_OK;
}

static enum shoal_err put(struct gateway *g, struct document_progress *progress,
                          struct strict_request r, const struct documents_request *request,
                          const uint8_t op_id[OP_ID_LEN], struct documents_stored *out)
{
    struct documents_batch b = batch_for(g, r, request, op_id);
    TRY(passages_space(b.collection, &b.space, r.why));
    TRY(check_given(b.collection, request, r.why));
    b.dim = b.collection->schema.spaces[b.space].dim;
    b.skips_errors = request->skip_errors;
    b.sources[0] = documents_reuse_source(g, b.collection, b.ctx);
    for (size_t i = 0; i < DOCUMENTS_OTHERS_MAX && request->others[i] != NULL; i++) {
        b.sources[i + 1] = documents_reuse_source(g, request->others[i], b.ctx);
    }
    struct documents_request titled = with_parts(g, request);
    TRY(documents_complete_updates(&b, &titled, r.why));
    TRY(documents_prepare(&titled, rag_parts(g)->parsers, b.collection, b.sources, b.ctx, &b.in,
                          r.why));
    TRY(collection_check_key(b.collection, r.why)); /* at once, not after minutes of embedding */
    TRY(hold_put(&b));
    if (request->defers && !collection_lacks_model(b.collection)) {
        TRY(backlog_open(g, b.collection, b.ctx, request->caller, &b.ticket, r.why));
    }
    TRY(pending_conversions_note(&b, &titled));
    TRY(store_with_progress(&b, progress, request, r.why));
    if (b.missing_len > 0) {
        *out = (struct documents_stored){ .missing = b.missing, .missing_len = b.missing_len };
        return SHOAL_OK;
    }
    pending_conversions_wake(&b);
    return list_outcomes(&b, out);
}

enum shoal_err documents_put(struct gateway *g, struct document_progress *progress,
                             struct strict_request r, const struct documents_request *request,
                             const uint8_t op_id[OP_ID_LEN], struct documents_stored *out)
{
    if (!request->defers) {
        return put(g, progress, r, request, op_id, out);
    }
    backlog_enter(g); /* Words come first. */
    const enum shoal_err rc = put(g, progress, r, request, op_id, out);
    backlog_leave(g);
    backlog_wake(g);
    return rc;
}

/* --- check and delete ----------------------------------------------------------------------- */

enum shoal_err documents_check(struct strict_request r, const struct documents_request *request,
                               struct document_ids *unchanged)
{
    const struct document_in *list = request->list;
    enum shoal_err rc = strict_hold_read(
        r, &(struct strict_read){ .by_id = true, .cost = request->len });
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct slice *ids = arena_array(r.ctx->arena, request->len, sizeof(*ids));
    struct documents_head *heads = arena_array(r.ctx->arena, request->len, sizeof(*heads));
    if (ids == NULL || heads == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < request->len; i++) {
        ids[i] = list[i].id;
    }
    rc = documents_head_fetch(r.collection, r.ctx, ids, request->len, heads, r.why);
    *unchanged = (struct document_ids){ .list = ids };
    for (size_t i = 0; rc == SHOAL_OK && i < request->len; i++) {
        if (heads[i].hash.len > 0 && slice_equal(heads[i].hash, list[i].hash) &&
            heads[i].chunk_words == r.collection->chunk_words) {
            ids[unchanged->len++] = list[i].id;
        }
    }
    return rc;
}

enum shoal_err documents_delete(struct gateway *g, struct strict_request r,
                                const struct documents_request *request,
                                const uint8_t op_id[OP_ID_LEN], uint64_t *deleted)
{
    struct query_context unmetered = *r.ctx; /* No quota refuses the blanks that free room. */
    unmetered.meter = NULL;
    r.ctx = &unmetered;
    struct documents_batch b = batch_for(g, r, request, op_id);
    const enum shoal_err rc = documents_prepare_delete(request, b.ctx->arena, &b.in);
    return rc == SHOAL_OK ? documents_remove(&b, deleted, r.why) : rc;
}

/* --- create --------------------------------------------------------------------------------- */

/* This index finds the first chunks of all documents without reading the others. */
static enum shoal_err index_heads(struct gateway *g, struct slice name,
                                  const struct query_context *ctx, struct errbuf *why)
{
    const struct slice definition = SLICE_LIT(
        "{\"field_name\":\"chunk\",\"field_schema\":{\"type\":\"integer\",\"lookup\":true,"
        "\"range\":false}}");
    SCOPED(collection_unref) struct collection *c = NULL;
    struct query_written written;
    const struct op op = { .kind = OP_CREATE_INDEX, .payloads = &definition };
    TRY(gateway_collection(g, name, &c, why));
    return query_write(c, ctx, &op, SHARD_VISIBLE, &written, why);
}

enum shoal_err documents_index(struct gateway *g, struct slice name,
                               const struct query_context *ctx, struct errbuf *why)
{
    struct errbuf trouble = { 0 };
    TRY(index_heads(g, name, ctx, why));
    const enum shoal_err added = word_index_add(g, name, ctx, &trouble);
    if (added != SHOAL_OK) { /* the first question adds them */
        log_info("no word index", LOG_ERR(added, &trouble));
    }
    const enum shoal_err timed = documents_index_times(g, name, false, ctx, &trouble);
    if (timed != SHOAL_OK) { /* the first long list adds them */
        log_info("no index of times", LOG_ERR(timed, &trouble));
    }
    return SHOAL_OK;
}

enum shoal_err documents_create(struct gateway *g, struct slice name,
                                const struct collection_settings *settings,
                                const struct query_context *ctx, struct errbuf *why)
{
    TRY(gateway_create_collection(g, name, settings, ctx->deadline_ns, why));
    return documents_index(g, name, ctx, why);
}
