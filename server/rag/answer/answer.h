/* Answer: what a question gets, as a whole and as the events that stream it.
 *
 * The events come in this order: the passages, any number of tokens, the citations, and the end. An
 * error takes the place of whatever could not come. The whole answer has the members of all events
 * but the tokens, whose text it has in one piece.
 *
 * Threads: these are plain values. */
#ifndef SHOAL_SERVER_RAG_ANSWER_ANSWER_H
#define SHOAL_SERVER_RAG_ANSWER_ANSWER_H

#include "server/models/model_router.h"
#include "server/rag/answer/evidence.h"
#include "server/rag/retrieve/passages.h"

#define ANSWER_SENTENCES_MAX 256
#define ANSWER_NOTES_MAX 5

/* A sentence of the answer, and the part of a passage that it rests on. */
struct answer_sentence {
    struct slice text; /* is set when the answer is complete */
    size_t begin, end; /* in the answer's text */
    size_t citation;   /* index in the answer's citations */
    bool supported;
    float support; /* 0..1 */
    struct slice quote;
};

struct answer {
    /* These are set before the first event. */
    struct passages passages;

    /* These are set before the event of the citations. */
    struct passage *citations; /* numbered as the text cites them */
    size_t citations_len;
    struct answer_sentence sentences[ANSWER_SENTENCES_MAX];
    size_t sentences_len;
    uint64_t supported, unsupported; /* counts of sentences */
    bool abstained;
    struct slice text;
    /* A note says why the answer may be incomplete. The text ends with the notes as well. */
    bool is_generated; /* A language model has written it. Otherwise it is taken from passages. */
    struct slice notes[ANSWER_NOTES_MAX];
    size_t notes_len;
    struct evidence evidence;
    const char *finish;               /* "stop", "length", "canceled" or "abstained" */
    struct generate_stats generation; /* zero if no language model was asked */
    double tokens_per_second;
    uint64_t prompt_ns;
    uint64_t first_token_ns, total_ns; /* since the question came */
};

enum answer_event_kind {
    ANSWER_PASSAGES,
    ANSWER_TOKEN,
    ANSWER_CITATIONS,
    ANSWER_DONE,
    ANSWER_ERROR
};

struct answer_event {
    enum answer_event_kind kind;
    const struct answer *answer; /* as far as it is set */
    struct slice token;          /* ANSWER_TOKEN: the next piece of the text */
    const char *code, *message;  /* ANSWER_ERROR */
};

extern const struct json_type answer_type;
extern const struct json_type answer_event_type;

#endif
