/* The JSON of the requests of the operations on documents. */
#include "base/base64.h"
#include "base/json/json_schema.h"
#include "base/scope.h"
#include "extract/extract.h"
#include "query/readers.h"
#include "rag/ingest/documents_head.h"
#include "rag/ingest/documents_metadata.h"
#include "rag/ingest/documents_order.h"
#include "rag/retrieve/passages.h"
#include "rag/service/documents/documents.h"
#include "rag/service/documents/known_fields.h"
#include "server/gateway/gateway_config.h"
#include "server/service/reply.h"
#include "server/service/request.h"
#include "shard/field/datetime.h"
#include "shard/filter/filter_audit.h"

/* With the metadata and the ids of the chunks, an original fits into one payload. */
#define ORIGINAL_MAX (6u << 20)

/* --- one document of a request ---------------------------------------------------------------- */

static enum shoal_err take_object(struct json_reader *r, struct json_value v, unsigned max,
                                  struct slice *out)
{
    if (json_kind(v) != JSON_OBJECT) {
        return json_wrong(r, v, "an object");
    }
    struct buf text = buf_make(max);
    (void)json_print(v, &text);
    const enum shoal_err rc = buf_keep(&text, r->arena, out);
    return rc != SHOAL_ETOOBIG ? rc : err_set(r->why, rc, "at most %u bytes", max);
}

static enum shoal_err take_metadata(struct json_reader *r, struct json_value v, void *slice_out)
{
    const enum shoal_err rc = take_object(r, v, DOCUMENT_METADATA_MAX, slice_out);
    return rc != SHOAL_ETOOBIG ? rc : err_at(r->why, rc, "metadata");
}

static enum shoal_err take_original(struct json_reader *r, struct json_value v, void *slice_out)
{
    return take_object(r, v, ORIGINAL_MAX, slice_out);
}

static enum shoal_err take_warnings(struct json_reader *r, struct json_value v, void *slice_out)
{
    struct json_value one;
    struct slice line;
    if (json_kind(v) != JSON_ARRAY) {
        return json_wrong(r, v, "an array");
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &one);) {
        if (json_len(v) > EXTRACT_WARNINGS_MAX || !json_string(one, &line) ||
            line.len > EXTRACT_WARNING_BYTES_MAX) {
            return err_set(r->why, SHOAL_EINVAL, "must be at most %d strings of at most %d bytes",
                           EXTRACT_WARNINGS_MAX, EXTRACT_WARNING_BYTES_MAX);
        }
    }
    return json_len(v) == 0 ? SHOAL_OK : json_keep(r, v, slice_out);
}

static const struct json_type readers_type = {
    REPLY_RAW("{\"anyOf\":[{\"type\":\"array\",\"items\":{\"type\":\"string\"}},"
              "{\"type\":\"string\",\"enum\":[" DOCUMENT_EVERYBODY "]}]}"),
};

/* A document is written in steps, each of which must see what the last has written. */
static bool locks_out(const struct call *call, struct json_value readers)
{
    struct json_value v;
    struct slice name;
    if (call == NULL || !caller_obeys_readers(call->caller, call->names[0])) {
        return false;
    }
    for (struct json_iter it = json_iter(readers);
         json_next(&it, NULL, &v) && json_string(v, &name);) {
        for (size_t i = 0; i < call->caller->readers_len; i++) {
            if (slice_equal(name, call->caller->readers[i])) {
                return false;
            }
        }
    }
    return true;
}

static enum shoal_err take_readers(struct json_reader *r, struct json_value v, void *slice_out)
{
    struct slice *out = slice_out;
    if (json_string(v, out) && slice_is(*out, "everybody")) {
        return json_keep(r, v, out);
    }
    if (readers_check(v, r->why) != SHOAL_OK) {
        return SHOAL_EVALIDATION;
    }
    if (locks_out(r->context, v)) {
        return err_set(
            r->why, SHOAL_EDENIED,
            "the readers must include the caller, unless its key manages the collection");
    }
    *out = SLICE_LIT(READERS_NOBODY);
    return json_len(v) == 0 ? SHOAL_OK : json_keep(r, v, out);
}

#define READERS_OF(s) JSON_FIELD_AS("readers", s, readers, readers_type), .take = take_readers
#define READERS_ARE "Up to 1,000 names, each `user:NAME` or `group:NAME`, or the word `everybody`."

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

