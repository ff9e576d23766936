/* Answer run: the state of one answer while it is made. ask_steps.c has its drafts made, ask_each.c
 * joins those of several questions, write.c asks a language model, and ask.c decides between them
 * and hands the answer out.
 *
 * It is private to these files. Threads: that of the answer. */
#ifndef SHOAL_RAG_ASK_ANSWER_RUN_H
#define SHOAL_RAG_ASK_ANSWER_RUN_H

#include "models/routing/model_router.h"
#include "rag/answer/draft.h"
#include "rag/ask/ask.h"
#include "rag/compute/compute.h"
#include "rag/earlier.h"
#include "rag/question/answer_kind.h"
#include "rag/retrieve/passages.h"

#define ANSWER_BYTES_MAX (1u << 20)

/* What the user's message wants (claim.h). */
struct message_intent {
    bool is_read, has_embedder;
    float logit;  /* that it asks for facts */
    bool is_free; /* It surely asks for none. */
};

struct answer_run {
    struct gateway *gateway;
    struct model_router *models; /* the view for the collection */
    const struct collection *collection;
    struct document_progress *ingests;
    const struct query_context *ctx;
    struct query_context begun_ctx; /* It becomes `ctx` with the first event. */
    const struct ask_request *request;
    const struct ask_listener *listener;
    bool stopped; /* The listener has gone, and gets no more events. */
    bool is_held; /* What is said may still be taken back, so the listener does not get it yet. */
    struct answer *out;
    struct slice question; /* as it was understood */
    struct earlier_questions earlier;
    struct answer_draft draft; /* the best so far; its passages are set once ask_steps.c is done */
    const struct passages *hits; /* of the search for that draft, in their own order */
    struct unsolved_table table;
    struct message_intent message;
    bool is_json;            /* A language model has written nothing but JSON. */
    bool has_several;        /* The message has more than one question. */
    bool needs_calculation;  /* The question asks a table for one, and none is verified. */
    bool lacks_some;         /* What a language model has written may not answer them all. */
    bool has_left_out;       /* Some of its sentences have not been said. */
    bool has_writer;         /* The effort allows a language model, and there is one. */
    struct slice check_note; /* tells what the check has calculated; may be empty */
    struct served_model writer;
    struct alias_plan *plan;     /* the models that may write; see escalate.c */
    float draft_min;             /* A draft needs this confidence. A model's refusal raises it. */
    struct errbuf model_trouble; /* why a provider has not written the answer; may be empty */
    struct errbuf text_trouble;  /* why a text that it has ended is of no use; may be empty */
    struct buf text;             /* of the answer so far */

    enum model_way way_min; /* No lesser model may replace the draft. */
    /* These are of the prompt (tool_loop.h). */
    bool lacks_turns;              /* Some of the conversation has found no room. */
    size_t unread;                 /* So many of the hits that were asked for have found none. */
    struct errbuf tool_trouble;    /* why it could not look further; may be empty */
    const struct sources *sources; /* of its answer; NULL: it has given none */

    uint64_t start_ns;
    uint64_t step_ns; /* when the step under way began */
};

static inline uint64_t answer__now_ns(const struct answer_run *a)
{
    return clock_mono_ns(a->ctx->clock);
}

/* Asks the listener whether it has gone. */
bool answer__is_gone(struct answer_run *a);
/* Hands an event to the listener, unless that has gone. */
void answer__emit(struct answer_run *a, struct answer_event event);
/* Adds to the answer, and hands it out unless the answer is held. */
SHOAL_MUST_CHECK enum shoal_err answer__say(struct answer_run *a, struct slice text);
/* Does that for text between sentences. Its citations become those of the last sentence, and a bare
 * answer goes without them. */
SHOAL_MUST_CHECK enum shoal_err answer__say_between(struct answer_run *a, struct slice text,
                                                    size_t passages_len);
/* Hands out all that was held. */
void answer__let_go(struct answer_run *a);
/* Ends a step. If a trace is wanted it gets an entry, which is returned; otherwise NULL is. A
 * detail that finds no memory is left empty. */
struct trace_step *answer__trace(struct answer_run *a, enum answer_step step, const char *format,
                                 ...) SHOAL_PRINTF(3, 4);

/* Returns the models that the collection may use, in the arena, or NULL if there is no memory. */
const struct served_model *answer__list_models(const struct answer_run *a, size_t *len);

/* Runs the steps up to "read" for one question, and leaves the best draft in a->draft. */
SHOAL_MUST_CHECK enum shoal_err answer__draft(struct answer_run *a, struct slice question,
                                              const struct chat_message *history,
                                              size_t history_len, struct errbuf *why);
/* Does that for each question of the request's message, and leaves one draft for all. */
SHOAL_MUST_CHECK enum shoal_err answer__draft_each(struct answer_run *a, struct errbuf *why);

/* Sets a->writer to the generator that the effort allows, and returns whether there is one that
 * writes answers. */
bool answer__choose_writer(struct answer_run *a);
/* Sets out->is_writing: a verified draft, a conflict or a named section leads, and otherwise that
 * model writes. If so, it and the model that checks its text are downloaded first, as needed. */
SHOAL_MUST_CHECK enum shoal_err answer__decide_on_writing(struct answer_run *a, struct errbuf *why);
/* Fills a->plan with that generator, or with the targets of its alias. */
SHOAL_MUST_CHECK enum shoal_err answer__plan_writers(struct answer_run *a, struct errbuf *why);
/* A trusted model has tools and a long prompt, and can outdo the draft's confidence. */
static inline bool answer__is_trusted(const struct served_model *model)
{
    return served_model_way(model) == MODEL_WAY_TOOLS;
}
/* Tells that of the model whose turn it is in the plan. */
bool answer__trusts_target(const struct answer_run *a);
/* Makes the plan, and calls answer__write until an answer has the confidence that it demands. */
SHOAL_MUST_CHECK enum shoal_err answer__write_in_turn(struct answer_run *a, struct errbuf *why);
/* Has that model answer from the draft's passages, and says what these bear out. If it says
 * anything, it sets the answer's sentences and confidence, and the draft's number of citations. */
SHOAL_MUST_CHECK enum shoal_err answer__write(struct answer_run *a, struct errbuf *why);
/* Returns "Yes." or "No." if the sentence begins with that word and a stop, or else NULL. */
const char *answer__opening_of(struct slice sentence);
/* Sets the confidence of what the model has said. `entry` is the writing's step of the trace, or
 * NULL. *passes tells whether each sentence is supported and the checks take it for an answer.
 * Rollouts compare that: where no answer is sure enough to be verified, all models would tie. */
SHOAL_MUST_CHECK enum shoal_err answer__weigh_written(struct answer_run *a,
                                                      struct trace_step *entry, bool *passes,
                                                      struct errbuf *why);

#endif
