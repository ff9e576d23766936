#include "server/rag/ingest/documents_payload.h"

#include "base/hash.h"
#include "base/json/json_body.h"
#include "base/json/json_type.h"
#include "query/readers.h"
#include "server/rag/backlog.h"
#include "server/rag/ingest/documents_reuse.h"
#include "server/rag/ingest/documents_scan.h"
#include "server/rag/ingest/documents_tables.h"
#include "server/rag/retrieve/spans.h"
#include "server/rag/retrieve/word_index.h"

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
    json_member_string(w, "hash", d->hash);
    json_member_u64(w, "size", d->size);
    const uint32_t last_page = d->chunks_len > 0 ? d->chunks[d->chunks_len - 1].page : 0;
    const uint32_t pages = d->has_pages ? d->pages : last_page;
    if (pages > 0) {
        json_member_u64(w, "pages", pages);
    }
    json_member_str(w, "stored", stored);
    /* The head of a document in parts may still have those of the former version. */
    if (d->reader.len > 0 || d->is_part) {
        json_member_string(w, "reader", d->reader);
    }
    if (d->modified > 0 || d->is_part) {
        json_member_u64(w, "modified", d->modified);
    }
    if (d->file_follows || d->is_part) {
        json_member_bool(w, "file_follows", d->file_follows);
    }
    if (d->warnings.len > 0 || d->is_part) {
        json_member_raw(w, "warnings", d->warnings.len > 0 ? d->warnings : SLICE_LIT("[]"));
    }
}

static void put_head(struct json_writer *w, const struct documents_batch *b,
                     const struct document_in *d, const struct head_state *head)
{
    if (head->is_whole && d->is_part) {
        json_member_string(w, "part_hash", slice_from_str(d->part_hash));
        json_key(w, "next");
        json_begin_array(w);
        json_put_u64(w, d->first_chunk + d->chunks_len);
        json_put_u64(w, d->first_begin + d->text_len);
        json_end_array(w);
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
    put_ids(w, head->old[0], head->old_len[0]);
    put_ids(w, head->old[1], head->old_len[1]);
    json_end_array(w);
    if (head->revision != NULL) {
        json_member_str(w, "revision", head->revision);
    }
}

static void put_boxes(struct json_writer *w, const struct text_chunk *c)
{
    struct page_box boxes[DOCUMENT_BOXES_MAX];
    const size_t len = page_boxes_merge(c->spans, c->spans_len, boxes);
    if (len == 0) {
        return;
    }
    json_key(w, "boxes");
    json_begin_array(w);
    for (const struct page_box *b = boxes; b < boxes + len; b++) {
        json_begin_object(w);
        json_member_u64(w, "page", b->page);
        json_member_f64(w, "left", (double)b->left / PAGE_BOX_UNITS);
        json_member_f64(w, "top", (double)b->top / PAGE_BOX_UNITS);
        json_member_f64(w, "right", (double)b->right / PAGE_BOX_UNITS);
        json_member_f64(w, "bottom", (double)b->bottom / PAGE_BOX_UNITS);
        json_end_object(w);
    }
    json_end_array(w);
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
                                 struct arena *arena, struct slice *out)
{
    const struct text_chunk *c = &d->chunks[chunk];
    struct buf text;
    struct json_writer w;
    char path[WORD_INDEX_PATH_MAX];
    buf_init(&text, DOCUMENTS_PAYLOAD_MAX);
    json_writer_init(&w, &text);
    json_begin_object(&w);
    json_member_string(&w, "document", d->id);
    json_member_string(&w, WORD_INDEX_PATH, word_index_path(d->id, path));
    json_member_string(&w, "title", d->title);
    json_member_string(&w, "section", c->heading);
    json_member_string(&w, "text", c->text);
    json_member_u64(&w, "chunk", d->first_chunk + chunk);
    json_member_u64(&w, "chunks", d->first_chunk + d->chunks_len);
    json_member_u64(&w, "begin", d->first_begin + c->begin);
    json_member_u64(&w, "end", d->first_begin + c->end);
    if (c->page > 0) {
        json_member_u64(&w, "page", c->page);
    }
    if (c->line > 0) {
        json_member_u64(&w, "line", c->line);
    }
    if (c->gap.len > 0) {
        json_member_string(&w, "gap", c->gap);
    }
    if (c->lines.data != NULL) {
        json_member_string(&w, "lines", c->lines);
    }
    if (c->blocks.len > 0) {
        json_member_string(&w, "blocks", c->blocks);
    }
    put_boxes(&w, c);
    spans_put(&w, c->spans, c->spans_len);
    if (d->places != NULL && d->places[chunk].boxes.len > 0) {
        json_member_raw(&w, "boxes", d->places[chunk].boxes);
    }
    if (d->places != NULL && d->places[chunk].spans.len > 0) {
        json_member_raw(&w, "spans", d->places[chunk].spans);
    }
    const bool has_tables = chunk == 0 && documents_put_tables(&w, d);
    put_digests(&w, b, d, chunk, has_tables);
    if (documents_is_pending(d, chunk)) {
        json_member_string(&w, BACKLOG_MEMBER, b->ticket);
    }
    if (c->is_ocr) {
        json_member_bool(&w, "ocr", true);
    }
    if (d->source.len > 0) {
        json_member_string(&w, "source", d->source);
    }
    if (d->metadata.len > 0) {
        json_member_raw(&w, "metadata", d->metadata);
    }
    if (readers.len > 0) {
        json_member_raw(&w, READERS_MEMBER, readers);
    }
    if (chunk == 0) {
        put_head(&w, b, d, head);
    }
    json_end_object(&w);
    return buf_keep(&text, arena, out);
}
