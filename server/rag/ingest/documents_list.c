/* What is stored: heads alone for the list; for one document, its passages too. */
#include "server/rag/ingest/documents.h"
#include "server/rag/ingest/documents_head.h"
#include "server/rag/ingest/documents_named.h"

#include <inttypes.h>

/* Members of a payload that are told as they are. */
static const char *const told[] = {
    "title", "pages", "size", "stored", "hash", "source", "metadata"
};
static const char *const told_of_one[] = { "original" };
static const char *const told_of_passages[] = { "chunk", "section", "text", "page",
                                                "line",  "begin",   "end" };

static void put_members(struct json_writer *w, struct json_value payload, const char *const *names,
                        size_t len)
{
    struct json_value v;
    for (size_t i = 0; i < len; i++) {
        if (json_get(payload, names[i], &v)) {
            json_member_value(w, names[i], v);
        }
    }
}
#define PUT_MEMBERS(w, payload, names) \
    put_members(w, payload, names, sizeof(names) / sizeof((names)[0]))

/* The members of a document's object, from its head. */
static void put_document(struct json_writer *w, struct json_value head)
{
    struct json_value v;
    if (json_get(head, "document", &v)) {
        json_member_value(w, "id", v);
    }
    PUT_MEMBERS(w, head, told);
    if (json_get(head, "chunks", &v)) {
        json_member_value(w, "chunks", v);
    }
    json_member_bool(w, "whole", json_get(head, "hash", &v) && json_kind(v) == JSON_STRING);
}

/* NULL for a point that is no chunk of a document. */
static struct json_doc *parse_chunk(struct slice payload)
{
    struct json_doc *doc = NULL;
    struct json_value v;
    if (payload.len == 0 || json_parse(payload, &doc, NULL) != SHOAL_OK) {
        return NULL;
    }
    if (!json_get(json_root(doc), "document", &v) || json_kind(v) != JSON_STRING) {
        json_free(doc);
        return NULL;
    }
    return doc;
}

/* --- the list ------------------------------------------------------------------------------- */

static void print_list(const struct query_records *found, struct json_writer *w)
{
    json_begin_object(w);
    json_key(w, "documents");
    json_begin_array(w);
    for (size_t i = 0; i < found->len; i++) {
        struct json_doc *doc = parse_chunk(found->records[i].payload);
        if (doc != NULL) {
            json_begin_object(w);
            put_document(w, json_root(doc));
            json_end_object(w);
        }
        json_free(doc);
    }
    json_end_array(w);
    json_key(w, "next_offset");
    if (found->has_next) {
        point_id_put(w, &found->next);
    } else {
        json_put_null(w);
    }
    json_end_object(w);
}

enum shoal_err documents_list(struct strict_request r, const struct documents_page *page,
                              struct json_writer *out)
{
    struct query_records found;
    struct shard_scroll q = { .offset = page->offset,
                              .limit = page->limit,
                              .what = { .with_payload = true } };
    if (page->limit < 1 || page->limit > DOCUMENTS_MAX) {
        return err_set(r.why, SHOAL_EVALIDATION,
                       "limit: value %" PRIu32 " invalid, must be from 1 "
                       "to %d",
                       page->limit, DOCUMENTS_MAX);
    }
    /* The filter is not held: it is asked of heads alone, which have an index. */
    const struct strict_read read = { .limit = page->limit, .cost = 1 };
    enum shoal_err rc = strict_hold_read(r, &read);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = documents_beginnings(page->filter, r.ctx->arena, &q.filter);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = query_scroll(r.collection, r.ctx, &q, &found, r.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    print_list(&found, out);
    return SHOAL_OK;
}

/* --- one document --------------------------------------------------------------------------- */

static void print_passages(const struct query_records *found, struct json_writer *w)
{
    json_key(w, "passages");
    json_begin_array(w);
    for (size_t i = 0; i < found->len; i++) {
        struct json_doc *doc = parse_chunk(found->records[i].payload);
        if (doc != NULL) {
            json_begin_object(w);
            PUT_MEMBERS(w, json_root(doc), told_of_passages);
            json_end_object(w);
        }
        json_free(doc);
    }
    json_end_array(w);
}

/* heads[0] is the document's, heads[1] that of the part. */
static enum shoal_err fetch_heads(struct strict_request r, struct slice id, uint32_t part,
                                  struct documents_head heads[2])
{
    const struct slice keys[] = { id, documents_key(id, part, r.ctx->arena) };
    if (keys[1].data == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = documents_head_fetch(r.collection, r.ctx, keys, part == 0 ? 1 : 2, heads,
                                             r.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    heads[1] = part == 0 ? heads[0] : heads[1];
    if (!heads[0].is_there) {
        return err_set(r.why, SHOAL_ENOTFOUND, "no document `%.*s` is stored",
                       (int)(id.len < DOCUMENT_ID_MAX ? id.len : DOCUMENT_ID_MAX), id.data);
    }
    return heads[1].is_there
               ? SHOAL_OK
               : err_set(r.why, SHOAL_ENOTFOUND, "the document has no part %" PRIu32, part);
}

enum shoal_err documents_show(struct strict_request r, struct slice id, uint32_t part,
                              struct json_writer *out)
{
    struct documents_head heads[2];
    struct query_records head;
    struct query_records found;
    const struct shard_fetch what = { .with_payload = true };
    enum shoal_err rc = strict_hold_read(r, &(struct strict_read){ .cost = 1 });
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = fetch_heads(r, id, part, heads);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = query_fetch(r.collection, r.ctx, &heads[0].id, 1, &what, &head, r.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = query_fetch(r.collection, r.ctx, heads[1].points, heads[1].points_len, &what, &found,
                     r.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct json_doc *doc = head.len == 0 ? NULL : parse_chunk(head.records[0].payload);
    json_begin_object(out);
    if (doc != NULL) {
        put_document(out, json_root(doc));
        PUT_MEMBERS(out, json_root(doc), told_of_one);
    }
    print_passages(&found, out);
    json_key(out, "next_offset");
    if (part + 1 < heads[0].parts) {
        json_put_u64(out, part + 1);
    } else {
        json_put_null(out);
    }
    json_end_object(out);
    json_free(doc);
    return SHOAL_OK;
}
