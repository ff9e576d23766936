/* Documents commit: the one op by which revisions of a document take the place of others
 * (docs/internals/records.md).
 *
 * Private to documents*.c. Threads: as the request. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_COMMIT_H
#define SHOAL_RAG_INGEST_DOCUMENTS_COMMIT_H

#include "rag/ingest/documents_draft.h"

/* Returns whether a change of the document has to go through its draft, whatever its size. */
bool documents_needs_draft(const struct stored_document *s);
/* Makes the condition for the heads and for the points that they name. A client can write any list
 * into a head, so a point must also name one of these documents. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_own_points(const struct stored_document *list, size_t len,
                                                     struct arena *arena,
                                                     const struct filter **out);

struct document_commit {
    struct upsert_points points; /* The head is among them, and there is room for one more. */
    struct revision_list next;   /* that count from now on */
    const uint8_t *op_id;        /* NULL: a random one */
    struct query_written written;
};
/* Writes the points, hides all other revisions, and ends the draft's upload. The caller sweeps
 * afterwards. SHOAL_EEXISTS: plan again. */
SHOAL_MUST_CHECK enum shoal_err documents_commit(struct documents_writer *w,
                                                 struct stored_document *s,
                                                 struct document_commit *commit,
                                                 struct errbuf *why);

#endif
