/* Reading stored documents: the list reads only heads, and one document is read with its chunks. */
#include "base/scan.h"
#include "query/access_rules.h"
#include "query/own.h"
#include "query/readers.h"
#include "rag/ingest/documents.h"
#include "rag/ingest/documents_head.h"
#include "rag/ingest/documents_named.h"
#include "rag/ingest/documents_order.h"
#include "rag/ingest/documents_text.h"
#include "rag/migrate/former_chunks.h"
#include "server/auth/caller.h"
#include "server/documents/payload.h"
#include "shard/filter/filter_term.h"
#include "sync/store.h"

#include <inttypes.h>

/* --- payloads --------------------------------------------------------------------------------- */

#define INFO(key, member) JSON_FIELD_AS(key, struct document_info, member, json_raw_type)
static const struct json_key info_keys[] = {
    { JSON_FIELD(PAYLOAD_DOCUMENT, struct document_info, id), .required = true },
    { INFO("title", title) },
    { INFO("pages", pages) },
    { INFO("size", size) },
    { INFO("stored", stored) },
    { INFO("hash", hash) },
    { INFO(PAYLOAD_SOURCE, source) },
    { INFO("metadata", metadata) },
    { INFO("chunks", chunks) },
    { INFO("reader", reader) },
    { INFO("warnings", warnings) },
    { INFO("file", file) },
    { INFO(DOCUMENT_SET_MEMBER, set) },
    { INFO(TENANT_MEMBER, tenant) },
    { INFO(READERS_MEMBER, readers) },
};
static const struct json_type info_type = { JSON_OBJECT_TYPE(struct document_info, info_keys) };

static enum shoal_err take_any_text(struct json_reader *r, struct json_value v, void *unused)
{
    (void)unused;
    return json_take_text(r, v, &(struct slice){ NULL, 0 });
}

#define CHUNK(member) JSON_FIELD_AS(#member, struct document_chunk, member, json_raw_type)
static const struct json_key chunk_keys[] = {
    { .name = PAYLOAD_DOCUMENT, .take = take_any_text, .required = true },
    { CHUNK(chunk) },
    { CHUNK(section) },
    { CHUNK(text) },
    { CHUNK(page) },
    { CHUNK(line) },
    { CHUNK(begin) },
    { CHUNK(end) },
    { CHUNK(ocr) },
    { CHUNK(boxes) },
};
static const struct json_type chunk_type = { JSON_OBJECT_TYPE(struct document_chunk, chunk_keys) };

/* The head's reader knows what stands for a member that is missing. */
static enum shoal_err read_times(const struct collection *c, struct slice payload, size_t bytes_max,
                                 struct document_info *out)
{
    SCOPED(arena_release) struct arena scratch = arena_make(bytes_max);
    struct documents_head head = { .parts = 1 };
    TRY(documents_head_read(payload, &scratch, &head));
    out->version = head.record_version;
    out->created_us = head.created_us;
    out->updated_us = head.updated_us;
    out->expires_at = head.expires_at;
    out->has_other_chunking = head.chunk_words != c->chunk_words;
    return SHOAL_OK;
}

/* out->id.data stays NULL if the point is no chunk of a document. */
static enum shoal_err read_info(const struct collection *c, const struct shard_record *head,
                                bool with_original, struct arena *arena, struct document_info *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value v;
    TRY(payload_parse(head->payload, &doc));
    const enum shoal_err rc = json_decode(&info_type, json_root(doc), arena, out, NULL);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_EPROTO ? SHOAL_OK : rc;
    }
    if (with_original && json_get(json_root(doc), "original", &v)) {
        TRY(json_keep(&(struct json_reader){ .arena = arena }, v, &out->original));
    }
    if (out->readers.len == 0) {
        out->readers = access_rules_readers(c->access_rules, out->tenant, out->id);
    }
    /* The operator may have stored the document, and written a tenant into its payload later. */
    const struct point_id unowned = documents_head_id(NULL, out->id);
    if (collection_owner(c).len > 0 || point_id_compare(&head->id, &unowned) == 0 ||
        (out->tenant.len > 0 && out->tenant.data[0] != '"')) {
        out->tenant = slice_make(NULL, 0);
    }
    out->is_whole = out->hash.len > 0 && out->hash.data[0] == '"';
    if (slice_is(out->reader, "\"\"") || former_head_lost_blocks(json_root(doc), out->reader)) {
        out->reader = slice_make(NULL, 0);
    }
    if (slice_is(out->readers, READERS_NOBODY)) {
        out->readers = SLICE_LIT("[]");
    }
    if (slice_is(out->warnings, "[]")) {
        out->warnings = slice_make(NULL, 0);
    }
    return read_times(c, head->payload, arena->max, out);
}

