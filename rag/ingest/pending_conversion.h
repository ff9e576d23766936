/* Pending conversion: what the head of a document keeps when its file has missed its converter.
 *
 *     "pending_conversion": {"ticket", "since_ms", "tried_ms", "due_ms", "name", "title", ..}
 *
 * The ticket names the payer and the owner (server/auth/ticket.h), and has an index. The times are
 * counted from 1970. The other members are what the sender gave and the head does not tell. The
 * file is the head's attachment, even if it is not kept as an original; nothing serves it then.
 *
 * The head is the only record, so it goes through restarts, moves and backups, and ends when the
 * document is replaced or deleted. rag/ingest/conversion_job.h makes the retries.
 *
 * Threads: any; blocks. Everything lies in the context's arena. */
#ifndef SHOAL_RAG_INGEST_PENDING_CONVERSION_H
#define SHOAL_RAG_INGEST_PENDING_CONVERSION_H

#include "rag/ingest/documents_store.h"

#define PENDING_CONVERSION "pending_conversion"
#define PENDING_CONVERSION_TICKET PENDING_CONVERSION ".ticket"

/* Gives the member and a warning to the batch's documents that have missed their converter. If a
 * retry cannot be arranged, the warning says why. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pending_conversions_note(struct documents_batch *b,
                                                         const struct documents_request *request);
/* Tells the job of them, once they are stored. */
void pending_conversions_wake(const struct documents_batch *b);

/* Makes the condition for heads that are due, or were last tried before `started_ms`. Without a
 * converter, a gateway gets only those that are to be given up. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pending_conversions_filter(struct gateway *g, uint64_t started_ms,
                                                           struct arena *arena,
                                                           const struct filter **out);

/* Converts the file of a head that was found with its payload, and replaces the document unless
 * that has changed meanwhile. After a failure it sets a later time, or gives up. An error means
 * that the head is still due. The collection is the ticket's owner's, under one shard key. */
SHOAL_MUST_CHECK enum shoal_err pending_conversion_retry(struct gateway *g, struct strict_request r,
                                                         const struct shard_record *found,
                                                         const uint8_t op_id[OP_ID_LEN]);

#endif
