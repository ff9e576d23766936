/* Ask reply: the reply to a question as JSON, event by event, handed to whoever listens. ask.h
 * lists the events.
 *
 * Private to ask*.c. Threads: that of the answer. */
#ifndef SHOAL_SERVER_RAG_ANSWER_ASK_REPLY_H
#define SHOAL_SERVER_RAG_ANSWER_ASK_REPLY_H

#include "base/err.h"
#include "server/models/model_router.h"
#include "server/rag/answer/ask.h"
#include "server/rag/answer/evidence.h"
#include "server/rag/retrieve/passages.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ASK_SAID_MAX 256

struct ask_reply {
    const struct ask_listener *listener;
    bool stopped; /* it went away: nothing more is handed out */
};

/* Something that the answer says, and on what ground. */
struct ask_said {
    size_t begin; /* in the answer's text */
    size_t end;
    size_t cited; /* which of the cited passages */
    bool supported;
    float support;      /* 0..1 */
    struct slice quote; /* of that passage */
};

/* Everything that is told at the end. */
struct ask_outcome {
    const struct passages *passages;
    const uint32_t *cited; /* indexes in passages->list */
    size_t cited_len;
    struct slice answer;
    const struct ask_said *said;
    size_t said_len;
    const struct slice *notes; /* what the reader should know besides */
    size_t notes_len;
    struct evidence evidence;
    bool abstained;
    const struct generate_stats *stats;
    uint64_t prompt_ns, first_token_ns, total_ns;
};

SHOAL_MUST_CHECK enum shoal_err ask_reply_passages(struct ask_reply *e, const struct passages *p);
SHOAL_MUST_CHECK enum shoal_err ask_reply_token(struct ask_reply *e, struct slice text);
SHOAL_MUST_CHECK enum shoal_err ask_reply_citations(struct ask_reply *e,
                                                    const struct ask_outcome *o);
SHOAL_MUST_CHECK enum shoal_err ask_reply_done(struct ask_reply *e, const struct ask_outcome *o);
void ask_reply_error(struct ask_reply *e, enum shoal_err rc, const struct errbuf *why);

#endif
