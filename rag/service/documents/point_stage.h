/* Point stage: hides the passages of a large document that is imported in several upserts, until
 * its head comes.
 *
 * Such passages have revisions (docs/internals/records.md). An upsert that brings a revision which
 * the stored head does not name also writes the document's draft, which hides it. The upsert that
 * brings the head takes the head's revisions off the draft. Hidden passages expire after a day.
 *
 * Threads: as call.h; blocks. */
#ifndef SHOAL_RAG_SERVICE_DOCUMENTS_POINT_STAGE_H
#define SHOAL_RAG_SERVICE_DOCUMENTS_POINT_STAGE_H

#include "rag/service/documents/point_import.h"

/* A passage of the upsert that has a revision. */
struct staged_passage {
    struct point_id head; /* of its document */
    struct slice owner;
    struct slice revision;
    struct slice head_payload; /* if it is the head; else empty */
};

/* Adds drafts and guards. It reorders the passages. SHOAL_EUNAVAILABLE during a rolling upgrade.
 * SHOAL_ECONFLICT: a revision is another document's. Other errors are those of query_fetch. */
SHOAL_MUST_CHECK enum shoal_err point_stage_prepare(struct point_import *import,
                                                    struct staged_passage *passages, size_t len);

#endif
