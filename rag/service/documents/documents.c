/* The operations that store, update, list, count, show, check and delete documents. An id may have
 * slashes: they are escaped in a path, and stand as they are in a body. */
#include "rag/service/documents/documents.h"

#include "base/log.h"
#include "base/scope.h"
#include "query/own.h"
#include "rag/background/source_marks.h"
#include "rag/backlog.h"
#include "rag/ingest/documents_change.h"
#include "rag/ingest/documents_moved.h"
#include "rag/ingest/documents_order.h"
#include "rag/ingest/documents_text.h"
#include "rag/parts.h"
#include "rag/retrieve/word_index.h"
#include "rag/service/documents/known_fields.h"
#include "rag/service/documents/plain_id.h"
#include "rag/service/documents/strays.h"
#include "rag/service/service_store.h"
#include "shard/filter/filter_term.h"

#include <inttypes.h>

/* --- writing ---------------------------------------------------------------------------------- */

static enum shoal_err find_others(struct call *call, struct documents_request *r)
{
    size_t found = 0;
    for (struct slice rest = r->reuse_from; rest.len > 0;) {
        const char *slash = memchr(rest.data, '/', rest.len);
        const size_t len = slash == NULL ? rest.len : (size_t)(slash - rest.data);
        if (found == DOCUMENTS_OTHERS_MAX) {
            return err_refuse(&call->why, "reuse_from: at most %d collections",
                              DOCUMENTS_OTHERS_MAX);
        }
        const enum shoal_err rc = call_other_collection(call, slice_make(rest.data, len),
                                                        &r->others[found], &call->why);
        if (slash == NULL || (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND)) {
            return rc;
        }
        err_clear(&call->why);
        found += rc == SHOAL_OK;
        rest = slice_make(slash + 1, rest.len - len - 1);
    }
    return SHOAL_OK;
}

/* A collection that was made for vectors gets the word index with its first documents. Clients
 * tell by it that there may be some. */
static void index_words(struct call *call)
{
    struct errbuf trouble = { 0 };
    if (slice_from_str(call->part->embedder).len == 0 &&
        word_index_is_due(call->gateway, call->part)) {
        const enum shoal_err rc = word_index_add(call->gateway, slice_from_str(call->part->name),
                                                 &call->ctx, &trouble);
        if (rc != SHOAL_OK) {
            log_info("no word index", LOG_ERR(rc, &trouble));
        }
    }
}

/* All runs of a call have one id, so a document that one has written is not written again. */
static enum shoal_err put(struct call *call, const void *request, void *reply)
{
    uint8_t op_id[OP_ID_LEN];
    struct documents_request r = *(const struct documents_request *)request;
    r.caller = call->caller;
    r.cache = service_store_cache(call);
    TRY(find_others(call, &r));
    TRY(call->peer == service_store_peer
            ? source_marks_apply(call, &r)
            : plain_id_check_all(call_strict(call).collection, &r, call->arena));
    TRY(documents_inherit(call_strict(call), &r));
    call_write_id(call, op_id);
    TRY(documents_put(call->gateway, rag_parts(call->gateway)->ingests, call_strict(call), &r,
                      op_id, reply));
    index_words(call);
    return SHOAL_OK;
}

const struct handler put_documents_handler = {
    .summary = "Chunks, embeds and stores texts and files, replacing their previous versions.",
    .request = &documents_put_type,
    .reply = &documents_stored_type,
    .in_collection = true,
    .run = put,
    .example =
        "{\"documents\": [{\"id\": \"harbour.md\", \"text\": \"The harbour opens at six.\"}]}",
};

/* Heads are large, so each page has memory of its own. Those of tenants are only counted: for a
 * caller who sees all points, their ids would name its own documents. */
