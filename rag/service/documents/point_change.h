/* Point change: judges what an upsert or an edit of payloads does to one point of a document.
 *
 * The *bookkeeping* is the members by which a document's points are found, hidden and deleted
 * together. An edit must leave them as they are. An upsert may bring the point of another version
 * of the same document, as an import does.
 *
 * Threads: pure functions. */
#ifndef SHOAL_RAG_SERVICE_DOCUMENTS_POINT_CHANGE_H
#define SHOAL_RAG_SERVICE_DOCUMENTS_POINT_CHANGE_H

#include "query/query.h"

/* Gives whether an op that edits payloads can change the bookkeeping of any point. An op that the
 * shards will refuse cannot. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err point_change_may_matter(const struct op *op, struct arena *arena,
                                                        bool *out);
/* Checks the payload that an op gives to a stored point of `c`; `place` is the point's in an
 * upsert. *is_ours says whether it belongs to a document. SHOAL_EINVAL; errors of payload_edit_run.
 */
SHOAL_MUST_CHECK enum shoal_err point_change_check(const struct collection *c, const struct op *op,
                                                   size_t place, const struct shard_record *stored,
                                                   struct arena *arena, bool *is_ours,
                                                   struct errbuf *why);

#endif
