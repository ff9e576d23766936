/* The requests of POST /api/chat and /api/generate.
 *
 * Threads: the types are constant. */
#ifndef SHOAL_RAG_FRONT_OLLAMA_CHAT_REQUEST_H
#define SHOAL_RAG_FRONT_OLLAMA_CHAT_REQUEST_H

#include "rag/service/inference/chat.h"

/* A request without a message and a prompt asks to have the model loaded. */
struct ollama_request {
    struct chat_request chat;
    bool stream;
    /* Only /api/generate has the rest. `chat` points into it. */
    struct slice system, prompt;
    bool is_raw;
    struct chat_message messages[2];
};

extern const struct json_type ollama_chat_request_type, ollama_generate_request_type;

#endif
