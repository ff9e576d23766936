/* Ask: a question is answered from a collection of documents.
 *
 * Passages are retrieved, and the evidence is found in them (evidence.h). If its confidence is
 * too low (server/rag/calibration.h), the answer abstains and no language model is asked. Otherwise
 * the answer is the first of these that holds:
 *   1. What the language model writes, as far as the passages support it (citation.h). A small
 *      model is asked only if the passage's sentence is long, and must use the words that the
 *      reader found. A sentence that fails the check is never shown.
 *   2. The reader's words, with the part of the passage that has them.
 *   3. That part alone. Steps and commands are always quoted, since a sentence could garble them.
 *
 * A question that wants more than a fact (question.h) gets several points, each as a passage states
 * it (answer_points.h), or what a larger model makes of them.
 *
 * Threads: any; ask_run blocks until the answer has ended. */
#ifndef SHOAL_SERVER_RAG_ANSWER_ASK_H
#define SHOAL_SERVER_RAG_ANSWER_ASK_H

#include "server/rag/answer/answer.h"
#include "server/rag/ingest/document_progress.h"

#define ASK_QUESTION_MAX 8192
/* This is the text of an answer that abstains. */
#define ASK_ABSTAIN_TEXT "The documents do not say."

struct ask_request {
    struct slice question;       /* 1..ASK_QUESTION_MAX bytes */
    struct slice earlier;        /* the question before it in the conversation; may be empty */
    uint32_t limit;              /* how many passages are retrieved */
    const struct filter *filter; /* NULL: none */
    uint32_t max_tokens;         /* 0: the prompt decides */
    float temperature;
    uint32_t seed;
};

struct ask_listener {
    /* The event is borrowed during the call. Returning false ends the answer. */
    bool (*on_event)(void *arg, const struct answer_event *event);
    /* This is asked now and then while a model works. Returning true ends the answer. */
    bool (*is_gone)(void *arg);
    void *arg;
};

/* Hands each event to the listener and fills *out, whose texts lie in ctx->arena. A failure before
 * the first event is only returned; a later one is also told as an event. out->generation counts
 * the generated tokens after a failure too. */
SHOAL_MUST_CHECK enum shoal_err ask_run(struct gateway *g, struct document_progress *ingests,
                                        const struct collection *c, const struct query_context *ctx,
                                        const struct ask_request *request,
                                        const struct ask_listener *listener, struct answer *out,
                                        struct errbuf *why);

#endif
