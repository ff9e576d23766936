#include "server/rag/ingest/documents_scan.h"

#include "base/json/json_body.h"
#include "base/json/json_read.h"
#include "extract/extract.h"
#include "extract/reader.h"
#include "query/own.h"
#include "server/auth/caller.h"
#include "server/rag/ingest/documents_excerpt.h"
#include "server/rag/ingest/documents_named.h"
#include "server/rag/ingest/documents_reuse.h"
#include "server/rag/retrieve/passages.h"

/* So many copies of a file are tried. Each may be unfinished, or read with other settings. */
#define COPIES_MAX 16

bool documents_is_scan(const struct document_in *d)
{
    char reader[READER_BYTES_MAX + 1];
    (void)slice_put(reader, sizeof(reader), 0, d->reader);
    return d->part == 0 && d->file_hash.len > 0 &&
           (d->is_part || reader_has_all_scans(reader, EXTRACT_OCR_AUTO));
}

void documents_scan_put(struct json_writer *w, const struct document_in *d)
{
    json_open_object(w, "scan");
    json_member_string(w, "hash", d->file_hash);
    json_member_string(w, "title", d->file_title);
    if (d->file_metadata.len > 0) {
        json_member_raw(w, "metadata", d->file_metadata);
    }
    json_end_object(w);
}

/* A member that is missing leaves *out as it is. */
static enum shoal_err keep_json(struct json_value object, const char *key, struct arena *arena,
                                struct slice *out)
{
    struct json_value v;
    return json_get(object, key, &v) ? json_keep(&(struct json_reader){ .arena = arena }, v, out)
                                     : SHOAL_OK;
}