static enum shoal_err take_pages(struct json_reader *r, struct json_value v, void *out)
{
    struct document_in *d = out;
    d->has_pages = true;
    return take_line(r, v, &d->pages);
}

static enum shoal_err take_if_version(struct json_reader *r, struct json_value v, void *out)
{
    struct document_in *d = out;
    d->has_if_version = true;
    return json_u64(v, &d->if_version) ? SHOAL_OK : json_wrong(r, v, "a version, or 0");
}

static enum shoal_err check_one_expiry(struct json_reader *r, const uint64_t *expires_at)
{
    return *expires_at == 0 ? SHOAL_OK : err_refuse(r->why, "give either `expires_at` or `ttl`");
}

static enum shoal_err take_ttl(struct json_reader *r, struct json_value v, void *u64_out)
{
    const struct call *call = r->context;
    uint64_t *out = u64_out;
    uint64_t seconds = 0;
    TRY(check_one_expiry(r, out));
    if (call == NULL || !json_u64(v, &seconds) || seconds < 1 || seconds > UINT32_MAX) {
        return json_wrong(r, v, "a whole number of seconds, from 1 to 4294967295");
    }
    *out = (clock_wall_ns(gateway_clock(call->gateway)) + NS_PER_S - 1) / NS_PER_S + seconds;
    return SHOAL_OK;
}

static enum shoal_err take_expiry(struct json_reader *r, struct json_value v, void *u64_out)
{
    uint64_t *out = u64_out;
    struct slice text;
    int64_t us = 0;
    TRY(check_one_expiry(r, out));
    if (!json_string(v, &text) || (!slice_is(text, "never") && !datetime_parse(text, &us))) {
        return json_wrong(r, v, "a time such as 2030-01-31T12:00:00Z, or `never`");
    }
    *out = slice_is(text, "never") ? DOCUMENT_NEVER
           : us <= 0               ? 1
                                   : ((uint64_t)us + 999999) / 1000000;
    return SHOAL_OK;
}

#define IF_VERSION JSON_BY("if_version", take_if_version), .type = &json_u64_type
#define IF_VERSION_ELSE "Otherwise the error is 409, with the cause `version_mismatch`."
#define EXPIRES_AT                                                                \
    JSON_FIELD_AS("expires_at", struct document_in, expires_at, json_slice_type), \
        .take = take_expiry,                                                      \
        .description = "A time of RFC 3339, at which the document vanishes; or `never`."
#define TTL                                            \
    JSON_FIELD("ttl", struct document_in, expires_at), \
        .take = take_ttl,                              \
        .description = "The seconds from now until it vanishes, instead of `expires_at`."
#define ALLOW_EMPTY                                                                               \
    JSON_FIELD_OPT("allow_empty", struct document_in, may_be_empty),                              \
        .description = "With `true`, content without any text is not refused. The document then " \
                       "has no passages, and keeps its readers."

#define VECTOR                                                                                  \
    JSON_FIELD_AS("vector", struct document_in, vector, given_vector_type),                     \
        .if_empty = JSON_LEFT_OUT,                                                              \
        .description = "With the caller's embedder: the vector of the whole text. Each of its " \
                       "passages gets it."

