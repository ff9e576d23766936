#include "rag/ingest/documents_payload.h"

#include "base/hash.h"
#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "query/readers.h"
#include "rag/backlog.h"
#include "rag/ingest/documents_reuse.h"
#include "rag/ingest/documents_scan.h"
#include "rag/ingest/documents_tables.h"
#include "rag/retrieve/passages.h"
#include "rag/retrieve/spans.h"
#include "rag/retrieve/word_index.h"
#include "server/documents/payload.h"

#include <inttypes.h>
#include <stdio.h>

/* "uploads" has so many hex digits for each of so many uploads. */
#define UPLOAD_LEN 16u
#define UPLOADS_MAX 8u

/* --- uploads ---------------------------------------------------------------------------------- */

static void name_upload(const struct document_in *d, char out[UPLOAD_LEN + 1])
{
    (void)snprintf(out, UPLOAD_LEN + 1, "%016" PRIx64, hash64(d->hash.data, d->hash.len));
}

void documents_put_uploads(struct json_writer *w, const struct document_in *d,
                           const struct documents_head *former)
{
    char text[UPLOADS_MAX * UPLOAD_LEN + 1] = "";
    size_t len = 0;
    if (d->has_hash) { /* else nothing tells its parts from those of other uploads */
        name_upload(d, text);
        len = UPLOAD_LEN;
    }
    for (size_t at = 0; len > 0 && at + UPLOAD_LEN <= former->uploads.len; at += UPLOAD_LEN) {
        const char *earlier = former->uploads.data + at;
        if (len + UPLOAD_LEN < sizeof(text) && memcmp(earlier, text, UPLOAD_LEN) != 0) {
            memcpy(text + len, earlier, UPLOAD_LEN);
            len += UPLOAD_LEN;
        }
    }
    json_member_string(w, "uploads", slice_make(text, len));
}

bool documents_is_displaced(const struct document_in *d, const struct documents_head *head)
{
    char name[UPLOAD_LEN + 1];
    name_upload(d, name);
    for (size_t at = UPLOAD_LEN; d->has_hash && at + UPLOAD_LEN <= head->uploads.len;
         at += UPLOAD_LEN) {
        if (memcmp(head->uploads.data + at, name, UPLOAD_LEN) == 0) {
            return true;
        }
    }
    return false;
}

/* --- payloads --------------------------------------------------------------------------------- */

static void put_ids(struct json_writer *w, const struct point_id *ids, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        char text[POINT_ID_TEXT_MAX];
        json_put_string(w, slice_make(text, point_id_print(&ids[i], text)));
    }
}

void documents_put_whole(struct json_writer *w, const struct documents_batch *b,
                         const struct document_in *d)
{
    char stored[JSON_TIME_MAX];
    json_print_time(clock_wall_ns(gateway_clock(b->gateway)) / 1000000000u, stored);
    const uint32_t last_page = d->chunks_len > 0 ? d->chunks[d->chunks_len - 1].page : 0;
    const uint32_t pages = d->has_pages ? d->pages : last_page;
    const struct slice warnings = d->warnings.len > 0 ? d->warnings : SLICE_LIT("[]");
    JSON_ADD(w, KV("hash", d->hash), KV("size", d->size), KV_IF(pages > 0, KV("pages", pages)),
             KV("stored", stored));
    /* The head of a document in parts may still have those of the former version. */
    JSON_ADD(w, KV_IF(d->reader.len > 0 || d->is_part, KV("reader", d->reader)),
             KV_IF(d->modified > 0 || d->is_part, KV("modified", d->modified)),
             KV_IF(d->file_follows || d->is_part, KV("file_follows", d->file_follows)),
             KV_IF(d->warnings.len > 0 || d->is_part, KV_RAW("warnings", warnings)));
}

static void put_head(struct json_writer *w, const struct documents_batch *b,
                     const struct document_in *d, const struct head_state *head)
{
    if (head->is_whole && d->is_part) {
        JSON_ADD(w, KV("part_hash", d->part_hash),
                 KV_ARRAY("next", KV(NULL, d->first_chunk + d->chunks_len),
                          KV(NULL, d->first_begin + d->text_len)));
    }
    if (head->is_whole && d->part == 0 && d->is_last) {
        documents_put_whole(w, b, d);
    } else if (d->part == 0 && head->former->parts > 1) {
        json_member_u64(w, "parts", head->former->parts); /* they are still there */
    }
    if (d->part == 0 && (d->is_part || head->former->uploads.len > 0)) {
        documents_put_uploads(w, d, head->former);
    }
    if (d->original.len > 0) {
        json_member_raw(w, "original", d->original);
    }
    if (documents_is_scan(d)) {
        documents_scan_put(w, d);
    }
    json_member_string(w, "embedder", b->embedder);
    json_key(w, "chunk_ids");
    json_begin_array(w);
    put_ids(w, d->points, d->chunks_len);
    put_ids(w, head->old, head->old_len);
    json_end_array(w);
    if (head->revision != NULL) {
        json_member_str(w, "revision", head->revision);
    }
}

