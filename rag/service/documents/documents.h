/* The operations on documents. Their requests and replies are the structs of
 * rag/ingest/documents.h, whose JSON is described in documents_json.c and
 * documents_replies.c.
 *
 * Threads: all of this is constant. */
#ifndef SHOAL_RAG_SERVICE_DOCUMENTS_DOCUMENTS_H
#define SHOAL_RAG_SERVICE_DOCUMENTS_DOCUMENTS_H

#include "rag/ingest/documents.h"
#include "server/service/call.h"

struct show_request {
    struct slice document;
    uint32_t part;
    uint32_t skip, limit; /* of the part's passages; a limit of 0 is none */
    bool with_text;
};

/* Each of these reads a struct documents_request. */
extern const struct json_type documents_put_type, documents_check_type, documents_delete_type,
    documents_readers_type, documents_metadata_type, documents_update_type;
extern const struct json_type documents_query_type, documents_count_type, show_request_type;

/* Reads the member "documents" of a request that stores some. Each has the document_new_type. */
SHOAL_MUST_CHECK enum shoal_err documents_take_new(struct json_reader *r, struct json_value body,
                                                   struct documents_request *out);
extern const struct json_type document_new_type;
/* These describe a new document and an update, both without the id. */
extern const struct json_type document_content_type, document_changes_type;
extern const struct handler put_documents_handler, update_documents_handler,
    delete_documents_handler;

/* The member of a write that rag/front/v1/first_write.c reads before the others. */
extern const struct json_type documents_create_type;
#define DOCUMENTS_CREATE_KEY JSON_FIELD_BY_OPT("create", documents_create_type)

extern const struct json_type documents_stored_type, document_outcome_type,
    documents_unchanged_type;
extern const struct json_type documents_deleted_type, documents_changed_type,
    documents_counted_type; /* a uint64_t */
extern const struct json_type documents_page_type, document_view_type;
/* Requests have these too: a struct slice with a JSON object, and the offset of a page. */
extern const struct json_type documents_object_type, documents_offset_type;

#endif