static const struct json_key document_keys[] = {
    { JSON_FIELD_OPT("id", struct document_in, id),
      .description = "Up to 1,024 bytes. It replaces the document with this id." },
    { JSON_FIELD_OPT("hash", struct document_in, hash),
      .description = "Up to 128 bytes that change with the content; by default a hash of it. A "
                     "last part needs that of the whole file." },
    { JSON_FIELD_OPT("text", struct document_in, text),
      .description = "The content. Either this or `data` is given." },
    { VECTOR },
    { JSON_FIELD_OPT("title", struct document_in, title),
      .description = "It is stored with each chunk." },
    { JSON_FIELD_OPT("type", struct document_in, type),
      .description =
          "The type of `text`: `text/plain` (default), `text/markdown` or `text/html`." },
    { JSON_FIELD_OPT("name", struct document_in, name),
      .description = "The name of the file in `data`, which helps to detect its kind." },
    { JSON_FIELD_OPT("source", struct document_in, source),
      .description = "The file's address, up to 16,384 bytes. Citations show it." },
    { JSON_FIELD("data", struct document_in, data), .take = take_data,
      .description = "The bytes of a file in base64, instead of `text`." },
    { JSON_FIELD_AS("metadata", struct document_in, metadata, documents_object_type),
      .take = take_metadata,
      .description =
          "Up to 1 MiB, stored with each chunk. Filters find it as `metadata.NAME`. "
          "Without it, a text with `reader` or `line` keeps the fields that were given before." },
    { READERS_OF(struct document_in),
      .description = READERS_ARE " By default the stored ones stay." },
    { IF_VERSION, .description = "It is stored only if the stored document has this version, or "
                                 "with 0, if none is stored. " IF_VERSION_ELSE },
    { EXPIRES_AT },
    { TTL },
    { JSON_FIELD_OPT("set", struct document_in, set),
      .description = "The name of the mirrored set that it belongs to." },
    { ALLOW_EMPTY },
    { JSON_FIELD_OPT("moved_from", struct document_in, moved_from),
      .description = "The id of a document whose readers and given metadata it gets, if that is "
                     "stored. The document itself stays." },
    { JSON_FIELD_AS("original", struct document_in, original, documents_object_type),
      .take = take_original,
      .description =
          "An object of up to 6 MiB that is only stored. Lists give its member `text` as the "
          "document's. A document in parts has none." },
    { JSON_FIELD_OPT("ocr", struct document_in, ocr),
      .description =
          "For `data` and `reuse_ocr`: the languages of scans, `auto` or `off`; by default the "
          "server's." },
    { JSON_FIELD_OPT("encoding", struct document_in, encoding),
      .description = "For `data` that is not UTF-8 and declares no encoding: a name such as "
                     "`windows-1252`. By default it is guessed." },
    { JSON_FIELD_OPT("reuse_ocr", struct document_in, reuses_ocr),
      .description = "With `true`, and with `hash` instead of `text`: reuses the OCR result of a "
                     "stored file with that hash, or fails with `not_found`." },
    { JSON_FIELD_OPT("reader", struct document_in, reader),
      .description = "How the file was read. The server sets it for `data`." },
    { JSON_FIELD_AS("warnings", struct document_in, warnings, reply_texts_type),
      .take = take_warnings,
      .description = "Up to 32 notes on what was not read. The server sets them for `data`." },
    { JSON_BY("pages", take_pages), .type = &json_u32_type,
      .description = "The number of the file's pages. The server sets it for `data`." },
    { JSON_FIELD("file", struct document_in, file), .take = take_data,
      .description = "The file that `text` was read from, in base64, to keep as the original. With "
                     "`hash` and no `text`, it is added to the stored version with that hash." },
    { JSON_FIELD_OPT("drop_original", struct document_in, drops_original),
      .description = "With `true`, the file in `data` is read but not kept. One that has missed "
                     "its converter is held until its retries end." },
    { JSON_FIELD_OPT("file_follows", struct document_in, file_follows),
      .description = "With `true`, `file` is sent later. Until then, `grep` warns." },
    { JSON_BY("part", take_part), .max = DOCUMENT_PARTS_MAX,
      .description = "The number of this part, from 0, if the document comes in parts." },
    { JSON_FIELD_OPT("last", struct document_in, is_last),
      .description = "Whether this is its last part." },
    { JSON_FIELD("size", struct document_in, size), .take = take_size,
      .description = "The file's size in bytes; by default that of the content." },
    { JSON_FIELD_OPT("modified", struct document_in, modified), .max = UINT64_MAX,
      .description = "When the file was last changed, in seconds since 1970." },
    { JSON_FIELD("line", struct document_in, line), .take = take_line,
      .description = "The line of the file with which `text` begins." },
};
const struct json_type document_new_type = { .name = "NewDocument",
                                             .required = JSON_NAMES("id"),
                                             JSON_OBJECT_TYPE(struct document_in, document_keys) };

/* "id" is the first key. */
#define WITHOUT_ID(list) .keys = (list) + 1, .keys_len = sizeof(list) / sizeof((list)[0]) - 1
const struct json_type document_content_type = { WITHOUT_ID(document_keys) };

/* A document that cannot be decoded keeps its problem, since the request may skip errors. */
static enum shoal_err take_document(struct json_reader *r, struct json_value v, void *out)
{
    struct document_in *d = out;
    struct errbuf why = { 0 };
    struct json_reader own = {
        .arena = r->arena, .why = &why, .manner = r->manner, .context = r->context
    };
    why.code = JSON_READ_CLOSED(&own, v, document_keys, d);
    if (why.code == SHOAL_OK) {
        return SHOAL_OK;
    }
    struct errbuf *kept = arena_alloc(r->arena, sizeof(*kept));
    TRY_ALLOC(kept);
    *kept = why;
    d->problem = kept;
    return SHOAL_OK;
}

