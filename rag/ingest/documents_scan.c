#include "rag/ingest/documents_scan.h"

#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "extract/extract.h"
#include "extract/reader.h"
#include "query/own.h"
#include "rag/ingest/converter.h"
#include "rag/ingest/documents_excerpt.h"
#include "rag/ingest/documents_named.h"
#include "rag/ingest/documents_reuse.h"
#include "rag/retrieve/passages.h"
#include "server/documents/payload.h"

/* So many copies of a file are tried. Each may be unfinished, or read with other settings. */
#define COPIES_MAX 16

bool documents_is_converted(const struct document_in *d)
{
    return d->reader.len > 0 && memmem(d->reader.data, d->reader.len, READER_CONVERTER,
                                       strlen(READER_CONVERTER)) != NULL;
}

bool documents_is_scan(const struct document_in *d)
{
    char reader[READER_BYTES_MAX + 1];
    (void)slice_put(reader, sizeof(reader), 0, d->reader);
    return d->part == 0 && d->file_hash.len > 0 &&
           (d->is_part || documents_is_converted(d) ||
            reader_has_all_scans(reader, EXTRACT_OCR_AUTO));
}

void documents_scan_put(struct json_writer *w, const struct document_in *d)
{
    JSON_ADD(w, KV_OBJECT("scan", KV("hash", d->file_hash), KV("title", d->file_title),
                          KV_IF(d->file_metadata.len > 0, KV_RAW("metadata", d->file_metadata))));
}

/* A copy takes these members from the head and from each chunk as they are. */
static const struct json_key scan_keys[] = {
    { JSON_FIELD("title", struct document_in, file_title) },
    { JSON_FIELD_AS("metadata", struct document_in, file_metadata, json_raw_type) },
};
static const struct json_type scan_type = { JSON_OBJECT_TYPE(struct document_in, scan_keys) };
static const struct json_key head_keys[] = {
    { JSON_FIELD_BY("scan", scan_type) },
    { JSON_FIELD("pages", struct document_in, pages) },
    { JSON_FIELD("reader", struct document_in, reader) },
    { JSON_FIELD_AS("warnings", struct document_in, warnings, json_raw_type) },
};
static const struct json_type head_type = { JSON_OBJECT_TYPE(struct document_in, head_keys) };
static const struct json_key places_keys[] = {
    { JSON_FIELD_AS("boxes", struct chunk_places, boxes, json_raw_type) },
    { JSON_FIELD_AS("spans", struct chunk_places, spans, json_raw_type) },
};
static const struct json_type places_type = { JSON_OBJECT_TYPE(struct chunk_places, places_keys) };

/* SHOAL_ENOTFOUND: the head is of no use for the document. */
static enum shoal_err read_head(const struct collection *c, struct json_value head,
                                const struct passage_payload *p, struct arena *arena,
                                struct document_in *d)
{
    char reader[READER_BYTES_MAX + 1];
    char ocr[EXTRACT_OCR_BYTES_MAX + 1];
    struct json_value scan;
    (void)slice_put(ocr, sizeof(ocr), 0, d->ocr);
    if (!json_get(head, "scan", &scan) ||
        !slice_equal(json_string_or(scan, "hash", ""), d->file_hash) ||
        !json_copy_string(head, "reader", reader, sizeof(reader)) ||
        (d->converter != NULL
             ? strstr(reader, d->converter->mark) == NULL ||
                   reader_is_outdated(reader, EXTRACT_OCR_AUTO)
             : !reader_has_all_scans(reader, extract_ocr(d->ocr.len > 0 ? ocr : NULL))) ||
        (collection_owner(c).len == 0 && p->tenant.len > 0)) {
        return SHOAL_ENOTFOUND;
    }
    d->pages = 0;
    d->has_pages = true;
    d->file_title = SLICE_LIT("");
    TRY(json_decode(&head_type, head, arena, d, NULL));
    if (d->file_title.len > 0 && passage_own_title(d->file_title, p->document).len == 0) {
        d->file_title = document_file(d->id);
    }
    d->warnings.len = slice_is(d->warnings, "[]") ? 0 : d->warnings.len;
    return SHOAL_OK;
}

/* Reads the head if `chunk` is 0, and the chunk if there is room for it. */
static enum shoal_err read_point(const struct collection *c, const struct shard_record *r,
                                 size_t chunk, struct arena *arena, struct document_in *d,
                                 struct slice *id)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct passage_payload p;
    TRY(payload_parse(r->payload, &doc));
    TRY(payload_read(json_root(doc), arena, &p));
    if (chunk == 0) {
        TRY(read_head(c, json_root(doc), &p, arena, d));
        *id = p.document;
    }
    if (chunk >= d->chunks_len) {
        return SHOAL_OK;
    }
    if (p.begin >= p.end || p.end - p.begin > p.text.len) { /* A client has changed it. */
        return SHOAL_ENOTFOUND;
    }
    d->chunks[chunk] = (struct text_chunk){ .heading = p.section,
                                            .text = p.text,
                                            .gap = p.gap,
                                            .blocks = p.blocks,
                                            .lines = p.lines,
                                            .begin = p.begin,
                                            .end = p.end,
                                            .page = (uint32_t)p.page,
                                            .line = (uint32_t)p.line,
                                            .is_ocr = p.is_ocr };
    return json_decode(&places_type, json_root(doc), arena, &d->places[chunk], NULL);
}

/* All parts become one. The head is read again with them, since it may have been replaced. */
static enum shoal_err copy_document(const struct collection *c, const struct query_context *ctx,
                                    const struct shard_record *head, struct document_in *d,
                                    struct errbuf *why)
{
    const struct shard_fetch what = { .with_payload = true };
    struct open_document scan = { .collection = c, .ctx = ctx };
    struct query_records found = { .len = 0 };
    TRY(read_point(c, head, 0, ctx->arena, d, &scan.id));
    TRY(documents_open(&scan, why));
    if (!scan.is_whole || scan.chunks_len == 0 || scan.chunks_len > OP_POINTS_MAX) {
        return SHOAL_ENOTFOUND;
    }
    TRY(query_fetch(c, ctx, scan.chunks, scan.chunks_len, &what, &found, why));
    if (found.len != scan.chunks_len) {
        return SHOAL_ENOTFOUND;
    }
    d->chunks_len = found.len;
    TRY_ALLOC(d->chunks = arena_array(ctx->arena, found.len, sizeof(*d->chunks)));
    TRY_ALLOC(d->places = arena_array(ctx->arena, found.len, sizeof(*d->places)));
    for (size_t k = 0; k < found.len; k++) {
        TRY(read_point(c, &found.records[k], k, ctx->arena, d, &scan.id));
    }
    return SHOAL_OK;
}

enum shoal_err documents_scan_copy(const struct collection *c, const struct query_context *ctx,
                                   struct document_in *d, struct errbuf *why)
{
    const uint64_t digest = documents_scan_digest(c, d->file_hash);
    struct query_records heads = { .len = 0 };
    TRY(documents_find_digests(c, ctx, &digest, 1, (struct shard_scroll){ .limit = COPIES_MAX },
                               &heads, why));
    enum shoal_err rc = SHOAL_ENOTFOUND;
    for (size_t i = 0; i < heads.len && rc == SHOAL_ENOTFOUND; i++) {
        struct document_in copy = *d;
        rc = copy_document(c, ctx, &heads.records[i], &copy, why);
        *d = rc == SHOAL_OK ? copy : *d;
    }
    return rc;
}
