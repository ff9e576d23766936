/* This is the tool file_search of a response.
 *
 * A small model cannot choose a tool. So the stores are always searched for the user's last
 * message, and the passages stand before it in the prompt. A capable model also gets a function by
 * which it searches further. Citations do not rest on the model either: each sentence cites the
 * passage that bears it out (rag/answer/verify.h).
 *
 * Only a capable model can tell that the passages lack the answer. Any other writes only if `ask`
 * has one in a store. Otherwise it may call a function, or else the response abstains.
 *
 * Threads: as subcall.h. Results live as long as the call. */
#ifndef SHOAL_RAG_FRONT_OPENAI_FILE_SEARCH_H
#define SHOAL_RAG_FRONT_OPENAI_FILE_SEARCH_H

#include "rag/front/openai/responses_request.h"

/* A response has at most so many searches. */
#define FILE_SEARCHES_MAX 4

struct file_search {
    /* The caller sets these, and zeroes the rest. */
    struct call *call;
    const struct responses_request *request;
    struct chat_request *chat; /* gets the messages and the tools of each round */

    struct store_hits searches[FILE_SEARCHES_MAX];
    size_t searches_len;
    struct chat_usage usage; /* for finding out whether a store has an answer */

    struct store_query query;
    struct chat_message *messages;
    struct passage passages[PASSAGES_MAX]; /* that the model has read */
    struct slice file_ids[PASSAGES_MAX];
    size_t passages_len;
    size_t bytes_left; /* for passages in the model's context */
    uint32_t calls_left;
    bool is_small; /* the model */
};

struct file_citation {
    struct slice file_id, document;
    uint64_t index; /* the characters up to the end of its sentence */
};

extern const struct json_type file_citation_type;
extern const struct json_type file_search_result_type; /* a struct store_hit */

/* Makes the first search, and the chat of the first round. */
SHOAL_MUST_CHECK enum shoal_err file_search_begin(struct file_search *s);
/* Runs the searches that an answer calls for. If it has no other calls, *goes_on becomes true and
 * the chat is that of the next round. SHOAL_EPROTO: the model searches without end. */
SHOAL_MUST_CHECK enum shoal_err file_search_advance(struct file_search *s,
                                                    const struct chat_choice *answer,
                                                    bool *goes_on);
SHOAL_MUST_CHECK enum shoal_err file_search_cite(struct file_search *s, struct slice text,
                                                 struct file_citation **out, size_t *len);
/* Gives those of a collection's answer. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err file_citations_of(struct call *call,
                                                  const struct chat_completion *c,
                                                  struct file_citation **out, size_t *len);

#endif
