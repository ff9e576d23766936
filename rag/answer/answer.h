/* Answer: what a question gets, as a whole and as the events that stream it.
 *
 * The events come in this order: the passages, any steps and tokens, the citations, and the end. An
 * error takes the place of whatever could not come. The whole answer has the members of all events
 * but the steps and the tokens, whose text it has in one piece.
 *
 * Threads: these are plain values. */
#ifndef SHOAL_RAG_ANSWER_ANSWER_H
#define SHOAL_RAG_ANSWER_ANSWER_H

#include "models/routing/model_router.h"
#include "rag/calibration.h"
#include "rag/compute/cited_cells.h"
#include "rag/retrieve/provenance.h"

#define ANSWER_SENTENCES_MAX 256
#define ANSWER_SOURCES_MAX 3
#define ANSWER_NOTES_MAX 20
#define ANSWER_TRACE_MAX 64

/* The steps of an answer, in their order. Those from "files" to "write" can give one. */
enum answer_step {
    ANSWER_STEP_UNDERSTAND,
    ANSWER_STEP_FILES,
    ANSWER_STEP_RETRIEVE,
    ANSWER_STEP_COMPUTE,
    ANSWER_STEP_POINTS,
    ANSWER_STEP_READ,
    ANSWER_STEP_HOP,
    ANSWER_STEP_WRITE,
    ANSWER_STEP_VERIFY,
    ANSWER_STEP_TOOL, /* a call by the model that writes */
};

enum answer_verdict {
    VERDICT_NO_ANSWER,
    VERDICT_UNVERIFIED,
    VERDICT_CONFLICTING, /* Documents disagree, and the answer shows both. */
    VERDICT_VERIFIED,
};

struct evidence {
    struct slice words; /* the answer itself: a few words of a passage, or whole sentences */
    float score;        /* of the words, by the reader; 0: not read */
};

struct trace_candidate {
    struct slice text;
    struct slice document;
    float confidence;
    enum regression regression;
    float features[FEATURES_LEN];
};

struct trace_step {
    enum answer_step step;
    struct slice detail;
    uint64_t took_ns;
    const struct trace_candidate *candidates;
    size_t candidates_len;
};

/* What the check has found of a sentence. A quote is supported. */
enum sentence_mark { MARK_SUPPORTED, MARK_CALCULATED, MARK_UNSUPPORTED, MARK_CONTRADICTED };

/* A sentence of the answer, and the part of a passage that it rests on. */
struct answer_sentence {
    struct slice text; /* is set when the answer is complete */
    size_t begin, end; /* in the answer's text */
    size_t citation;   /* index in the answer's citations */
    uint64_t cited;    /* Bit i is set if it refers the reader to citation i. */
    bool supported;    /* A passage bears it out, and it answers the question. */
    float support;     /* 0..1 */
    struct slice quote;
    enum sentence_mark mark;
    bool is_unchecked;        /* It is unsupported only because nothing could check it. */
    struct slice calculation; /* of the numbers that no passage has; may be empty */
    struct cited_tables cells;
};

struct answer {
    /* These are set before the first event. */
    struct passages passages;
    struct passage sources[ANSWER_SOURCES_MAX]; /* the best hits; each quote is an excerpt */
    size_t sources_len;
    bool is_writing; /* A language model is asked for the answer. */

    /* These are set before the event of the citations. */
    struct passage *citations; /* numbered as the text cites them */
    size_t citations_len;
    bool has_new_passages; /* `passages` have become what a language model has read. */
    struct answer_sentence sentences[ANSWER_SENTENCES_MAX];
    size_t sentences_len; /* A written text that states nothing about the documents has none. */
    const struct annotation *annotations;
    size_t annotations_len;
    bool is_bare;                    /* The text has no citations, marks or notes in it. */
    uint64_t supported, unsupported; /* counts of sentences */
    bool abstained;
    bool is_unsure; /* Its text tells no more than the best passages do. */
    enum answer_verdict verdict;
    float confidence; /* 0..1: how likely it is right; without an answer, that of the best try */
    enum answer_step step; /* that has given it, or that try */
    struct slice text;
    struct slice understood; /* the question as it was answered; empty: as it was asked */
    bool is_generated; /* A language model has written it. Otherwise it is taken from passages. */
    /* A note says why the answer may be incomplete. Unless it is bare, the text ends with the notes
     * as well, but for the last one if that names the marked sentences. */
    struct slice notes[ANSWER_NOTES_MAX];
    size_t notes_len;
    const char *cause;   /* what notes for end users have left out; may be NULL */
    const char *warning; /* the call's, which a stream has no envelope for; may be NULL */
    struct evidence evidence;
    const char *finish;               /* "stop", "length", "canceled" or "abstained" */
    struct generate_stats generation; /* zero if no language model was asked */
    double tokens_per_second;
    uint64_t cost; /* of all models that were asked (limit/money.h) */
    uint64_t prompt_ns;
    uint64_t first_token_ns, total_ns;         /* since the question came */
    struct trace_step trace[ANSWER_TRACE_MAX]; /* empty unless it was asked for */
    size_t trace_len;
    struct provenance provenance; /* of all that its steps and its model's tools have read */
};

enum answer_event_kind {
    ANSWER_PASSAGES,
    ANSWER_TOKEN,
    ANSWER_CITATIONS,
    ANSWER_DONE,
    ANSWER_ERROR,
    ANSWER_TOOL
};

struct answer_event {
    enum answer_event_kind kind;
    const struct answer *answer; /* as far as it is set */
    struct slice token;          /* ANSWER_TOKEN: the next piece of the text */
    struct tool_call call;       /* ANSWER_TOOL */
    const char *code, *message;  /* ANSWER_ERROR */
    struct err_detail detail;    /* ANSWER_ERROR */
};

/* Tells whether a front that must be brief shows this source of a whole answer. It leaves out what
 * the answer has or is verified by, and weak hits beside an answer. */
bool answer_source_adds(const struct answer *a, const struct passage *source);

extern const struct json_type answer_type;
extern const struct json_type answer_event_type;

#endif