/* SHOAL_ENOTFOUND: the head is of no use for the document. */
static enum shoal_err read_head(const struct collection *c, struct json_value head,
                                struct arena *arena, struct document_in *d, struct slice *id)
{
    char reader[READER_BYTES_MAX + 1];
    char ocr[EXTRACT_OCR_BYTES_MAX + 1];
    struct json_value scan;
    (void)slice_put(ocr, sizeof(ocr), 0, d->ocr);
    if (!json_get(head, "scan", &scan) ||
        !slice_equal(json_string_or(scan, "hash", ""), d->file_hash) ||
        !json_copy_string(head, "reader", reader, sizeof(reader)) ||
        !reader_has_all_scans(reader, extract_ocr(d->ocr.len > 0 ? ocr : NULL)) ||
        (collection_owner(c).len == 0 && json_string_or(head, TENANT_MEMBER, "").len > 0)) {
        return SHOAL_ENOTFOUND;
    }
    d->pages = json_u32_or(head, "pages", 0);
    d->has_pages = true;
    if (passage_keep_text(head, "document", arena, id) != SHOAL_OK ||
        passage_keep_text(head, "reader", arena, &d->reader) != SHOAL_OK ||
        passage_keep_text(scan, "title", arena, &d->file_title) != SHOAL_OK ||
        keep_json(scan, "metadata", arena, &d->file_metadata) != SHOAL_OK ||
        keep_json(head, "warnings", arena, &d->warnings) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    if (d->file_title.len > 0 && passage_own_title(d->file_title, *id).len == 0) {
        d->file_title = document_file(d->id);
    }
    d->warnings.len = slice_is(d->warnings, "[]") ? 0 : d->warnings.len;
    return SHOAL_OK;
}

static enum shoal_err read_chunk(struct json_value payload, struct arena *arena,
                                 struct text_chunk *chunk, struct chunk_places *places)
{
    struct json_value lines;
    *chunk = (struct text_chunk){ .begin = json_u64_or(payload, "begin", 0),
                                  .end = json_u64_or(payload, "end", 0),
                                  .page = json_u32_or(payload, "page", 0),
                                  .line = json_u32_or(payload, "line", 0),
                                  .is_ocr = json_is_true(payload, "ocr") };
    if (passage_keep_text(payload, "section", arena, &chunk->heading) != SHOAL_OK ||
        passage_keep_text(payload, "text", arena, &chunk->text) != SHOAL_OK ||
        passage_keep_text(payload, "gap", arena, &chunk->gap) != SHOAL_OK ||
        passage_keep_text(payload, "blocks", arena, &chunk->blocks) != SHOAL_OK ||
        (json_get(payload, "lines", &lines) &&
         passage_keep_text(payload, "lines", arena, &chunk->lines) != SHOAL_OK) ||
        keep_json(payload, "boxes", arena, &places->boxes) != SHOAL_OK ||
        keep_json(payload, "spans", arena, &places->spans) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    /* Clients may have changed the payload. */
    return chunk->begin < chunk->end && chunk->end - chunk->begin <= chunk->text.len
               ? SHOAL_OK
               : SHOAL_ENOTFOUND;
}

/* Reads the head if `chunk` is 0, and the chunk if there is room for it. */
static enum shoal_err read_point(const struct collection *c, const struct shard_record *r,
                                 size_t chunk, struct arena *arena, struct document_in *d,
                                 struct slice *id)
{
    struct json_doc *doc = NULL;
    enum shoal_err rc = r->payload.len == 0 ? SHOAL_ENOTFOUND : json_parse(r->payload, &doc, NULL);
    if (rc == SHOAL_OK && chunk == 0) {
        rc = read_head(c, json_root(doc), arena, d, id);
    }
    if (rc == SHOAL_OK && chunk < d->chunks_len) {
        rc = read_chunk(json_root(doc), arena, &d->chunks[chunk], &d->places[chunk]);
    }
    json_free(doc);
    return rc;
}

/* All parts become one. The head is read again with them, since it may have been replaced. */
static enum shoal_err copy_document(const struct collection *c, const struct query_context *ctx,
                                    const struct shard_record *head, struct document_in *d,
                                    struct errbuf *why)
{
    const struct shard_fetch what = { .with_payload = true };
    struct open_document scan = { .collection = c, .ctx = ctx };
    struct query_records found = { .len = 0 };
    enum shoal_err rc = read_point(c, head, 0, ctx->arena, d, &scan.id);
    rc = rc == SHOAL_OK ? documents_open(&scan, why) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!scan.is_whole || scan.chunks_len == 0 || scan.chunks_len > OP_POINTS_MAX) {
        return SHOAL_ENOTFOUND;
    }
    rc = query_fetch(c, ctx, scan.chunks, scan.chunks_len, &what, &found, why);
    if (rc != SHOAL_OK || found.len != scan.chunks_len) {
        return rc != SHOAL_OK ? rc : SHOAL_ENOTFOUND;
    }
    d->chunks_len = found.len;
    d->chunks = arena_array(ctx->arena, found.len, sizeof(*d->chunks));
    d->places = arena_array(ctx->arena, found.len, sizeof(*d->places));
    rc = d->chunks == NULL || d->places == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    for (size_t k = 0; k < found.len && rc == SHOAL_OK; k++) {
        rc = read_point(c, &found.records[k], k, ctx->arena, d, &scan.id);
    }
    return rc;
}

enum shoal_err documents_scan_copy(const struct collection *c, const struct query_context *ctx,
                                   struct document_in *d, struct errbuf *why)
{
    const uint64_t digest = documents_scan_digest(c, d->file_hash);
    struct query_records heads = { .len = 0 };
    enum shoal_err rc = documents_find_digests(
        c, ctx, &digest, 1, (struct shard_scroll){ .limit = COPIES_MAX }, &heads, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = SHOAL_ENOTFOUND;
    for (size_t i = 0; i < heads.len && rc == SHOAL_ENOTFOUND; i++) {
        struct document_in copy = *d;
        rc = copy_document(c, ctx, &heads.records[i], &copy, why);
        *d = rc == SHOAL_OK ? copy : *d;
    }
    return rc;
}
