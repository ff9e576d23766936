/* Embed queries: texts whose vectors are used once. A worker cuts a text that is too long, while
 * many providers refuse it. Such a text is cut here, so that both have the same result.
 *
 * Threads: the request's thread. */
#ifndef SHOAL_RAG_EMBED_QUERIES_H
#define SHOAL_RAG_EMBED_QUERIES_H

#include "models/routing/metered.h"

/* As metered_embed. After a refusal the longest texts are halved, and *out marks them as cut. */
SHOAL_MUST_CHECK enum shoal_err embed_queries(struct model_router *router,
                                              const struct query_context *ctx,
                                              const struct metered_texts *texts,
                                              struct embed_result *out, struct errbuf *why);

/* Returns whether an embedder's error may be about its texts, or about how many they are. */
static inline bool embed_is_refusal(enum shoal_err rc)
{
    return rc == SHOAL_EINVAL || rc == SHOAL_ETOOBIG;
}

#endif
