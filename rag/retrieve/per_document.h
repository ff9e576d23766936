/* Per document: a search that gives only so many passages of each document.
 *
 * Threads: any; blocks. Everything lies in ctx->arena. */
#ifndef SHOAL_RAG_RETRIEVE_PER_DOCUMENT_H
#define SHOAL_RAG_RETRIEVE_PER_DOCUMENT_H

#include "rag/retrieve/passages.h"

/* As passages_find(), with at most q->per_document passages of each document, unless that is 0. */
SHOAL_MUST_CHECK enum shoal_err per_document_find(struct gateway *g, const struct collection *c,
                                                  const struct query_context *ctx,
                                                  const struct passages_query *q,
                                                  struct passages *out, struct errbuf *why);

#endif
