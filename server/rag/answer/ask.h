/* Ask: a question answered from a collection of documents.
 *
 * Passages are found, and in them the evidence (evidence.h). Where none is likely to answer the
 * question, the documents do not say it, and no model is asked. Else the answer is the first of
 * these that holds:
 *   1. what the language model says, as far as the passages bear it out
 * (server/rag/answer/citation.h). A small model is asked only where the sentence of the passage is
 * long, and must have the words in it that the reading model found
 *   2. these words, with the part of the passage that has them
 *   3. that part alone: always for steps and commands, which a sentence could only garble
 * A sentence that the check rejects is never shown.
 *
 * A question that wants more than a fact (server/rag/answer/question.h) gets several points, each
 * as a passage says it (answer_points.h), or what a larger model makes of them.
 *
 * The answer comes as events, one JSON object each:
 *     {"type": "passages", "passages": [..], "coverage"}
 *     {"type": "token", "text"}                               many
 *     {"type": "citations", "citations": [passage.. with its "quote"],
 *              "sentences": [{"text", "passage", "supported", "support", "quote"}],
 *              "supported": n, "unsupported": n}
 *     {"type": "done", "abstained", "answer", "notes": [..], "evidence": {"sure", "words",
 *              "words_sure"}, "finish", "timings": {..}}
 *     {"type": "error", "code", "message"}                    in the place of what could not come
 * A note says what makes the answer less than it seems, such as a shard that did not answer; it
 * stands in the answer's text as well.
 *
 * Threads: any; ask_run blocks until the answer has ended. */
#ifndef SHOAL_SERVER_RAG_ANSWER_ASK_H
#define SHOAL_SERVER_RAG_ANSWER_ASK_H

#include "base/err.h"
#include "base/json/json.h"
#include "query/query.h"
#include "server/gateway/gateway.h"

#include <stdbool.h>
#include <stdint.h>

#define ASK_QUESTION_MAX 8192
#define ASK_PASSAGES_DEFAULT 5
/* What is said when the documents do not say it. */
#define ASK_ABSTAIN_TEXT "The documents do not say."

struct ask_request {
    struct slice question;       /* borrowed from the parsed body, as is the next */
    struct slice earlier;        /* asked before it in the same conversation; empty: nothing */
    uint32_t limit;              /* passages to look at */
    const struct filter *filter; /* NULL: none */
    uint32_t max_tokens;         /* 0: the prompt's own */
    float temperature;
    uint32_t seed;
    bool stream;
};

/* {"question" or "messages": [{"role", "content"}], "limit"?, "filter"?, "max_tokens"?,
 * "temperature"?, "seed"?, "stream"?, "shard_key"? (by which the caller has chosen)}; unknown keys
 * are refused. SHOAL_EINVAL, SHOAL_EVALIDATION. */
SHOAL_MUST_CHECK enum shoal_err ask_parse(struct json_value body, struct arena *arena,
                                          struct ask_request *out, struct errbuf *why);

struct ask_listener {
    /* An event, borrowed during the call; false ends the answer. */
    bool (*emit)(void *arg, struct slice json);
    /* Asked now and then while the model works; true ends the answer. */
    bool (*is_gone)(void *arg);
    void *arg;
};

/* Hands each event to the listener. A failure before the first event is returned and no event
 * comes; a later one is told as an error event, and returned as well. *tokens_out (may be NULL) is
 * what was generated, for the limits. */
SHOAL_MUST_CHECK enum shoal_err ask_run(struct gateway *g, const struct collection *c,
                                        const struct query_context *ctx,
                                        const struct ask_request *request,
                                        const struct ask_listener *listener, uint64_t *tokens_out,
                                        struct errbuf *why);

#endif
