/* Parallel: which word of the last question a follow-up replaces.
 *
 * After "What does a ticket of the museum cost for adults?", "And children?" is asked of the ticket
 * still. conversation.h puts the new word in the place of the subject, for it knows no meanings.
 * The embedder knows that children are like adults, in any language that it knows. If it finds no
 * word that is clearly the likest, the question stays as it is.
 *
 * Private to the directory. Threads: that of the answer; blocks. */
#ifndef SHOAL_SERVER_RAG_ANSWER_PARALLEL_H
#define SHOAL_SERVER_RAG_ANSWER_PARALLEL_H

#include "server/models/metered.h"
#include "server/rag/answer/conversation.h"

/* May change f->question, whose text then lies in ctx->arena. Errors as metered_embed's. */
SHOAL_MUST_CHECK enum shoal_err parallel_replace(struct model_router *models,
                                                 const struct collection *c,
                                                 const struct query_context *ctx,
                                                 struct follow_up *f, struct errbuf *why);

#endif