static enum shoal_err delete_matching(struct call *call, struct documents_request *r,
                                      const uint8_t op_id[OP_ID_LEN], uint64_t *deleted)
{
    SCOPED(arena_release) struct arena scratch = arena_make(call->arena->max);
    struct strict_request strict = call_strict(call);
    struct query_context ctx = call->ctx;
    struct documents_query q = { .limit = DOCUMENTS_LIST_DEFAULT,
                                 .filter = r->filter,
                                 .with_traces = true };
    uint64_t foreign = 0;
    if (strict.collection->wants_key || strict.collection->groups_len > 1) {
        return err_refuse(&call->why, "shard_key: a filter deletes under one key at a time");
    }
    TRY(known_fields_check_anew(call, r->filter));
    ctx.arena = &scratch;
    ctx.latest = true;
    ctx.deadline_ns = call_patient_deadline(call);
    strict.ctx = &ctx;
    for (bool has_next = true; has_next; arena_reset(&scratch)) {
        struct documents_page page;
        uint64_t gone = 0;
        TRY(documents_list(strict, &q, &page));
        struct document_in *list = arena_array(&scratch, q.limit, sizeof(*list));
        TRY_ALLOC(r->list = list);
        r->len = 0;
        for (size_t i = 0; i < page.len; i++) {
            list[r->len].id = page.list[i].id;
            r->len += page.list[i].tenant.len == 0;
        }
        TRY(documents_delete(call->gateway, strict, r, op_id, &gone));
        *deleted += gone;
        foreign += page.len - r->len;
        has_next = q.has_offset = page.has_next;
        q.offset = page.next;
    }
    return foreign == 0 ? SHOAL_OK
                        : call_warn(call,
                                    "matching documents of tenants were kept: %" PRIu64
                                    "; name the tenant to delete its own",
                                    foreign);
}

/* An id names no tenant's document for a caller who sees all points. The write has succeeded, so a
 * lookup that fails costs only the warning. */
static enum shoal_err warn_of_tenants(struct call *call, const struct documents_request *r,
                                      const uint64_t *found)
{
    struct strict_request strict = call_strict(call);
    struct documents_query q = { .limit = 1 };
    struct documents_page page;
    if (*found >= r->len || collection_owner(strict.collection).len > 0) {
        return SHOAL_OK;
    }
    struct scalar *ids = arena_array(call->arena, r->len, sizeof(*ids));
    TRY_ALLOC(ids);
    for (size_t i = 0; i < r->len; i++) {
        ids[i] = (struct scalar){ .kind = SCALAR_TEXT, .text = r->list[i].id };
    }
    TRY(filter_build(
        WHERE_ALL(WHERE_IN("document", ids, r->len), WHERE_NONE(WHERE_EMPTY(TENANT_MEMBER))),
        call->arena, &q.filter));
    strict.why = &(struct errbuf){ 0 };
    return documents_list(strict, &q, &page) != SHOAL_OK || page.len == 0 || !page.list->tenant.len
               ? SHOAL_OK
               : call_warn(call, "a tenant's document with such an id was left; name the tenant");
}

static enum shoal_err delete_documents(struct call *call, const void *request, void *reply)
{
    uint8_t op_id[OP_ID_LEN];
    struct documents_request r = *(const struct documents_request *)request;
    r.cache = service_store_cache(call);
    call_write_id(call, op_id);
    if (r.filter != NULL) {
        return delete_matching(call, &r, op_id, reply);
    }
    TRY(documents_delete(call->gateway, call_strict(call), &r, op_id, reply));
    TRY(strays_delete_if_imported(call, &r));
    return warn_of_tenants(call, &r, reply);
}

const struct handler delete_documents_handler = {
    .summary = "Deletes documents with all their chunks, by their ids, by a filter, or all.",
    .request = &documents_delete_type,
    .reply = &documents_deleted_type,
    .in_collection = true,
    .run = delete_documents,
    .example = "{\"documents\": [\"old.md\"]}",
};

/* The documents of an update that have a text, or those that have none. */
struct update_half {
    struct documents_request request;
    struct document_in *list;
    struct documents_stored stored;
};

static enum shoal_err split_update(struct call *call, const struct documents_request *r,
                                   struct update_half halves[2])
{
    struct strict_request strict = call_strict(call);
    struct query_context ctx = call->ctx;
    struct documents_in distinct;
    ctx.latest = true;
    strict.ctx = &ctx;
    TRY(documents_prepare_delete(r, call->arena, &distinct));
    if (distinct.len < r->len) {
        (void)err_refuse(&call->why, "documents: an id is there twice");
        return SHOAL_EINVAL;
    }
    for (size_t k = 0; k < 2; k++) {
        halves[k] = (struct update_half){ .request.defers = r->defers, .request.given = r->given };
        halves[k].list = arena_array(call->arena, r->len, sizeof(*r->list));
        TRY_ALLOC(halves[k].request.list = halves[k].list);
    }
    for (size_t i = 0; i < r->len; i++) {
        struct document_in d = r->list[i];
        TRY(documents_text_continue(strict, &d));
        struct update_half *half = &halves[d.text.data != NULL];
        d.place = i;
        half->list[half->request.len++] = d;
    }
    return SHOAL_OK;
}

