/* Citation versions: gives passages the versions of their documents.
 *
 * Only a document's head has the version, and a passage that is the head has brought it along. Any
 * other is fetched again together with its head. Both lie in one shard, so the fetch sees them at
 * one moment, and a chunk's id is made of its text. So if the chunk is still there, that version
 * has the text that was read. If not, the passage gets no version.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_RAG_CITATION_VERSIONS_H
#define SHOAL_RAG_CITATION_VERSIONS_H

#include "rag/retrieve/passages.h"

/* Sets the versions that up to PASSAGES_MAX passages lack, by one fetch. Errors are those of
 * query_fetch(). */
SHOAL_MUST_CHECK enum shoal_err citations_add_versions(const struct collection *c,
                                                       const struct query_context *ctx,
                                                       struct passage *list, size_t len,
                                                       struct errbuf *why);

#endif
