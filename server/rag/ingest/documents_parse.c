#include "server/rag/ingest/documents_parse.h"

#include "base/base64.h"
#include "base/hash.h"
#include "base/json/json_read.h"
#include "server/rag/ingest/documents.h"
#include "server/rag/ingest/documents_cut.h"
#include "server/rag/ingest/documents_head.h"
#include "shard/state/op.h"

#include <inttypes.h>
#include <stdio.h>

#define METADATA_MAX (1u << 20)
/* With the metadata and the ids of the chunks it fits into one payload. */
#define ORIGINAL_MAX (6u << 20)
#define HASH_LEN 16

/* --- one document --------------------------------------------------------------------------- */

static enum shoal_err take_metadata(struct json_reader *r, struct json_value v, void *slice_out)
{
    if (json_kind(v) != JSON_OBJECT) {
        return json_wrong(r, v, "an object");
    }
    struct buf text;
    buf_init(&text, METADATA_MAX);
    (void)json_print(v, &text);
    enum shoal_err rc = buf_keep(&text, r->arena, slice_out);
    return rc != SHOAL_ETOOBIG
               ? rc
               : err_at(r->why, err_set(r->why, rc, "at most %u bytes", METADATA_MAX), "metadata");
}

static enum shoal_err take_original(struct json_reader *r, struct json_value v, void *slice_out)
{
    if (json_kind(v) != JSON_OBJECT) {
        return json_wrong(r, v, "an object");
    }
    struct buf text;
    buf_init(&text, ORIGINAL_MAX);
    (void)json_print(v, &text);
    const enum shoal_err rc = buf_keep(&text, r->arena, slice_out);
    return rc != SHOAL_ETOOBIG ? rc : err_set(r->why, rc, "at most %u bytes", ORIGINAL_MAX);
}

static enum shoal_err take_data(struct json_reader *r, struct json_value v, void *slice_out)
{
    struct slice text;
    return json_string(v, &text) ? base64_decode(text, r->arena, slice_out, r->why)
                                 : json_wrong(r, v, "a string");
}

static enum shoal_err take_part(struct json_reader *r, struct json_value v, void *out)
{
    struct document_in *d = out;
    uint64_t part = 0;
    if (!json_u64(v, &part) || part > DOCUMENT_PARTS_MAX) {
        return err_set(r->why, SHOAL_EINVAL, "must be a whole number from 0 to %u",
                       DOCUMENT_PARTS_MAX);
    }
    d->part = (uint32_t)part;
    d->is_part = true;
    return SHOAL_OK;
}

static enum shoal_err take_size(struct json_reader *r, struct json_value v, void *u64_out)
{
    uint64_t *out = u64_out;
    return json_u64(v, out) ? SHOAL_OK : json_wrong(r, v, "a whole number of bytes");
}

static enum shoal_err take_line(struct json_reader *r, struct json_value v, void *u32_out)
{
    uint32_t *out = u32_out;
    uint64_t line = 0;
    if (!json_u64(v, &line) || line > UINT32_MAX) {
        return json_wrong(r, v, "a whole number");
    }
    *out = (uint32_t)line;
    return SHOAL_OK;
}

static enum shoal_err take_keys(struct json_value v, struct arena *arena, struct document_in *out,
                                struct errbuf *why)
{
    static const struct json_key keys[] = {
        { JSON_TO_TEXT("id", struct document_in, id) },
        { JSON_TO_TEXT("text", struct document_in, text) },
        { JSON_TO_TEXT("title", struct document_in, title) },
        { JSON_TO_TEXT("type", struct document_in, type) },
        { JSON_TO_TEXT("hash", struct document_in, hash) },
        { JSON_TO_TEXT("name", struct document_in, name) },
        { JSON_TO_TEXT("source", struct document_in, source) },
        { JSON_TO(struct slice, "data", struct document_in, data, take_data) },
        { JSON_TO(struct slice, "metadata", struct document_in, metadata, take_metadata) },
        { JSON_TO(struct slice, "original", struct document_in, original, take_original) },
        { JSON_BY("part", take_part) },
        { JSON_TO_BOOL("last", struct document_in, is_last) },
        { JSON_TO(uint64_t, "size", struct document_in, size, take_size) },
        { JSON_TO(uint32_t, "line", struct document_in, line, take_line) },
    };
    struct json_reader r = { .arena = arena, .why = why, .manner = JSON_OF_SETTINGS };
    return JSON_READ_CLOSED(&r, v, keys, out);
}

