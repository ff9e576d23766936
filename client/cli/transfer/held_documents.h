/* Held documents: the passages of an import, which wait in a temporary file until all input is
 * read.
 *
 * An export lists points by their ids, so a document's passages may lie anywhere in it. They are
 * sorted by document here, and checked against the lists in its head and parts
 * (docs/internals/records.md). All points of a document lie in one shard, so one request makes a
 * small one visible at once. A large one has revisions, which the server hides until the head comes
 * (rag/service/documents/point_stage.h), so its head goes last.
 *
 * Threads: one. */
#ifndef SHOAL_CLIENT_CLI_HELD_DOCUMENTS_H
#define SHOAL_CLIENT_CLI_HELD_DOCUMENTS_H

#include "client/cli/transfer/batch.h"

#include <stdio.h>

/* It begins zeroed. */
struct held_documents {
    FILE *file;
    uint64_t file_bytes;
    struct held_passage *passages;
    size_t len, cap;
    uint64_t first_position; /* of the first passage */

    uint64_t sent, incomplete; /* documents */
    uint64_t left_out;         /* passages of incomplete documents, or of replaced versions */
    uint64_t lack_originals;   /* documents that have had one */
};

void held_documents_release(struct held_documents *h);

/* Keeps a copy of the point if it is a passage of a document. SHOAL_EIO, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err held_documents_take(struct held_documents *h,
                                                    const struct row_point *p, bool *is_taken,
                                                    struct errbuf *why);
/* Adds the documents to the batch. One that lacks passages gets a warning, and is left out unless
 * `takes_incomplete`. */
SHOAL_MUST_CHECK enum shoal_err held_documents_send(struct held_documents *h, struct point_batch *b,
                                                    bool takes_incomplete, struct errbuf *why);

#endif
