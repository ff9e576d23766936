/* Documents look: compares a batch with what is stored, before anything is embedded. So a document
 * that has not changed costs neither a vector nor a write, and one that will be refused costs no
 * tokens.
 *
 * Private to documents*.c. Threads: as the request. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_LOOK_H
#define SHOAL_RAG_INGEST_DOCUMENTS_LOOK_H

#include "rag/ingest/documents_store.h"

/* Gives the request a copy of its list, in which each update has the title and the type of its
 * stored version unless it names others. Its text is cut and embedded by these. */
SHOAL_MUST_CHECK enum shoal_err documents_complete_updates(const struct documents_batch *b,
                                                           struct documents_request *request,
                                                           struct errbuf *why);
/* Gives each document of the batch its stored head. */
SHOAL_MUST_CHECK enum shoal_err documents_find_heads(struct documents_batch *b, struct errbuf *why);
/* Also finds the documents and parts that are stored as they are. Errors are those of
 * documents_facts_next and documents_look_at_part, by documents_refuse. */
SHOAL_MUST_CHECK enum shoal_err documents_look(struct documents_batch *b, struct errbuf *why);

#endif
