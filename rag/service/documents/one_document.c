/* The operations that write the one document which their path names. Each is the operation on a
 * list of documents, with a list of one. */
#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "base/json/json_schema.h"
#include "base/scope.h"
#include "rag/service/documents/documents.h"
#include "server/service/request.h"

/* These members of a body are about the request. All others are about the document. */
static const struct json_key request_keys[] = {
    { DOCUMENTS_CREATE_KEY },
    { JSON_FIELD_BY_OPT("defer", json_bool_type),
      .description = "With `true`, the text is embedded in the background." },
    { JSON_FIELD_BY_OPT("embedder", json_slice_type),
      .description = "The embedder that the collection must have, such as `caller:NAME`." },
    { REQUEST_SHARD_KEY },
};
#define REQUEST_KEYS_LEN (sizeof(request_keys) / sizeof(request_keys[0]))

/* Writes the members that are about the request, or the others. */
static void put_members(struct json_writer *w, struct json_value body, bool of_request)
{
    struct json_value v;
    struct slice key;
    for (struct json_iter it = json_iter(body); json_next(&it, &key, &v);) {
        if (!slice_is(key, "id") &&
            of_request == (json_find_key(request_keys, REQUEST_KEYS_LEN, key) != NULL)) {
            json_key_slice(w, key);
            json_put_value(w, v);
        }
    }
}

/* Reads the body as that of the handler for lists. */
static enum shoal_err read_as_list(struct call *call, const struct handler *h,
                                   struct json_value body, void **out)
{
    SCOPED(buf_release) struct buf text = buf_make(call->arena->max);
    struct json_writer w;
    struct json_value v;
    struct slice id;
    if (!json_is_utf8(call->names[1])) {
        return err_refuse(&call->why, "the id must be UTF-8");
    }
    if (json_given(body, "id", &v) && !(json_string(v, &id) && slice_equal(id, call->names[1]))) {
        return err_refuse(&call->why, "id: it differs from the one in the path");
    }
    json_writer_init(&w, &text);
    json_begin_object(&w);
    put_members(&w, body, true);
    json_open_array(&w, "documents");
    json_begin_object(&w);
    JSON_ADD(&w, KV("id", call->names[1]));
    put_members(&w, body, false);
    json_end_object(&w);
    json_end_array(&w);
    json_end_object(&w);
    TRY(text.failed);
    TRY(request_parse(call, buf_slice(&text), &v));
    return request_read(call, h, &v, out);
}

static enum shoal_err take_body(struct json_reader *r, struct json_value v, void *value_out)
{
    *(struct json_value *)value_out = v;
    return json_kind(v) == JSON_OBJECT ? SHOAL_OK
                                       : err_refuse(r->why, "the body must be an object");
}

#define BODY_TYPE(...) \
    .size = sizeof(struct json_value), .take = take_body, JSON_MEMBERS(__VA_ARGS__)

static enum shoal_err store(struct call *call, const struct handler *h,
                            const struct json_value *body, struct document_outcome *out)
{
    struct documents_stored stored = { .len = 0 };
    void *request = NULL;
    TRY(read_as_list(call, h, *body, &request));
    TRY(h->run(call, request, &stored));
    *out = stored.list[0];
    return SHOAL_OK;
}

static enum shoal_err put(struct call *call, const void *request, void *reply)
{
    return store(call, &put_documents_handler, request, reply);
}

static const struct json_type put_type = {
    BODY_TYPE({ JSON_FIELD_BY(NULL, document_content_type) },
              { JSON_FIELD_BY(NULL, *JSON_TYPE(JSON_KEYS(request_keys))) }),
};

const struct handler put_document_handler = {
    .summary = "Stores one document, replacing its previous version.",
    .request = &put_type,
    .reply = &document_outcome_type,
    .run = put,
    .example = "{\"text\": \"The harbour opens at six.\"}",
};

static enum shoal_err update(struct call *call, const void *request, void *reply)
{
    return store(call, &update_documents_handler, request, reply);
}

/* An update creates nothing. */
static const struct json_type update_type = {
    BODY_TYPE({ JSON_FIELD_BY(NULL, document_changes_type) },
              { JSON_FIELD_BY(
                  NULL, *JSON_TYPE(.keys = request_keys + 1, .keys_len = REQUEST_KEYS_LEN - 1)) }),
};

const struct handler update_document_handler = {
    .summary = "Changes the text or fields of one document, which keeps all else.",
    .request = &update_type,
    .reply = &document_outcome_type,
    .run = update,
    .example = "{\"metadata\": {\"year\": 2020}}",
};

static enum shoal_err delete_one(struct call *call, const void *request, void *reply)
{
    void *list = NULL;
    TRY(read_as_list(call, &delete_documents_handler, *(const struct json_value *)request, &list));
    TRY(delete_documents_handler.run(call, list, reply));
    if (*(const uint64_t *)reply > 0) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = request_not_found(call, "document", call->names[1]);
    return call->warning == NULL ? rc : err_prefix(&call->why, rc, "%s", call->warning);
}

static const struct json_type delete_type = {
    BODY_TYPE({ JSON_FIELD_BY_OPT("if_version", json_u64_type),
                .description = "It is deleted only if it has this version. Otherwise the error is "
                               "409, with the cause `version_mismatch`." },
              { JSON_FIELD_BY_OPT("shard_key", request_one_shard_key_type),
                .description = "Its shard key, with custom sharding. Digits are a number." }),
};

const struct handler delete_document_handler = {
    .summary = "Deletes one document with its file. A missing one is an error.",
    .request = &delete_type,
    .reply = &documents_deleted_type,
    .run = delete_one,
};
