/* Chat answer: what is said in a chat, in the form of OpenAI's chat completions: whole, or in
 * chunks as it comes. Who says it, a language model or a collection of documents, is all the same
 * here.
 *
 * Threads: an answer belongs to the thread that runs the handler. */
#ifndef SHOAL_SERVER_FRONT_OPENAI_CHAT_ANSWER_H
#define SHOAL_SERVER_FRONT_OPENAI_CHAT_ANSWER_H

#include "base/buf.h"
#include "server/front/http/call.h"
#include "server/front/openai/chat.h"

struct chat_answer {
    struct rest_call *call;
    const struct chat_request *request;
    const char *model; /* who answers, as the answer says it */
    char id[32];
    uint64_t created;
    bool as_events;
    struct buf text;   /* of a whole answer */
    enum shoal_err rc; /* of telling the pieces */
};

/* How an answer ended. */
struct chat_end {
    const char *finish; /* a generator's word: "stop", or that it was cut */
    uint64_t prompt_tokens;
    uint64_t generated_tokens;
    struct slice citations; /* JSON; empty: none */
};

/* The request and the model's name outlive the answer. */
void chat_answer_init(struct chat_answer *a, struct rest_call *call,
                      const struct chat_request *request, const char *model);
void chat_answer_release(struct chat_answer *a);

/* Adds a piece. False: nobody listens any more, or a->rc says what failed. Nothing goes out before
 * the first piece: until then a failure has a status of its own. */
bool chat_answer_add(struct chat_answer *a, struct slice text);
/* Whether who asked has gone: a->rc is then set. To be asked now and then. */
bool chat_answer_is_unwanted(struct chat_answer *a);
/* Ends the answer: as `rc` says when it failed, which a stream that has begun is told in the place
 * of a chunk. Returns what the handler is to return. */
SHOAL_MUST_CHECK enum shoal_err chat_answer_end(struct chat_answer *a, enum shoal_err rc,
                                                const struct chat_end *end);

#endif
