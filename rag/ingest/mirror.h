/* Mirror: what makes a set equal to a list of records, beside storing them.
 *
 * A document belongs to the set that its head names. The server keeps no state between the requests
 * of one mirror: the last one names the records that the earlier ones have stored.
 *
 * Threads: any; each call blocks. */
#ifndef SHOAL_RAG_INGEST_MIRROR_H
#define SHOAL_RAG_INGEST_MIRROR_H

#include "rag/ingest/documents.h"

/* The documents of a set that stay. */
struct mirror_kept {
    struct slice *ids;
    size_t len;
    struct slice from, before; /* All ids outside these bounds stay too. Empty: no bound. */
};

/* Checks that no other set has the id of one of the request's documents. SHOAL_ECONFLICT. */
SHOAL_MUST_CHECK enum shoal_err mirror_check_ids(struct strict_request r, struct slice set,
                                                 const struct documents_request *request);
/* Deletes the caller's other documents of the set, and counts them. It sorts kept->ids. */
SHOAL_MUST_CHECK enum shoal_err mirror_delete_rest(struct gateway *g, struct strict_request r,
                                                   struct slice set, const struct mirror_kept *kept,
                                                   const uint8_t op_id[OP_ID_LEN],
                                                   uint64_t *deleted);

#endif
