/* Backfill: gives points the vector that they lack while a collection has two embedders
 * (standby.h).
 *
 * A pass scrolls through the points that have a text and only one of the two vectors, and embeds
 * them as documents_embed.h would. Each write is guarded by the versions that were read, so a point
 * that was replaced or deleted meanwhile stays as it is. The points are the only record of
 * progress: any gateway can begin a pass at any time, and passes go on until the standby is gone.
 *
 * Threads: the thread of server/gateway/background.h. */
#ifndef SHOAL_SERVER_RAG_INGEST_BACKFILL_H
#define SHOAL_SERVER_RAG_INGEST_BACKFILL_H

#include "server/gateway/background.h"

/* Makes one pass over each collection that has a standby embedder, in the order of their names. */
uint64_t backfill_round(struct background *b);

#endif
