/* Source marks: keep a source from bringing back what was erased, or opening what was hidden.
 *
 * A document's own list is lost with the document, as when its file is away for a moment. So the
 * collection's settings have a mark for each document of a source that was erased or given a list:
 * {"<hash>": false} or {"<hash>": ["group:hr"]}. A mark is found by a hash of the id, since the
 * catalog lies in all zones. A file of a folder has a second one for its bytes, which follows it
 * when it is renamed. A hidden file that is stored with only one of them gets the other too.
 *
 * The call is in a collection. A mark that cannot be kept gives a warning.
 *
 * Threads: as call.h. The calls block. */
#ifndef SHOAL_RAG_BACKGROUND_SOURCE_MARKS_H
#define SHOAL_RAG_BACKGROUND_SOURCE_MARKS_H

#include "query/access_rules.h"
#include "rag/ingest/documents.h"
#include "server/service/call.h"

/* Call it after the documents have got the request's readers. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err source_marks_hide(struct call *call,
                                                  const struct documents_request *request);
/* Call it before the documents are deleted. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err source_marks_erase(struct call *call,
                                                   const struct documents_request *request);
/* For a source's request: refuses erased documents, and gives hidden ones their lists. Errors are
 * those of documents_head_fetch and collection_change. */
SHOAL_MUST_CHECK enum shoal_err source_marks_apply(struct call *call,
                                                   struct documents_request *request);
/* Marks the documents of the source with this record that have a list and no mark, as 0.4.0 left
 * them. A list that `stamps` gives does not count. Errors are those of query_scroll and
 * collection_change. */
SHOAL_MUST_CHECK enum shoal_err source_marks_adopt(struct call *call, const struct catalog_map *m,
                                                   const char *source,
                                                   const struct access_rules *stamps);

#endif
