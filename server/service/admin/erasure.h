/* Erasure on request: every node erases what was deleted (server/node/eraser.h), and a receipt
 * tells what came of it, and which copies outside the replicas may still hold the data.
 *
 * Threads: as call.h. The call blocks. The receipt lives as long as the call. */
#ifndef SHOAL_SERVER_SERVICE_ADMIN_ERASURE_H
#define SHOAL_SERVER_SERVICE_ADMIN_ERASURE_H

#include "server/service/call.h"

struct erasure_receipt;
extern const struct json_type erasure_receipt_type;

/* The reply of the operation erase_documents. */
struct documents_erased {
    uint64_t deleted;
    const struct erasure_receipt *receipt;
};
extern const struct json_type documents_erased_type;

/* Call it after the deletion. An empty collection means all, and the catalog. A node or a store
 * that fails is told of in the receipt. SHOAL_ENOMEM, SHOAL_ETOOBIG, and the errors of the
 * module's hook `erase`. */
SHOAL_MUST_CHECK enum shoal_err erasure_run(struct call *call, struct slice collection,
                                            const struct erasure_receipt **out);
/* Does only its first step: the nodes that answer delete what has expired. Errors as node_expire.
 */
SHOAL_MUST_CHECK enum shoal_err erasure_delete_expired(struct call *call, struct slice collection);
/* Erases a further collection, and has the receipt take over each node that is not clean of it. If
 * the deletion there has failed, the receipt only becomes incomplete. */
SHOAL_MUST_CHECK enum shoal_err erasure_run_also(struct call *call, struct slice collection,
                                                 const struct erasure_receipt **receipt,
                                                 bool is_deleted);
/* For a revocation or an erasure without a receipt: has the stores of backups learn of it now, and
 * warns of those that do not. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err erasure_tell_stores(struct call *call);

#endif