static const struct json_key hashed_keys[] = {
    { JSON_FIELD("id", struct document_in, id), .description = "The document's id." },
    { JSON_FIELD("hash", struct document_in, hash),
      .description = "The hash that it would be stored with." },
};
static const struct json_type hashed_type = { JSON_OBJECT_TYPE(struct document_in, hashed_keys) };

static enum shoal_err take_hashed(struct json_reader *r, struct json_value v, void *out)
{
    struct document_in *d = out;
    TRY(JSON_READ_CLOSED(r, v, document_keys, d));
    return json_len(v) == 2 && d->hash.data != NULL
               ? document_check_lengths(d, r->why)
               : err_set(r->why, SHOAL_EINVAL, "must be {\"id\", \"hash\"}");
}

static enum shoal_err take_id(struct json_reader *r, struct json_value v, void *out)
{
    struct document_in *d = out;
    return json_string(v, &d->id) ? document_check_lengths(d, r->why) : json_wrong(r, v, "an id");
}

static const struct json_key versioned_keys[] = {
    { JSON_FIELD("id", struct document_in, id), .required = true,
      .description = "The document's id." },
    { IF_VERSION, .description = "It is deleted only if it has this version. " IF_VERSION_ELSE },
};
static const struct json_type versioned_type = { JSON_OBJECT_TYPE(struct document_in,
                                                                  versioned_keys) };
static const struct json_type deleted_id_type = { .any_of = (const struct json_type *const[]){
                                                      &json_slice_type, &versioned_type, NULL } };

static enum shoal_err take_versioned_id(struct json_reader *r, struct json_value v, void *out)
{
    if (json_kind(v) != JSON_OBJECT) {
        return take_id(r, v, out);
    }
    TRY(JSON_READ_CLOSED(r, v, versioned_keys, out));
    return document_check_lengths(out, r->why);
}

static const struct json_key change_keys[] = {
    { JSON_FIELD("id", struct document_in, id), .required = true,
      .description = "The id of a stored document. Otherwise the error is 404." },
    { JSON_FIELD_OPT("text", struct document_in, text), .description = "The new text." },
    { VECTOR },
    { JSON_FIELD_OPT("type", struct document_in, type),
      .description = "The type of `text`: `text/plain`, `text/markdown` or `text/html`. By default "
                     "that of the stored text." },
    { JSON_FIELD_OPT("title", struct document_in, title),
      .description =
          "The new title. It is embedded with each passage, so a file's needs a `text`." },
    { JSON_FIELD_OPT("source", struct document_in, source), .description = "The new address." },
    { JSON_FIELD_AS("metadata", struct document_in, metadata, documents_object_type),
      .take = take_metadata,
      .description = "The fields to set. `null` removes one, and the others stay." },
    { READERS_OF(struct document_in), .description = READERS_ARE },
    { IF_VERSION, .description = "It is changed only if it has this version. " IF_VERSION_ELSE },
    { EXPIRES_AT },
    { TTL },
    { ALLOW_EMPTY },
};
static const struct json_type document_change_type = {
    .name = "DocumentUpdate", JSON_OBJECT_TYPE(struct document_in, change_keys)
};
const struct json_type document_changes_type = { WITHOUT_ID(change_keys) };

static enum shoal_err take_document_change(struct json_reader *r, struct json_value v, void *out)
{
    struct document_in *d = out;
    TRY(JSON_READ_CLOSED(r, v, change_keys, d));
    d->is_update = true;
    const bool drops_title = d->title.data != NULL && d->title.len == 0;
    if (drops_title || (d->source.data != NULL && d->source.len == 0)) {
        return err_refuse(r->why, "%s: must not be empty; store the document anew to drop it",
                          drops_title ? "title" : "source");
    }
    return document_check_lengths(d, r->why);
}

/* --- requests --------------------------------------------------------------------------------- */

static enum shoal_err refuse_body(struct json_reader *r)
{
    return err_set(r->why, SHOAL_EINVAL,
                   "the body must be {\"documents\": [..]}, with a \"shard_key\" if need be");
}

