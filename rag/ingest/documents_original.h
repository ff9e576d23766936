/* Documents original: the bytes of the file that a document was read from.
 *
 * They are the attachment of the document's head (OP_ATTACH). So they are replicated, backed up and
 * moved with their shard, and go when the head is deleted or replaced, by whichever request. No
 * search, filter or count reads them.
 *
 * They are written when the document is whole, and then its head gets the member "file". A gateway
 * that dies in between leaves a document without an original.
 *
 * Private to documents*.c. Threads: as the request. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_ORIGINAL_H
#define SHOAL_RAG_INGEST_DOCUMENTS_ORIGINAL_H

#include "rag/ingest/documents_store.h"

/* Keeps the file of a document that has just been stored, if it has one and that can be kept. It
 * sets d->kept_file then. `c` has one group of shards. */
SHOAL_MUST_CHECK enum shoal_err documents_keep_original(const struct documents_batch *b,
                                                        const struct collection *c,
                                                        struct document_in *d, struct errbuf *why);

/* Gives the document's warnings, and one more if its file was to be kept and could not be.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_warn_of_original(const struct documents_batch *b,
                                                           const struct document_in *d,
                                                           struct slice *warnings);

#endif
