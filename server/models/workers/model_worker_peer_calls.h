/* The calls that a model worker answers for other workers (worker_peers.h): those of
 * model_transfer.h and lent_parts.h.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_MODELS_WORKERS_MODEL_WORKER_PEER_CALLS_H
#define SHOAL_SERVER_MODELS_WORKERS_MODEL_WORKER_PEER_CALLS_H

#include "server/models/workers/lent_parts.h"
#include "server/models/workers/model_cache.h"
#include "wire/message.h"

/* Appends the frame that answers a WIRE_WORKER_CALL. It may block for a second. */
SHOAL_MUST_CHECK enum shoal_err peer_call_answer(struct model_cache *cache, struct lent_parts *lent,
                                                 const struct frame *f, struct arena *arena,
                                                 struct buf *reply, struct errbuf *why);

#endif
