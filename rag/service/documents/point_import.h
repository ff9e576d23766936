/* Point import: what an upsert needs if it brings new passages of documents, as `shoal import`
 * does.
 *
 * Threads: as call.h; blocks. */
#ifndef SHOAL_RAG_SERVICE_DOCUMENTS_POINT_IMPORT_H
#define SHOAL_RAG_SERVICE_DOCUMENTS_POINT_IMPORT_H

#include "server/gateway/gateway.h"

struct point_guards {
    struct shard_guard *list;
    size_t len, cap;
};

/* Notes the import (rag/migrate/import_record.h). A passage that names no readers gets those of its
 * document's stored head, which then guards the op. So an export of an open version does not open a
 * document that was closed since. The op's new payloads lie in the context's arena. Errors are
 * those of query_fetch and import_record_renew. */
SHOAL_MUST_CHECK enum shoal_err point_import_prepare(struct gateway *g, const struct collection *c,
                                                     const struct query_context *ctx, struct op *op,
                                                     struct point_guards *guards,
                                                     struct errbuf *why);

#endif
