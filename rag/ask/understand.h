/* Understand: makes a follow-up whole with the collection's embedder, and tells whether passages
 * have what is new in it.
 *
 * Private to the directory. Threads: that of the answer; blocks. */
#ifndef SHOAL_RAG_ASK_UNDERSTAND_H
#define SHOAL_RAG_ASK_UNDERSTAND_H

#include "rag/ask/answer_run.h"
#include "rag/question/conversation.h"

/* As conversation_resolve, of a->question. Errors as metered_embed's. */
SHOAL_MUST_CHECK enum shoal_err understand_follow_up(const struct answer_run *a,
                                                     const struct chat_message *history, size_t len,
                                                     struct follow_up *out, struct errbuf *why);
/* Tells whether a passage has a word of the question that the question before it lacks. It is true
 * if there is no such word. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err understand_has_news(struct slice question, struct slice before,
                                                    const struct passages *found,
                                                    struct arena *arena, bool *out);

#endif
