/* Short answer: where the reader is sure of its words, a local language model joins them and the
 * question into one sentence, and the draft's quote follows as the evidence.
 *
 * The model does not see the quote. So it reads some twenty tokens behind a cached prefix, and the
 * entailment model judges the answer, and not a copy of its own premise.
 *
 * The quote is an answer by itself. So the sentence takes only what is spare: an idle model of the
 * cluster's own, no money, and a part of the request's time and of the budgets of tokens.
 *
 * Private to the directory. Threads: that of the answer; blocks. */
#ifndef SHOAL_SERVER_RAG_ASK_SHORT_ANSWER_H
#define SHOAL_SERVER_RAG_ASK_SHORT_ANSWER_H

#include "server/rag/ask/answer_run.h"

/* Puts the sentence before a->draft, which the caller then says. If a draft that is fit for one
 * gets none, the trace tells why. The only error is SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err short_answer_write(struct answer_run *a);

#endif
