/* What the routes of OpenAI's API share. */
#ifndef SHOAL_SERVER_FRONT_OPENAI_OPENAI_H
#define SHOAL_SERVER_FRONT_OPENAI_OPENAI_H

#include "server/front/http/call.h"
#include "server/front/openai/chat.h"
#include "server/service/models.h"

/* Answers a chat from the documents of call->base.collection (chat_documents.c). */
SHOAL_MUST_CHECK enum shoal_err openai_answer_from_documents(struct rest_call *call,
                                                             const struct chat_request *request);

#endif
