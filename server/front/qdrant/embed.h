/* Rest embed: the texts of a body that stand for vectors ({"text", "model"}) become vectors by the
 * generators' embedders.
 *
 * Threads: as core/call.h. */
#ifndef SHOAL_SERVER_FRONT_QDRANT_EMBED_H
#define SHOAL_SERVER_FRONT_QDRANT_EMBED_H

#include "server/front/http/call.h"
#include "server/front/qdrant/parse.h"

/* Embedding blocks; so a request over HTTP that came among those that may not is sent to the slow
 * lane, to be handled there from its beginning: SHOAL_EBUSY. To be asked before anything is counted
 * against the request, or it would be counted twice. */
SHOAL_MUST_CHECK enum shoal_err rest_embed_here(struct rest_call *call,
                                                const struct rest_documents *documents);
/* Fills the rows of all documents. SHOAL_EBUSY as rest_embed_here, for which it asks; SHOAL_EINVAL:
 * no embedder of that name is here, or its vectors do not fit; SHOAL_EUNAVAILABLE, SHOAL_ETIMEOUT,
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err rest_embed(struct rest_call *call,
                                           const struct rest_documents *documents);

#endif
