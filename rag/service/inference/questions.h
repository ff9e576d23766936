/* Questions: how any front has a question answered from documents.
 *
 * Threads: as call.h; service_ask blocks until the answer has ended. */
#ifndef SHOAL_RAG_SERVICE_INFERENCE_QUESTIONS_H
#define SHOAL_RAG_SERVICE_INFERENCE_QUESTIONS_H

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

#endif