static enum shoal_err take_list(struct json_reader *r, struct json_value body, json_take_fn *take,
                                struct documents_request *out)
{
    struct json_value list;
    struct json_value v;
    if (!json_get(body, "documents", &list) || json_kind(list) != JSON_ARRAY) {
        return refuse_body(r);
    }
    if (json_len(list) > DOCUMENTS_MAX) {
        return err_set(r->why, SHOAL_ETOOBIG, "%zu documents; send at most %d at a time",
                       json_len(list), DOCUMENTS_MAX);
    }
    struct document_in *documents = arena_array(r->arena, json_len(list), sizeof(*documents));
    TRY_ALLOC(documents);
    out->list = documents;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v); out->len++) {
        const enum shoal_err rc = take(r, v, &documents[out->len]);
        if (rc != SHOAL_OK) {
            return err_at(r->why, rc, "documents[%zu]", out->len);
        }
    }
    return SHOAL_OK;
}

/* This is the entry for the list that take_list reads. */
#define DOCUMENTS_OF(of) \
    JSON_BY("documents", json_take_seen), .type = &(of), .form = JSON_LIST, .required = true

static enum shoal_err read_create(struct json_reader *r, const struct json_key *key,
                                  struct json_value v, void *out)
{
    (void)key;
    (void)out;
    return json_kind(v) == JSON_OBJECT || json_kind(v) == JSON_BOOL
               ? SHOAL_OK
               : json_wrong(r, v, "an object of settings, or false");
}

const struct json_type documents_create_type = {
    JSON_CHOICES(&json_object_type, &json_bool_type),
    .read = read_create,
    .description = "The settings that the collection gets if it is missing, as in `PUT "
                   "/v1/collections/{collection}`. With `false`, a missing one is an error.",
};

static const struct json_key put_keys[] = {
    { DOCUMENTS_OF(document_new_type), .description = "Up to 1,000 documents." },
    { JSON_FIELD_OPT("files_done", struct documents_request, files_done), .max = UINT64_MAX,
      .description = "How many files the client has sent so far." },
    { JSON_FIELD_OPT("files_total", struct documents_request, files_total), .max = UINT64_MAX,
      .description = "How many it will send. Until then, answers note that more are coming." },
    { JSON_FIELD_OPT("defer", struct documents_request, defers),
      .description = "With `true`, the reply comes as soon as keyword search finds the documents. "
                     "They are embedded in the background." },
    { JSON_FIELD_OPT("reuse_from", struct documents_request, reuse_from),
      .description =
          "Another collection, whose vectors and OCR results are reused where they match. Up to "
          "four may be given, each followed by a slash; missing ones are then skipped." },
    { JSON_FIELD_OPT("skip_errors", struct documents_request, skip_errors),
      .description = "With `true`, a bad document gets an `error` and the others are stored." },
    { DOCUMENTS_CREATE_KEY },
    GIVEN_VECTORS_KEYS(struct documents_request, given),
    { REQUEST_SHARD_KEY },
};

/* A collection that cannot hold documents is refused first, whatever the body has. */
enum shoal_err documents_take_new(struct json_reader *r, struct json_value body,
                                  struct documents_request *out)
{
    const struct call *call = r->context;
    uint32_t space = 0;
    if (call != NULL) {
        TRY(passages_space(call->part, &space, r->why));
    }
    return take_list(r, body, take_document, out);
}

static enum shoal_err take_put(struct json_reader *r, struct json_value body, void *out)
{
    TRY(documents_take_new(r, body, out));
    struct slice unknown = { NULL, 0 };
    struct json_reader own = {
        .arena = r->arena, .why = r->why, .manner = r->manner, .ignored = &unknown
    };
    TRY(JSON_READ(&own, body, put_keys, out));
    return unknown.data != NULL ? refuse_body(r) : SHOAL_OK;
}

const struct json_type documents_put_type = { JSON_OBJECT_TYPE(struct documents_request, put_keys),
                                              .manner = JSON_OF_SETTINGS, .take = take_put };

static const struct json_key update_keys[] = {
    { DOCUMENTS_OF(document_change_type),
      .description = "Up to 1,000 documents. Each keeps what it does not name, and changes in one "
                     "step. After an error some of the others may be changed." },
    { JSON_FIELD_OPT("defer", struct documents_request, defers),
      .description = "With `true`, new texts are embedded in the background." },
    GIVEN_VECTORS_KEYS(struct documents_request, given),
    { REQUEST_SHARD_KEY },
};