static void put_boxes(struct json_writer *w, const struct text_chunk *c)
{
    struct page_box boxes[DOCUMENT_BOXES_MAX];
    const size_t len = page_boxes_merge(c->spans, c->spans_len, boxes);
    struct passage_box shown[DOCUMENT_BOXES_MAX];
    for (size_t i = 0; i < len; i++) {
        const struct page_box *b = &boxes[i];
        shown[i] = (struct passage_box){ b->page, (double)b->left / PAGE_BOX_UNITS,
                                         (double)b->top / PAGE_BOX_UNITS,
                                         (double)b->right / PAGE_BOX_UNITS,
                                         (double)b->bottom / PAGE_BOX_UNITS };
    }
    JSON_ADD(w, KV_IF(len > 0, KV_LIST("boxes", shown, len, passage_box_type)));
}

/* Writes what the chunk's vector is found by, and in a document's head what the document is. */
static void put_digests(struct json_writer *w, const struct documents_batch *b,
                        const struct document_in *d, size_t chunk, bool has_tables)
{
    char digest[DOCUMENTS_DIGEST_LEN + 1];
    documents_print_digest(d->digests[chunk], digest);
    if (chunk > 0 || d->part > 0) {
        json_member_str(w, DOCUMENTS_DIGEST, digest);
        return;
    }
    json_open_array(w, DOCUMENTS_DIGEST);
    json_put_str(w, digest);
    if (documents_is_scan(d)) {
        documents_print_digest(documents_scan_digest(b->collection, d->file_hash), digest);
        json_put_str(w, digest);
    }
    if (d->chunks[0].blocks.len > 0 || d->chunks[0].text.len == 0) {
        json_put_str(w, DOCUMENTS_MARK_BLOCKS);
    }
    if (has_tables) {
        json_put_str(w, DOCUMENTS_MARK_TABLES);
    }
    json_end_array(w);
}

bool documents_is_pending(const struct document_in *d, size_t chunk)
{
    return !d->is_stored && d->chunks[chunk].text.len > 0 &&
           (d->vectors[chunk] == NULL ||
            (d->standby_vectors != NULL && d->standby_vectors[chunk] == NULL));
}

enum shoal_err documents_payload(const struct documents_batch *b, const struct document_in *d,
                                 size_t chunk, const struct head_state *head, struct slice readers,
                                 const struct document_metadata *metadata, struct arena *arena,
                                 struct slice *out)
{
    const struct text_chunk *c = &d->chunks[chunk];
    const struct chunk_places places = d->places != NULL ? d->places[chunk]
                                                         : (struct chunk_places){ .boxes.len = 0 };
    char path[WORD_INDEX_PATH_MAX];
    const struct passage_payload p = { .document = d->id,
                                       .path_words = word_index_path(d->id, path),
                                       .title = d->title,
                                       .section = c->heading,
                                       .text = c->text,
                                       .chunk = d->first_chunk + chunk,
                                       .chunks = d->first_chunk + d->chunks_len,
                                       .begin = d->first_begin + c->begin,
                                       .end = d->first_begin + c->end,
                                       .page = c->page,
                                       .line = c->line,
                                       .gap = c->gap,
                                       .lines = c->lines,
                                       .blocks = c->blocks };
    struct buf text;
    struct json_writer w;
    json_begin_body(&w, &text, DOCUMENTS_PAYLOAD_MAX);
    json_type_write_members(&w, &payload_text_type, &p);
    put_boxes(&w, c);
    spans_put(&w, c->spans, c->spans_len);
    JSON_ADD(&w, KV_IF(places.boxes.len > 0, KV_RAW("boxes", places.boxes)),
             KV_IF(places.spans.len > 0, KV_RAW("spans", places.spans)));
    const bool has_tables = chunk == 0 && documents_put_tables(&w, d);
    put_digests(&w, b, d, chunk, has_tables);
    JSON_ADD(&w, KV_IF(documents_is_pending(d, chunk), KV(BACKLOG_MEMBER, b->ticket)),
             KV_IF(c->is_ocr, KV_BOOL("ocr", true)), KV_IF(c->is_tail, KV_BOOL("table_tail", true)),
             KV_IF(d->source.len > 0, KV(PAYLOAD_SOURCE, d->source)),
             KV_IF(metadata->all.len > 0, KV_RAW("metadata", metadata->all)),
             KV_IF(readers.len > 0, KV_RAW(READERS_MEMBER, readers)));
    if (chunk == 0) {
        put_head(&w, b, d, head);
        JSON_ADD(&w,
                 KV_IF(metadata->given_fields.len > 0,
                       KV_RAW(DOCUMENT_GIVEN_FIELDS, metadata->given_fields)),
                 KV_IF(metadata->file.len > 0, KV_RAW(DOCUMENT_FILE_METADATA, metadata->file)));
    }
    json_end_object(&w);
    return buf_keep(&text, arena, out);
}
