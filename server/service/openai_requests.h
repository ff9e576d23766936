/* The requests of chats and embeddings in the JSON of OpenAI's API.
 *
 * Programs send the same body to every server, with arguments of OpenAI's API and of local servers.
 * An argument that would make the answer something other than text, such as tools, is refused
 * unless its value asks for text. An unknown one has no effect, and the reply names the first.
 *
 * Threads: the types are constant. */
#ifndef SHOAL_SERVER_SERVICE_OPENAI_REQUESTS_H
#define SHOAL_SERVER_SERVICE_OPENAI_REQUESTS_H

#include "server/service/chat.h"
#include "server/service/embeddings.h"

struct openai_chat {
    struct chat_request request; /* It comes first, so a taker may be given either struct. */
    const char *tools;           /* the argument that offers tools; NULL: none */
    bool without_tools;          /* The answer is to be text, whatever is offered. */
};

extern const struct json_type openai_chat_type;       /* a struct openai_chat */
extern const struct json_type openai_embeddings_type; /* a struct embeddings_request */

#endif
