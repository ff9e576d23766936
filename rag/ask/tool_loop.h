/* Tool loop: the conversation with a language model. write.c sends it, once for each round. A model
 * without the way `tools` gets a shorter prompt and one round.
 *
 *     system            the constant instruction, and then the user's or the collection's
 *     user, assistant   the earlier turns
 *     user              the first sources (sources.h), and the question
 *     assistant, tool   for each round its calls, and the sources that they have found
 *
 * A model without tools whose template lays out documents gets the sources as such, under its own
 * instruction, since it was trained on that form.
 *
 * A round only appends, so a cache of prompts has all that came before. The model is told to answer
 * when the rounds, its context, the time or the caller's budget are nearly used up.
 *
 * Private to the directory. Threads: that of the answer; blocks. */
#ifndef SHOAL_RAG_ASK_TOOL_LOOP_H
#define SHOAL_RAG_ASK_TOOL_LOOP_H

#include "models/tool_calls.h"
#include "rag/ask/sources.h"

struct tool_loop {
    /* The caller sets these, and zeroes the rest. */
    struct answer_run *run;
    struct generator_request *chat; /* gets the messages, tools and max_tokens of each round */
    uint64_t context;               /* in tokens; 0: that of run->writer */
    bool lacks_tools;

    struct passages *hits;
    struct sources sources;
    struct chat_message messages[GENERATOR_MESSAGES_MAX];
    uint64_t tokens;        /* of the messages and the tools */
    uint64_t portion;       /* the tokens that the model reads in a bearable time */
    uint64_t spared_tokens; /* of further hits, which a small model is spared */
    uint32_t answer_tokens;
    bool is_trusted;
    uint32_t rounds, calls;
    bool is_closed; /* The model was told to answer. */
};

/* Makes the first request, from the run's draft and a wider search. SHOAL_ETOOBIG: the context has
 * no room for a passage. Other errors are those of passages_find(). */
SHOAL_MUST_CHECK enum shoal_err tool_loop_begin(struct tool_loop *l, struct errbuf *why);
/* Adds those further hits to the sources, for a person to read. Errors as sources_add_hits(). */
SHOAL_MUST_CHECK enum shoal_err tool_loop_add_spared(struct tool_loop *l);
/* Returns whether a reply needs a further round: it has calls, or gives up before the first. */
bool tool_loop_goes_on(const struct tool_loop *l, struct slice text,
                       const struct tool_calls *calls);
/* Runs the calls of such a reply, and makes the next request. The model is told of a call that
 * fails. SHOAL_EPROTO: it calls tools without end. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err tool_loop_advance(struct tool_loop *l, struct slice text,
                                                  struct tool_calls *calls);

#endif
