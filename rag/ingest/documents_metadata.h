/* Documents metadata: a document's metadata are the fields that clients have given, over those that
 * its file says of itself. The head has the result, as "metadata". So have the other chunks while
 * it is short. Otherwise they have some short fields and the head's id
 * (base/point/shared_member.h).
 *
 * The head keeps the two apart, so that a new version of the file changes only its own fields:
 * "given_fields" is {"NAME": true, ..}, and "file_metadata" has the file's fields. In a head
 * without them, the fields stay until a client or the file replaces them.
 *
 * Private to documents*.c. Threads: pure functions. The errors are SHOAL_ENOMEM and SHOAL_ETOOBIG.
 */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_METADATA_H
#define SHOAL_RAG_INGEST_DOCUMENTS_METADATA_H

#include "rag/ingest/documents_prepare.h"

#define DOCUMENT_METADATA_MAX (1U << 20) /* bytes that a client may give */
/* A chunk has at most so many bytes of fields. */
#define CHUNK_METADATA_MAX 1024U
#define DOCUMENT_GIVEN_FIELDS "given_fields"
#define DOCUMENT_FILE_METADATA "file_metadata"

/* Each is a JSON object, or empty. */
struct document_metadata {
    struct slice all, given_fields, file;
};

/* The members of both JSON objects, either of which may be empty; those of `over` win. */
SHOAL_MUST_CHECK enum shoal_err documents_merge(struct slice under, struct slice over,
                                                struct arena *arena, struct slice *out);
/* Gives what the other chunks have under "metadata" if the document's head, which has the id
 * `head`, has `all`. Shards understand a part of it from CLUSTER_0_7 on. */
SHOAL_MUST_CHECK enum shoal_err documents_chunk_metadata(struct slice all,
                                                         const struct point_id *head,
                                                         struct arena *arena, struct slice *out);
/* Notes which fields were given with a document that is cut, and adds those of its file. */
SHOAL_MUST_CHECK enum shoal_err documents_metadata_join(struct document_in *d, struct arena *arena);
/* Gives the metadata that the version `d` has in the place of the stored ones. */
SHOAL_MUST_CHECK enum shoal_err documents_metadata_next(const struct document_in *d,
                                                        const struct document_metadata *stored,
                                                        struct arena *arena,
                                                        struct document_metadata *out);
/* Gives the fields of `change`, and takes back those that are null there; with `replaces` also all
 * others. The order of the fields alone is no change. */
SHOAL_MUST_CHECK enum shoal_err documents_metadata_change(struct slice change, bool replaces,
                                                          struct arena *arena,
                                                          struct document_metadata *m,
                                                          bool *is_changed);

#endif