static enum shoal_err take_update(struct json_reader *r, struct json_value body, void *out)
{
    TRY(JSON_READ_CLOSED(r, body, update_keys, out));
    return take_list(r, body, take_document_change, out);
}

const struct json_type documents_update_type = { JSON_OBJECT_TYPE(struct documents_request,
                                                                  update_keys),
                                                 .manner = JSON_OF_SETTINGS, .take = take_update };

static bool has_only_documents(struct json_value body)
{
    struct json_value key;
    return json_len(body) == 1u + json_get(body, "shard_key", &key);
}

static enum shoal_err take_check(struct json_reader *r, struct json_value body, void *out)
{
    return has_only_documents(body) ? take_list(r, body, take_hashed, out) : refuse_body(r);
}

static const struct json_key check_keys[] = {
    { DOCUMENTS_OF(hashed_type), .description = "Up to 1,000 documents." }, { REQUEST_SHARD_KEY }
};
const struct json_type documents_check_type = { JSON_OBJECT_TYPE(struct documents_request,
                                                                 check_keys),
                                                .manner = JSON_OF_SETTINGS, .take = take_check };

static const struct json_key delete_keys[] = {
    { JSON_BY("documents", json_take_seen), .type = &deleted_id_type, .form = JSON_LIST,
      .description = "Up to 1,000 ids, each alone or with a version. Exactly one of this, `filter` "
                     "and `all` is given." },
    { JSON_BY("all", json_take_seen), .type = &json_bool_type,
      .description = "With `true`, deletes all documents." },
    { REQUEST_FILTER("filter", struct documents_request, filter),
      .description = "Deletes all documents whose first chunk matches. It must have a condition." },
    { REQUEST_SHARD_KEY }
};

static enum shoal_err take_delete(struct json_reader *r, struct json_value body, void *out)
{
    struct json_value filter;
    if (!has_only_documents(body)) {
        return refuse_body(r);
    }
    if (json_is_true(body, "all")) {
        return documents_beginnings(NULL, r->arena, &((struct documents_request *)out)->filter);
    }
    if (!json_get(body, "filter", &filter)) {
        return take_list(r, body, take_versioned_id, out);
    }
    TRY(JSON_READ_CLOSED(r, body, delete_keys, out));
    struct filter_keys keys = { .known = known_fields_of_documents };
    if (filter_always_holds(((struct documents_request *)out)->filter, &keys)) {
        return err_refuse(
            r->why,
            "filter: must have a condition; this one matches everything, which takes `all`");
    }
    const struct slice key = keys.unknown; /* Under `must_not` it would match all documents. */
    return key.len == 0 ? SHOAL_OK
                        : err_refuse(r->why, "filter: no passage has `%.*s`; write `metadata.%.*s`",
                                     (int)key.len, key.data, (int)key.len, key.data);
}

const struct json_type documents_delete_type = { JSON_OBJECT_TYPE(struct documents_request,
                                                                  delete_keys),
                                                 .manner = JSON_OF_SETTINGS, .take = take_delete };

static const struct json_key readers_keys[] = {
    { DOCUMENTS_OF(json_slice_type), .description = "The ids of up to 1,000 documents." },
    { READERS_OF(struct documents_request), .required = true, .description = READERS_ARE },
    { REQUEST_SHARD_KEY }
};

static enum shoal_err take_change(struct json_reader *r, struct json_value body, void *out)
{
    const enum shoal_err rc = JSON_READ_CLOSED(r, body, readers_keys, out);
    return rc == SHOAL_OK ? take_list(r, body, take_id, out) : rc;
}

const struct json_type documents_readers_type = { JSON_OBJECT_TYPE(struct documents_request,
                                                                   readers_keys),
                                                  .manner = JSON_OF_SETTINGS, .take = take_change };

static const struct json_key metadata_keys[] = {
    { DOCUMENTS_OF(json_slice_type), .description = "The ids of up to 1,000 documents." },
    { JSON_FIELD_AS("metadata", struct documents_request, metadata, documents_object_type),
      .take = take_metadata, .required = true,
      .description =
          "The fields to set. `null` takes a field back; the file's own value returns." },
    { JSON_FIELD_OPT("replace", struct documents_request, replaces),
      .description = "With `true`, all other fields are taken back." },
    { REQUEST_SHARD_KEY }
};

