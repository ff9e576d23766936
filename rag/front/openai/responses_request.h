/* The request of POST /v1/responses. Reading it also fetches the stored response that it continues.
 *
 * Threads: the type is constant. */
#ifndef SHOAL_RAG_FRONT_OPENAI_RESPONSES_REQUEST_H
#define SHOAL_RAG_FRONT_OPENAI_RESPONSES_REQUEST_H

#include "rag/front/openai/store_search.h"
#include "rag/front/openai/stored_responses.h"

#define RESPONSES_FILE_SEARCH "file_search"
#define RESPONSES_INCLUDE_RESULTS "file_search_call.results"

struct responses_request {
    struct chat_request chat;
    bool stream;
    struct slice instructions;
    /* A response repeats these arguments. Each is JSON text, with the default if none was given. */
    struct slice tools, tool_choice, text, metadata;

    bool stores;
    bool must_store; /* The request says so, and fails if the response cannot be stored. */
    struct slice previous_id;
    /* These are the previous response's input and output, if there is one, and then this input. */
    struct json_value inputs[3];
    size_t inputs_len;
    struct response_sources *sources;

    struct store_query search; /* Without stores, nothing is searched. */
    uint32_t searches_max;     /* 0: not given */
    bool shows_results;
    struct slice queries[STORE_QUERIES_MAX - 1]; /* that were made since the user's last message */
    size_t queries_len;
};

extern const struct json_type responses_request_type, responses_reply_type;

/* Writes all items of a struct responses_request's conversation into the array that is open. */
void responses_request_put_input(struct json_writer *w, const void *request);

#endif
