/* The messages and the tools of a request, as OpenAI's and Ollama's APIs spell them.
 *
 * Threads: the types are constant. */
#ifndef SHOAL_RAG_FRONT_OPENAI_CONVERSATION_H
#define SHOAL_RAG_FRONT_OPENAI_CONVERSATION_H

#include "rag/service/inference/chat.h"

/* Reads a string, or joins a list of text parts, into a struct slice. */
json_take_fn openai_take_content;
/* Reads a struct chat_message. Its role stays empty if the message says nothing. */
json_take_fn openai_take_message;
/* Reads a function into a struct chat_tool. */
json_take_fn openai_take_tool;
/* These are given a struct chat_request. */
json_take_fn openai_take_messages;
json_take_fn openai_take_tool_choice;

/* Reads the body's "tools" after its other keys, unless the choice of tools is "none". */
SHOAL_MUST_CHECK enum shoal_err openai_read_tools(struct json_reader *r, struct json_value body,
                                                  struct chat_tools *out);

extern const struct json_type openai_message_type, openai_tool_type, openai_tool_choice_type;

#define OPENAI_MESSAGES(taker)                                                   \
    JSON_BY("messages", taker), .type = &openai_message_type, .form = JSON_LIST, \
                                .description = "The conversation; up to 256 messages at a worker."
/* The entry for the key that openai_read_tools reads. */
#define OPENAI_TOOLS                                  \
    JSON_BY("tools", json_take_seen),                 \
        .type = &openai_tool_type, .form = JSON_LIST, \
        .description = "Up to 128 functions that the model may call."
#define OPENAI_TOOL_CHOICE                           \
    JSON_BY("tool_choice", openai_take_tool_choice), \
        .type = &openai_tool_choice_type,            \
        .description = "Whether the model must call a tool, or which one; `auto` by default."
#define OPENAI_PARALLEL_CALLS                                                          \
    JSON_FIELD_OPT("parallel_tool_calls", struct chat_request, tools.allows_parallel), \
        .description = "Whether an answer may have several calls; `true` by default."

#endif
