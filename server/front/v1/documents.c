/* Routes of documents: storing, listing, showing, checking and deleting them. An id may have
 * slashes: in a path they are escaped, in the body of a POST it stands as it is. */
#include "server/rag/ingest/documents.h"
#include "server/front/http/call.h"
#include "server/front/qdrant/settings.h"
#include "server/front/qdrant/take.h"
#include "server/front/v1/documents_handlers.h"
#include "server/front/v1/part.h"
#include "server/models/model_router.h"

/* --- create ----------------------------------------------------------------------------------- */

/* The request's body with "vectors" put in, and the name of the embedder: the collection keeps it
 * when another becomes the default. */
static enum shoal_err print_settings(struct json_value body, const struct served_model *embedder,
                                     struct buf *out, struct errbuf *why)
{
    struct json_writer w;
    struct slice key;
    struct json_value member;
    json_writer_init(&w, out);
    json_begin_object(&w);
    json_key(&w, "vectors");
    json_begin_object(&w);
    json_member_u64(&w, "size", embedder->dim);
    json_member_str(&w, "distance", "Cosine");
    json_end_object(&w);
    json_member_str(&w, "embedder", embedder->name);
    for (struct json_iter it = json_iter(body); json_next(&it, &key, &member);) {
        if (slice_is(key, "embedder")) {
            continue;
        }
        if (slice_is(key, "vectors")) {
            return err_set(why, SHOAL_EINVAL,
                           "vectors: a collection of documents takes those of its embedder");
        }
        json_key_slice(&w, key);
        json_put_value(&w, member);
    }
    json_end_object(&w);
    return out->failed;
}

