#include "rag/ingest/documents_payload.h"

#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "base/point/hidden_members.h"
#include "base/scan.h"
#include "query/readers.h"
#include "rag/backlog.h"
#include "rag/ingest/documents_reuse.h"
#include "rag/ingest/documents_scan.h"
#include "rag/ingest/documents_tables.h"
#include "rag/ingest/pending_conversion.h"
#include "rag/retrieve/passages.h"
#include "rag/retrieve/spans.h"
#include "rag/retrieve/word_index.h"
#include "server/documents/payload.h"

/* A chunk takes about so many bytes in an op, beside its texts and its vector. */
#define CHUNK_BYTES 512U
#define ID_BYTES 40U /* in "chunk_ids" */

/* --- facts and records ------------------------------------------------------------------------ */

/* With `is_patch`, a fact that the document lacks is null. */
static void put_facts(struct json_writer *w, const struct document_facts *f, struct slice metadata,
                      bool is_patch)
{
    char expiry[JSON_TIME_MAX];
    json_print_time(f->expires_at, expiry);
#define FACT(key, is_there, kv) ((is_there) ? (kv) : KV_IF(is_patch, KV_NULL(key)))
    JSON_ADD(w, FACT(PAYLOAD_SOURCE, f->source.len > 0, KV(PAYLOAD_SOURCE, f->source)),
             FACT("metadata", metadata.len > 0, KV_RAW("metadata", metadata)),
             FACT(READERS_MEMBER, f->readers.len > 0, KV_RAW(READERS_MEMBER, f->readers)),
             FACT(EXPIRES_MEMBER, f->expires_at != 0, KV(EXPIRES_MEMBER, expiry)));
#undef FACT
}

enum shoal_err documents_facts_patch(const struct document_facts *facts, struct arena *arena,
                                     struct slice *out)
{
    struct buf text;
    struct json_writer w;
    json_begin_body(&w, &text, DOCUMENTS_PAYLOAD_MAX);
    put_facts(&w, facts, facts->chunk_metadata, true);
    json_end_object(&w);
    return buf_keep(&text, arena, out);
}

static void put_reading(struct json_writer *w, const struct document_in *d)
{
    const uint32_t last_page = d->chunks_len > 0 ? d->chunks[d->chunks_len - 1].page : 0;
    const uint32_t pages = d->has_pages ? d->pages : last_page;
    const bool is_typed_text = d->type.len > 0 && d->data.data == NULL && d->reader.len == 0;
    JSON_ADD(
        w, KV("hash", d->hash), KV("size", d->size), KV_IF(pages > 0, KV("pages", pages)),
        KV_IF(d->reader.len > 0, KV("reader", d->reader)),
        KV_IF(d->modified > 0, KV("modified", d->modified)),
        KV_IF(d->file_follows, KV("file_follows", d->file_follows)),
        KV_IF(d->warnings.len > 0, KV_RAW("warnings", d->warnings)),
        KV_IF(is_typed_text, KV("type", d->type)),
        KV_IF(d->chunking.words_max > 0, KV("chunk_words", d->chunking.words_max)),
        KV_IF(d->original.len > 0, KV_RAW("original", d->original)),
        KV_IF(d->pending_conversion.len > 0, KV_RAW(PENDING_CONVERSION, d->pending_conversion)),
        KV("reading_hash", d->reading_hash));
}

void documents_put_record(struct json_writer *w, const struct documents_batch *b,
                          const struct document_in *d, const struct document_facts *facts,
                          const struct document_record *record)
{
    const struct document_metadata *m = &facts->metadata;
    const int64_t created_us = record->former->created_us;
    char stored[JSON_TIME_MAX];
    char request[DOCUMENTS_DIGEST_LEN + 1];
    json_print_time(clock_wall_ns(gateway_clock(b->gateway)) / NS_PER_S, stored);
    documents_print_request(b, request);
    put_facts(w, facts, m->all, false);
    put_reading(w, d);
    documents_put_version(w, record->version);
    documents_put_time(w, DOCUMENT_CREATED_MEMBER,
                       created_us > 0 ? (uint64_t)created_us : record->version);
    JSON_ADD(w, KV("stored", stored),
             KV_IF(facts->set.len > 0, KV(DOCUMENT_SET_MEMBER, facts->set)),
             KV_IF(m->given_fields.len > 0, KV_RAW(DOCUMENT_GIVEN_FIELDS, m->given_fields)),
             KV_IF(m->file.len > 0, KV_RAW(DOCUMENT_FILE_METADATA, m->file)),
             KV_IF(d->has_if_version || record->first->has_if_version, KV("request", request)));
}