static enum shoal_err read_chunks(const struct query_records *found, struct arena *arena,
                                  struct document_view *out)
{
    TRY_ALLOC(out->chunks = arena_array(arena, found->len, sizeof(*out->chunks)));
    for (size_t i = 0; i < found->len; i++) {
        const enum shoal_err rc = json_decode_text(&chunk_type, found->records[i].payload, arena,
                                                   &out->chunks[out->chunks_len], NULL);
        if (rc == SHOAL_ENOMEM) {
            return rc;
        }
        out->chunks_len += rc == SHOAL_OK; /* Another point is no chunk of a document. */
    }
    return SHOAL_OK;
}

/* --- the list --------------------------------------------------------------------------------- */

struct page_filling {
    struct strict_request r;
    const struct documents_query *query;
    struct documents_page *page;
    size_t text_bytes;
};

static bool has_room(const struct page_filling *f)
{
    return f->text_bytes < DOCUMENTS_PAGE_TEXT_MAX;
}

static enum shoal_err add_document(struct page_filling *f, struct shard_record head)
{
    struct document_info info = { 0 };
    TRY(read_info(f->r.collection, &head, false, f->r.ctx->arena, &info));
    const bool is_trace = line_begins(info.hash, "\"" STORE_TRACE);
    if (info.id.data != NULL && (!is_trace || f->query->with_traces)) {
        TRY(f->query->with_text ? documents_text(f->r, &head, &info.text) : SHOAL_OK);
        f->text_bytes += info.text.len;
        f->page->list[f->page->len++] = info;
    }
    return SHOAL_OK;
}

/* An offset is a position among the ids. */
static enum shoal_err list_by_ids(struct page_filling *f)
{
    const struct documents_query *q = f->query;
    const size_t first = q->has_offset ? q->offset.value.num : 0;
    if (q->filter != NULL || q->order_by.len > 0 || q->ids.len > q->limit ||
        (q->has_offset && (q->offset.kind != POINT_ID_NUM || first >= q->ids.len))) {
        return err_set(f->r.why, SHOAL_EINVAL,
                       "documents: give at most `limit`, and no filter or order; an offset must be "
                       "the \"next_offset\" of these");
    }
    const size_t len = q->ids.len - first;
    struct documents_head *heads = arena_array(f->r.ctx->arena, len, sizeof(*heads));
    TRY_ALLOC(heads);
    TRY(documents_head_fetch(f->r.collection, f->r.ctx, q->ids.list + first, len, heads, f->r.why));
    size_t i = 0;
    for (; i < len && has_room(f); i++) {
        const struct shard_record head = { .id = heads[i].id,
                                           .version = heads[i].version,
                                           .payload = heads[i].payload };
        TRY(heads[i].is_there ? add_document(f, head) : SHOAL_OK);
    }
    f->page->has_next = i < len;
    f->page->next = point_id_num(first + i);
    return SHOAL_OK;
}

static enum shoal_err list_in_order(struct page_filling *f)
{
    const struct shard_fetch what = { .with_payload = true };
    struct ordered_heads order;
    struct query_records found;
    TRY(documents_order(f->r, f->query, &order));
    const size_t len = order.len < f->query->limit ? order.len : f->query->limit;
    TRY(query_fetch(f->r.collection, f->r.ctx, order.ids, len, &what, &found, f->r.why));
    size_t i = 0;
    for (size_t k = 0; i < len && has_room(f); i++) {
        if (k < found.len && point_id_compare(&found.records[k].id, &order.ids[i]) == 0) {
            TRY(add_document(f, found.records[k++]));
        }
    }
    f->page->has_next = i < order.len;
    f->page->cursor = f->page->has_next ? order.cursors[i] : SLICE_LIT("");
    f->page->wants_index = order.wants_index;
    return SHOAL_OK;
}

static enum shoal_err list_by_heads(struct page_filling *f)
{
    struct query_records found;
    struct shard_scroll q = { .offset = f->query->has_offset ? &f->query->offset : NULL,
                              .limit = f->query->limit,
                              .what = { .with_payload = true } };
    TRY(documents_beginnings(f->query->filter, f->r.ctx->arena, &q.filter));
    TRY(query_scroll(f->r.collection, f->r.ctx, &q, &found, f->r.why));
    size_t i = 0;
    for (; i < found.len && has_room(f); i++) {
        TRY(add_document(f, found.records[i]));
    }
    f->page->has_next = i < found.len || found.has_next;
    f->page->next = i < found.len ? found.records[i].id : found.next;
    return SHOAL_OK;
}

