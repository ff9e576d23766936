/* Point writes: keeps documents whole under the routes of points (`write_points` of
 * server/module.h).
 *
 * A write that may touch a document looks at its points first. People's own points, and writes that
 * leave the bookkeeping as it is (point_change.h), pass unchanged.
 *
 *     a deletion of a head               deletes the document
 *     ... of the first point of a part   is refused, unless the head goes too
 *     an upsert of another such point    also deletes what only the stored one names
 *     a change of the bookkeeping        is refused
 *
 * A filter is evaluated when its op is applied, and may then meet newer documents and hidden
 * points. So the op itself leaves out all that looks like a passage. Those points follow page by
 * page, as they were seen.
 *
 * Threads: as call.h; blocks. */
#ifndef SHOAL_RAG_SERVICE_DOCUMENTS_POINT_WRITES_H
#define SHOAL_RAG_SERVICE_DOCUMENTS_POINT_WRITES_H

#include "server/service/call.h"

/* SHOAL_EINVAL: it would break a document. Other errors are those of query_write and
 * documents_delete. */
SHOAL_MUST_CHECK enum shoal_err point_writes_run(struct call *call, const struct collection *c,
                                                 const struct op *op, struct query_written *out);

#endif
