/* Known fields: refuses a filter whose misspelt field would let everything through.
 *
 * A condition such as `must_not` holds for all documents if none has its field. So such a field
 * must be on some point that the caller may see, have a payload index, or be one that Shoal writes.
 * A field of the metadata that is named without `metadata.` is refused in any condition. So is
 * `metadata.created` if the documents have only a `created` of their own, since a short filter
 * cannot name that. A caller who sees no point is refused nothing.
 *
 * A field that has passed is remembered for some minutes, so that searches ask no shard about it.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_RAG_SERVICE_DOCUMENTS_KNOWN_FIELDS_H
#define SHOAL_RAG_SERVICE_DOCUMENTS_KNOWN_FIELDS_H

#include "rag/retrieve/passages.h"
#include "server/service/call.h"

/* What a head's payload says of its document, without the bookkeeping. It ends with NULL. */
extern const char *const known_fields_of_documents[];

/* `filter` may be NULL. SHOAL_EINVAL names the field, and the likely one. The other errors are
 * those of a scroll. */
SHOAL_MUST_CHECK enum shoal_err known_fields_check(struct call *call, const struct filter *filter);
/* The same for a filter that deletes. It relies on nothing that is remembered. */
SHOAL_MUST_CHECK enum shoal_err known_fields_check_anew(struct call *call,
                                                        const struct filter *filter);
/* The same for the `order_by` of a list, once that is known to be well-formed. */
SHOAL_MUST_CHECK enum shoal_err known_fields_check_order(struct call *call, struct slice order_by);
/* The same for the field that has the time. Without it all passages would be equally old. */
SHOAL_MUST_CHECK enum shoal_err known_fields_check_recency(struct call *call,
                                                           const struct passages_recency *recency);

#endif
