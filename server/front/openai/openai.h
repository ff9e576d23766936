/* What the routes of OpenAI's API share. */
#ifndef SHOAL_SERVER_FRONT_OPENAI_OPENAI_H
#define SHOAL_SERVER_FRONT_OPENAI_OPENAI_H

#include "server/front/http/call.h"
#include "server/front/openai/chat.h"
#include "server/models/model_router.h"

/* The model a request names; none, or "default", is the first of its kind. SHOAL_ENOTFOUND: others
 * of its kind run, but not that one; SHOAL_EINVAL: it is of another kind, and the text says which
 * one to take; SHOAL_EUNAVAILABLE: none of its kind runs. */
SHOAL_MUST_CHECK enum shoal_err openai_find_model(struct rest_call *call, enum model_kind kind,
                                                  struct slice name, struct served_model *out);
/* Answers a chat from the documents of call->base.collection (chat_documents.c). */
SHOAL_MUST_CHECK enum shoal_err openai_answer_from_documents(struct rest_call *call,
                                                             const struct chat_request *request);
/* Seconds since 1970. */
uint64_t openai_created(const struct rest_call *call);
/* The member "ignored" of an answer: the first argument that had no effect. Nothing if there was
 * none (data is NULL). */
void openai_put_ignored(struct json_writer *w, struct slice argument);

#endif