static enum shoal_err check_lengths(const struct document_in *d, struct errbuf *why)
{
    const enum shoal_err rc = SHOAL_EVALIDATION;
    if (d->id.len < 1 || d->id.len > DOCUMENT_ID_MAX) {
        return err_at(why, err_set(why, rc, "must have 1 to %d bytes", DOCUMENT_ID_MAX), "id");
    }
    if (d->source.len > DOCUMENT_SOURCE_MAX) {
        return err_at(why, err_set(why, rc, "must have at most %d bytes", DOCUMENT_SOURCE_MAX),
                      "source");
    }
    if (d->hash.len > DOCUMENT_HASH_MAX) {
        return err_at(why, err_set(why, rc, "must have at most %d bytes", DOCUMENT_HASH_MAX),
                      "hash");
    }
    return SHOAL_OK;
}

static enum shoal_err hash_text(struct document_in *d, struct arena *arena)
{
    char *hash = arena_alloc(arena, HASH_LEN + 1);
    if (hash == NULL) {
        return SHOAL_ENOMEM;
    }
    const struct slice bytes = d->data.data != NULL ? d->data : d->text;
    snprintf(hash, HASH_LEN + 1, "%016" PRIx64, hash64(bytes.data, bytes.len));
    d->hash = slice_make(hash, HASH_LEN);
    return SHOAL_OK;
}

