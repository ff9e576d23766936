/* Documents cut: what is given of a document, to chunks with their points.
 *
 * A file of any kind is read by extract/extract.h, in a process of its own. Its parts, each a
 * document that can be read alone, become the chunks of one.
 *
 * Private to documents*.c. Threads: any; blocks while a file is read. Everything lies in the arena.
 */
#ifndef SHOAL_SERVER_RAG_INGEST_DOCUMENTS_CUT_H
#define SHOAL_SERVER_RAG_INGEST_DOCUMENTS_CUT_H

#include "server/rag/ingest/documents_parse.h"

/* Fills in the chunks, their points and text_len, and what the document says of itself: its title,
 * unless one is given, and metadata beside those that are given. SHOAL_EUNSUPPORTED, SHOAL_ETOOBIG,
 * SHOAL_ENOMEM, and those of extract_file(). */
SHOAL_MUST_CHECK enum shoal_err documents_cut(struct document_in *d,
                                              const struct query_context *ctx, struct errbuf *why);

/* The members of both JSON objects, either of which may be empty; those of `over` win. */
SHOAL_MUST_CHECK enum shoal_err documents_merge(struct slice under, struct slice over,
                                                struct arena *arena, struct slice *out);

#endif
