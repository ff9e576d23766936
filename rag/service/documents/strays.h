/* Strays: passages that an unfinished import has brought, and that no head names.
 *
 * The migration deletes them when the import can no longer go on (rag/migrate/import_record.h). A
 * deletion of their document does not wait for that.
 *
 * Threads: as call.h; blocks. */
#ifndef SHOAL_RAG_SERVICE_DOCUMENTS_STRAYS_H
#define SHOAL_RAG_SERVICE_DOCUMENTS_STRAYS_H

#include "rag/ingest/documents.h"
#include "server/service/call.h"

/* Deletes what is left of the request's documents, which have just been deleted. It reads all
 * points of the caller. Errors are those of query_scroll and query_write_guarded. */
SHOAL_MUST_CHECK enum shoal_err strays_delete(struct call *call,
                                              const struct documents_request *request);
/* The same, but only while an import may be going on. */
SHOAL_MUST_CHECK enum shoal_err strays_delete_if_imported(struct call *call,
                                                          const struct documents_request *request);

#endif
