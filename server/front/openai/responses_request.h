/* The request of POST /v1/responses. No response is stored, so each request brings the whole
 * conversation, and one that refers to something stored is refused.
 *
 * Threads: the type is constant. */
#ifndef SHOAL_SERVER_FRONT_OPENAI_RESPONSES_REQUEST_H
#define SHOAL_SERVER_FRONT_OPENAI_RESPONSES_REQUEST_H

#include "server/service/chat.h"

struct responses_request {
    struct chat_request chat;
    bool stream;
    struct slice instructions;
    /* A response repeats these arguments. Each is JSON text, with the default if none was given. */
    struct slice tools, tool_choice, text, metadata;
};

extern const struct json_type responses_request_type;

#endif
