/* Questions: how any front has a question answered from documents.
 *
 * Threads: as call.h; service_ask blocks until the answer has ended. */
#ifndef SHOAL_RAG_SERVICE_INFERENCE_QUESTIONS_H
#define SHOAL_RAG_SERVICE_INFERENCE_QUESTIONS_H

#include "base/json/json_record.h"
#include "rag/ask/ask.h"
#include "server/service/call.h"

/* Is given each event of an answer. Returning false ends the answer. */
typedef bool service_answer_fn(void *arg, const struct answer_event *event);

/* Answers from call->part, or else from call->collection. The question is held to the collection's
 * strict mode, and the answer to the caller's budget of tokens. `on_event` may be NULL. What *out
 * points to lives as long as the call. Errors as ask_run, and SHOAL_EVALIDATION, SHOAL_ELIMITED,
 * SHOAL_ECANCELED when the client has gone. */
SHOAL_MUST_CHECK enum shoal_err service_ask(struct call *call, const struct ask_request *request,
                                            service_answer_fn *on_event, void *arg,
                                            struct answer *out);
/* Gives the question as a message that has `tokens` of passages and the collection's instructions
 * before it, and those passages. Both live as long as the call. Errors as a search's. */
SHOAL_MUST_CHECK enum shoal_err service_ground(struct call *call, const struct ask_request *request,
                                               uint32_t tokens, struct slice *message,
                                               const struct passages **read);

extern const struct json_type ask_text_type;
extern const struct json_words ask_texts;
#define ASK_TEXT_DESCRIPTION                                                                  \
    "With `bare`, a collection's text has no citations, marks, notes or sources in it. With " \
    "`marked` it has. The default is the `answer_text` in its metadata, or else `marked`."
#define ASK_TEXT_KEY(s, member)                             \
    JSON_FIELD_AS("answer_text", s, member, ask_text_type), \
        .take = json_take_word, .of = &ask_texts, .description = ASK_TEXT_DESCRIPTION

#endif
