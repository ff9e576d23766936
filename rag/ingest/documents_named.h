/* Documents named: filters for the passages of some documents, and the document that a path means.
 *
 * Threads: any; blocks. Everything lies in ctx->arena. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_NAMED_H
#define SHOAL_RAG_INGEST_DOCUMENTS_NAMED_H

#include "base/err.h"
#include "query/query.h"
#include "server/documents/layout.h"

#include <stddef.h>

/* The id without the folders that it may begin with. */
struct slice document_file(struct slice id);

/* Passages of this document that match `filter`. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_only(struct slice document, const struct filter *filter,
                                               struct arena *arena, const struct filter **out);

/* Passages that match `filter`, and whose document has this id or fits it as a glob. Unlike those
 * of base/glob.h, the glob may begin in any folder, has "{a,b}", and is inverted by a leading "!".
 * SHOAL_EINVAL, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_glob(struct slice glob, const struct filter *filter,
                                               struct arena *arena, const struct filter **out,
                                               struct errbuf *why);

/* Unless *name is an id, replaces it by that of the document which has it as its source, or as the
 * end of its path. It stays if there is none. SHOAL_EINVAL: there are several. */
SHOAL_MUST_CHECK enum shoal_err documents_resolve(const struct collection *c,
                                                  const struct query_context *ctx,
                                                  const struct filter *filter, struct slice *name,
                                                  struct errbuf *why);

#endif