static enum shoal_err take_metadata_change(struct json_reader *r, struct json_value body, void *out)
{
    TRY(JSON_READ_CLOSED(r, body, metadata_keys, out));
    return take_list(r, body, take_id, out);
}

const struct json_type documents_metadata_type = {
    JSON_OBJECT_TYPE(struct documents_request, metadata_keys), .manner = JSON_OF_SETTINGS,
    .take = take_metadata_change
};

static enum shoal_err take_offset(struct json_reader *r, struct json_value v, void *out)
{
    struct documents_query *q = out;
    struct slice text;
    if (json_string(v, &text) && memchr(text.data, DOCUMENTS_CURSOR_MARK, text.len) != NULL) {
        q->cursor = text;
        return SHOAL_OK;
    }
    q->has_offset = true;
    return request_take_id(r, v, &q->offset);
}

static enum shoal_err take_query_ids(struct json_reader *r, struct json_value v, void *out)
{
    struct document_ids *ids = &((struct documents_query *)out)->ids;
    if (json_kind(v) != JSON_ARRAY) {
        return json_wrong(r, v, "an array of ids");
    }
    ids->list = arena_array(r->arena, json_len(v), sizeof(*ids->list));
    ids->len = 0;
    enum shoal_err rc = ids->list == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    for (struct json_iter it = json_iter(v); rc == SHOAL_OK && json_next(&it, NULL, &v);) {
        struct document_in d = { 0 };
        rc = take_id(r, v, &d);
        ids->list[ids->len++] = d.id;
    }
    return rc;
}

static const struct json_key query_keys[] = {
    { JSON_FIELD_OPT("limit", struct documents_query, limit), .min = 1, .max = DOCUMENTS_MAX,
      .description = "The page size; 100 by default." },
    { JSON_BY("offset", take_offset), .type = &documents_offset_type,
      .description = "The `next_offset` of the previous page." },
    { REQUEST_FILTER("filter", struct documents_query, filter),
      .description = "Only the documents whose first chunk matches." },
    { JSON_BY("documents", take_query_ids), .type = &json_slice_type, .form = JSON_LIST,
      .description = "Only the documents with these ids, instead of `filter` and `order_by`." },
    { JSON_FIELD_OPT("order_by", struct documents_query, order_by),
      .description =
          "`updated`, `created`, `id`, `name` or `metadata.NAME`. `name` orders the ids without "
          "regard to case and accents, and their numbers by value. Documents without a value come "
          "last. The last three orders read every document that matches." },
    { JSON_FIELD_OPT("descending", struct documents_query, descends),
      .description = "With `true`, the newest or highest come first." },
    { JSON_FIELD_OPT("with_traces", struct documents_query, with_traces),
      .description =
          "With `true`, also the traces that keep the readers of files which are gone." },
    { JSON_FIELD_OPT("with_text", struct documents_query, with_text),
      .description = "With `true`, each has its `text`. A page then ends after 8 MiB of them." },
    { REQUEST_SHARD_KEY },
};
const struct json_type documents_query_type = {
    JSON_OBJECT_TYPE(struct documents_query, query_keys),
    .defaults = &(const struct documents_query){ .limit = DOCUMENTS_LIST_DEFAULT },
};

static const struct json_key count_keys[] = {
    { REQUEST_FILTER("filter", struct documents_query, filter),
      .description = "Only the documents whose first chunk matches." },
    { REQUEST_SHARD_KEY },
};
const struct json_type documents_count_type = { JSON_OBJECT_TYPE(struct documents_query,
                                                                 count_keys) };

static const struct json_key show_keys[] = {
    { JSON_FIELD("document", struct show_request, document), .required = true,
      .description = "The document's id." },
    { JSON_FIELD_OPT("offset", struct show_request, part), .max = DOCUMENT_PARTS_MAX,
      .description = "The part to show; 0 by default." },
    { JSON_FIELD_OPT("skip", struct show_request, skip), .max = UINT32_MAX,
      .description = "How many passages of that part are skipped." },
    { JSON_FIELD_OPT("limit", struct show_request, limit), .min = 1, .max = UINT32_MAX,
      .description = "The maximum number of passages that are returned; all by default." },
    { REQUEST_SHARD_KEY },
};
const struct json_type show_request_type = { JSON_OBJECT_TYPE(struct show_request, show_keys) };
