/* Translate: has the default language model put a question into English, so that English passages
 * can be searched for it. The default embedder and the search by words do not cross languages.
 *
 * A small model often gets the sense wrong, but most of the words right. So a translation only
 * finds passages. Whether they answer is judged by the question as it was asked.
 *
 * Private to the directory. Threads: that of the answer; blocks. */
#ifndef SHOAL_SERVER_RAG_ANSWER_TRANSLATE_H
#define SHOAL_SERVER_RAG_ANSWER_TRANSLATE_H

#include "server/models/routing/model_router.h"

/* A longer question is not translated. */
#define TRANSLATE_BYTES_MAX 400

/* The translation lies in ctx->arena. It is empty if the model's reply is not English. Tokens are
 * counted and errors returned as by alias_chat_text. */
SHOAL_MUST_CHECK enum shoal_err translate_to_english(struct model_router *models,
                                                     const struct query_context *ctx,
                                                     struct slice question, struct slice *out,
                                                     uint64_t *generated_tokens,
                                                     struct errbuf *why);

#endif
