/* Answer run: the state of one answer while it is made. ask.c finds the evidence, and decides
 * whether to abstain, to quote the passages (ask_say.c), or to ask a language model (ask_model.c).
 *
 * It is private to these three files. Threads: that of the answer. */
#ifndef SHOAL_SERVER_RAG_ANSWER_ANSWER_RUN_H
#define SHOAL_SERVER_RAG_ANSWER_ANSWER_RUN_H

#include "server/models/model_router.h"
#include "server/rag/answer/answer_points.h"
#include "server/rag/answer/ask.h"
#include "server/rag/answer/evidence.h"
#include "server/rag/answer/prompt.h"
#include "server/rag/retrieve/passages.h"

#define ANSWER_BYTES_MAX (1u << 20)

struct answer_run {
    struct gateway *gateway;
    struct errbuf model_trouble; /* why a provider has not written the answer; may be empty */
    struct model_router *models; /* the view for the collection */
    struct document_progress *ingests;
    const struct query_context *ctx;
    const struct ask_request *request;
    const struct ask_listener *listener;
    bool stopped; /* The listener has gone, and gets no more events. */
    struct answer *out;
    struct slice question; /* the request's, or with what was asked before it */
    struct passages *passages;
    struct evidence evidence;
    bool is_found;               /* the evidence likely answers the question */
    struct answer_points points; /* of a question that wants several things; else none */
    struct prompt prompt;
    bool is_single;   /* the model reads one passage, and says one sentence */
    struct buf draft; /* what the model has said */
    size_t judged;    /* bytes of it */
    struct buf text;  /* of the answer so far */
    uint64_t start_ns;
};

static inline uint64_t answer__now_ns(const struct answer_run *a)
{
    return clock_mono_ns(a->ctx->clock);
}

/* Returns whether the reader's words are less than the whole quote. */
static inline bool answer__has_few_words(const struct answer_run *a)
{
    return a->evidence.words.len < a->evidence.quote.len;
}

/* Hands an event to the listener, unless that has gone. */
void answer__emit(struct answer_run *a, struct answer_event event);
/* Adds to the answer and hands it out. */
SHOAL_MUST_CHECK enum shoal_err answer__say(struct answer_run *a, struct slice text);
/* Says a sentence that rests on `ground`. `before` separates it from the text so far. */
SHOAL_MUST_CHECK enum shoal_err answer__state(struct answer_run *a, struct slice text,
                                              const char *before,
                                              const struct answer_sentence *ground);
/* Quotes the part of the passage that has the answer. */
SHOAL_MUST_CHECK enum shoal_err answer__say_quote(struct answer_run *a);
/* Says the sentence that has the words. For a table or a list it says the words and their row. */
SHOAL_MUST_CHECK enum shoal_err answer__say_words(struct answer_run *a);
/* Has a language model answer from the passages, if one runs and may, and says of it what the
 * passages bear out. Nothing was said when a->out->sentences_len is 0. */
SHOAL_MUST_CHECK enum shoal_err answer__try_model(struct answer_run *a, struct errbuf *why);

#endif
