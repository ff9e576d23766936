/* Judge: checks what a language model writes while it is streamed, and adds it to the answer.
 *
 * Each claim (claim.h) is said as it was written, with its citation or mark (marking.h). Other text
 * gets neither, and a reply that is JSON stays bare. Under the effort "auto" the check is strict
 * with a model that is not trusted: that is stopped at the first claim without support, and what it
 * writes to a question is held back until one has support.
 *
 * A reply that is contradicted before any of it is confirmed loses to a draft that answers. So
 * beside such a draft, the reply is held back until a sentence is confirmed or cannot be checked.
 *
 * Private to the directory. Threads: that of the answer. */
#ifndef SHOAL_RAG_ASK_JUDGE_H
#define SHOAL_RAG_ASK_JUDGE_H

#include "rag/ask/marking.h"

struct judge {
    struct answer_run *run;
    /* The evidence is the first so many of run->draft.passages, which the reply cites from [1] on.
     * The caller sets this, and may add passages between two calls. A text may have any length. */
    size_t passages_len;
    bool is_over; /* Nothing more of the reply is wanted, so the model can be stopped. */
    struct buf written;

    /* The rest is private. */
    bool is_trusted; /* the model that has sent the first piece */
    bool has_talk;   /* It has a sentence that is no claim. */
    bool is_waiting; /* Later text may calculate a number, or confirm a refusal. */
    struct marking_context above;
    struct arena arena;
    struct query_context ctx; /* with that arena */
    struct verify_memory memory;
    size_t judged; /* bytes of what is written */
    struct errbuf *why;
};

/* All later calls explain their errors in `why`. */
void judge_init(struct judge *c, struct answer_run *run, struct errbuf *why);
void judge_release(struct judge *c);
/* Takes the next piece, and judges the sentences that are whole. Errors as verify_sentence's. */
SHOAL_MUST_CHECK enum shoal_err judge_feed(struct judge *c, struct slice piece);
/* Judges the rest of a message. `is_cut` tells that it has broken off, perhaps within a sentence.
 * Another message may be fed afterwards. */
SHOAL_MUST_CHECK enum shoal_err judge_end(struct judge *c, bool is_cut);
/* Ends the writing's step of the trace. If anything was said, it sets the answer's confidence and
 * the draft's number of citations. *passes is that of answer__weigh_written. */
SHOAL_MUST_CHECK enum shoal_err judge_conclude(struct judge *c, bool *passes);

#endif