enum shoal_err documents_list(struct strict_request r, const struct documents_query *query,
                              struct documents_page *out)
{
    struct page_filling f = { .r = r, .query = query, .page = out };
    if (query->limit < 1 || query->limit > DOCUMENTS_MAX) {
        return err_set(r.why, SHOAL_EVALIDATION,
                       "limit: value %" PRIu32 " invalid, must be from 1 to %d", query->limit,
                       DOCUMENTS_MAX);
    }
    if (query->order_by.len == 0 && (query->cursor.len > 0 || query->descends)) {
        return err_set(r.why, SHOAL_EINVAL, "order_by: missing, but %s needs it",
                       query->descends ? "`descending`" : "this offset");
    }
    /* The filter is free, since it is applied only to heads, which have an index. */
    const struct strict_read read = { .limit = query->limit,
                                      .by_id = query->ids.list != NULL,
                                      .is_filter_free = true,
                                      .filter = query->filter,
                                      .cost = 1 };
    TRY(strict_hold_read(r, &read));
    *out = (struct documents_page){ .len = 0 };
    TRY_ALLOC(out->list = arena_array(r.ctx->arena, query->limit, sizeof(*out->list)));
    return query->ids.list != NULL   ? list_by_ids(&f)
           : query->order_by.len > 0 ? list_in_order(&f)
                                     : list_by_heads(&f);
}

enum shoal_err documents_count(struct strict_request r, const struct filter *filter, uint64_t *out)
{
    const struct strict_read read = { .is_filter_free = true, .filter = filter, .cost = 1 };
    TRY(strict_hold_read(r, &read));
    if (r.collection->has_readers || r.collection->access_rules != NULL) {
        const struct filter_term trace = WHERE_PREFIX("hash", SLICE_LIT(STORE_TRACE));
        TRY(filter_build(WHERE_ALL(WHERE(filter), WHERE_NONE(trace)), r.ctx->arena, &filter));
    }
    TRY(documents_beginnings(filter, r.ctx->arena, &filter));
    return query_count(r.collection, r.ctx, filter, out, r.why);
}

/* --- one document --------------------------------------------------------------------------- */

/* heads[0] is the document's, heads[1] that of the part. */
static enum shoal_err fetch_heads(struct strict_request r, struct slice id, uint32_t part,
                                  struct documents_head heads[2])
{
    TRY(documents_head_fetch(r.collection, r.ctx, &id, 1, heads, r.why));
    heads[1] = heads[0];
    if (heads[0].is_there && part > 0) {
        TRY(documents_head_fetch_part(r.collection, r.ctx, &heads[0], part, &heads[1], r.why));
    }
    if (!heads[0].is_there) {
        return err_set(r.why, SHOAL_ENOTFOUND, "no document `%.*s` is stored",
                       (int)(id.len < DOCUMENT_ID_MAX ? id.len : DOCUMENT_ID_MAX), id.data);
    }
    return heads[1].is_there
               ? SHOAL_OK
               : err_set(r.why, SHOAL_ENOTFOUND, "the document has no part %" PRIu32, part);
}

enum shoal_err documents_show(struct strict_request r, struct slice id, uint32_t part,
                              bool with_text, struct document_view *out)
{
    struct documents_head heads[2];
    struct query_records found;
    const struct shard_fetch what = { .with_payload = true };
    TRY(strict_hold_read(r, &(struct strict_read){ .by_id = true, .cost = 1 }));
    TRY(fetch_heads(r, id, part, heads));
    TRY(query_fetch(r.collection, r.ctx, heads[1].points, heads[1].points_len, &what, &found,
                    r.why));
    TRY(documents_confirm(r.collection, r.ctx, documents_stamp(&heads[0]), &found,
                          heads[1].points_len, r.why));
    struct document_info *info = arena_array(r.ctx->arena, 1, sizeof(*info));
    const struct shard_record head = { .id = heads[0].id, .payload = heads[0].payload };
    TRY_ALLOC(info);
    TRY(read_info(r.collection, &head, true, r.ctx->arena, info));
    TRY(with_text && heads[0].parts <= 1 && info->id.data != NULL
            ? documents_text(r, &head, &info->text)
            : SHOAL_OK);
    *out = (struct document_view){ .info = info->id.data != NULL ? info : NULL,
                                   .next_part = part + 1 < heads[0].parts ? part + 1 : 0 };
    return read_chunks(&found, r.ctx->arena, out);
}
