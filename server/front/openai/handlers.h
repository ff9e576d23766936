/* The handlers of the routes of OpenAI's API. */
#ifndef SHOAL_SERVER_FRONT_OPENAI_HANDLERS_H
#define SHOAL_SERVER_FRONT_OPENAI_HANDLERS_H

#include "server/front/http/route.h"

route_fn rest_chat;

#endif
