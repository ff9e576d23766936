/* Documents text: the text of a record.
 *
 * Passages have a document's words, but not its markup or the ends of its wrapped lines. So a text
 * that they do not give back is kept in the head, as the member "text" of its "original". That
 * holds for a client's own texts. What was read from a file is put together from its passages.
 *
 * Threads: any. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_TEXT_H
#define SHOAL_RAG_INGEST_DOCUMENTS_TEXT_H

#include "rag/ingest/documents.h"

/* Every list reads heads whole, so a longer text is kept only by an update or a client's original.
 */
#define DOCUMENT_TEXT_KEPT_MAX (64u << 10)
#define DOCUMENT_UPDATE_KEPT_MAX (5u << 20)

/* Gives a document that is cut the original that it needs. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err documents_keep_text(struct document_in *d, struct arena *arena);

/* Completes an update from the stored document. A new text gets the other members of the stored
 * original, and in the place of a file the type that its id implies. A new title without a text
 * gets the stored text, if that is a client's own, and then also the version to hold on to.
 * SHOAL_ENOTFOUND. It blocks. */
SHOAL_MUST_CHECK enum shoal_err documents_text_continue(struct strict_request r,
                                                        struct document_in *d);

/* Reads the text of a head's version into the request's arena. It blocks. The errors are those of
 * documents_excerpt(). */
SHOAL_MUST_CHECK enum shoal_err documents_text(struct strict_request r,
                                               const struct shard_record *head, struct slice *out);

#endif
