/* The operation that deletes documents and erases them (server/service/admin/erasure.h). */
#include "base/scope.h"
#include "rag/background/retention.h"
#include "rag/background/source_marks.h"
#include "rag/service/documents/documents.h"
#include "rag/service/documents/strays.h"
#include "server/auth/internal_collection.h"
#include "server/service/admin/erasure.h"
#include "server/service/admin/point_erasure.h"

/* Uploads and stored responses may repeat the documents. */
static enum shoal_err erase_retained(struct call *call, const struct documents_request *request,
                                     const struct erasure_receipt **receipt)
{
    const struct catalog_map *m = call_map(call);
    TRY_ALLOC(m);
    for (size_t i = 0; i < m->collections_len; i++) {
        const struct slice name = slice_from_str(m->collections[i]->name);
        if (!collection_is_internal(name)) {
            continue;
        }
        const enum shoal_err deleted = retention_forget(call, name, request);
        const enum shoal_err erased = erasure_run_also(call, name, receipt, deleted == SHOAL_OK);
        if (erased == SHOAL_ENOMEM) {
            return erased;
        }
        if (deleted != SHOAL_OK || erased != SHOAL_OK) {
            TRY(call_warn(call, "uploads and responses in `%s` were not erased: %s", name.data,
                          err_why(&call->why, deleted != SHOAL_OK ? deleted : erased)));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err log_erased(struct call *call, const struct documents_request *request)
{
    struct slice *ids = arena_array(call->arena, request->len + 1, sizeof(*ids));
    TRY_ALLOC(ids);
    for (size_t i = 0; i < request->len; i++) {
        ids[i] = request->list[i].id;
    }
    return erasure_log_documents(call, ids, request->len);
}

static enum shoal_err erase_documents(struct call *call, const void *request, void *reply)
{
    const struct documents_request *documents = request;
    struct documents_erased *out = reply;
    uint8_t op_id[OP_ID_LEN];
    if (documents->filter != NULL) {
        return err_refuse(&call->why, "filter: documents are erased by their ids");
    }
    for (size_t i = 0; i < documents->len; i++) {
        if (documents->list[i].has_if_version) {
            return err_refuse(&call->why, "if_version: an erasure takes all versions");
        }
    }
    call_write_id(call, op_id);
    TRY(source_marks_erase(call, documents));
    TRY(documents_delete(call->gateway, call_strict(call), documents, op_id, &out->deleted));
    TRY(strays_delete(call, documents));
    TRY(log_erased(call, documents));
    if (out->deleted < documents->len) {
        TRY(call_warn(call, "some documents were not found: they are gone already, or have "
                            "another owner or shard key, and then stay"));
    }
    TRY(erasure_run(call, slice_from_str(call->part->name), &out->receipt));
    return erase_retained(call, documents, &out->receipt);
}

const struct handler erase_documents_handler = {
    .summary = "Deletes documents, erases them from the disks of all nodes, and returns a receipt.",
    .request = &documents_delete_type,
    .reply = &documents_erased_type,
    .in_collection = true,
    .run = erase_documents,
    .example = "{\"documents\": [\"old.md\"]}",
};