static enum shoal_err read_settings(struct rest_call *call, struct json_value body,
                                    struct collection_settings *out)
{
    struct served_model model;
    struct json_value named;
    struct slice embedder = { NULL, 0 }; /* the default */
    struct buf text;
    struct json_doc *doc = NULL;
    if (json_kind(body) != JSON_OBJECT) {
        return err_set(&call->base.why, SHOAL_EINVAL, "the body must be an object");
    }
    if (json_given(body, "embedder", &named) && !json_string(named, &embedder)) {
        return err_set(&call->base.why, SHOAL_EINVAL, "embedder: must be the name of a model");
    }
    enum shoal_err rc = model_router_find(gateway_model_router(call->base.gateway), MODEL_EMBEDDER,
                                          embedder, &model, &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    buf_init(&text, SETTINGS_TEXT_MAX);
    rc = print_settings(body, &model, &text, &call->base.why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = json_parse(buf_slice(&text), &doc, &call->base.why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = rest_settings_read(json_root(doc), call->base.arena, out, &call->base.why);
done:
    json_free(doc);
    buf_release(&text);
    return rc;
}

enum shoal_err rest_create_documents(struct rest_call *call)
{
    struct json_value body;
    struct collection_settings settings;
    enum shoal_err rc = rest_body_or_empty(call, &body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = read_settings(call, body, &settings);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = documents_create(call->base.gateway, call->base.names[0], &settings, &call->base.ctx,
                          &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_put_bool(&call->w, true);
    return SHOAL_OK;
}

/* --- use -------------------------------------------------------------------------------------- */

typedef enum shoal_err documents_fn(struct gateway *g, struct strict_request r,
                                    struct json_value body, const uint8_t op_id[OP_ID_LEN],
                                    struct json_writer *out);

/* All tries have one id, so a document that one of them has written is not written again. */
static enum shoal_err run_documents(struct rest_call *call, documents_fn *fn)
{
    struct json_value body;
    const struct collection *c = NULL;
    uint8_t op_id[OP_ID_LEN];
    enum shoal_err rc = rest_part_begin(call, &body, &c);
    if (rc != SHOAL_OK) {
        return rc;
    }
    call_write_id(&call->base, op_id);
    return fn(call->base.gateway, rest_part_strict(call, c), body, op_id, &call->w);
}

enum shoal_err rest_put_documents(struct rest_call *call)
{
    return run_documents(call, documents_put);
}

enum shoal_err rest_check_documents(struct rest_call *call)
{
    struct json_value body;
    const struct collection *c = NULL;
    const enum shoal_err rc = rest_part_begin(call, &body, &c);
    return rc == SHOAL_OK
               ? documents_check(call->base.gateway, rest_part_strict(call, c), body, &call->w)
               : rc;
}

enum shoal_err rest_delete_documents(struct rest_call *call)
{
    return run_documents(call, documents_delete);
}

/* --- what is stored --------------------------------------------------------------------------- */

/* Of the list or of one document: the members of a body, or what stands in the path and the query.
 */
struct document_query {
    struct slice document;
    uint32_t part;
    uint32_t limit;
    struct point_id offset;
    bool has_offset;
    const struct filter *filter;
};

static enum shoal_err take_offset(struct json_reader *r, struct json_value v, void *out)
{
    struct document_query *w = out;
    w->has_offset = true;
    return rest_take_id(r, v, &w->offset);
}

static const struct json_key list_keys[] = {
    { JSON_TO_U32("limit", struct document_query, limit, 1, DOCUMENTS_MAX) },
    { JSON_BY("offset", take_offset) },
    { REQUEST_FILTER("filter", struct document_query, filter) },
    { REQUEST_SHARD_KEY },
};

static const struct json_key show_keys[] = {
    { JSON_TO_TEXT("document", struct document_query, document), .required = true },
    { JSON_TO_U32("offset", struct document_query, part, 0, DOCUMENT_PARTS_MAX) },
    { REQUEST_SHARD_KEY },
};

static enum shoal_err take_body(struct rest_call *call, const struct json_key *keys, size_t len,
                                const struct collection **part, struct document_query *out)
{
    struct json_value body;
    enum shoal_err rc = rest_part_begin(call, &body, part);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct json_reader r = { .arena = call->base.arena, .why = &call->base.why };
    return json_read_closed(&r, body, keys, len, out);
}

static enum shoal_err list(struct rest_call *call, const struct collection *c,
                           const struct document_query *w)
{
    const struct documents_page page = { .limit = w->limit,
                                         .offset = w->has_offset ? &w->offset : NULL,
                                         .filter = w->filter };
    return documents_list(rest_part_strict(call, c), &page, &call->w);
}

enum shoal_err rest_list_documents(struct rest_call *call)
{
    const struct collection *c = NULL;
    struct document_query w = { .limit = DOCUMENTS_LIST_DEFAULT };
    enum shoal_err rc = take_body(call, list_keys, sizeof(list_keys) / sizeof(list_keys[0]), &c,
                                  &w);
    return rc == SHOAL_OK ? list(call, c, &w) : rc;
}

enum shoal_err rest_get_documents(struct rest_call *call)
{
    struct collection *c = NULL;
    struct document_query w = { .limit = call->base.options.limit == 0 ? DOCUMENTS_LIST_DEFAULT
                                                                       : call->base.options.limit,
                                .has_offset = call->base.options.offset.len > 0 };
    enum shoal_err rc = w.has_offset ? point_id_parse(call->base.options.offset, &w.offset)
                                     : SHOAL_OK;
    if (rc != SHOAL_OK) {
        return err_set(&call->base.why, SHOAL_EINVAL,
                       "offset: must be the \"next_offset\" of a page");
    }
    rc = call_collection(&call->base, &c);
    return rc == SHOAL_OK ? list(call, c, &w) : rc;
}

enum shoal_err rest_show_document(struct rest_call *call)
{
    const struct collection *c = NULL;
    struct document_query w = { .part = 0 };
    enum shoal_err rc = take_body(call, show_keys, sizeof(show_keys) / sizeof(show_keys[0]), &c,
                                  &w);
    return rc == SHOAL_OK ? documents_show(rest_part_strict(call, c), w.document, w.part, &call->w)
                          : rc;
}

enum shoal_err rest_get_document(struct rest_call *call)
{
    struct collection *c = NULL;
    struct point_id part = point_id_num(0);
    if (call->base.options.offset.len > 0 &&
        (point_id_parse(call->base.options.offset, &part) != SHOAL_OK ||
         part.kind != POINT_ID_NUM || part.value.num > DOCUMENT_PARTS_MAX)) {
        return err_set(&call->base.why, SHOAL_EINVAL,
                       "offset: must be the \"next_offset\" of a page");
    }
    enum shoal_err rc = call_collection(&call->base, &c);
    return rc == SHOAL_OK ? documents_show(rest_part_strict(call, c), call->base.names[1],
                                           (uint32_t)part.value.num, &call->w)
                          : rc;
}
