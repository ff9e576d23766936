/* The operation that makes a set equal to a list of records (rag/ingest/mirror.h). */
#include "rag/ingest/mirror.h"

#include "base/scope.h"
#include "rag/service/documents/documents.h"
#include "server/service/request.h"

struct mirror_request {
    struct documents_request put;
    struct slice set;
    struct mirror_kept kept;
    bool has_more, may_be_empty;
};

struct mirror_reply {
    struct documents_stored stored; /* A first listing expects it first, as it does `put`. */
    uint64_t added, replaced, unchanged, deleted;
};

static const struct json_key request_keys[] = {
    { JSON_FIELD("set", struct mirror_request, set), .required = true,
      .description = "The name of the set; up to 1,024 bytes." },
    { JSON_BY("documents", json_take_seen), .type = &document_new_type, .form = JSON_LIST,
      .required = true, .description = "Up to 1,000 of its records." },
    { JSON_FIELD_OPT("more", struct mirror_request, has_more),
      .description = "With `true`, further records follow, and nothing is deleted yet." },
    { JSON_FIELD_LIST("keep", struct mirror_request, kept.ids, kept.len, json_slice_type),
      .if_empty = JSON_LEFT_OUT,
      .description = "The ids of the records that earlier requests have stored." },
    { JSON_FIELD_OPT("from", struct mirror_request, kept.from),
      .description = "Only ids from this one on are deleted, in the order of their bytes." },
    { JSON_FIELD_OPT("before", struct mirror_request, kept.before),
      .description = "Only ids before this one are deleted." },
    { JSON_FIELD_OPT("allow_empty", struct mirror_request, may_be_empty),
      .description = "With `true`, a request without any record deletes the whole set." },
    { JSON_FIELD_OPT("defer", struct mirror_request, put.defers),
      .description = "With `true`, the records are embedded in the background." },
    GIVEN_VECTORS_KEYS(struct mirror_request, put.given),
    { DOCUMENTS_CREATE_KEY },
    { REQUEST_SHARD_KEY },
};

static enum shoal_err take_request(struct json_reader *r, struct json_value body, void *out)
{
    struct mirror_request *m = out;
    TRY(JSON_READ_CLOSED(r, body, request_keys, m));
    TRY(documents_take_new(r, body, &m->put));
    if (m->set.len == 0 || m->set.len > DOCUMENT_SET_MAX) {
        return err_refuse(r->why, "set: must have 1 to %d bytes", DOCUMENT_SET_MAX);
    }
    if (m->has_more && m->kept.len + m->kept.from.len + m->kept.before.len > 0) {
        return err_refuse(r->why, "more: only the last request has `keep`, `from` or `before`");
    }
    return m->put.len + m->kept.len > 0 || m->has_more || m->may_be_empty
               ? SHOAL_OK
               : err_refuse(r->why, "documents: there are none; to empty the set, add allow_empty");
}

static const struct json_type request_type = { JSON_OBJECT_TYPE(struct mirror_request,
                                                                request_keys),
                                               .manner = JSON_OF_SETTINGS, .take = take_request };

static const struct json_key reply_keys[] = {
    { JSON_FIELD("added", struct mirror_reply, added),
      .description = "How many of this request's records were new." },
    { JSON_FIELD("replaced", struct mirror_reply, replaced),
      .description = "How many had changed." },
    { JSON_FIELD("unchanged", struct mirror_reply, unchanged),
      .description = "How many were stored already." },
    { JSON_FIELD("deleted", struct mirror_reply, deleted),
      .description = "How many other documents of the set were deleted." },
    { JSON_FIELD_AS(NULL, struct mirror_reply, stored, documents_stored_type) },
};
static const struct json_type reply_type = { JSON_OBJECT_TYPE(struct mirror_reply, reply_keys) };

static enum shoal_err check_record(const struct mirror_request *m, const struct document_in *d,
                                   struct errbuf *why)
{
    if (d->set.len > 0 && !slice_equal(d->set, m->set)) {
        return err_refuse(why, "set: it differs from that of the request");
    }
    return d->is_part && !d->is_last && !m->has_more
               ? err_refuse(why, "part: further parts follow, so the request needs `more`")
               : SHOAL_OK;
}

static enum shoal_err store(struct call *call, const struct mirror_request *m,
                            struct mirror_reply *out)
{
    struct documents_request put = m->put;
    struct document_in *list = arena_array(call->arena, put.len, sizeof(*list));
    TRY_ALLOC(list);
    for (size_t i = 0; i < put.len; i++) {
        const enum shoal_err rc = check_record(m, &put.list[i], &call->why);
        TRY(rc == SHOAL_OK ? rc : err_at(&call->why, rc, "documents[%zu]", i));
        list[i] = put.list[i];
        list[i].set = m->set;
    }
    put.list = list;
    TRY(mirror_check_ids(call_strict(call), m->set, &put));
    TRY(put_documents_handler.run(call, &put, &out->stored));
    for (size_t i = 0; i < out->stored.len; i++) {
        const enum document_change change = out->stored.list[i].change;
        out->added += change == DOCUMENT_ADDED;
        out->replaced += change == DOCUMENT_REPLACED;
        out->unchanged += change == DOCUMENT_UNCHANGED;
    }
    return SHOAL_OK;
}

static enum shoal_err delete_rest(struct call *call, const struct mirror_request *m,
                                  uint64_t *deleted)
{
    uint8_t op_id[OP_ID_LEN];
    struct strict_request strict = call_strict(call);
    struct query_context ctx = call->ctx;
    struct mirror_kept kept = m->kept;
    TRY_ALLOC(kept.ids = arena_array(call->arena, kept.len + m->put.len, sizeof(*kept.ids)));
    for (size_t i = 0; i < m->kept.len; i++) {
        kept.ids[i] = m->kept.ids[i];
    }
    for (size_t i = 0; i < m->put.len; i++) {
        kept.ids[kept.len++] = m->put.list[i].id;
    }
    ctx.deadline_ns = call_patient_deadline(call);
    strict.ctx = &ctx;
    call_write_id(call, op_id);
    return mirror_delete_rest(call->gateway, strict, m->set, &kept, op_id, deleted);
}

static enum shoal_err mirror(struct call *call, const void *request, void *reply)
{
    const struct mirror_request *m = request;
    const struct collection *c = call_strict(call).collection;
    struct mirror_reply *out = reply;
    *out = (struct mirror_reply){ 0 };
    if (c->wants_key || c->groups_len > 1) {
        return err_refuse(&call->why, "shard_key: a set lies under one key");
    }
    TRY(m->put.len > 0 ? store(call, m, out) : SHOAL_OK);
    return m->has_more || out->stored.missing_len > 0 ? SHOAL_OK
                                                      : delete_rest(call, m, &out->deleted);
}

const struct handler mirror_documents_handler = {
    .summary = "Makes a set equal to these records: stores what has changed, and deletes the rest.",
    .request = &request_type,
    .reply = &reply_type,
    .in_collection = true,
    .run = mirror,
    .example =
        "{\"set\": \"faq\", \"documents\": [{\"id\": \"faq/1\", \"text\": \"We open at six.\"}]}",
};
