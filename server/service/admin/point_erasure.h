/* Point erasure: the operation that erases points by their ids, and the entries by which restores
 * learn what was erased (server/directory/protections.h).
 *
 * Threads: as call.h. The call blocks. */
#ifndef SHOAL_SERVER_SERVICE_ADMIN_POINT_ERASURE_H
#define SHOAL_SERVER_SERVICE_ADMIN_POINT_ERASURE_H

#include "server/service/call.h"

/* Call it after deleting these documents from call->part, whether or not they were there. Errors
 * are those of protection_log_write and protected_points_check. */
SHOAL_MUST_CHECK enum shoal_err erasure_log_documents(struct call *call, const struct slice *ids,
                                                      size_t len);
/* Call it before deleting the points of a filter, whose ids are never used again. */
SHOAL_MUST_CHECK enum shoal_err erasure_log_matching(struct call *call, const struct collection *c,
                                                     const struct filter *filter);

#endif
