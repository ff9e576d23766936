/* Ask: a question is answered from a collection of documents, in these steps:
 *
 *     understand   understand.h, answer_kind.h, and later rag/retrieve/spelling.h
 *     files        a question about the documents themselves (rag/compute/files.h)
 *     retrieve     rag/retrieve/passages.h
 *     compute      a cell of a table, or a calculation (rag/compute/compute.h)
 *     points       the section or list that the question names (section.h)
 *     read         the passages' own sentences (read.h, hop.h, combine.h, rival.h)
 *     write        a language model's query for a table (write_query.h), or its sentences, each
 *                  with its citation or mark (judge.h)
 *
 * A quote of some numbered steps gets the others (section.h). Each question of a message goes
 * through the steps up to "read" by itself.
 *
 * Each step that can answer makes a draft with a confidence. writer.c decides whether a language
 * model is asked. Below a confidence (rag/calibration.h) the answer abstains. The best hits are its
 * sources in any case.
 *
 * Threads: any; ask_run blocks until the answer has ended. */
#ifndef SHOAL_RAG_ASK_ASK_H
#define SHOAL_RAG_ASK_ASK_H

#include "rag/answer/answer.h"
#include "rag/ask/toolbox.h"
#include "rag/ingest/document_progress.h"

#define ASK_QUESTION_MAX 8192 /* Of a longer message only a part is searched for. */
#define ASK_MESSAGE_MAX (256 << 10)
/* These are the texts of an answer that abstains. It denies nothing while it has a source. */
#define ASK_UNSURE_TEXT "I am not sure of an answer. The sources may have it."
#define ASK_ABSTAIN_TEXT "The documents do not say."
#define ASK_BY_WORDS_TEXT "There is no answer, since only a keyword search was possible."
#define ASK_UNCALCULATED_TEXT \
    "I cannot calculate this from the table. Ask with the names of its columns and values"
#define ASK_UNINSTRUCTED_TEXT \
    "(The instructions were not followed, since this is taken from the documents.)"

enum ask_effort {
    ASK_EFFORT_AUTO,     /* The default generator writes unless a draft is verified. */
    ASK_EFFORT_QUICK,    /* No generator is asked. */
    ASK_EFFORT_THOROUGH, /* The largest generator writes, and none of it is withheld. */
};

/* A marked text has its citations, marks and notes in it. The service resolves the default. */
enum ask_text { ASK_TEXT_DEFAULT, ASK_TEXT_MARKED, ASK_TEXT_BARE };

struct ask_request {
    struct slice question;              /* 1..ASK_MESSAGE_MAX bytes */
    const struct chat_message *history; /* the messages before it, oldest first */
    size_t history_len;
    size_t messages_len;        /* at `history`, with the question and any that follow it */
    struct slice instructions;  /* for a language model; may be empty */
    struct slice show_metadata; /* a JSON array of the fields that it reads; may be empty */
    struct slice model; /* a generator or an alias in place of the default one; may be empty */
    enum ask_effort effort;
    enum ask_text text;
    bool is_for_users; /* Its notes name no provider, and give no advice to an operator. */
    bool wants_trace;
    bool highlights;             /* The passages that are shown get their excerpts. */
    bool has_limit;              /* `limit` is not the default. */
    uint32_t limit;              /* how many passages are retrieved */
    const struct filter *filter; /* NULL: none */
    uint32_t max_tokens;         /* 0: the prompt decides */
    float temperature;
    uint32_t seed;
    struct passages_tuning tuning;

    /* The service sets these. */
    struct toolbox toolbox;
    struct slice cache_key;    /* under which a worker keeps the prompt for the next round */
    uint64_t tokens_allowed;   /* The budgets let models write so many. */
    bool has_own_instructions; /* Some were given for this question alone. */
};

struct ask_listener {
    /* The event is borrowed during the call. Returning false ends the answer. */
    bool (*on_event)(void *arg, const struct answer_event *event);
    /* This is asked now and then while a model works. Returning true ends the answer. */
    bool (*is_gone)(void *arg);
    void *arg;
};

/* Gives the text that is searched for: the message, or the beginning and the end of a long one.
 * That is where people put their request around what they paste. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err ask_search_text(struct slice message, struct arena *arena,
                                                struct slice *out);
/* Hands each event to the listener and fills *out, whose texts lie in ctx->arena. A failure before
 * the first event is only returned; a later one is also told as an event. out->generation counts
 * the generated tokens after a failure too. */
SHOAL_MUST_CHECK enum shoal_err ask_run(struct gateway *g, struct document_progress *ingests,
                                        const struct collection *c, const struct query_context *ctx,
                                        const struct ask_request *request,
                                        const struct ask_listener *listener, struct answer *out,
                                        struct errbuf *why);

#endif