static enum shoal_err update(struct call *call, const void *request, void *reply)
{
    const struct documents_request *r = request;
    struct documents_stored *out = reply;
    struct update_half halves[2];
    TRY(split_update(call, r, halves));
    if (halves[1].request.len > 0) {
        TRY(put(call, &halves[1].request, &halves[1].stored));
    }
    if (halves[1].stored.missing_len > 0) {
        *out = halves[1].stored;
        return SHOAL_OK;
    }
    if (halves[0].request.len > 0) {
        TRY(documents_change(call->gateway, call_strict(call), &halves[0].request, call->drawn_id,
                             &halves[0].stored));
    }
    *out = halves[1].stored;
    TRY_ALLOC(out->list = arena_array(call->arena, r->len, sizeof(*out->list)));
    out->len = r->len;
    for (const struct update_half *half = halves; half < halves + 2; half++) {
        for (size_t i = 0; i < half->stored.len; i++) {
            out->list[half->list[i].place] = half->stored.list[i];
        }
    }
    for (const struct document_in *d = r->list; d < r->list + r->len; d++) {
        const struct documents_request one = { .list = d, .len = 1, .readers = d->readers };
        TRY(d->readers.len > 0 ? source_marks_hide(call, &one) : SHOAL_OK);
    }
    return SHOAL_OK;
}

const struct handler update_documents_handler = {
    .summary = "Changes the texts or fields of stored documents, which keep all else.",
    .request = &documents_update_type,
    .reply = &documents_stored_type,
    .in_collection = true,
    .run = update,
    .example = "{\"documents\": [{\"id\": \"harbour.md\", \"metadata\": {\"year\": 2020}}]}",
};

static enum shoal_err set_readers(struct call *call, const void *request, void *reply)
{
    TRY(documents_change_alike(call->gateway, call_strict(call), request, call->drawn_id, reply));
    TRY(source_marks_hide(call, request));
    return warn_of_tenants(call, request, reply);
}

const struct handler set_readers_handler = {
    .summary = "Changes who may read documents, without embedding them again.",
    .request = &documents_readers_type,
    .reply = &documents_changed_type,
    .in_collection = true,
    .run = set_readers,
    .example = "{\"documents\": [\"harbour.md\"], \"readers\": \"everybody\"}",
};

static enum shoal_err set_metadata(struct call *call, const void *request, void *reply)
{
    TRY(documents_change_alike(call->gateway, call_strict(call), request, call->drawn_id, reply));
    return warn_of_tenants(call, request, reply);
}

const struct handler set_metadata_handler = {
    .summary = "Changes the metadata of documents, without embedding them again.",
    .request = &documents_metadata_type,
    .reply = &documents_changed_type,
    .in_collection = true,
    .run = set_metadata,
    .example = "{\"documents\": [\"harbour.md\"], \"metadata\": {\"author\": \"Ann\"}}",
};

/* --- reading ---------------------------------------------------------------------------------- */

static enum shoal_err get_backlog(struct call *call, const void *request, void *reply)
{
    struct collection *c = NULL;
    (void)request;
    call->ctx.latest = true;
    const enum shoal_err rc = call_collection(call, &c);
    return rc == SHOAL_OK ? backlog_status(call->gateway, c, &call->ctx, reply) : rc;
}

const struct handler get_backlog_handler = {
    .summary = "Reports how many passages are not embedded yet, and the estimated time left.",
    .reply = &backlog_status_type,
    .run = get_backlog,
};

static enum shoal_err check(struct call *call, const void *request, void *reply)
{
    return documents_check(call_strict(call), request, reply);
}

const struct handler check_documents_handler = {
    .summary = "Checks which documents are stored with the given hashes.",
    .request = &documents_check_type,
    .reply = &documents_unchanged_type,
    .in_collection = true,
    .run = check,
    .example = "{\"documents\": [{\"id\": \"harbour.md\", \"hash\": \"1\"}]}",
};