static enum shoal_err take_document(struct json_value v, struct arena *arena,
                                    struct document_in *out, struct errbuf *why)
{
    enum shoal_err rc = take_keys(v, arena, out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (out->text.data == NULL && out->data.data == NULL) {
        return err_set(why, SHOAL_EINVAL, "text: missing, and so is \"data\"");
    }
    if (out->data.data != NULL && (out->text.data != NULL || out->is_part)) {
        return err_set(why, SHOAL_EINVAL, "data: it is the whole document, without text or part");
    }
    if (out->original.len > 0 && out->is_part) {
        return err_set(why, SHOAL_EINVAL, "original: a document in parts cannot have one");
    }
    rc = check_lengths(out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (out->is_part && out->is_last && out->hash.len == 0) {
        return err_set(why, SHOAL_EINVAL, "hash: the last part must have that of the whole file");
    }
    out->is_last = out->is_last || !out->is_part;
    out->size = out->size > 0 ? out->size : out->text.len + out->data.len;
    out->key = documents_key(out->id, out->part, arena);
    if (out->key.data == NULL) {
        return SHOAL_ENOMEM;
    }
    out->has_hash = out->hash.len > 0;
    return out->has_hash ? SHOAL_OK : hash_text(out, arena);
}

/* --- the body ------------------------------------------------------------------------------- */

static enum shoal_err refuse_body(struct errbuf *why)
{
    return err_set(why, SHOAL_EINVAL,
                   "the body must be {\"documents\": [..]}, with a \"shard_key\" if need be");
}

/* What stands beside the documents, where more than a shard key may. */
static enum shoal_err take_settings(struct json_value body, struct documents_in *out,
                                    struct errbuf *why)
{
    static const struct json_key keys[] = {
        { JSON_BY("documents", json_take_seen) },
        { JSON_BY("shard_key", json_take_seen) },
        { JSON_TO_U64("files_done", struct documents_in, files_done, 0, UINT64_MAX) },
        { JSON_TO_U64("files_total", struct documents_in, files_total, 0, UINT64_MAX) },
        { JSON_TO_BOOL("skip_errors", struct documents_in, skip_errors) },
    };
    struct slice unknown = { NULL, 0 };
    struct json_reader r = { .why = why, .manner = JSON_OF_SETTINGS, .ignored = &unknown };
    enum shoal_err rc = JSON_READ(&r, body, keys, out);
    return rc == SHOAL_OK && unknown.data != NULL ? refuse_body(why) : rc;
}

static enum shoal_err take_list(struct json_value body, struct arena *arena,
                                struct json_value *list, struct documents_in *out,
                                struct errbuf *why)
{
    if (!json_get(body, "documents", list) || json_kind(*list) != JSON_ARRAY) {
        return refuse_body(why);
    }
    const size_t len = json_len(*list);
    if (len > DOCUMENTS_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "%zu documents; send at most %d at a time", len,
                       DOCUMENTS_MAX);
    }
    out->list = arena_array(arena, len, sizeof(*out->list));
    out->refused = arena_array(arena, len, sizeof(*out->refused));
    return out->list == NULL || out->refused == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static enum shoal_err check_new(const struct documents_in *in, const struct document_in *d,
                                struct errbuf *why)
{
    for (size_t k = 0; k < in->len; k++) {
        if (slice_equal(in->list[k].id, d->id)) {
            return err_set(why, SHOAL_EINVAL, "has the id of documents[%zu]", in->list[k].place);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err cut_next(const struct documents_cutter *cutter, struct documents_in *out,
                               struct errbuf *why)
{
    struct document_in *d = &out->list[out->len];
    enum shoal_err rc = check_new(out, d, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = documents_cut(cutter, d, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (out->chunks_len + d->chunks_len > OP_POINTS_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "over %d chunks in one request", OP_POINTS_MAX);
    }
    out->chunks_len += d->chunks_len;
    out->len++;
    return SHOAL_OK;
}

static enum shoal_err keep_refusal(size_t place, enum shoal_err code, const struct errbuf *why,
                                   struct arena *arena, struct documents_in *out)
{
    const char *text = err_why(why, code);
    struct document_refused *r = &out->refused[out->refused_len++];
    *r = (struct document_refused){ .place = place, .id = out->list[out->len].id, .code = code };
    r->why = arena_strndup(arena, text, strlen(text));
    return r->why == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

enum shoal_err documents_parse(struct json_value body, struct parser_pool *parsers,
                               const struct collection *c, const struct query_context *ctx,
                               struct documents_in *out, struct errbuf *why)
{
    struct json_value list;
    struct json_value v;
    struct documents_cutter cutter;
    *out = (struct documents_in){ 0 };
    enum shoal_err rc = take_list(body, ctx->arena, &list, out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = take_settings(body, out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct errbuf *problems = arena_array(ctx->arena, json_len(list), sizeof(*problems));
    size_t len = 0;
    if (problems == NULL) {
        return SHOAL_ENOMEM;
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v); len++) {
        out->list[len].place = len;
        problems[len].code = take_document(v, ctx->arena, &out->list[len], &problems[len]);
    }
    rc = documents_cut_begin(&cutter, parsers, c, ctx, out->list, len, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t place = 0; place < len; place++) {
        struct errbuf own = problems[place];
        out->list[out->len] = out->list[place];
        rc = own.code != SHOAL_OK ? own.code : cut_next(&cutter, out, &own);
        if (rc != SHOAL_OK && rc != SHOAL_ENOMEM && out->skip_errors) {
            rc = keep_refusal(place, rc, &own, ctx->arena, out);
        }
        if (rc != SHOAL_OK) {
            (void)err_at(&own, rc, "documents[%zu]", place);
            return err_pass(why, &own);
        }
    }
    return SHOAL_OK;
}

/* --- ids ------------------------------------------------------------------------------------ */

static enum shoal_err take_id(struct json_value v, bool bare, struct arena *arena,
                              struct document_in *out, struct errbuf *why)
{
    if (bare) {
        return json_string(v, &out->id) ? check_lengths(out, why)
                                        : err_set(why, SHOAL_EINVAL, "must be an id");
    }
    enum shoal_err rc = take_keys(v, arena, out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (json_len(v) != 2 || out->hash.data == NULL) {
        return err_set(why, SHOAL_EINVAL, "must be {\"id\", \"hash\"}");
    }
    return check_lengths(out, why);
}

enum shoal_err documents_parse_ids(struct json_value body, bool bare, struct arena *arena,
                                   struct documents_in *out, struct errbuf *why)
{
    struct json_value list;
    struct json_value v;
    *out = (struct documents_in){ 0 };
    struct json_value key; /* whoever calls has chosen by it */
    if (json_len(body) != 1u + json_get(body, "shard_key", &key)) {
        return refuse_body(why);
    }
    enum shoal_err rc = take_list(body, arena, &list, out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v); out->len++) {
        struct document_in *d = &out->list[out->len];
        *d = (struct document_in){ .place = out->len, .is_last = true };
        rc = take_id(v, bare, arena, d, why);
        if (rc != SHOAL_OK) {
            return err_at(why, rc, "documents[%zu]", out->len);
        }
        d->key = d->id;
    }
    return SHOAL_OK;
}