/* Of what the two functions above write, a version may lack these although its facts are the same.
 */
static bool is_of_one_version(struct slice name)
{
    return line_is_one_of(name, "pages reader modified file_follows warnings type chunk_words "
                                "original request file " PENDING_CONVERSION
                                " " DOCUMENT_GIVEN_FIELDS " " DOCUMENT_FILE_METADATA);
}

enum shoal_err documents_without_record(struct slice head, struct arena *arena, struct slice *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct buf text;
    struct json_writer w;
    struct json_value v;
    struct slice name;
    TRY(payload_parse(head, &doc));
    json_begin_body(&w, &text, DOCUMENTS_PAYLOAD_MAX);
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, &name, &v);) {
        if (!is_of_one_version(name)) {
            json_key_slice(&w, name);
            json_put_value(&w, v);
        }
    }
    json_end_object(&w);
    return buf_keep(&text, arena, out);
}

/* --- chunks ----------------------------------------------------------------------------------- */

/* Writes what the first point of a part says of the others. */
static void put_part(struct json_writer *w, const struct documents_batch *b,
                     const struct document_in *d)
{
    bool is_deferred = false;
    for (size_t k = 0; k < d->chunks_len; k++) {
        is_deferred |= documents_is_pending(b, d, k);
    }
    JSON_ADD(
        w, KV("part_hash", d->part_hash), KV("embedder", b->embedder),
        KV_IF(is_deferred, KV_BOOL("deferred", true)),
        KV_IF(!d->is_last || d->part > 0, KV_ARRAY("next", KV(NULL, d->first_chunk + d->chunks_len),
                                                   KV(NULL, d->first_begin + d->text_len))));
    if (documents_is_scan(d)) {
        documents_scan_put(w, d);
    }
    json_open_array(w, "chunk_ids");
    for (size_t k = 0; k < d->chunks_len; k++) {
        char text[POINT_ID_TEXT_MAX];
        json_put_string(w, slice_make(text, point_id_print(&d->points[k], text)));
    }
    json_end_array(w);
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

bool documents_is_pending(const struct documents_batch *b, const struct document_in *d,
                          size_t chunk)
{
    return b->ticket.len > 0 && !d->is_stored && d->chunks[chunk].text.len > 0 &&
           (d->vectors[chunk] == NULL ||
            (d->standby_vectors != NULL && d->standby_vectors[chunk] == NULL));
}

enum shoal_err documents_payload(const struct documents_batch *b, const struct document_in *d,
                                 size_t chunk, const struct chunk_role *role, struct arena *arena,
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
    JSON_ADD(&w, KV_IF(documents_is_pending(b, d, chunk), KV(BACKLOG_MEMBER, b->ticket)),
             KV_IF(c->is_ocr, KV_BOOL("ocr", true)), KV_IF(c->is_tail, KV_BOOL("table_tail", true)),
             KV_IF(role->revision.len > 0, KV(REVISION_MEMBER, role->revision)));
    if (chunk == 0) {
        put_part(&w, b, d);
    }
    if (role->record != NULL) {
        documents_put_record(&w, b, d, role->facts, role->record);
    } else if (role->facts != NULL) {
        put_facts(&w, role->facts, role->facts->chunk_metadata, false);
    }
    json_end_object(&w);
    return buf_keep(&text, arena, out);
}

/* --- sizes ------------------------------------------------------------------------------------ */

void documents_measure(struct document_in *d, const struct document_facts *facts)
{
    const struct document_metadata *m = &facts->metadata;
    d->chunk_facts_bytes = facts->readers.len + (2 * facts->source.len) + facts->chunk_metadata.len;
    d->record_bytes = d->original.len + d->pending_conversion.len + m->all.len +
                      m->given_fields.len + m->file.len;
}

size_t documents_chunk_bytes(const struct documents_batch *b, const struct document_in *d,
                             size_t chunk)
{
    const struct text_chunk *c = &d->chunks[chunk];
    const size_t texts = d->id.len + d->title.len + c->heading.len + c->text.len + b->ticket.len;
    return CHUNK_BYTES + (2 * texts) + d->chunk_facts_bytes +
           ((b->dim + b->standby_dim) * sizeof(float)) +
           (chunk == 0 ? d->chunks_len * ID_BYTES : 0);
}

size_t documents_bytes(const struct documents_batch *b, const struct document_in *d)
{
    size_t bytes = d->record_bytes;
    for (size_t k = 0; k < d->chunks_len; k++) {
        bytes += documents_chunk_bytes(b, d, k);
    }
    return bytes;
}