static enum shoal_err list(struct call *call, const void *request, void *reply)
{
    const struct documents_query *q = request;
    TRY(known_fields_check(call, q->filter));
    struct documents_page *page = reply;
    struct errbuf trouble = { 0 };
    TRY(documents_list(call_strict(call), q, page));
    TRY(known_fields_check_order(call, q->order_by));
    /* Without it later lists are only slow. */
    if (page->wants_index && !gateway_is_sealed(call->gateway, slice_from_str(call->part->name))) {
        const enum shoal_err rc = documents_index_times(
            call->gateway, slice_from_str(call->part->name), true, &call->ctx, &trouble);
        if (rc != SHOAL_OK) {
            log_info("no index of times", LOG_ERR(rc, &trouble));
        }
    }
    return SHOAL_OK;
}

const struct handler list_documents_handler = {
    .summary = "Gets documents by their ids, or lists a page of those that match, in an order.",
    .request = &documents_query_type,
    .reply = &documents_page_type,
    .in_collection = true,
    .run = list,
    .example = "{\"limit\": 10}",
};

static enum shoal_err count(struct call *call, const void *request, void *reply)
{
    const struct filter *filter = ((const struct documents_query *)request)->filter;
    TRY(known_fields_check(call, filter));
    return documents_count(call_strict(call), filter, reply);
}

const struct handler count_documents_handler = {
    .summary = "Counts the documents that match a filter.",
    .request = &documents_count_type,
    .reply = &documents_counted_type,
    .in_collection = true,
    .run = count,
    .example = "{}",
};

static enum shoal_err refuse_offset(struct call *call)
{
    return err_set(&call->why, SHOAL_EINVAL, "offset: must be the \"next_offset\" of a page");
}

static enum shoal_err get_documents(struct call *call, const void *request, void *reply)
{
    const struct call_options *o = &call->options;
    struct documents_query q = { .limit = o->limit == 0 ? DOCUMENTS_LIST_DEFAULT : o->limit,
                                 .has_offset = o->offset.len > 0 };
    struct collection *c = NULL;
    (void)request;
    if (q.has_offset && point_id_parse(o->offset, &q.offset) != SHOAL_OK) {
        return refuse_offset(call);
    }
    const enum shoal_err rc = call_collection(call, &c);
    return rc == SHOAL_OK ? list(call, &q, reply) : rc;
}

const struct handler get_documents_handler = {
    .summary = "Lists a page of the documents.",
    .reply = &documents_page_type,
    .run = get_documents,
};

static enum shoal_err show(struct call *call, const void *request, void *reply)
{
    const struct show_request *r = request;
    struct document_view *view = reply;
    const enum shoal_err rc = documents_show(call_strict(call), r->document, r->part, r->with_text,
                                             view);
    if (rc != SHOAL_OK || r->skip >= view->chunks_len) {
        view->chunks_len = 0;
        return rc;
    }
    const size_t rest = view->chunks_len - r->skip;
    view->chunks += r->skip;
    view->chunks_len = r->limit > 0 && r->limit < rest ? r->limit : rest;
    view->chunks_left = rest - view->chunks_len;
    return SHOAL_OK;
}

const struct handler show_document_handler = {
    .summary = "Shows the document that the body names, with the passages of one of its parts.",
    .request = &show_request_type,
    .reply = &document_view_type,
    .in_collection = true,
    .run = show,
    .example = "{\"document\": \"harbour.md\"}",
};

static enum shoal_err get_document(struct call *call, const void *request, void *reply)
{
    struct collection *c = NULL;
    struct point_id part = point_id_num(0);
    (void)request;
    if (call->options.offset.len > 0 &&
        (point_id_parse(call->options.offset, &part) != SHOAL_OK || part.kind != POINT_ID_NUM ||
         part.value.num > DOCUMENT_PARTS_MAX)) {
        return refuse_offset(call);
    }
    const struct show_request r = { .document = call->names[1],
                                    .part = (uint32_t)part.value.num,
                                    .with_text = true };
    const enum shoal_err rc = call_collection(call, &c);
    return rc == SHOAL_OK ? show(call, &r, reply) : rc;
}

const struct handler get_document_handler = {
    .summary = "Shows a document with its text, and with the passages of one of its parts.",
    .reply = &document_view_type,
    .run = get_document,
};
